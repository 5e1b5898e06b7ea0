/** The program `synod` as its user runs it: a process with arguments, streams and an exit code. */
import { mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import { type ChildProcessByStdio, spawn, type SpawnOptions } from "node:child_process"
import { constants, tmpdir } from "node:os"
import process from "node:process"
import type { Readable, Writable } from "node:stream"
import { afterAll, beforeAll, beforeEach, onTestFailed, onTestFinished } from "vitest"
import { argumentsFor, signalChild } from "../../src/internal/program.ts"

/** The main module of the program. */
export const synodItself = new URL("../../src/cli/main.ts", import.meta.url).pathname

/**
 * The output of a command, and its exit code in the form of shells: 128 plus the number of the signal that ended it.
 */
export interface Output {
  readonly code: number
  readonly out: string
  readonly err: string
}

const codeOf = (code: number | null, signal: NodeJS.Signals | null): number =>
  code ?? 128 + (signal === null ? 0 : constants.signals[signal])

/** Runs any command to its end. */
export const execute = (command: string, args: ReadonlyArray<string>, options: SpawnOptions = {}): Promise<Output> =>
  new Promise((resolve, reject) => {
    const child = spawn(command, args, { ...options, stdio: ["ignore", "pipe", "pipe"] })
    const texts = { out: "", err: "" }
    child.stdout.setEncoding("utf8").on("data", (text) => texts.out += text)
    child.stderr.setEncoding("utf8").on("data", (text) => texts.err += text)
    child.once("error", reject)
    child.once("close", (code, signal) => {
      resolve({ code: codeOf(code, signal), out: texts.out.trimEnd(), err: texts.err.trim() })
    })
  })

/** The command that runs a program with the runtime of the tests. */
export const running = (program: string, ...args: ReadonlyArray<string>): ReadonlyArray<string> => [
  process.execPath,
  ...argumentsFor(program),
  ...args,
]

const commandOf = (
  args: ReadonlyArray<string>,
  env: { readonly [variable: string]: string } = {},
  program = synodItself,
  cwd = process.cwd(),
  through: "env" | "nohup" = "env",
): readonly [command: string, args: ReadonlyArray<string>, options: SpawnOptions] => [
  "sh",
  // On a terminal, nohup leaves a standard input that can only be written to.
  ["-c", `exec ${through} "$@" ${through === "nohup" ? "0>/dev/null" : ""}`, "sh", ...running(program, ...args)],
  { cwd, env: { ...process.env, NO_COLOR: "1", ...env } },
]

/** Runs the program, or another like it, to its end. */
export const output = (program: string, args: ReadonlyArray<string>, cwd?: string): Promise<Output> =>
  execute(...commandOf(args, {}, program, cwd))

/** Root may write files that are read-only. Without these two capabilities it may not. */
const asUser = `[ "$(id -u)" = 0 ] && set -- setpriv --bounding-set=-dac_override,-dac_read_search "$@"; exec "$@"`

/** Runs the program to its end, bound by the permissions of files even if the tests run as root. */
export const outputAsUser = (args: ReadonlyArray<string>): Promise<Output> =>
  execute("sh", ["-c", asUser, "sh", ...running(synodItself, ...args)], { env: { ...process.env, NO_COLOR: "1" } })

/** Runs the program to its end. */
export const synod = (...args: ReadonlyArray<string>): Promise<Output> => output(synodItself, args)

/**
 * Whether a process is running. One that has ended may stay on the system's list until its parent has read its exit
 * code.
 */
export const isAlive = async (pid: number): Promise<boolean> => {
  const { out } = await execute("ps", ["-o", "stat=", "-p", `${pid}`])
  return /^[^Z]/.test(out.trim())
}

const isFree = (port: number): boolean => {
  try {
    Deno.listen({ hostname: "127.0.0.1", port }).close()
    return true
  } catch (error) {
    if (error instanceof Deno.errors.AddrInUse) return false
    throw error
  }
}

/** A worker's 1,000 ports make 50 blocks, which it uses in turn. */
let lastBlock = Math.floor(Math.random() * 50)

/**
 * A port such that it and the next nine are free, and also the ten ports 100 above. A node takes its ports only a second
 * later, so each worker of Vitest draws from a range of its own.
 */
export const freePorts = (): number => {
  const first = 10_000 + Number(process.env["VITEST_POOL_ID"] ?? 0) % 22 * 1000
  while (true) {
    const block = lastBlock = (lastBlock + 1) % 50
    const port = first + Math.floor(block / 10) * 200 + block % 10 * 10
    if (Array.from({ length: 10 }, (_, n) => port + n).every((at) => isFree(at) && isFree(at + 100))) {
      return port
    }
  }
}

/** A running program, and its output. */
export interface Running {
  readonly lines: Array<string>
  /** Waits until the output shows something. Fails if the program ends before. */
  readonly shown: <A>(look: (lines: ReadonlyArray<string>) => A | undefined) => Promise<A>
  /** Waits for a line that matches. */
  readonly printed: (pattern: RegExp) => Promise<RegExpExecArray>
  /** The exit code, once the program has ended. */
  readonly ended: Promise<number>
  /** Ends the program like Ctrl-C, or by another signal, and returns its exit code. */
  readonly stop: (signal?: NodeJS.Signals) => Promise<number>
}

/** Runs the program, or another like it, until it is stopped, or the test has finished. */
export const run = (...command: Parameters<typeof commandOf>): Running => follow(start(...command))

const start = (...command: Parameters<typeof commandOf>): Child => {
  const [program, args, options] = commandOf(...command)
  return spawn(program, args, { ...options, stdio: ["ignore", "pipe", "pipe"] })
}

type Child = ChildProcessByStdio<Writable | null, Readable, Readable>

/** A process that was started with its output piped. It is stopped when the test has finished. */
export const follow = (child: Child): Running => {
  const running = watch(child)
  printOnFailure(running)
  onTestFinished(() => running.stop().then(() => {}))
  return running
}

const printOnFailure = ({ lines }: Running): void => onTestFailed(() => console.log(lines.join("\n")))

const watch = (child: Child): Running => {
  const lines: Array<string> = []
  const readers = new Set<() => void>()
  for (const stream of [child.stdout, child.stderr]) {
    let rest = ""
    stream.setEncoding("utf8").on("data", (text) => {
      const parts = (rest + text).split("\n")
      rest = parts.pop() ?? ""
      lines.push(...parts)
      for (const reader of readers) reader()
    })
  }
  const ended = new Promise<number>((resolve, reject) => {
    child.once("error", reject)
    child.once("close", (code, signal) => resolve(codeOf(code, signal)))
  })
  const stop = (signal: NodeJS.Signals = "SIGINT") => {
    signalChild(child, signal)
    return ended
  }
  const shown: Running["shown"] = (look) =>
    new Promise((resolve, reject) => {
      const reader = () => {
        const found = look(lines)
        if (found === undefined) return
        readers.delete(reader)
        resolve(found)
      }
      readers.add(reader)
      reader()
      void ended.then((code) => reject(new Error(`it ended with code ${code}, and did not show what is waited for`)))
    })
  const printed: Running["printed"] = (pattern) =>
    shown((lines) => lines.map((line) => pattern.exec(line)).find((match) => match !== null) ?? undefined)
  return { lines, shown, printed, ended, stop }
}

/** The addresses of three nodes in the form that commands take. `port` is the first one for peers. */
export const addressesAt = (port: number): string =>
  [100, 101, 102].map((offset) => `127.0.0.1:${port + offset}`).join(",")

/** A running cluster of `synod start`. */
export interface Booted extends Running {
  /** The addresses of its nodes, in the form that commands take. */
  readonly nodes: string
  readonly port: number
  readonly directory: string
  /** Waits until every node knows the same leader, and returns its name. The first leader may be replaced at once. */
  readonly up: () => Promise<string>
}

/** The leader, if the latest log lines of all nodes agree on it. */
export const leaderOfAll = (lines: ReadonlyArray<string>): string | undefined => {
  const reigns = ["a", "b", "c"].map((node) => {
    const line = lines.findLast((line) => line.startsWith(`${node} │`) && /leads, |follows |no leader$/.test(line))
    return / (\d+\.\w)$/.exec(line ?? "")?.[1]
  })
  return new Set(reigns).size === 1 ? reigns[0]?.at(-1) : undefined
}

/** A directory that is removed after the test. */
export const temporaryDirectory = (): string => {
  const directory = mkdtempSync(join(tmpdir(), "synod-"))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

type Environment = { readonly [variable: string]: string }

const bootIn = (
  directory: string,
  follow: (child: Child) => Running,
  env?: Environment,
  program?: string,
  flags: ReadonlyArray<string> = [],
): Booted => {
  const port = freePorts()
  const running = follow(start(["start", "--directory", directory, "--port", `${port}`, ...flags], env, program))
  const up = () => running.shown(leaderOfAll)
  return { ...running, nodes: addressesAt(port), port, directory, up }
}

/** Starts a cluster of this program or another like it, with its disks in a new directory. */
export const boot = (env?: Environment, program?: string): Booted => bootIn(temporaryDirectory(), follow, env, program)

/** One cluster for all tests of a `describe`. They must leave it running, and use keys of their own. */
export const sharedCluster = (env?: Environment, program?: string, flags?: ReadonlyArray<string>): () => Booted => {
  let cluster: Booted
  beforeAll(async () => {
    cluster = bootIn(mkdtempSync(join(tmpdir(), "synod-")), watch, env, program, flags)
    await cluster.up()
  })
  beforeEach(() => printOnFailure(cluster))
  afterAll(async () => {
    await cluster.stop()
    rmSync(cluster.directory, { recursive: true })
  })
  return () => cluster
}
