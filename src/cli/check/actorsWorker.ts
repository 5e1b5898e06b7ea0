/**
 * The search of actors in its worker process. It reports about once a second, and goes on only when it is asked to.
 *
 * @module
 */
import { basename } from "node:path"
import { Clock, Console, Effect, Schema } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Finding, findingOf } from "../../testing/stories/Finding.ts"
import { jobsOf } from "../../testing/stories/Program.ts"
import { Search } from "../../testing/stories/search/Search.ts"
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
  problem: Schema.optional(Schema.String),
})
export type Searched = typeof Searched.Type

export const Told = Schema.TaggedStruct("Told", { finding: Finding })

const turnMs = 1000

/** `asked` returns when the worker may go on. */
export const searchActors = Effect.fnUntraced(
  function* ({ followsJobs, seed }: ActorsJob, asked: Effect.Effect<unknown>) {
    const program = yield* Extensions
    const clock = yield* Clock.Clock
    // The code of a job is made to act on the outside, so it runs only where it cannot.
    const runJobs = followsJobs && isSandboxed() ? [...jobsOf(program)] : []
    // A service with a workload of its own may not pass with random calls.
    const uncalled = program.subjects.flatMap(({ tested }) =>
      tested?.workload === undefined ? [] : [tested.service.name]
    )
    const ofSubjects = program.subjects.flatMap(({ tested }) => tested?.invariants ?? [])
    const invariants = [...new Set([...program.invariants ?? [], ...ofSubjects])]
    const search = yield* Search.make({ ...program, invariants, runJobs }, seed, uncalled)
    let found: World | undefined
    while (found === undefined) {
      const endMs = monotonicMs(clock) + turnMs
      while (found === undefined && monotonicMs(clock) < endMs) found = search.advance()
      const { reached, steps } = search
      const problem = found?.problem?.what
      yield* Console.log(JSON.stringify(Searched.make({ steps, reached, verdict: search.verdict(), problem })))
      yield* asked
    }
    const finding = yield* findingOf(search.rules, found, `./${basename(Self.program())}`)
    yield* Console.log(JSON.stringify(Told.make({ finding })))
  },
)
