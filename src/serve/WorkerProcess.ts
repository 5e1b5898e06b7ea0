/**
 * The child process in which a node runs jobs while it must not risk its own. It has the node's command line,
 * and so its program and its settings. `cli/work/child.ts` is the other end.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process"
import process from "node:process"
import { Deferred, Effect, FiberHandle, Latch, Option, Queue, Schema, type Scope } from "effect"
import { messageOf } from "../internal/messageOf.ts"
import { ownArguments, signalChild } from "../internal/program.ts"
import type { Isolation } from "../services/workers.ts"

/** Only such a child has this variable. It holds the address at which its node serves clients. */
export const parentVariable = "SYNOD_WORKER_OF"

/** What a node sends: the names of all jobs to take. A child that has none lets its attempts finish, and ends. */
export const Assignment: Schema.Codec<ReadonlyArray<string>> = Schema.Array(Schema.String)

/** A child sends heartbeats from when it has reached its node. */
export const heartbeat = "synod/heartbeat"
export const heartbeatMs = 1000

/** How long a child may take to start, be silent, and take to stop. */
const startMs = 60_000
const silenceMs = 13_000
const stopMs = 2000

class Child {
  private readonly events: Queue.Queue<"alive" | "ended">
  private readonly handle: ChildProcess
  readonly ended: Latch.Latch = Latch.makeUnsafe()

  constructor(address: string, events: Child["events"]) {
    const onEnd = () => {
      Queue.offerUnsafe(events, "ended")
      this.ended.openUnsafe()
    }
    this.events = events
    this.handle = spawn(process.execPath, ownArguments(), {
      env: { ...process.env, [parentVariable]: address },
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    })
    this.handle.on("exit", onEnd).on("error", onEnd)
    this.handle.on("message", (message) => message === heartbeat && Queue.offerUnsafe(events, "alive"))
  }

  get pid(): number | undefined {
    return this.handle.pid
  }

  /** Says how it has ended. */
  get ending(): string {
    const { exitCode, pid, signalCode } = this.handle
    return `process ${pid} for jobs has ended with ${signalCode ?? `code ${exitCode}`}`
  }

  /** Waits for its next heartbeat. */
  isAlive(withinMs: number): Effect.Effect<boolean> {
    return Effect.map(Effect.timeoutOption(Queue.take(this.events), withinMs), Option.contains("alive"))
  }

  /** A send fails only if the child has ended, which `isAlive` reports. */
  assign(jobs: typeof Assignment.Type): void {
    if (this.handle.connected) this.handle.send(jobs, () => {})
  }

  get stop(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      // It may have got a signal together with its node, and a second one would end it at once.
      if (this.handle.connected) this.handle.disconnect()
      yield* Effect.timeoutOption(Effect.interruptible(this.ended.await), stopMs)
      signalChild(this.handle, "SIGKILL")
    })
  }
}

const start = Effect.fnUntraced(function* (address: string) {
  const events = yield* Queue.unbounded<"alive" | "ended">()
  return yield* Effect.try({ try: () => new Child(address, events), catch: messageOf })
})

/** Keeps one child at work for as long as a job needs it. Until then it starts none. */
export const make: (address: string) => Effect.Effect<Isolation["workInChild"], never, Scope.Scope> = Effect.fnUntraced(
  function* (address) {
    /** Each job learns why no child could start. */
    const jobs = new Map<string, Deferred.Deferred<string>>()
    const needed = yield* Latch.make()
    const retired = yield* FiberHandle.make()
    const supervise = Effect.fnUntraced(function* (child: Child) {
      if (!(yield* child.isAlive(startMs))) return yield* Effect.fail(`it ended, or did not reach ${address}`)
      yield* Effect.logInfo(`has started process ${child.pid} for jobs`)
      do child.assign([...jobs.keys()])
      while (yield* child.isAlive(silenceMs))
      if (child.ended.isOpen()) return yield* Effect.logInfo(child.ending)
      // An attempt that blocks may still succeed. But only one such child is kept, since it may use a whole processor.
      child.assign([])
      yield* FiberHandle.run(retired, Effect.onInterrupt(child.ended.await, () => child.stop))
    }, (effect, child) => Effect.onError(effect, () => child.stop))
    const giveUp = (problem: string) => Effect.forEach([...jobs.values()], Deferred.succeed(problem))
    yield* Effect.andThen(needed.await, start(address)).pipe(
      Effect.flatMap(supervise),
      Effect.catch(giveUp),
      Effect.andThen(Effect.sleep(heartbeatMs)),
      Effect.forever,
      Effect.forkScoped,
    )
    const add = Effect.fnUntraced(function* (job: string) {
      const problem = yield* Deferred.make<string>()
      jobs.set(job, problem)
      return yield* Effect.as(needed.open, problem)
    })
    const remove = (job: string) => Effect.sync(() => jobs.delete(job) && jobs.size === 0 && needed.closeUnsafe())
    return (job) => Effect.acquireUseRelease(add(job), Deferred.await, () => remove(job))
  },
)
