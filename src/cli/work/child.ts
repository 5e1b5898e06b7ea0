/**
 * What `synod serve` does in the child process of a node: it takes the jobs that its node assigns. See `serve/WorkerProcess.ts`.
 *
 * @module
 */
import process from "node:process"
import { Effect, FiberMap, Layer, Queue, Result, Schema } from "effect"
import { Trials } from "../../actors/jobs/Trials.ts"
import { worksOf } from "../../actors/jobs/Work.ts"
import { workerFor } from "../../actors/jobs/worker.ts"
import { make as makeClient, ReplicatedClient } from "../../connect/ReplicatedClient.ts"
import { withBlame } from "../../internal/strays/blame.ts"
import { dependOnParent } from "../../internal/time/stalls.ts"
import { atClientPort } from "../../replicated/client/Discovery.ts"
import { reachOf } from "../../serve/network/ServerNetwork.ts"
import { singletonsOf } from "../../serve/services.ts"
import type { Settings } from "../../serve/settings/settings.ts"
import { Assignment, heartbeat, heartbeatMs } from "../../serve/WorkerProcess.ts"
import { Extensions } from "../Extensions.ts"

/** Without a node, nobody is left to kill this process if its attempts do not stop. */
const stopMs = 5000

/** A fiber goes on in the context of whoever has resumed it, and a job may not call `exit`. */
const exit = (code: number): never => withBlame(undefined, () => process.exit(code))

const disconnection = Effect.callback<void>((resume) => {
  const stop = () => {
    setTimeout(() => exit(1), stopMs)
    resume(Effect.void)
  }
  if (process.connected) process.once("disconnect", stop)
  else stop()
})

const connect = Effect.fnUntraced(function* (settings: Settings, parent: string) {
  const reach = yield* reachOf(settings)
  const client = yield* makeClient([reach(parent)], { transportTo: atClientPort(reach) })
  while (!(yield* client.status).some(({ status }) => Result.isSuccess(status))) yield* Effect.sleep(heartbeatMs)
  return client
})

/** The node answers each heartbeat with an assignment. */
const openAssignments = Effect.gen(function* () {
  const assignments = yield* Queue.sliding<typeof Assignment.Type>(1)
  process.on("message", (message) => Queue.offerUnsafe(assignments, Schema.decodeUnknownSync(Assignment)(message)))
  const beat = Effect.sync(() => process.connected && process.send?.(heartbeat))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(beat, Effect.sleep(heartbeatMs))))
  return assignments
})

const takeJobs = Effect.gen(function* () {
  dependOnParent()
  const works = worksOf({ singletons: { ...singletonsOf((yield* Extensions).services, undefined) } })
  const workers = yield* Effect.forEach(works, (work) => Effect.all([Effect.succeed(work.name), workerFor(work)]))
  const claimers = yield* FiberMap.make<string>()
  const assignments = yield* openAssignments
  const { awaitVacant } = yield* Trials.ofProcess
  for (let jobs: typeof Assignment.Type | undefined = yield* Queue.take(assignments); jobs !== undefined;) {
    for (const [name, claim] of workers) {
      if (jobs.includes(name)) yield* FiberMap.run(claimers, name, claim, { onlyIfMissing: true })
      else yield* FiberMap.remove(claimers, name)
    }
    const isDone: Effect.Effect<undefined> = jobs.length === 0 ? Effect.as(awaitVacant, undefined) : Effect.never
    jobs = yield* Effect.raceFirst(Queue.take(assignments), isDone)
  }
})

/** Works until the node has no more jobs for it, stops, or is gone. */
export const run = (settings: Settings, parent: string) =>
  takeJobs.pipe(
    Effect.scoped,
    Effect.provide(Layer.effect(ReplicatedClient, connect(settings, parent))),
    Effect.raceFirst(disconnection),
    Effect.annotateLogs("node", settings.node),
    // A timer of the program would keep this process alive.
    Effect.andThen(Effect.sync(() => exit(0))),
  )
