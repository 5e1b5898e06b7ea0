/**
 * Replicated locks with leases, fair waiting and fencing tokens.
 *
 * @example Work under a lock
 * ```ts
 * import { LockServer } from "@synod/synod/services/lock"
 * import { Effect } from "effect"
 *
 * const report = LockServer.withLock("report")(({ token }) => Effect.log(`writing with fencing token ${token}`))
 * ```
 * @module
 */
export type { Change, Claim, Claimed, Claims, Holder, Line, Standing } from "../claims/Claims.ts"
export { LeaseLost } from "../claims/handlers.ts"
export type { Holding } from "../claims/hold.ts"
export { type LockError, LockServer, type Options } from "./LockServer.ts"
export { type Acquisition, type Held, LockBusy, type Procedures } from "./LockServer.ts"
export type { Lease, Leases } from "../Leases.ts"
export { LimitExceeded } from "../LimitExceeded.ts"
export type { PayloadSchema, Procedure } from "../Procedure.ts"
export type { Pair, SortedMap } from "../SortedMap.ts"
