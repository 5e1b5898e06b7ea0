/**
 * Adds the histories of drawn services to the days of a subject. They run beside the day's cluster, and need none of its faults.
 *
 * @module
 */
import { Effect } from "effect"
import { between, bySize, oneOf } from "../../campaign/chance.ts"
import type { Stage, Subject, Trial } from "../../campaign/Subject.ts"
import { draw } from "./drawn/draw.ts"
import { check, historySituations } from "./drawn/Run.ts"
import { report } from "./drawn/shrink.ts"

/** They take about as long as the rest of a day. */
const drawHistories = Effect.all({
  firstSeed: between(0, 2 ** 30),
  small: bySize(oneOf(4), oneOf(0, 1)),
  large: bySize(oneOf(0, 0, 1), oneOf(0)),
})

const judge = (
  trial: Trial,
  { firstSeed, large, small }: Effect.Success<typeof drawHistories>,
  stage: Stage,
): Trial => {
  const play = () => {
    for (let at = 0; at < small + large; at++) {
      const history = draw(firstSeed + at, at >= small)
      const failure = check(history, stage.situations.reached)
      if (failure !== undefined) return stage.violated(report(history, failure), "safety", 0, true)
    }
  }
  return {
    ...trial,
    verdict: Effect.andThen(Effect.sync(play), trial.verdict),
    judged: () => ({
      ...trial.judged?.(),
      ...small + large > 0 && { "the history of a drawn service, against its plain twin": small + large },
    }),
  }
}

/** A subject whose days also play some histories. */
export const withDrawnServices = (subject: Subject): Subject => ({
  ...subject,
  situations: [...subject.situations, ...historySituations],
  draw: Effect.zipWith(subject.draw, drawHistories, (setup, histories) => ({
    ...setup,
    mix: { ...setup.mix, histories },
    start: (stage, liars) => Effect.map(setup.start(stage, liars), (trial) => judge(trial, histories, stage)),
  })),
})
