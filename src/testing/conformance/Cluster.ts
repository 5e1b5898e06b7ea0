/**
 * The nodes of a log in one test.
 *
 * @module
 */
import assert from "node:assert/strict"
import { type Duration, Effect, Option, Schedule, type Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { majority, type Quorums } from "../../model/Quorum.ts"
import { Network } from "../../network/Network.ts"
import { bearsLies, type LogClaims } from "../../protocols/Claims.ts"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import { type Pace, settle } from "../../protocols/log/settings.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import type { Storage } from "../../storage/Storage.ts"
import { type Faults, type Node as AnyNode, startNode, withFaults } from "./faults.ts"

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

const settings = {
  pace: { heartbeat: 20, electionTimeout: [100, 200], maxTransfer: 4, maxParts: 2, keep: 0 },
  timeout: 300,
} as const satisfies Partial<Member>

/** Fails the test if an effect takes so long that no busy machine explains it. */
export const awaiting = <A, E>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.timeoutOrElse(effect, {
    duration: "1 minute",
    orElse: () => Effect.sync(() => assert.fail(`waited a minute for ${what}`)),
  })

/** Repeats an effect until it succeeds. */
export const retrying = <A, E>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  awaiting(what, Effect.retry(effect, Schedule.spaced(5)))

/** A member of a log. */
export type Node = AnyNode<ReplicatedLogService>

/** Running nodes that have agreed on a leader. */
export interface Cluster {
  readonly nodes: ReadonlyArray<Node>
  /** The first leader. In real time another may take over at any moment, so no test relies on it for its verdict. */
  readonly leader: Node
  readonly followers: readonly [Node, Node, ...ReadonlyArray<Node>]
  readonly faults: Faults
  /** Whether a node is a quorum by itself, so that it may commit and read while it is cut off. */
  readonly choosesAlone: (node: Node) => boolean
}

/** Waits until these nodes agree that one of them leads, and returns that one. */
export const leaderOf = (nodes: ReadonlyArray<Node>): Effect.Effect<Node, unknown> =>
  retrying(
    `${nodes.map(({ id }) => id).join(", ")} to agree that one of them leads`,
    Effect.flatMap(
      Effect.forEach(nodes, ({ service }) => service.leader),
      (leaders) => Effect.fromNullishOr(nodes.find(({ id }) => leaders.every(Option.contains(id)))),
    ),
  )

/** Starts the nodes `a`, `b`, `c` and so on, and waits for a leader. */
export const start = Effect.fnUntraced(
  function* (subject: Subject, size: number): Effect.fn.Return<Cluster, unknown, Network | Scope.Scope> {
    const faults: Faults = { isolated: null, isUnreliable: false }
    const network = yield* withFaults(faults)
    yield* Effect.provideService(subject.setUp ?? Effect.void, Network, network)
    const members = Array.from({ length: size }, (_, index) => NodeId.make((10 + index).toString(36)))
    const quorums = majority(size)
    const common = { ...settings, members, ...size % 2 === 0 && { quorums } }
    const rules = bearsLies(subject) ? undefined : subject.engineOf?.(yield* settle(quorums))
    const choosesAlone = ({ id }: Node) => rules?.chooses?.([id], members) ?? rules?.quorums?.phase2 === 1
    const nodes = yield* Effect.forEach(
      members,
      (id) => startNode(id, (rejoin) => subject.make({ ...common, id, rejoin }), network),
    )
    const leader = yield* leaderOf(nodes)
    const [first, second, ...rest] = nodes.filter((node) => node !== leader)
    assert.ok(first !== undefined && second !== undefined)
    return { nodes, leader, followers: [first, second, ...rest], faults, choosesAlone }
  },
)
