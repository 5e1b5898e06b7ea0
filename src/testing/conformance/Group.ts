/**
 * The nodes of a protocol without a log in one test, and the faults that the test can cause on any transport.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, Exit, Random, Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { type Claims, nearestSize } from "../../protocols/Claims.ts"
import type { Options } from "../../protocols/Roles.ts"
import { makeDisk, Storage } from "../../storage/mod.ts"

/** A protocol whose nodes provide the service `S`. */
export interface Protocol<S> extends Claims {
  readonly make: (options: Options) => Effect.Effect<S, unknown, Network | Storage | Scope.Scope>
}

/** A member that can crash and start again. */
export interface Node<S> {
  readonly id: NodeId
  /** Its service since the latest start. */
  readonly service: S
  /** Stops the node. Its disk loses everything that was not synced. */
  readonly crash: Effect.Effect<void>
  readonly start: Effect.Effect<void, unknown>
}

/** The faults of the network. A test changes them at any time. */
export interface Faults {
  /** The node that neither sends nor receives. */
  isolated: NodeId | null
  /** Whether a tenth of the messages is lost, and another tenth arrives twice. */
  isUnreliable: boolean
}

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

const withFaults = Effect.fnUntraced(function* (faults: Faults): Effect.fn.Return<NetworkService, never, Network> {
  const { attach, send } = yield* Network
  const random = yield* Random.Random
  return {
    attach,
    send: (envelope) => {
      if (faults.isolated === envelope.from.node || faults.isolated === envelope.to.node) return
      const drawn = faults.isUnreliable ? random.nextDoubleUnsafe() : 0.5
      if (drawn >= 0.1) send(envelope)
      if (drawn >= 0.9) send(envelope)
    },
  }
})

const startNode = Effect.fnUntraced(function* <S>({ make }: Protocol<S>, options: Options, network: NetworkService) {
  const parent = yield* Effect.scope
  const disk = makeDisk()
  const boot = Effect.gen(function* () {
    const scope = yield* Scope.fork(parent)
    const service = yield* make(options).pipe(
      Effect.provideService(Storage, disk.storage),
      Effect.provideService(Network, network),
      Scope.provide(scope),
    )
    return { service, scope }
  })
  let running = yield* boot
  const node: Node<S> = {
    id: options.id,
    get service() {
      return running.service
    },
    crash: Effect.suspend(() => Effect.andThen(Scope.close(running.scope, Exit.void), disk.crash)),
    start: Effect.map(boot, (booted) => void (running = booted)),
  }
  return node
})

const settings = { patience: { timeout: 50, backoff: 2, poll: 50 }, timeout: 300 } as const satisfies Partial<Options>

/** Starts the nodes `a`, `b`, `c` and so on. */
export const start = Effect.fnUntraced(
  function* <S>(protocol: Protocol<S>): Effect.fn.Return<Group<S>, unknown, Network | Scope.Scope> {
    const faults: Faults = { isolated: null, isUnreliable: false }
    const network = yield* withFaults(faults)
    const members = membersOf(protocol)
    const options = { ...settings, members, quorums: majority(members.length) }
    const nodes = yield* Effect.forEach(members, (id) => startNode(protocol, { ...options, id }, network))
    const [first] = nodes
    assert.ok(first !== undefined)
    return { nodes, first, dispensable: nodes.filter(({ id }) => dispensableOf(protocol).includes(id)), faults }
  },
)
