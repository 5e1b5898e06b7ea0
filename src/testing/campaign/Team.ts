/**
 * The workers that simulate the days of a campaign: this process, or one child process per core.
 *
 * @module
 */
import { Console, Effect, Queue, Schema, type Scope, Stream } from "effect"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"
import { Schedule } from "../faults/Schedule.ts"
import { live } from "./Day.ts"
import { withNodeCount, type WrongNodeCount } from "./nodeCount.ts"
import { plan } from "./Plan.ts"
import * as Process from "../../internal/process/Process.ts"
import type { Subject } from "./Subject.ts"
import { Verdict } from "./Verdict.ts"

/** A day to simulate. */
export interface Task {
  readonly subject: string
  readonly seed: number
  /** How long faults strike, in virtual milliseconds. */
  readonly durationMs: number
  /** The faults, instead of those that the seed draws. */
  readonly schedule?: Schedule
  /** The number of nodes, instead of the one that the seed draws. */
  readonly nodes?: number
}

/** The Schema of a task. */
export const Task: Schema.Codec<Task, unknown> = Schema.Struct({
  subject: Schema.String,
  seed: Schema.Int,
  durationMs: Schema.Finite,
  schedule: Schema.optionalKey(Schedule),
  nodes: Schema.optionalKey(Schema.Int),
})

const NoSubjectBase: TaggedErrorClass<NoSubject, "NoSubject", {
  readonly name: Schema.String
  readonly known: Schema.$Array<typeof Schema.String>
}> = Schema.TaggedError<NoSubject>()("NoSubject", { name: Schema.String, known: Schema.Array(Schema.String) })

/** There is no subject with this name. */
export class NoSubject extends NoSubjectBase {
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

/** Why a day could not be simulated. */
export type Failure = NoSubject | WrongNodeCount | Process.ProcessFailed

/** Workers that simulate days. */
export interface Team {
  /** How many days they simulate at once. */
  readonly size: number
  readonly live: (task: Task) => Effect.Effect<Verdict, Failure>
}

/** A team that consists of this process. */
export const alone = (subjects: ReadonlyArray<Subject>): Team => ({
  size: 1,
  live: Effect.fnUntraced(function* ({ nodes, seed, subject: name, ...options }) {
    const found = yield* find(subjects, name)
    const subject = nodes === undefined ? found : yield* withNodeCount(found, nodes)
    const { verdict } = yield* Effect.orDie(live(yield* plan(subject, seed, options)))
    return verdict
  }),
})

/** A team of child processes, each of which runs `serve`. They end when the scope closes. */
export const processes: (
  size: number,
  command: Process.Options,
) => Effect.Effect<Team, Process.ProcessFailed, Process.Spawner | Scope.Scope> = Effect.fnUntraced(
  function* (size, command) {
    const idle = yield* Queue.unbounded<Process.Process>()
    yield* Queue.offerAll(idle, yield* Effect.replicateEffect(Process.start(command), size))
    return {
      size,
      live: (task) =>
        Effect.acquireUseRelease(
          Queue.take(idle),
          ({ hear, say }) => Effect.andThen(say(task), hear(Verdict)),
          (process) => Queue.offer(idle, process),
        ),
    }
  },
)

/** Simulates the days that it reads as lines of JSON, and prints their verdicts, until the input ends. */
export const serve = <E, R>(
  subjects: ReadonlyArray<Subject>,
  input: Stream.Stream<Uint8Array, E, R>,
): Effect.Effect<void, E | Failure, R> => {
  const decode = Schema.decodeEffect(Schema.fromJsonString(Task))
  const encode = Schema.encodeEffect(Schema.fromJsonString(Verdict))
  const team = alone(subjects)
  return input.pipe(
    Stream.decodeText,
    Stream.splitLines,
    Stream.runForEach((line) =>
      Effect.orDie(decode(line)).pipe(
        Effect.flatMap(team.live),
        Effect.flatMap((verdict) => Effect.orDie(encode(verdict))),
        Effect.flatMap(Console.log),
      )
    ),
  )
}
