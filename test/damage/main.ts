/**
 * Damages each file of a node's directory, of a backup and of an archive in turn, and judges what comes of it:
 * `deno task damage [--seed N] [--draws N] [--only SUBJECT] [--most N] [--port N] [--keep DIRECTORY]`.
 *
 * The seed fixes the harms. The files differ a little from run to run, unless `--keep` names a directory for them.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { createInterface } from "node:readline"
import { parseArgs } from "node:util"
import { argumentsFor } from "../../src/internal/program.ts"

export interface Plan {
  readonly seed: number
  /** How many wrong bits, and how many cuts, each file gets. */
  readonly draws: number
  /** A part of the names of the subjects to try. */
  readonly only: string
  /** How many trials a subject gets at most, and other limits for some subjects. */
  readonly most: number
  readonly share?: Readonly<Record<string, number>>
  readonly port: number
  /** How long a trial may take before it counts as a hang. */
  readonly timeoutMs: number
}

type Begun = { readonly subject: string; readonly trial: string }
type Ended = { readonly outcome: string; readonly problem?: string }
export type Event = Begun | Ended | "done"
export type Verdict = Begun & Ended

const program = new URL("./trials.ts", import.meta.url).pathname

/** Runs all trials. After a hang or a crash, a new process goes on with the next one. */
export async function* verdictsOf(plan: Plan, root: string): AsyncGenerator<Verdict> {
  for (let first = 0;; first++) {
    const args = [...argumentsFor(program), JSON.stringify({ ...plan, root, first })]
    const child = spawn("sh", ["-c", 'exec "$@" >>"$0"', `${root}/output`, process.execPath, ...args])
    const closed = once(child, "close")
    const watch = (timeoutMs: number) => setTimeout(() => child.kill("SIGKILL"), timeoutMs)
    // The first process also makes the files.
    let [begun, timer]: [Begun | undefined, ReturnType<typeof watch>] = [undefined, watch(4 * plan.timeoutMs)]
    for await (const line of createInterface({ input: child.stderr })) {
      if (!/^\{?"/.test(line)) {
        console.error(line)
        continue
      }
      const event: Event = JSON.parse(line)
      clearTimeout(timer)
      if (event === "done") return void await closed
      timer = watch(plan.timeoutMs)
      if ("trial" in event) begun = event
      else if (begun !== undefined) {
        yield { ...begun, ...event }
        ;[begun, first] = [undefined, first + 1]
      }
    }
    clearTimeout(timer)
    const [code, signal] = await closed
    if (begun === undefined) throw new Error(`the process has ended with ${signal ?? code} outside a trial`)
    yield { ...begun, outcome: "FAULT", problem: signal === "SIGKILL" ? "it hangs" : `it ends with ${signal ?? code}` }
  }
}

if (import.meta.main) {
  const text = { type: "string" } as const
  const { values } = parseArgs({ options: { seed: text, draws: text, only: text, most: text, port: text, keep: text } })
  const { draws = "3", keep, most = "1000000", only = "", port = "9300", seed = "0" } = values
  const root = keep ?? mkdtempSync(join(tmpdir(), "synod-"))
  mkdirSync(root, { recursive: true })
  const plan = { seed: +seed, draws: +draws, only, most: +most, port: +port, timeoutMs: 60_000 }
  const counts: Record<string, Record<string, number>> = {}
  for await (const { outcome, problem, subject, trial } of verdictsOf(plan, root)) {
    const row = counts[subject] ??= { right: 0, refused: 0, FAULT: 0 }
    row[outcome] = (row[outcome] ?? 0) + 1
    if (problem === undefined) continue
    console.log(`${subject}: ${trial}: ${problem}`)
    process.exitCode = 1
  }
  console.table(counts)
  if (keep === undefined) rmSync(root, { recursive: true })
}
