/**
 * Limits on the data that replicas keep for their clients. All replicas must keep the same data, so the limits are part
 * of the replicated state, and the leader puts its own limits into the log.
 *
 * @module
 */
import { Schema } from "effect"

const Positive = Schema.Int.check(Schema.isGreaterThan(0))

/** The limits that all replicas apply. */
export const Limits = Schema.Struct({
  /** How long an unused session lives, in milliseconds of the service's time. Default: 60,000. */
  sessionTimeToLiveMs: Positive,
  /** The most open sessions. Default: 65,536. */
  sessions: Positive,
  /** The most answers that are kept of a session until its client settles them. Default: 1,024. */
  answersPerSession: Positive,
  /**
   * The total length of all kept answers, and the most that a single one may have, in UTF-16 units of JSON. A session
   * cannot make further calls while its answers take as much room as is still free. Default: 67,108,864.
   */
  answersLength: Positive,
  /** The most calls per service whose changes are kept for watches. Default: 16,384. */
  historyCalls: Positive,
  /** The total length of these changes per service, in UTF-16 units of JSON, roughly. Default: 4,194,304. */
  historyLength: Positive,
  /** The setting `quota` of a deployed node; see `Call.quota`. */
  quota: Schema.optionalKey(Positive),
})
export type Limits = typeof Limits.Type

/** The limits that apply until a leader sets others. */
export const standard: Limits = {
  sessionTimeToLiveMs: 60_000,
  sessions: 65_536,
  answersPerSession: 1024,
  answersLength: 67_108_864,
  historyCalls: 16_384,
  historyLength: 4_194_304,
}

/** Whether two sets of limits are equal. */
export const equals = (a: Limits, b: Limits): boolean =>
  a.sessionTimeToLiveMs === b.sessionTimeToLiveMs && a.sessions === b.sessions &&
  a.answersPerSession === b.answersPerSession && a.answersLength === b.answersLength &&
  a.historyCalls === b.historyCalls && a.historyLength === b.historyLength && a.quota === b.quota
