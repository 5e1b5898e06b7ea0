/** Jobs whose attempts a test can see, and workers in processes that it can stop, cut off and kill. */
import { Clock, Context, Effect, Exit, Fiber, Result, Schedule, Schema, Scope, Stream } from "effect"
import { type Actor, Job, type JobFailed, ReplicatedClient, type ReplicatedService } from "@synod/synod"
import { worksOf } from "../../../src/actors/jobs/Work.ts"
import { workApart } from "../../../src/actors/jobs/worker.ts"
import { TakesJobs } from "../../../src/services/workers.ts"
import { hall, Inbox, inbox, room, run } from "../fixture.ts"

const fromWithin = Effect.die("a node cannot be ended from within")

/** The process in which a worker runs. */
export const Process = Context.Reference<{ name: string; kill: Effect.Effect<void>; stop: Effect.Effect<void> }>(
  "test/Process",
  { defaultValue: () => ({ name: "node", kill: fromWithin, stop: fromWithin }) },
)

type Options = Pick<Job.Options<string, string, never, unknown>, "concurrency" | "retry" | "timeout">

/** A job that does what `act` says for its text. */
export const probe = (
  act: (text: string, attempt: number) => Effect.Effect<unknown, string, ReplicatedClient>,
  options: Options = {},
  name = "Probe",
) => {
  /** As in "begin a 1", "end a 1" and "stop a 1". */
  const events: Array<string> = []
  const running = new Set<object>()
  const seen = { most: 0, processes: new Set<string>() }
  const job = Job.make(name, {
    payload: Schema.String,
    success: Schema.String,
    retry: Schedule.spaced("1 second"),
    timeout: "1 hour",
    ...options,
    run: Effect.fnUntraced(function* (text, given) {
      events.push(`begin ${text} ${given.attempt}`)
      seen.most = Math.max(seen.most, running.add(given).size)
      seen.processes.add((yield* Process).name)
      yield* Effect.addFinalizer((exit) =>
        Effect.sync(() => {
          running.delete(given)
          events.push(`${Exit.hasInterrupts(exit) ? "stop" : "end"} ${text} ${given.attempt}`)
        })
      )
      return String((yield* act(text, given.attempt)) ?? "done")
    }),
  })
  const enqueue = (texts: ReadonlyArray<string>, options: Job.EnqueueOptions = {}, key = hall) =>
    run(() => Effect.forEach(texts, (text) => job.enqueue(text, { name: text, ...options }), { discard: true }), key)
  return { job, events, seen, enqueue }
}

/** Tells the inbox "ann" how a job has ended. */
export const report = ({ payload, result }: Actor.JobResult<string, string>) =>
  Inbox.send("ann").Put({
    text: `${payload}: ${Result.getOrElse(result, ({ message, reason }: JobFailed) => reason ?? message)}`,
  })

/** A program whose rooms report the results of these jobs. */
export const reporting = (...jobs: ReadonlyArray<Actor.Usable>) =>
  [room(jobs, { onResult: Object.fromEntries(jobs.map(({ name }) => [name, report])) }), inbox()] as const

/** The job as on nodes with the setting `workers = "none"`. */
export const untaken = <J extends Job.AnyJob>(job: J): J => ({
  ...job,
  worker: { ...job.worker, run: (given) => Effect.provideService(job.worker.run(given), TakesJobs, false) },
})

/** Starts what `synod work` does. */
export const startProcess = Effect.fnUntraced(function* (name: string, service: ReplicatedService.Any) {
  const [whole, scope] = [yield* ReplicatedClient, yield* Scope.make()]
  const world = { isCut: false }
  const guarded = <C extends typeof whole>(client: C): C => ({
    ...client,
    call: (procedure) => Effect.suspend(() => world.isCut ? Effect.interrupt : client.call(procedure)),
    live: (procedure) => Stream.filter(client.live(procedure), () => !world.isCut),
  })
  const stop = Scope.close(scope, Exit.void)
  const cut = Effect.sync(() => void (world.isCut = true))
  const kill = Effect.asVoid(Effect.andThen(cut, Effect.forkDetach(stop)))
  const all = Effect.forEach(worksOf(service), (work) => Effect.scoped(workApart(work)), { concurrency: "unbounded" })
  const fiber = yield* all.pipe(
    Effect.provideService(ReplicatedClient, guarded(whole)),
    Effect.provideService(
      Clock.Clock,
      new Proxy(yield* Clock.Clock, {
        get: (clock, key) =>
          typeof Reflect.get(clock, key) === "function" ? Reflect.get(clock, key).bind(clock) : Reflect.get(clock, key),
      }),
    ),
    Effect.provideService(Process, { name, kill, stop: Effect.asVoid(Effect.forkDetach(stop)) }),
    Effect.forkChild,
  )
  yield* Scope.addFinalizer(scope, Fiber.interrupt(fiber))
  return { stop, cut, kill, ended: Fiber.await(fiber) }
})

/** Starts such a process again whenever it has ended. */
export const supervise = (service: ReplicatedService.Any, restartMs = 1000) =>
  Effect.forkChild(
    Effect.forever(
      Effect.flatMap(
        startProcess("supervised", service),
        ({ ended }) => Effect.andThen(ended, Effect.sleep(restartMs)),
      ),
    ),
  )
