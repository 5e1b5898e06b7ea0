/**
 * The search of actors in its worker process. It reports about once a second, and goes on only when it is asked to.
 *
 * @module
 */
import { basename } from "node:path"
import { Clock, Console, Effect, Option, Schema } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { within } from "../../internal/time/timeLimit.ts"
import { Finding, findingOf } from "../../testing/stories/Finding.ts"
import { jobsOf } from "../../testing/stories/Program.ts"
import { Search } from "../../testing/stories/search/Search.ts"
import { handlerInWords } from "../../testing/stories/telling/words.ts"
import type { World } from "../../testing/stories/world/World.ts"
import { Extensions } from "../Extensions.ts"
import { isSandboxed } from "../sandbox.ts"
import * as Self from "../self.ts"

export const ActorsJob = Schema.Struct({
  search: Schema.Literal("actors"),
  seed: Schema.Int,
  followsJobs: Schema.Boolean,
})
export type ActorsJob = typeof ActorsJob.Type

const Line = Schema.Tuple([Schema.Literals(["proven", "searched", "unfinished", "notJudged"]), Schema.String])

/** With a `problem`, the next report is the finding. */
export const Searched = Schema.TaggedStruct("Searched", {
  steps: Schema.Natural,
  reached: Schema.Natural,
  verdict: Schema.Array(Line),
  followedJobs: Schema.Array(Schema.String),
  problem: Schema.optional(Schema.String),
})
export type Searched = typeof Searched.Type

/** A turn has not ended in time. The worker is of no more use. */
export const Stuck = Schema.TaggedStruct("Stuck", { handler: Schema.optional(Schema.String) })

export const Told = Schema.TaggedStruct("Told", { finding: Finding })

const turnMs = 1000

/** A turn that takes this long has met a loop. */
export const maxTurnMs = 20_000

const takeTurn = (search: Search, clock: Clock.Clock): World | undefined => {
  const endMs = monotonicMs(clock) + turnMs
  let found: World | undefined
  while (found === undefined && monotonicMs(clock) < endMs) found = search.advance()
  return found
}

/** `asked` returns when the worker may go on. */
export const searchActors = Effect.fnUntraced(function* (job: ActorsJob, asked: Effect.Effect<unknown>) {
  const program = yield* Extensions
  const clock = yield* Clock.Clock
  // The code of a job is made to act on the outside, so it runs only where it cannot.
  const runJobs = job.followsJobs && isSandboxed() ? [...jobsOf(program)] : []
  // A service with a workload of its own may not pass with random calls.
  const uncalled = program.subjects.flatMap(({ tested }) => tested?.workload === undefined ? [] : [tested.service.name])
  const ofSubjects = program.subjects.flatMap(({ tested }) => tested?.invariants ?? [])
  const invariants = [...new Set([...program.invariants ?? [], ...ofSubjects])]
  const search = yield* Search.make({ ...program, invariants, runJobs }, job.seed, uncalled)
  let found: World | undefined
  while (found === undefined) {
    const turn = within(maxTurnMs, () => takeTurn(search, clock))
    if (Option.isNone(turn)) {
      const { underWay } = search.rules
      return yield* Console.log(JSON.stringify(Stuck.make({ handler: underWay && handlerInWords(underWay) })))
    }
    found = turn.value
    const { reached, steps } = search
    const problem = found?.problem?.what
    const followedJobs = [...search.rules.jobs.followed]
    const report = Searched.make({ steps, reached, verdict: search.verdict(), followedJobs, problem })
    yield* Console.log(JSON.stringify(report))
    yield* asked
  }
  const finding = yield* findingOf(search.rules, found, `./${basename(Self.program())}`)
  yield* Console.log(JSON.stringify(Told.make({ finding })))
})
