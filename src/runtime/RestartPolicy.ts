/**
 * Limits how often a role may crash, like Erlang/OTP's restart intensity.
 *
 * @module
 */
import { Duration } from "effect"
import { defaultRestarts } from "./limits.ts"

/** Allows at most `max` restarts within any period of this length. One more, and the node fails. */
export interface RestartPolicy {
  readonly max: number
  readonly within: Duration.Input
}

/** Three restarts in five seconds. */
export const standard: RestartPolicy = defaultRestarts

/** Counts restarts. Call the result at each restart; it returns whether the policy allows it. */
export const counter = ({ max, within }: RestartPolicy): (nowMs: number) => boolean => {
  const periodMs = Duration.toMillis(within)
  let recent: Array<number> = []
  return (nowMs) => {
    recent = recent.filter((atMs) => nowMs - atMs < periodMs)
    recent.push(nowMs)
    return recent.length <= max
  }
}
