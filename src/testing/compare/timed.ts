/**
 * The part of a comparison that runs in real time.
 *
 * @module
 */
import { Effect, type FileSystem } from "effect"
import type { LeftOut } from "./LeftOut.ts"
import { type Machines, type Measured, type Options, realTime, realTimeSection } from "./realTime.ts"
import type { Section } from "./report/Report.ts"

/** What was measured in real time. */
export interface Timed {
  readonly live: ReadonlyArray<Measured>
  readonly sections: ReadonlyArray<Section>
  readonly leftOut: ReadonlyArray<LeftOut>
}

/** Measures in memory first, because that warms up the code for the live nodes. */
export const timed: (
  options: Options,
  onStep: (step: string) => Effect.Effect<void>,
) => Effect.Effect<Timed, never, FileSystem.FileSystem> = Effect.fnUntraced(function* (options, onStep) {
  const on = (machines: Machines) => Effect.andThen(onStep(`real time, ${machines}`), realTime(machines, options))
  const [inMemory, live] = [yield* on("in memory"), yield* on("live")]
  return {
    live: live.measured,
    sections: [realTimeSection(options.nodes, { "in memory": inMemory.measured, live: live.measured })],
    leftOut: [...inMemory.leftOut, ...live.leftOut],
  }
})
