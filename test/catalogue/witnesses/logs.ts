/** Witnesses on a replicated log. */
import { Effect, Option } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { majority } from "../../../src/model/Quorum.ts"
import { twinOf } from "../../../src/model/twin.ts"
import type { LogProtocol } from "../../../src/protocols/log/LogProtocol.ts"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import { type DayConfig, type LogParts, setupOf } from "../../../src/testing/campaign/log/subject.ts"
import type { Stage, Tampering } from "../../../src/testing/campaign/mod.ts"
import type { Schedule } from "../../../src/testing/faults/mod.ts"
import { ScriptedNetwork } from "./ScriptedNetwork.ts"
import {
  a,
  attempt,
  b,
  c,
  d,
  expecting,
  isSnapshotAt,
  neverMs,
  partition,
  scripted,
  type Steps,
  until,
  type Witness,
} from "./Witness.ts"

/** What a script on a log works with. */
export interface LogScene extends LogParts {
  readonly network: ScriptedNetwork
  readonly liars: ReadonlyArray<NodeId>
  readonly stage: Stage
}

export interface LogScript extends Partial<Schedule.Schedule> {
  readonly settings?: Partial<DayConfig>
  /** How soon nodes must make progress after the script. Default: as the subject claims. */
  readonly boundMs?: number
  readonly steps: (scene: LogScene) => Steps
}

const quiet = (nodes: number): DayConfig => ({
  nodes,
  quorums: majority(nodes),
  minority: "recovers too",
  pace: { window: 3, maxBatch: 10, maxPending: 10, maxTransfer: 10, maxMessageLength: 2 ** 21, maxParts: 8, keep: 0 },
  syncMs: 5,
  defects: 0,
  thinkMs: neverMs,
  rhythm: { busyMs: 1000, quietMs: 0 },
  maxDown: 0,
  maxDrift: 0,
  leaseMs: null,
  detector: "none",
  canLoseDisks: false,
  compactEvery: 1000,
  partLength: 2000,
  resignEveryMs: neverMs,
  founds: false,
})

/** A script on a cluster of this protocol. It has three nodes, unless the settings say otherwise. */
export const onLog =
  (protocol: LogProtocol, { boundMs, settings, steps, ...schedule }: LogScript, tampering?: Tampering): Witness =>
  () => {
    const network = new ScriptedNetwork()
    const setup = setupOf(protocol, { ...quiet(settings?.nodes ?? 3), ...settings }, network.under(tampering))
    const script = (parts: LogParts, stage: Stage) =>
      Effect.map(steps({ ...parts, network, stage, liars: schedule.liars ?? [] }), () => network.heal())
    return scripted({ ...setup, boundMs: boundMs ?? setup.boundMs }, script, schedule)
  }

/** Returns once this node has got a command decided. */
export const write = ({ clients }: LogScene, node: NodeId): Effect.Effect<void> => until(clients.propose(node))

const leaderAt = ({ cluster }: LogScene, node: NodeId) =>
  cluster.on(node)(ReplicatedLog.use(({ status }) => Effect.map(status, ({ leader }) => leader)))

/** Lets only this node stand for election, until it leads. */
export const elect = (scene: LogScene, node: NodeId) =>
  Effect.suspend(() => {
    const end = scene.network.lose({ kind: "PreVote", from: scene.cluster.nodes.filter((other) => other !== node) })
    return Effect.map(until(Effect.map(leaderAt(scene, node), Option.contains(node))), end)
  })

/** A command is decided, and then all nodes restart, as at the end of every day. */
export const oneWrite: LogScript = { steps: (scene) => write(scene, a) }

/** Commands are decided until a node has replaced them with a snapshot. Then all nodes restart. */
export const compaction: LogScript = {
  settings: { compactEvery: 2 },
  steps: Effect.fnUntraced(function* (scene) {
    const compacted = yield* expecting(isSnapshotAt(a))
    yield* Effect.raceFirst(compacted, Effect.forever(write(scene, a)))
  }),
}

