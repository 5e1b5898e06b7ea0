/**
 * The workers of `simulate`. A program's singletons and routes are made to act on the outside, so they run only in workers
 * that Deno denies the network, writes, child processes and native code.
 *
 * @module
 */
import process from "node:process"
import { Console, Effect, type Scope, type Stdio } from "effect"
import type { Spawner } from "../internal/Process.ts"
import { guardExits } from "../internal/strays/exits.ts"
import { type Subject, WorkerPool } from "../testing/campaign/mod.ts"
import { partsOf } from "../testing/campaign/services/Suite.ts"
import { Extensions } from "./Extensions.ts"
import { printNotice } from "./output.ts"
import * as Self from "./self.ts"

/** What a sandbox may not do. */
const denied = ["net", "write", "run", "ffi"]

/** The flags of such a worker. Deno downloads a module although the network is denied. */
export const sandboxFlags: ReadonlyArray<string> = [...denied.map((name) => `--deny-${name}`), "--cached-only"]

/** Deno keeps these stores on the disk, and asks for no permission. */
const closeStores = (): void => {
  const Deno: object = Reflect.get(globalThis, "Deno")
  for (const [host, name] of [[globalThis, "localStorage"], [globalThis, "caches"], [Deno, "openKv"]] as const) {
    Reflect.deleteProperty(host, name)
  }
}

/** Whether this process is such a worker. */
export const isSandboxed = (): boolean =>
  denied.every((name) => Reflect.get(Object(globalThis), "Deno")?.permissions.querySync({ name }).state === "denied")

const refuseExit = (): never => {
  throw new Error("it may not end the process of a search")
}

/** In a sandbox, what was denied may throw from any callback, and the program may want to give up over that. */
const contained = <A, E, R>(worker: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
  closeStores()
  process.on("uncaughtException", () => {})
  return Effect.ensuring(worker, Effect.sync(guardExits(refuseExit)))
}

/** Keeps a worker going although the program prints among the verdicts, or leaves a refused promise behind. */
export const undisturbed = <A, E, R>(worker: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.suspend(() => {
    const own = { ...console }
    for (const method of Object.keys(own)) Reflect.set(console, method, () => {})
    process.on("unhandledRejection", () => {})
    return Effect.provideService(isSandboxed() ? contained(worker) : worker, Console.Console, own)
  })

/** Starts workers when they get their first day. */
export const workers = Effect.fnUntraced(function* (size: number, flags: ReadonlyArray<string> = []) {
  const { args, command } = Self.command()
  const start = WorkerPool.processes(size, { command, args: [...args.toSpliced(-1, 0, ...flags), Self.workerName] })
  const started = yield* Effect.cached(Effect.provideContext(start, yield* Effect.context<Spawner | Scope.Scope>()))
  return { size, live: (task) => Effect.flatMap(started, ({ live }) => live(task)) } satisfies WorkerPool.WorkerPool
})

/** Moves the days with singletons or routes into a sandbox. If the program cannot run there, they go on without those. */
export const withSandbox = Effect.fnUntraced(
  function* (usual: WorkerPool.WorkerPool, subjects: ReadonlyArray<Subject>) {
    const [program, stdio] = [yield* Extensions, yield* Effect.context<Stdio.Stdio>()]
    if (process.versions.deno === undefined || partsOf(program).length === 0) return usual
    const own = subjects.filter(({ tested }) =>
      tested?.workload === undefined && program.services.some(({ name }) => name === tested?.service.name)
    )
    const names = new Set(own.map(({ name }) => name))
    const sandbox = yield* workers(usual.size, sandboxFlags)
    const giveUp = Effect.fnUntraced(function* (problem: string) {
      if (names.size === 0) return
      names.clear()
      yield* printNotice(`Going on without singletons and routes, because their sandbox failed: ${problem}`)
    }, Effect.provideContext(stdio))
    const live: WorkerPool.WorkerPool["live"] = (task) =>
      names.has(task.subject)
        ? Effect.catchTag(
          sandbox.live(task),
          "ProcessFailed",
          ({ problem }) => Effect.andThen(giveUp(problem), usual.live(task)),
        )
        : usual.live(task)
    return { size: usual.size, live }
  },
)
