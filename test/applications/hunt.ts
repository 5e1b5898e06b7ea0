/** Runs the search over actors on one program, in this process. */
import process from "node:process"
import { Effect } from "effect"
import { Search } from "../../src/testing/stories/search/Search.ts"
import { shrink } from "../../src/testing/stories/search/shrink.ts"
import { storyInWords } from "../../src/testing/stories/telling/words.ts"
import type { Program } from "./Application.ts"

/** What a search has used, or may use: steps of its drawn runs, and processor time. */
export interface Effort {
  readonly steps: number
  readonly ms: number
}

export interface Hunted extends Effort {
  /** `undefined` if it has found nothing. */
  readonly finding: { readonly problem: string; readonly story: () => ReadonlyArray<string> } | undefined
}

const processorMs = (): number => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1000
}

/** Searches until the first finding, or until one part of the budget is used up. */
export const hunt = Effect.fnUntraced(
  function* (
    program: Program,
    seed: number,
    { ms = Infinity, steps = Infinity }: Partial<Effort>,
  ): Effect.fn.Return<Hunted> {
    const beganMs = processorMs()
    const search = yield* Search.make(program, seed)
    while (true) {
      const world = search.advance()
      const used = { steps: search.steps, ms: processorMs() - beganMs }
      if (world?.problem !== undefined) {
        const story = () => storyInWords(shrink(search.rules, world))
        return { ...used, finding: { problem: world.problem.what, story } }
      }
      if (used.steps >= steps || used.ms >= ms) return { ...used, finding: undefined }
    }
  },
)