/** A follower crashes as soon as the leader has its acceptance, and before its slow disk has done anything else. */
export const crashAfterAccepting: LogScript = {
  settings: { syncMs: 50 },
  steps: Effect.fnUntraced(function* (scene) {
    yield* elect(scene, a)
    scene.network.lose({ kind: "Accepted", from: [c] })
    // The disk is not empty, so the follower keeps its vote.
    yield* Effect.andThen(write(scene, a), Effect.sleep("1 second"))
    yield* write(scene, a)
    yield* scene.cluster.restart(b)
  }),
}

/** The leader is cut off. The others decide a command, and then the old leader is asked for one too. */
export const writeOnBothSides: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    yield* elect(scene, a)
    yield* write(scene, a)
    const heal = partition(scene.cluster, [a], [b, c])
    yield* write(scene, b)
    yield* attempt(write(scene, a))
    heal()
  }),
}

/** The leader decides a command with b, which never hears of the decision. Then c, which knows nothing, takes over. */
export const decidedBehindTheNextLeader: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    yield* elect(scene, a)
    scene.network.lose({ from: [a], to: [c] }, { kind: "Heartbeat", from: [a] }, { kind: "Learn", from: [a] })
    yield* write(scene, a)
    yield* scene.cluster.crash(a)
    yield* elect(scene, c)
    yield* write(scene, c)
  }),
}

/** The leader is cut off while its clock runs at this rate. The others decide a command, and then it is asked to read. */
export const readAtOldLeader = (rate: number, settings: Partial<DayConfig> = {}): LogScript => ({
  settings,
  steps: Effect.fnUntraced(function* (scene) {
    yield* elect(scene, a)
    yield* scene.clients.insist(a)
    const [heal, mend] = [partition(scene.cluster, [a], [b, c]), scene.cluster.hardware(a).clock.drift(rate)]
    yield* write(scene, b)
    yield* attempt(scene.clients.readIndex(a))
    heal()
    mend()
  }),
})

/** Each leader hands over, until one that has done so leads again. */
export const handoversInACircle: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    const resigned = new Set<NodeId>()
    yield* elect(scene, a)
    for (let leader = a; !resigned.has(leader);) {
      resigned.add(leader)
      yield* write(scene, leader)
      yield* scene.cluster.on(leader)(ReplicatedLog.use(({ resign }) => resign))
      const [last, known] = [leader, Effect.flatMap(leaderAt(scene, leader), Effect.fromOption)]
      leader = yield* Effect.eventually(Effect.delay(Effect.filterOrFail(known, (next) => next !== last), 10))
    }
  }),
}

/** A command is decided, and then a node other than the leader is gone for good. */
export const followerGone: LogScript = {
  faulty: [b],
  strikes: [{ atMs: 0, fault: { _tag: "Crash", node: b, disk: "kept" } }],
  steps: (scene) => Effect.andThen(elect(scene, a), write(scene, a)),
}

/**
 * Each liar gets a twin. The liars talk to one half of the correct nodes, and the twins to the other half. Both halves are
 * asked for a command.
 */
export const twins = (
  liars: ReadonlyArray<NodeId>,
  one: readonly [NodeId, ...Array<NodeId>],
  other: readonly [NodeId, ...Array<NodeId>],
  nodes = liars.length + one.length + other.length,
): LogScript => ({
  liars,
  settings: { nodes },
  steps: Effect.fnUntraced(function* (scene) {
    const { cluster } = scene
    const heal = partition(cluster, [...liars, ...one], [...liars.map(twinOf), ...other])
    const ends = liars.map((node) => cluster.hinder({ _tag: "Twin", node, seenBy: "all" }))
    yield* Effect.forEach(liars.map(twinOf), cluster.restart)
    for (const [node] of [one, other]) yield* attempt(write(scene, node), "5 seconds")
    yield* Effect.forEach(liars.map(twinOf), cluster.crash)
    for (const end of [...ends, heal]) end()
  }),
})

/** Four nodes decide a command. If their leader is a liar, it proposes another command to d. */
export const twoProposals = (liars: ReadonlyArray<NodeId>): LogScript => ({
  liars,
  settings: { nodes: 4 },
  steps: Effect.fnUntraced(function* (scene) {
    yield* elect(scene, a)
    scene.network.change({ kind: "Accept", from: liars, to: [d] }, { commands: ["a lie"] })
    yield* write(scene, b)
    yield* attempt(write(scene, d))
  }),
})
