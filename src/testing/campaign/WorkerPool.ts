/**
 * The workers that simulate the days of a campaign: this process, or one child process per core.
 *
 * @module
 */
import { Console, Effect, Exit, Queue, Schema, type Scope, Stream, Struct } from "effect"
import { checkOptions } from "../../internal/options.ts"
import * as Process from "../../internal/Process.ts"
import { Schedule } from "../faults/Schedule.ts"
import { live } from "./Day.ts"
import * as Finding from "./Finding.ts"
import { plan } from "./Plan.ts"
import { withLiars, withNodeCount, type WrongLiars, type WrongNodeCount } from "./sizes.ts"
import type { Subject } from "./Subject.ts"
import { nameOf, Verdict } from "./Verdict.ts"

/** A day to simulate. */
export const Task = Schema.Struct({
  subject: Schema.String,
  seed: Schema.Int,
  /** How long faults strike, in virtual milliseconds. */
  durationMs: Schema.Finite,
  /** The faults, instead of those that the seed draws. */
  schedule: Schema.optionalKey(Schedule),
  /** The number of nodes, instead of the one that the seed draws. */
  nodes: Schema.optionalKey(Schema.Int),
  /** The number of liars, instead of the one that the seed draws. */
  liars: Schema.optionalKey(Schema.Int),
  /** How far the wall clocks differ at most, in whole milliseconds. */
  skewMs: Schema.optionalKey(Schema.Natural),
  /** Whether to plan the small day of the seed. */
  small: Schema.optionalKey(Schema.Boolean),
  /** Whether the verdict lists the abstract states of the day. */
  observes: Schema.optionalKey(Schema.Boolean),
  /** Whether the verdict includes the trace. */
  traces: Schema.optionalKey(Schema.Boolean),
})
export type Task = typeof Task.Type

/** There is no subject with this name. */
export class NoSubject extends Schema.TaggedError<NoSubject>()("NoSubject", {
  name: Schema.String,
  known: Schema.Array(Schema.String),
}) {
  override get message(): string {
    return `there is no "${this.name}" to simulate; choose one of ${this.known.join(", ")}`
  }
}

/** Finds a subject by its name. */
export const find = (subjects: ReadonlyArray<Subject>, name: string): Effect.Effect<Subject, NoSubject> => {
  const found = subjects.find((subject) => subject.name === name)
  return found === undefined
    ? Effect.fail(new NoSubject({ name, known: subjects.map(({ name }) => name) }))
    : Effect.succeed(found)
}

const inMinutes = (ms: number): string => `${Math.round(ms / 60_000)} minutes`

/** A day was given up, because it took too much real time. */
export class DayUnfinished extends Schema.TaggedError<DayUnfinished>()("DayUnfinished", {
  subject: Schema.String,
  seed: Schema.Int,
  small: Schema.optionalKey(Schema.Boolean),
  schedule: Schema.optionalKey(Schedule),
  limitMs: Schema.Finite,
}) {
  override get message(): string {
    const { schedule, seed, small } = this
    const more = [...small ? ["--small"] : [], ...schedule ? ["--schedule", JSON.stringify(schedule)] : []]
    const flags = more.length > 0 ? `--seed ${seed} ${Finding.shell(more)}` : `--from ${seed} --seeds 1`
    return `${nameOf(this)}, did not end within ${inMinutes(this.limitMs)} of real time. ` +
      `Look for a handler or a workload that loops for ever. To repeat the day, pass ${flags}`
  }
}

/** Why a day could not be simulated. */
export type Failure = NoSubject | WrongNodeCount | WrongLiars | DayUnfinished | Process.ProcessFailed

/** Workers that simulate days. */
export interface WorkerPool {
  /** How many days they simulate at once. */
  readonly size: number
  readonly live: (task: Task) => Effect.Effect<Verdict, Failure>
}

/** @deprecated Use `WorkerPool`. */
export type Team = WorkerPool

