/**
 * Healthy actors beside a bad neighbour, as the subject of simulated days. The simulator loads when the first day is drawn.
 *
 * @module
 */
import { Effect } from "effect"
import { lazy } from "../../../internal/lazy.ts"
import type { Subject } from "../../campaign/Subject.ts"
import { situations } from "./situations.ts"

const Days = lazy<typeof import("./day.ts")>(() => import("./day.ts" satisfies string))

/** Judges progress: trouble stays with its actor, and accepted work ends. */
export const neighbours: Subject = {
  name: "neighbours",
  kind: "service",
  bears: ["crash", "omission", "timing"],
  situations,
  takesProtocol: true,
  drawsProtocols: true,
  needsWriteSets: true,
  draw: Effect.flatMap(Days, ({ drawSetup }) => drawSetup),
}
