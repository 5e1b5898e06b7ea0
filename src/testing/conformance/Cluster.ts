/**
 * The cluster of one test: nodes in this process that can crash, on any transport, with the faults that a test can
 * cause.
 *
 * They do not run on simulated hardware. Its wall clock is not the real one, and its disk never answers a crashed node,
 * so a subject that syncs in a finalizer would hang.
 *
 * @module
 */
import assert from "node:assert/strict"
import { type Duration, Effect, Exit, Option, Random, Schedule, Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { majority, type Quorums } from "../../model/Quorum.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { allPropose, type Claims, hasFixedMembers, type LogClaims, nearestSize } from "../../protocols/Claims.ts"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import { settle, type Tuning } from "../../protocols/log/settings.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import type { Options } from "../../protocols/Roles.ts"
import { makeDisk, Storage } from "../../storage/mod.ts"

/** A member that can crash and start again, and provides the service `S`. */
export interface Node<S> {
  readonly id: NodeId
  /** The node's service since the latest start. */
  readonly service: S
  /** Stops the node. Its disk loses everything that was not synced. */
  readonly crash: Effect.Effect<void>
  readonly start: Effect.Effect<void, unknown>
  /** Gives a crashed node an empty disk. */
  readonly loseDisk: Effect.Effect<void>
}

/** The faults of the network. A test changes them at any time. */
export interface Faults {
  /** The node that neither sends nor receives. */
  isolated: { readonly id: NodeId } | null
  /** Whether a tenth of the messages is lost, and another tenth arrives twice. */
  isUnreliable: boolean
}

/** Running nodes, and the faults of their network. */
interface Cluster<S> {
  readonly nodes: ReadonlyArray<Node<S>>
  readonly faults: Faults
}

/** The test's network, with faults that are off at first. */
const faultyNetwork = Effect.gen(function* () {
  const { attach, send } = yield* Network
  const random = yield* Random.Random
  const faults: Faults = { isolated: null, isUnreliable: false }
  const network: NetworkService = {
    attach,
    send: (envelope) => {
      const { from, to } = envelope
      if (from.node === to.node) return send(envelope)
      if (faults.isolated?.id === from.node || faults.isolated?.id === to.node) return
      if (!faults.isUnreliable) return send(envelope)
      const drawn = random.nextDoubleUnsafe()
      if (drawn >= 0.1) send(envelope)
      if (drawn >= 0.9) send(envelope)
    },
  }
  return { faults, network }
})

/** Starts a node on a disk of its own. `make` learns whether the node has lost a disk. */
const startNode = Effect.fnUntraced(function* <S>(
  id: NodeId,
  make: (hasLostDisk: boolean) => Effect.Effect<S, unknown, Network | Storage | Scope.Scope>,
  network: NetworkService,
): Effect.fn.Return<Node<S>, unknown, Scope.Scope> {
  const parent = yield* Effect.scope
  let disk = makeDisk()
  let hasLostDisk = false
  const boot = Effect.gen(function* () {
    const scope = yield* Scope.fork(parent)
    const { storage } = disk
    // A real crash runs no finalizers. Here they run, but reach neither the disk nor the other nodes.
    let isUp = true
    const service = yield* make(hasLostDisk).pipe(
      Effect.provideService(Storage, { ...storage, sync: Effect.suspend(() => isUp ? storage.sync : Effect.void) }),
      Effect.provideService(Network, { ...network, send: (envelope) => isUp ? network.send(envelope) : undefined }),
      Scope.provide(scope),
    )
    const crash = Effect.suspend(() => {
      isUp = false
      return Effect.andThen(Scope.close(scope, Exit.void), disk.crash)
    })
    return { service, crash }
  })
  let running = yield* boot
  return {
    id,
    get service() {
      return running.service
    },
    crash: Effect.suspend(() => running.crash),
    start: Effect.map(boot, (booted) => void (running = booted)),
    loseDisk: Effect.sync(() => {
      disk = makeDisk()
      hasLostDisk = true
    }),
  }
})

/** The members `a`, `b`, `c` and so on. */
export const membersOf = (size: number): ReadonlyArray<NodeId> =>
  Array.from({ length: size }, (_, index) => NodeId.make((10 + index).toString(36)))

/** Fails the test if an effect takes so long that no busy machine explains it. */
export const awaiting = <A, E>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.timeoutOrElse(effect, {
    duration: "1 minute",
    orElse: () => Effect.sync(() => assert.fail(`waited a minute for ${what}`)),
  })

/** Repeats an effect until it succeeds. */
export const retrying = <A, E>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  awaiting(what, Effect.retry(effect, Schedule.spaced(5)))

/** The option for calls that compete. */
export const atOnce = { concurrency: "unbounded" } as const

// ---------------------------------------------------------------------------------------------------------------------
// The cluster of a replicated log.

/** Something that a correct log may lack. */
export type Ability = "fail-over" | "hand-over" | "recovery from a lost disk" | "progress without a follower" | "reads"

/** The settings with which a test starts a node. */
export interface Member {
  readonly id: NodeId
  readonly members: ReadonlyArray<NodeId>
  /** Majorities. They are stated only for an even number of members, which a node would otherwise refuse. */
  readonly quorums?: Quorums
  /** Short timeouts and small messages. */
  readonly pace: Tuning
  /** How long a proposal or a read may wait before it fails. */
  readonly timeout: Duration.Input
  /** Whether the node has lost a disk. */
  readonly rejoin: boolean
}

/** A replicated log under test. Every `LogProtocol` is one. Its claims decide which tests it gets. */
export interface Subject extends Partial<LogClaims> {
  /** Starts a node, which stops with the scope. It must return without waiting for other members. */
  readonly make: (member: Member) => Effect.Effect<ReplicatedLogService, unknown, Network | Storage | Scope.Scope>
  /** The engine's rules say which members make a quorum. Default: no member does alone. */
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

const logSettings = {
  pace: { heartbeat: 20, electionTimeout: [100, 200], maxTransfer: 4, maxParts: 2, keep: 0 },
  timeout: 300,
} as const satisfies Partial<Member>

export type LogNode = Node<ReplicatedLogService>

/** Running nodes that have agreed on a leader. */
export interface LogCluster extends Cluster<ReplicatedLogService> {
  /** The first leader. In real time another may take over at any moment, so no test relies on it for its verdict. */
  readonly leader: LogNode
  readonly followers: readonly [LogNode, LogNode, ...ReadonlyArray<LogNode>]
  /** Whether a node is a quorum by itself, so that it may commit and read while it is cut off. */
  readonly choosesAlone: (node: LogNode) => boolean
}

/** Waits until these nodes agree that one of them leads, and returns that one. */
export const leaderOf = (nodes: ReadonlyArray<LogNode>): Effect.Effect<LogNode, unknown> =>
  retrying(
    `${nodes.map(({ id }) => id).join(", ")} to agree that one of them leads`,
    Effect.flatMap(
      Effect.forEach(nodes, ({ service }) => service.leader),
      (leaders) => Effect.fromNullishOr(nodes.find(({ id }) => leaders.every(Option.contains(id)))),
    ),
  )

/** Starts the nodes of a log, and waits for a leader. If every member proposes, `standIn` or the first one plays that part. */
export const startLog = Effect.fnUntraced(
  function* (
    subject: Subject,
    size: number,
    standIn?: NodeId,
  ): Effect.fn.Return<LogCluster, unknown, Network | Scope.Scope> {
    const { faults, network } = yield* faultyNetwork
    yield* Effect.provideService(subject.setUp ?? Effect.void, Network, network)
    const members = membersOf(size)
    const quorums = majority(size)
    const common = { ...logSettings, members, ...size % 2 === 0 && { quorums } }
    const rules = hasFixedMembers(subject) ? undefined : subject.engineOf?.(yield* settle(quorums))
    const choosesAlone = ({ id }: LogNode) =>
      allPropose(subject)
        ? !has(subject, "fail-over", size)
        : rules?.chooses?.([id], members) ?? rules?.quorums?.phase2 === 1
    const nodes = yield* Effect.forEach(
      members,
      (id) => startNode(id, (rejoin) => subject.make({ ...common, id, rejoin }), network),
    )
    const leader = allPropose(subject) ? nodes.find(({ id }) => id === (standIn ?? id)) : yield* leaderOf(nodes)
    const [first, second, ...rest] = nodes.filter((node) => node !== leader)
    assert.ok(leader !== undefined && first !== undefined && second !== undefined)
    return { nodes, leader, followers: [first, second, ...rest], faults, choosesAlone }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// The cluster of a protocol without a log, which is made of roles.

/** A protocol whose nodes provide the service `S`. */
export interface RoleProtocol<S> extends Claims {
  readonly make: (options: Options) => Effect.Effect<S, unknown, Network | Storage | Scope.Scope>
}

/** Running nodes, none of which is known to lead. */
export interface RoleCluster<S> extends Cluster<S> {
  readonly first: Node<S>
  /** The nodes without which the others go on, each alone, as the protocol claims. */
  readonly dispensable: ReadonlyArray<Node<S>>
}

/** What a test needs the protocol to claim. */
export type Need = "crash" | "omission" | "a spare node"

/** A test of any protocol behind one interface. */
export interface Scenario<S> {
  readonly name: string
  readonly needs?: ReadonlyArray<Need>
  readonly run: (cluster: RoleCluster<S>) => Effect.fn.Return<void, unknown>
}

/** The members that may fail. Without fail-over, no member that may lead is among them. */
const dispensableOf = (claims: Claims): ReadonlyArray<NodeId> => {
  const { failOver, firstLeader, nodesThatMayFail } = claims
  const members = membersOf(nearestSize(claims, 3))
  if (nodesThatMayFail(members.length) === 0) return []
  return members.filter((_, index) => failOver || (typeof firstLeader === "number" && index !== firstLeader))
}

/** Whether a protocol claims what a test needs. */
export const meets = (claims: Claims, need: Need): boolean =>
  need === "a spare node" ? dispensableOf(claims).length > 0 : claims.bears.includes(need)

const roleSettings = { patience: { timeout: 50, backoff: 2, poll: 50 }, timeout: 300 } as const satisfies Partial<
  Options
>

/** Starts three nodes, or the nearest number that the protocol works with. */
export const startRoles = Effect.fnUntraced(
  function* <S>(protocol: RoleProtocol<S>): Effect.fn.Return<RoleCluster<S>, unknown, Network | Scope.Scope> {
    const { faults, network } = yield* faultyNetwork
    const members = membersOf(nearestSize(protocol, 3))
    const options = { ...roleSettings, members, quorums: majority(members.length) }
    const nodes = yield* Effect.forEach(
      members,
      (id) => startNode(id, () => protocol.make({ ...options, id }), network),
    )
    const [first] = nodes
    assert.ok(first !== undefined)
    return { nodes, first, dispensable: nodes.filter(({ id }) => dispensableOf(protocol).includes(id)), faults }
  },
)