/** A pool that consists of this process. */
export const alone = (subjects: ReadonlyArray<Subject>): WorkerPool => ({
  size: 1,
  live: Effect.fnUntraced(function* ({ liars, nodes, seed, subject: name, ...task }) {
    const found = yield* find(subjects, name)
    const sized = nodes === undefined || nodes === found.nodeCount ? found : yield* withNodeCount(found, nodes)
    const subject = liars === undefined || liars === sized.liarCount ? sized : yield* withLiars(sized, liars)
    const { observes = false, skewMs, traces, ...options } = task
    const planned = yield* plan(skewMs === undefined ? subject : { ...subject, skewMs }, seed, options)
    if (!traces) return (yield* Effect.orDie(live(planned, { observes }))).verdict
    const [verdict, trace] = yield* Finding.trace(planned)
    return { ...verdict, trace }
  }),
})

/** A pool of child processes, each of which runs `serve`. They end when the scope closes. */
export const processes: (
  size: number,
  command: Process.Options,
) => Effect.Effect<WorkerPool, Process.ProcessFailed, Process.Spawner | Scope.Scope> = Effect.fnUntraced(
  function* (size, command) {
    checkOptions("WorkerPool.processes", command, { command: "string", args: "array", env: "object" })
    const start = Effect.provideContext(Process.start(command), yield* Effect.context<Process.Spawner | Scope.Scope>())
    /** Each place holds an idle worker, or starts a new one. */
    const places = yield* Queue.unbounded<typeof start>()
    yield* Queue.offerAll(places, (yield* Effect.replicateEffect(start, size)).map(Effect.succeed))
    const live = Effect.fnUntraced(function* (task: Task) {
      let next = start
      const place = yield* Effect.acquireRelease(Queue.take(places), () => Queue.offer(places, next), {
        interruptible: true,
      })
      // A worker that has not answered may still be busy with this day.
      const worker = yield* Effect.acquireRelease(
        place,
        ({ kill }, exit) => Exit.isSuccess(exit) ? Effect.void : Effect.ignore(kill),
      )
      const verdict = yield* Effect.mapError(
        Effect.andThen(worker.say(task), worker.hear(Verdict, '"recoveryMs":')),
        ({ command, problem }) => new Process.ProcessFailed({ command, problem: `${nameOf(task)}: ${problem}` }),
      )
      next = Effect.succeed(worker)
      return verdict
    }, Effect.scoped)
    return { size, live }
  },
)

/**
 * Gives up a day that takes ten times as long as its faults, or ten minutes if that is more. A simulation detects most
 * loops by itself, but not one within a single step. `onSlow` gets a notice after a twentieth of that time.
 */
export const withDeadline = (
  { live, size }: WorkerPool,
  onSlow: (notice: string) => Effect.Effect<unknown>,
): WorkerPool => ({
  size,
  live: (task) => {
    const day = Struct.pick(task, ["subject", "seed", "small", "schedule"])
    const limitMs = 10 * Math.max(task.durationMs, 60_000)
    const slowMs = limitMs / 20
    const notice = `${nameOf(task)}, has not ended after ${Math.round(slowMs / 1000)} s; ` +
      `waiting for up to ${inMinutes(limitMs)}`
    const unfinished = Effect.failSync(() => new DayUnfinished({ ...day, limitMs }))
    const giveUp = Effect.delay(unfinished, limitMs - slowMs)
    return Effect.raceFirst(
      live(task),
      Effect.andThen(Effect.delay(Effect.suspend(() => onSlow(notice)), slowMs), giveUp),
    )
  },
})

/** Simulates the days that it reads as lines of JSON, and prints their verdicts, until the input ends. */
export const serve = <E, R>(
  subjects: ReadonlyArray<Subject>,
  input: Stream.Stream<Uint8Array, E, R>,
): Effect.Effect<void, E | Failure, R> => {
  const decode = Schema.decodeEffect(Schema.fromJsonString(Task))
  const encode = Schema.encodeEffect(Schema.fromJsonString(Verdict))
  const pool = alone(subjects)
  return input.pipe(
    Stream.decodeText,
    Stream.splitLines,
    Stream.runForEach((line) =>
      Effect.orDie(decode(line)).pipe(
        Effect.flatMap(pool.live),
        Effect.flatMap((verdict) => Effect.orDie(encode(verdict))),
        Effect.flatMap(Console.log),
      )
    ),
  )
}
