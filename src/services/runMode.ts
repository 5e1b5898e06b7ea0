/**
 * Tells a library whether it runs for real.
 *
 * @module
 */
import { Effect } from "effect"
import { Timers } from "../internal/time/Timers.ts"
import { HostCommand } from "./workers.ts"

/**
 * Where this code runs: in a `"simulation"`, such as a `TestCluster` or `synod check`; under `synod dev`; or else in
 * `"production"`. No setting or variable changes it, so it can keep a stand-in out of a deployed node.
 */
export const runMode: Effect.Effect<"simulation" | "dev" | "production"> = Effect.zipWith(
  Timers,
  HostCommand,
  // Only real timers have a clock.
  ({ clock }, command) => clock === undefined ? "simulation" : command === "dev" ? "dev" : "production",
)
