/**
 * A problem in actors as its author gets it: a short story, a trace and a test.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { violated } from "../../internal/invariant.ts"
import { Trace } from "../../trace/mod.ts"
import { differenceOnCluster } from "./onCluster.ts"
import { replay } from "./search/rest.ts"
import { shrink } from "./search/shrink.ts"
import { importsOf, recordedStoryOf, testOf } from "./telling/test.ts"
import { traceOf } from "./telling/trace.ts"
import { drawnInWords, followedInWords, statesInWords, storyInWords } from "./telling/words.ts"
import { Rules, trapped } from "./world/Rules.ts"
import type { World } from "./world/World.ts"

const lines = Schema.Array(Schema.String)

export const Finding = Schema.Struct({
  kind: Schema.Literals(["invariant", "rest", "defect", "endless"]),
  /** The name of the invariant, or the handler at fault. */
  name: Schema.String,
  what: Schema.String,
  /** One line per step. */
  story: lines,
  /** How far the story can be trusted. */
  notes: lines,
  /** The rows of all actors at its end. */
  states: lines,
  /** The source of a test, and the names that it imports from the program. */
  test: Schema.String,
  imports: lines,
  /** The jobs that need a stand-in before that test can tell whether the bug is fixed. */
  neededStandIns: lines,
  trace: Schema.String,
})
export type Finding = typeof Finding.Type

const noteOnCluster = ({ depth }: World, difference: string | undefined): string => {
  const steps = depth === 1 ? "this step" : `these ${counted(depth, "step")}`
  return difference === undefined
    ? `A test cluster has taken ${steps} too, with the same outcome.`
    : `A test cluster has not done the same, so this may be a fault of the search: ${difference}`
}

/** A recorded job takes no step beyond the story, but endless work or the way to rest may need some. */
const neededStandIns = Effect.fnUntraced(function* (rules: Rules, world: World) {
  const story = recordedStoryOf(rules, world)
  const { recordedJobs = [] } = story
  if (recordedJobs.length === 0) return []
  const ofTest = yield* Rules.make({ ...rules.program, recordedJobs, runJobs: [] })
  return trapped(() => replay(ofTest, story)).problem === undefined ? recordedJobs : []
})

/** Shrinks the story of a world with a problem, and repeats it on a cluster. The test imports the program from `module`. */
export const findingOf = Effect.fnUntraced(
  function* (rules: Rules, found: World, module: string): Effect.fn.Return<Finding> {
    const world = trapped(() => shrink(rules, found))
    const problem = world.problem ?? violated("a finding has no problem")
    const difference = yield* differenceOnCluster(rules, world)
    return {
      ...problem,
      story: storyInWords(world),
      notes: world.depth === 0
        ? ["It is so before any call."]
        : [...followedInWords(rules.jobs.unasked), ...drawnInWords(world), noteOnCluster(world, difference)],
      states: statesInWords(world),
      test: testOf(rules, world, problem, module),
      imports: importsOf(rules),
      neededStandIns: yield* neededStandIns(rules, world),
      trace: Trace.encode(traceOf(world, problem)),
    }
  },
)
