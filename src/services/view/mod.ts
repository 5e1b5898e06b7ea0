/**
 * The view service: it decides who is primary and who is backup, for any number of groups.
 *
 * @module
 */
export type { Alive, Roster } from "../../protocols/primary-backup/Roster.ts"
export { LimitExceeded } from "../LimitExceeded.ts"
export { type Change, type Group, type Procedures, UnknownView, ViewService } from "./ViewService.ts"
