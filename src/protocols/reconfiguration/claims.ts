/**
 * What the claims of a protocol mean for a cluster that runs it.
 *
 * @module
 */
import { type LogClaims, usual, usualOfLog } from "../Claims.ts"
import type { Protocol } from "./Setup.ts"

/** A protocol as the planner of changes sees it. */
export interface Known extends LogClaims {
  readonly name: string
  /** Whether a node is taken to know it without being asked. */
  readonly isCommon: boolean
  /** Why this node cannot run it. */
  readonly problem: string | undefined
}

/** The claims of a protocol, with those that it leaves out. */
export const claimsOf = (protocol: Protocol): LogClaims & Protocol => ({ ...usualOfLog(protocol), ...protocol })

/** Whether the protocol serves with any majority, around this size. Then an even member adds nothing. */
export const goesByMajority = ({ failOver, nodesThatMayFail }: LogClaims, members: number): boolean =>
  failOver && [members, members + 1].every((size) => nodesThatMayFail(size) === usual.nodesThatMayFail(size))

/** Whether the protocol claims that no member recovers from a lost disk. Of a single member, every protocol does. */
export const takesNoneBack = ({ disksThatMayBeLost }: Partial<LogClaims>, members: number): boolean =>
  disksThatMayBeLost?.(Math.max(members, 2)) === 0
