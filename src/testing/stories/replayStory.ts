/**
 * Runs the story of a finding as a test.
 *
 * @module
 */
import { Effect } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { type Actors, problemWithProgram } from "./Program.ts"
import { replay } from "./search/rest.ts"
import type { Story } from "./Step.ts"
import { drawnInWords, storyInWords } from "./telling/words.ts"
import { Rules, trapped } from "./world/Rules.ts"

const forms = { services: "array", invariants: "array", standIns: "array" } as const

/**
 * Takes the steps of a story without a cluster, and then lets all waiting work run. It dies if an invariant is broken, a
 * handler dies, or the work never ends. `check` prints such a test with each finding in actors.
 *
 * A step that is no longer possible is left out, such as a message that the mended program does not send. But it dies if
 * a client could not make one of the calls, since the test would then pass for no reason.
 *
 * It runs stand-ins, but never a job's own code unless `Job.standIn(job)` asks for that.
 */
export const replayStory: (program: Actors, story: Story) => Effect.Effect<void> = Effect
  .fnUntraced(
    function* (program, story) {
      checkOptions("replayStory", program, forms, "all")
      const misfit = problemWithProgram(program)
      if (misfit !== undefined) throw new TypeError(`replayStory: ${misfit}`)
      const rules = yield* Rules.make({ ...program, recordedJobs: story.recordedJobs })
      const stale = story.steps.filter((step) => step._tag === "Call").find((call) => !rules.accepts(call))
      if (stale !== undefined) {
        throw new Error(`no client can make this call of ${stale.to[0]}.${stale.procedure} any more; update the story`)
      }
      const world = trapped(() => replay(rules, story))
      const cure = "If a job has to go on, give it a stand-in."
      const doubt = story.isAtRest === true && world.doubt !== undefined
        ? `the story cannot judge ${world.doubt}. ${cure}`
        : undefined
      const what = world.problem?.what ?? doubt
      if (what !== undefined) throw new Error([what, ...storyInWords(world), ...drawnInWords(world)].join("\n  "))
    },
  )
