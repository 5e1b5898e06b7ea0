/**
 * The search of one world, or a conformance suite, as a job for a worker process. The worker pauses often, and goes on
 * only when it is asked to.
 *
 * @module
 */
import { availableParallelism, totalmem } from "node:os"
import { Effect, Schema, type Scope } from "effect"
import * as Process from "../../internal/Process.ts"
import { Verdict } from "../../testing/campaign/Verdict.ts"
import { defaultMaxBytes } from "../../testing/explore/limits.ts"
import * as Self from "../self.ts"

const [flag, text, lines] = [Schema.optional(Schema.Int), Schema.optional(Schema.String), Schema.Array(Schema.String)]

/** The flags of `explore`. */
export const Job = Schema.Struct({
  search: Schema.Literals(["exhaustive", "guided", "conformance"]),
  protocol: Schema.String,
  world: text,
  nodes: flag,
  commands: flag,
  crashes: flag,
  skewMs: flag,
  seed: flag,
  maxStates: flag,
})
export type Job = typeof Job.Type

/** As in `Report.Progress`. A conformance suite counts its tests as states. */
const counts = { states: Schema.Natural, abstractStates: flag }

export const Paused = Schema.TaggedStruct("Paused", { ...counts, violated: text })

export const Tested = Schema.TaggedStruct("Tested", { ...counts, failure: text, trace: text })

export const Explored = Schema.TaggedStruct("Explored", {
  ...counts,
  /** In a world that is too small, nothing unsafe happened, but neither did what it was made for. */
  verdict: Schema.Literals(["holds", "violated", "not exhausted", "too small"]),
  /** The report as JSON, in words, and in words without the states of a violation. */
  data: Schema.Unknown,
  words: Schema.String,
  outline: Schema.String,
  unsent: lines,
  warnings: lines,
  readsClocks: Schema.Boolean,
  /** What else is known about a violation. */
  notes: lines,
  trace: text,
  beyondClaim: Verdict.fields.beyondClaim,
})
export type Explored = typeof Explored.Type

export const Answer = Schema.Union([Paused, Tested, Explored])
export type Answer = typeof Answer.Type

/** Each run of the effect takes the job to its next pause, or to its end. Until then, the job keeps its worker. */
export type Workers = (job: Job) => Effect.Effect<Answer, Process.ProcessFailed>

/** One per core, if the memory is enough for so many full tables. */
export const maxWorkers = (): number => Math.min(availableParallelism(), Math.ceil(totalmem() / defaultMaxBytes / 2))

/** Workers that start when they are needed, and end with the scope. */
export const workers: Effect.Effect<Workers, never, Process.Spawner | Scope.Scope> = Effect.gen(function* () {
  const { args, command } = Self.command()
  const start = Effect.provideContext(
    Effect.acquireRelease(
      Process.start({ command, args: [...args, Self.jobsName] }),
      ({ kill }) => Effect.ignore(kill),
    ),
    yield* Effect.context<Process.Spawner | Scope.Scope>(),
  )
  const idle: Array<Process.Process> = []
  return (job) => {
    let worker: Process.Process | undefined
    return Effect.gen(function* () {
      worker ??= idle.pop() ?? (yield* start)
      const answer = yield* Effect.andThen(worker.say(job), worker.hear(Answer, '"_tag":'))
      if (answer._tag !== "Paused") idle.push(worker)
      return answer
    })
  }
})
