/**
 * The stores as subjects of simulated days. The simulator loads when the first day is drawn.
 *
 * @module
 */
import { Effect } from "effect"
import { lazy } from "../../../internal/lazy.ts"
import { logFaultSituations, nodeSituations, serviceClaims } from "../../campaign/claims.ts"
import type { Subject } from "../../campaign/Subject.ts"
import { ofShards, ofWorkflows } from "./situations.ts"

const Shards = lazy<typeof import("./shards.ts")>(() => import("./shards.ts" satisfies string))
const Workflows = lazy<typeof import("./workflows.ts")>(() => import("./workflows.ts" satisfies string))

/** `effect-shards` and `effect-workflows`. Every program simulates them, so `main` does not need them. */
export const subjects: ReadonlyArray<Subject> = [
  {
    name: "effect-shards",
    ...serviceClaims([...nodeSituations, ...logFaultSituations, ...ofShards]),
    draw: Effect.flatMap(Shards, ({ shards }) => shards().draw),
  },
  {
    name: "effect-workflows",
    ...serviceClaims([...nodeSituations, ...logFaultSituations, ...ofWorkflows]),
    draw: Effect.flatMap(Workflows, ({ workflows }) => workflows().draw),
  },
]
