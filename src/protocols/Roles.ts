/**
 * What the protocols without a log share: each member runs the same roles, once per instance.
 *
 * @module
 */
import { type Duration, Effect, Schema, type Scope } from "effect"
import * as Configuration from "../model/Configuration.ts"
import type { InvalidQuorums, Quorums } from "../model/Quorum.ts"
import type { Network, NodeIdTaken } from "../network/Network.ts"
import { invariant } from "../role/invariant.ts"
import type * as Message from "../role/Message.ts"
import type { Role } from "../role/Role.ts"
import * as Node from "../runtime/Node.ts"
import type { Storage } from "../storage/Storage.ts"
import { type Claims, problemWithSize } from "./Claims.ts"

/** The timeouts of the roles. Safety does not depend on them. */
export interface Patience {
  /** How long a phase may take before it counts as failed. */
  readonly timeout: Duration.Input
  /** About how long a proposer waits after its first failure. */
  readonly backoff: Duration.Input
  /**
   * How long a learner waits before it asks the acceptors, if somebody wants the value. It should be longer than the
   * two phases.
   */
  readonly poll: Duration.Input
}

/** Timeouts for round trips of up to half a second. */
export const patience: Patience = { timeout: "1 second", backoff: "10 millis", poll: "1 second" }

/** The settings of the roles, the same at every member. */
export interface RoleOptions {
  /** The number of members. */
  readonly size: number
  readonly quorums: Quorums
  readonly patience: Patience
}

/** The roles of a protocol, with its name and claims. */
export interface Roles extends Claims {
  /** As users write it: "fast-paxos". */
  readonly name: string
  /** The roles that each member runs. */
  readonly makeRoles: (options: RoleOptions) => ReadonlyArray<Role>
}

/** What makes such a protocol. */
export interface Definition extends Pick<Roles, "name" | "makeRoles">, Partial<Claims> {}

/** The options of a node. */
export interface Options extends Omit<Node.Options, "roles"> {
  /** Default: a majority in both phases, which requires an odd number of members. */
  readonly quorums?: Quorums
  readonly patience?: Patience
  /** How long a request may take before it fails. Default: 5 seconds. */
  readonly timeout?: Duration.Input
}

/** Why a node cannot take part. */
export type Refused = Configuration.InvalidConfiguration | InvalidQuorums | Node.InvalidNode | NodeIdTaken

/** The role to which a client sends this message. */
export const receiverOf = (roles: ReadonlyArray<Role>, message: Message.Any): Role => {
  const [role, ...more] = roles.filter(({ receives }) => Schema.is(receives)(message))
  invariant(role !== undefined, `no role receives the clients' ${message._tag}: add it to the "receives" of one`)
  invariant(more.length === 0, `several roles receive the clients' ${message._tag}: give the others their own message`)
  return role
}

/** A node with its roles. */
export interface Started {
  readonly node: Node.Node
  readonly roles: ReadonlyArray<Role>
}

/** Starts the roles on a node, until the scope closes. */
export const start: (
  protocol: Roles,
  options: Options,
) => Effect.Effect<Started, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, { patience: given = patience, quorums, timeout: _, ...options }) {
    const size = options.members.length
    const configuration = yield* Configuration.make(options.members, quorums)
    const problem = problemWithSize(protocol, size)
    if (problem !== undefined) {
      return yield* new Configuration.InvalidConfiguration({ members: options.members, problem })
    }
    const roles = protocol.makeRoles({ size, quorums: configuration.quorums, patience: given })
    return { roles, node: yield* Node.make({ ...options, roles }) }
  },
)
