/**
 * A reading of both clocks of a service.
 *
 * @module
 */

/** Both are milliseconds since 1970. */
export interface Timestamp {
  /** The service's time. It never jumps, and stands still while all nodes are down. */
  readonly nowMs: number
  /** A wall clock. There is none before `ClusterVersion.withDates`. */
  readonly dateMs: number | undefined
}

/** The service's time of a date, as of this timestamp. Without a wall clock, the service's time stands in for it. */
export const timeOf = (dateMs: number, from: Timestamp): number =>
  from.dateMs === undefined ? dateMs : dateMs - (from.dateMs - from.nowMs)
