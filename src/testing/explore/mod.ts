/**
 * Explores every behaviour of a protocol's roles.
 *
 * @example Explore a model
 * ```ts
 * import { Explore, type Model, Report } from "@synod/synod/explore"
 * import { Effect } from "effect"
 *
 * const check = <History>(model: Model.Model<History>) => Effect.map(Explore.check(model), Report.format)
 * ```
 * @module
 */
export type * from "./Counterexample.ts"
export { draw } from "./draw.ts"
export * as Explore from "./Explore.ts"
export { InvalidModel } from "./Layout.ts"
export * as Model from "./Model.ts"
export {
  emittedIn,
  type Envelope,
  type Event,
  type Handled,
  isStepOf,
  sentIn,
  type Stimulus,
  type Torn,
} from "./Event.ts"
export * as Property from "./Property.ts"
export * as Report from "./Report.ts"
export * as Transcript from "./Transcript.ts"
