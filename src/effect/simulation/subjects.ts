/**
 * The stores as subjects of simulated days.
 *
 * @module
 */
import type { Subject } from "../../testing/campaign/mod.ts"
import { shards } from "./shards.ts"
import { workflows } from "./workflows.ts"

/** `effect-shards` and `effect-workflows`, for the command `simulate`. Pass them to `main`. */
export const subjects: ReadonlyArray<Subject> = [shards(), workflows()]
