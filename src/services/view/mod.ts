/**
 * The view service: it decides who is primary and who is backup, for any number of groups.
 *
 * @example Ask for the view of a group
 * ```ts
 * import { ViewService } from "@synod/synod/services/view"
 * import { Effect } from "effect"
 *
 * const view = Effect.flatMap(ViewService.client, (views) => views.Get({ group: "orders" }))
 * ```
 * @module
 */
export type { Alive, Roster } from "../../protocols/primary-backup/Roster.ts"
export { LimitExceeded } from "../LimitExceeded.ts"
export { type Change, type Group, type Procedures, UnknownView, ViewService } from "./ViewService.ts"
