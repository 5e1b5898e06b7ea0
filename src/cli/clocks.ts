/**
 * Finds clocks that are too far apart for a cluster whose nodes may lie.
 *
 * @module
 */
import { Result } from "effect"
import type { NodeStatus } from "../replicated/client/ReplicatedClientService.ts"
import { mostAheadMs } from "../replicated/wire/signed.ts"

/** The warning about the two clocks that are furthest apart. A slow answer causes none. */
export const warningOfClocks = (nodes: ReadonlyArray<NodeStatus>): string | undefined => {
  const clocks = nodes.flatMap(({ aheadMs, status }) =>
    aheadMs !== undefined && Result.isSuccess(status) ? [{ node: status.success.node, ...aheadMs }] : []
  )
  const [fast] = clocks.toSorted((one, other) => other.least - one.least)
  const [slow] = clocks.toSorted((one, other) => one.most - other.most)
  if (fast === undefined || slow === undefined || fast.least - slow.most <= mostAheadMs) return undefined
  return `the clock of ${fast.node} is at least ${Math.floor(fast.least - slow.most)} ms ahead of that of ` +
    `${slow.node}, and nodes refuse batches that are over ${mostAheadMs} ms ahead: set the clocks, for example with NTP`
}
