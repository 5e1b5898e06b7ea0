/**
 * A replicated log under test, and what it claims.
 *
 * @module
 */
import type { Duration, Effect, Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Quorums } from "../../model/Quorum.ts"
import type { Network } from "../../network/Network.ts"
import type { LogClaims } from "../../protocols/Claims.ts"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import type { Pace } from "../../protocols/log/settings.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import type { Storage } from "../../storage/Storage.ts"

/** Something that a correct log may lack. */
export type Ability = "fail-over" | "hand-over" | "recovery from a lost disk" | "progress without a follower" | "reads"

/** The settings with which a test starts a node. */
export interface Member {
  readonly id: NodeId
  readonly members: ReadonlyArray<NodeId>
  /** Majorities. They are stated only for an even number of members, which a node would otherwise refuse. */
  readonly quorums?: Quorums
  /** Short timeouts and small messages. */
  readonly pace: Pace
  /** How long a proposal or a read may wait before it fails. */
  readonly timeout: Duration.Input
  /** Whether the node has lost a disk. */
  readonly rejoin: boolean
}

/** A replicated log under test. Every `LogProtocol` is one. Its claims decide which tests it gets. */
export interface Subject extends Partial<LogClaims> {
  /** Starts a node, which stops with the scope. It must return without waiting for other members. */
  readonly make: (member: Member) => Effect.Effect<ReplicatedLogService, unknown, Network | Storage | Scope.Scope>
  /** Its rules say which members make a quorum. Default: no member does alone. */
  readonly engineOf?: LogProtocol["engineOf"]
  /** The tests of these abilities are left out, whatever it claims. Default: none. */
  readonly lacks?: ReadonlyArray<Ability>
  /** Starts other nodes that the members need, such as a view service. Tests never stop them. Default: none. */
  readonly setUp?: Effect.Effect<unknown, unknown, Network | Scope.Scope>
}

/** Whether a subject claims an ability on this many nodes. One that is silent about an ability claims it. */
export const has = (subject: Subject, ability: Ability, nodes: number): boolean => {
  const { disksThatMayBeLost = () => 1, failOver = true, handOver = true, lacks = [], nodesThatMayFail = () => 1 } =
    subject
  const goesOn = nodesThatMayFail(nodes) > 0
  const claimed: Record<Ability, boolean> = {
    "fail-over": failOver && goesOn,
    "hand-over": failOver && handOver,
    "recovery from a lost disk": disksThatMayBeLost(nodes) > 0 && goesOn,
    "progress without a follower": goesOn,
    "reads": subject.reads !== "none",
  }
  return claimed[ability] && !lacks.includes(ability)
}
