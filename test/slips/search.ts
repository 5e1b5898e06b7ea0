/** Runs `check` until its first finding. It counts processor time, so other work on the machine changes little. */
import { spawn } from "node:child_process"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import process from "node:process"
import type { Slip } from "./Slip.ts"

/** Times are those of a machine with so many idle cores. */
const cores = 2

const ticksPerSecond = 100

/** A process and its workers, with the processor time of each in ticks. */
const familyOf = (parent: number): ReadonlyArray<{ readonly pid: number; readonly ticks: number }> =>
  readdirSync("/proc").map(Number).filter(Boolean).flatMap((pid) => {
    try {
      const fields = readFileSync(`/proc/${pid}/stat`, "utf8").replace(/.*\) /s, "").split(" ").map(Number)
      return pid === parent || fields[1] === parent
        ? [{ pid, ticks: fields.slice(11, 15).reduce((a, b) => a + b) }]
        : []
    } catch (error) {
      if (existsSync(`/proc/${pid}`)) throw error
      return []
    }
  })

export interface Finding {
  readonly seconds: number
  /** The search, or the kind of day: long, small or varied. */
  readonly kind: string
  /** The world or the day, and its first violation. */
  readonly what: string
}

export interface Options {
  readonly seconds: number
  readonly from: number
}

export const denoRun = ["run", "-qA", "--node-modules-dir=manual"]

/** Returns `undefined` if the time passes without a finding. */
export const search = (cwd: string, hint: Slip["hint"], options: Options): Promise<Finding | undefined> => {
  const { program = "src/cli/main.ts", ...names } = hint
  const flags = Object.entries({ ...names, from: options.from, minutes: 1000 }).map(([flag, own]) => `--${flag}=${own}`)
  const child = spawn(process.execPath, [...denoRun, program, "check", ...flags], { cwd })
  const family = () => familyOf(Number(child.pid))
  const { promise, reject, resolve } = Promise.withResolvers<Finding | undefined>()
  const spent = () => family().reduce((sum, { ticks }) => sum + ticks, 0) / ticksPerSecond / cores
  const timer = setInterval(() => spent() > options.seconds && resolve(undefined), 500)
  const interrupt = () => reject(new Error("interrupted"))
  let output = ""
  child.stderr.on("data", (text) => {
    const failed = /^(.*), failed:\n +(.*)\n/m.exec(output += text)
    if (failed === null) return
    const kind = /(small|varied|exhaustive|guided|conformance)\)?, failed:/.exec(failed[0])?.[1] ?? "long"
    resolve({ seconds: spent(), kind, what: `${failed[1]}, ${failed[2]}` })
  })
  child.on("close", () => reject(new Error(`check ended without a finding:\n${output}`)))
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt)
  return promise.finally(() => {
    clearInterval(timer)
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt)
    // A stopped parent starts no worker, and collects none.
    if (child.kill("SIGSTOP")) { for (const { pid } of family().toReversed()) process.kill(pid, "SIGKILL") }
  })
}
