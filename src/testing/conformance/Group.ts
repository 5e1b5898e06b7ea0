/**
 * The nodes of a protocol without a log in one test.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, type Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import type { Network } from "../../network/Network.ts"
import { type Claims, nearestSize } from "../../protocols/Claims.ts"
import type { Options } from "../../protocols/Roles.ts"
import type { Storage } from "../../storage/Storage.ts"
import { type Faults, type Node, startNode, withFaults } from "./faults.ts"

/** A protocol whose nodes provide the service `S`. */
export interface Protocol<S> extends Claims {
  readonly make: (options: Options) => Effect.Effect<S, unknown, Network | Storage | Scope.Scope>
}

export type { Node }

/** Running nodes. */
export interface Group<S> {
  readonly nodes: ReadonlyArray<Node<S>>
  readonly first: Node<S>
  /** The nodes without which the others go on, each alone, as the protocol claims. */
  readonly dispensable: ReadonlyArray<Node<S>>
  readonly faults: Faults
}

/** What a test needs the protocol to claim. */
export type Need = "crash" | "omission" | "a spare node"

/** A test of any protocol behind one interface. */
export interface Scenario<S> {
  readonly name: string
  readonly needs?: ReadonlyArray<Need>
  readonly run: (group: Group<S>) => Effect.fn.Return<void, unknown>
}

/** Three members, or the nearest number that the protocol works with. */
const membersOf = (claims: Claims): ReadonlyArray<NodeId> =>
  Array.from({ length: nearestSize(claims, 3) }, (_, index) => NodeId.make((10 + index).toString(36)))

/** The members that may fail. Without fail-over, no member that may lead is among them. */
const dispensableOf = (claims: Claims): ReadonlyArray<NodeId> => {
  const { failOver, firstLeader, nodesThatMayFail } = claims
  const members = membersOf(claims)
  if (nodesThatMayFail(members.length) === 0) return []
  return members.filter((_, index) => failOver || (typeof firstLeader === "number" && index !== firstLeader))
}

/** Whether a protocol claims what a test needs. */
export const meets = (claims: Claims, need: Need): boolean =>
  need === "a spare node" ? dispensableOf(claims).length > 0 : claims.bears.includes(need)

const settings = { patience: { timeout: 50, backoff: 2, poll: 50 }, timeout: 300 } as const satisfies Partial<Options>

/** Starts the nodes `a`, `b`, `c` and so on. */
export const start = Effect.fnUntraced(
  function* <S>(protocol: Protocol<S>): Effect.fn.Return<Group<S>, unknown, Network | Scope.Scope> {
    const faults: Faults = { isolated: null, isUnreliable: false }
    const network = yield* withFaults(faults)
    const members = membersOf(protocol)
    const options = { ...settings, members, quorums: majority(members.length) }
    const nodes = yield* Effect.forEach(
      members,
      (id) => startNode(id, () => protocol.make({ ...options, id }), network),
    )
    const [first] = nodes
    assert.ok(first !== undefined)
    return { nodes, first, dispensable: nodes.filter(({ id }) => dispensableOf(protocol).includes(id)), faults }
  },
)
