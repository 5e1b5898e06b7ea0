/**
 * The protocols for a replicated log as subjects of a campaign.
 *
 * @module
 */
import { Clock, Effect, Fiber, Random, type Scope } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import { bearsLies } from "../../../protocols/Claims.ts"
import { Decided, Following, Leading } from "../../../protocols/log/events.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import * as MultiPaxos from "../../../protocols/multipaxos/layer.ts"
import * as Raft from "../../../protocols/raft/layer.ts"
import { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import * as Viewstamped from "../../../protocols/viewstamped/layer.ts"
import { is } from "../../../role/Message.ts"
import { LogHistory } from "../../checking/mod.ts"
import * as Scenarios from "../../faults/Scenarios.ts"
import { Events } from "../../simulation/Events.ts"
import type { Cluster, Nemesis } from "../../simulation/mod.ts"
import { oneOf } from "../chance.ts"
import { logSituations as situations, reachable } from "../claims.ts"
import { lenient } from "../node/situations.ts"
import { drawNodeCountWithin, neededOf, spareOf } from "../sizes.ts"
import type { Setup, Stage, Subject, Tampering } from "../Subject.ts"
import type { Judged } from "../Verdict.ts"
import { names, Traffic } from "../watchedCluster.ts"
import { checkCalm } from "./calming.ts"
import { startCluster } from "./cluster.ts"
import * as LogClients from "./LogClients.ts"
import { awaitReaders, checkHeldReaders, type Snapshots } from "./LogClients.ts"
import { boundMs, boundMsOf, canLose, drawFor, electionTimeoutMs, type Mix } from "./Mix.ts"
import { vocabularyOf } from "./replicaChecks.ts"
import * as Statements from "./Statements.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Days on which the nodes found their cluster together.

/** Waits until all founders have their votes. If that takes too long, the day will report it at its end. */
const awaitFounding = (
  nodes: ReadonlyArray<NodeId>,
  votes: (node: NodeId) => Effect.Effect<boolean>,
): Effect.Effect<void> =>
  Effect.forEach(nodes, (node) => Effect.repeat(Effect.delay(votes(node), 10), { until: Boolean })).pipe(
    Effect.timeoutOption(boundMs),
    Effect.asVoid,
  )

/**
 * Starts all nodes but the first as founders on empty disks, as a careless operator may. Then it empties the first disk
 * too, whose node knows that it had one. The watchers report it if the founders overrule that node either time. This
 * ends a day, because the cluster cannot serve afterwards.
 */
const foundAgain = ({ loseDisk, nodes, restart }: Nemesis.Target<unknown>): Effect.Effect<void> =>
  Effect.gen(function* () {
    for (const emptied of [nodes.slice(1), nodes]) {
      yield* Effect.forEach(emptied, loseDisk)
      yield* Effect.orDie(Effect.forEach(emptied, restart))
      yield* Effect.sleep(electionTimeoutMs)
    }
  })

// ---------------------------------------------------------------------------------------------------------------------
// Asks nodes to hand over the leadership, as a stopping node does. Here the node keeps running.

/** Draws the average time between two requests to a node, in milliseconds: frequent, occasional or rare. */
export const drawEveryMs: Effect.Effect<number> = oneOf(1000, 10_000, 1_000_000)

/** Asks a node to hand over again and again, over all its lives. A node that does not lead ignores the request. */
const operate = (
  { on }: Cluster.Cluster<ReplicatedLog, unknown>,
  node: NodeId,
  everyMs: number,
): Effect.Effect<never> => {
  const wait = Effect.flatMap(Random.nextBetween(0, 2 * everyMs), Effect.sleep)
  const handOver = on(node)(Effect.flatMap(ReplicatedLog, ({ resign }) => resign))
  return Effect.forever(Effect.andThen(wait, Effect.ignore(handOver)))
}

/** Starts an operator for each node. Each runs until its fiber is interrupted or the scope closes. */
export const startOperator = (
  cluster: Cluster.Cluster<ReplicatedLog, unknown>,
  everyMs: number,
): Effect.Effect<ReadonlyArray<Fiber.Fiber<never>>, never, Scope.Scope> =>
  Effect.forEach(cluster.nodes, (node) => Effect.forkScoped(operate(cluster, node, everyMs)))

// ---------------------------------------------------------------------------------------------------------------------
// A day of a replicated log with given settings: its cluster, its clients and its verdict.

/** The settings of the log, and those of its readers and its operator. */
interface Settings extends Mix, Snapshots {
  readonly resignEveryMs: number
  /** Whether the nodes found their cluster together. */
  readonly founds: boolean
}

const amongLiars: Judged = {
  "the subject's own checks": 1,
  "with liars: the amount of traffic, the steps that count on every replica, and that a client proposed each command":
    0,
}

/** A liar may propose any command, so the log may hold some that no client has proposed. */
const withAnyCommands = ({ acknowledged, readings, refused }: LogHistory.LogHistory): LogHistory.LogHistory => ({
  ...{ acknowledged, readings, refused },
  proposed: new Set(readings.flatMap(({ told }) => told.map(({ command }) => command))),
})

/** The day with these settings. `tampering` can plant a bug. */
const setupOf = (protocol: LogProtocol, mix: Settings, tampering?: Tampering): Setup => {
  const { founds, maxDown, maxDrift, minority, nodes } = mix
  const canLoseDisks = mix.canLoseDisks && protocol.disksThatMayBeLost(nodes) > 0
  // One of two members may lose its disk, but the other cannot go on without it.
  const spare = canLose(protocol, mix)
  const usual = { canLose: canLoseDisks ? 1 : spare, canLoseForEver: spare > 0, canLoseDisks }
  // Founders need each other. So faults may strike before they have their votes only if every node comes back whole.
  const strikesFounders = founds && minority === "recovers too" && !canLoseDisks
  const losses = strikesFounders ? { ...usual, canLose: 0 } : usual
  return {
    mix,
    nodes: names(nodes),
    limits: { ...losses, maxDown, maxDrift, needed: neededOf(protocol, names(nodes)) },
    minority,
    away: spareOf(protocol, mix),
    boundMs: boundMsOf(protocol, nodes),
    restoreMs: boundMs,
    start: Effect.fnUntraced(function* (given, liars = []) {
      const correct = names(nodes).filter((node) => !liars.includes(node))
      const stage = lenient(given)
      const traffic = new Traffic()
      const cluster = yield* startCluster(protocol, mix, stage, tampering, traffic, { liars, habits: mix })
      const logClients = new LogClients.LogClients(cluster, { ...mix, reads: protocol.reads !== "none" }, stage)
      if (founds && !strikesFounders) yield* awaitFounding(correct, (node) => logClients.votes(node))
      for (const node of correct) yield* Effect.forkScoped(logClients.reader(node))
      const clients = yield* Effect.forEach(correct, (node) => Effect.forkScoped(logClients.client(node)))
      const operators = yield* startOperator(cluster, mix.resignEveryMs)
      return {
        cluster,
        faultsEnded: () => traffic.begin(),
        insist: (node) => logClients.insist(node),
        votes: (node) => logClients.votes(node),
        rest: Effect.andThen(
          Fiber.interruptAll([...clients, ...operators]),
          liars.length > 0 ? Effect.void : checkCalm(traffic, nodes, stage),
        ),
        ...liars.length > 0 && { judged: () => amongLiars },
        settle: awaitReaders(logClients, correct),
        verdict: checkHeldReaders(logClients, correct, stage).pipe(
          Effect.andThen(founds && liars.length === 0 ? foundAgain(cluster) : Effect.void),
          Effect.map(() => LogHistory.violations(liars.length > 0 ? withAnyCommands(logClients) : logClients)),
        ),
      }
    }),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The protocols for a replicated log as subjects of a campaign.

/** Whether replicas can wait for their vote on an empty disk. Such replicas keep the field `whole` on disk. */
const canWaitForVote = (protocol: LogProtocol, { nodes, quorums }: Mix): Effect.Effect<boolean> =>
  Effect.map(
    Effect.orDie(settle(quorums)),
    (options) => protocol.disksThatMayBeLost(nodes) > 0 && protocol.makeReplica(options).durable.includes("whole"),
  )

const drawMix = Effect.fnUntraced(function* (protocol: LogProtocol) {
  const drawn = yield* drawFor(protocol)
  const habits = yield* Effect.all({
    compactEvery: oneOf(2, 5, 20, 1_000_000),
    partLength: oneOf(200, 2000),
    resignEveryMs: drawEveryMs,
  })
  // With one slot per message, a fault can come between any two slots. A long log would take too long to send that way.
  const isOneByOne = habits.compactEvery < 1_000_000 && (yield* Random.nextBoolean)
  const canWaitForOthers = Math.min(drawn.quorums.phase1, drawn.quorums.phase2) > 1
  return {
    ...drawn,
    ...habits,
    pace: isOneByOne ? { ...drawn.pace, maxTransfer: 1 } : drawn.pace,
    founds: canWaitForOthers && (yield* Random.nextBoolean) && (yield* canWaitForVote(protocol, drawn)),
    // Most mistakes in a recovery show only if a disk is lost while other nodes fail too.
    canLoseDisks: drawn.canLoseDisks || (canWaitForOthers && !bearsLies(protocol) && (yield* Random.nextBoolean)),
    maxDown: yield* oneOf(drawn.maxDown, drawn.nodes),
  }
})

/** Multi-Paxos as a subject. `tampering` can plant a bug. */
export const multiPaxos = (tampering?: Tampering): Subject => ofLog(MultiPaxos.multiPaxos, tampering)

/** Raft as a subject. `tampering` can plant a bug. */
export const raft = (tampering?: Tampering): Subject => ofLog(Raft.raft, tampering)

/** Viewstamped Replication as a subject. `tampering` can plant a bug. */
export const viewstamped = (tampering?: Tampering): Subject => ofLog(Viewstamped.viewstamped, tampering)

/** Any protocol for a log as a subject. `tampering` can plant a bug. */
export const ofLog = (protocol: LogProtocol, tampering?: Tampering): Subject => ({
  name: protocol.name,
  kind: "protocol",
  protocol,
  bears: protocol.bears,
  takesLiars: true,
  situations: reachable(protocol, [
    ...situations,
    ...LogClients.situations,
    ...vocabularyOf(protocol).signs ? Statements.situations : [],
  ]),
  draw: Effect.map(drawMix(protocol), (mix) => setupOf(protocol, mix, tampering)),
})

// ---------------------------------------------------------------------------------------------------------------------
// Any protocol for a log in the scenarios of Twins. The seed of a day is the number of its scenario.

const decisions = ["first", "second", "third"].map((nth) => `a decision under the ${nth} partition`)

/** The situation of decisions in one view is that of any decision. */
const views = [undefined, "decisions in two views or more", "decisions in three views or more"]

const twinsSituations = [...decisions, ...views.filter((view) => view !== undefined)]

/** A light load, so that the partitions alone decide what happens. */
const mixOf = (nodes: number): Settings => ({
  ...{ nodes, quorums: majority(nodes), minority: "recovers too" },
  pace: { window: 3, maxBatch: 10, maxPending: 10, maxTransfer: 10, maxMessageLength: 2 ** 21, maxParts: 8, keep: 0 },
  ...{ syncMs: 1, defects: 0, thinkMs: 300, rhythm: { busyMs: 1000, quietMs: 0 } },
  ...{ maxDown: 0, maxDrift: 0, leaseMs: null, detector: "none", canLoseDisks: false },
  ...{ compactEvery: 20, partLength: 2000, resignEveryMs: 1e9, founds: false },
})

/** Counts in which rounds and views the correct nodes decide new commands. */
const watchProgress = Effect.fnUntraced(function* ({ situations }: Stage, correct: ReadonlyArray<NodeId>) {
  const [clock, listen] = [yield* Clock.Clock, yield* Events]
  const viewOf = new Map<NodeId, number>()
  const fruitful = new Set<number | undefined>()
  let end = 0
  listen?.((traced) => {
    if (traced._tag !== "Emitted" || !correct.includes(traced.self.node)) return
    const { event, self: { node } } = traced
    if (is(Leading, event) || is(Following, event)) viewOf.set(node, event.ballot.round)
    if (!is(Decided, event) || event.slot < end || event.commands.length === 0) return
    end = event.slot + 1
    const decision = decisions[Scenarios.roundAt(clock.currentTimeMillisUnsafe())]
    if (decision === undefined) return
    situations.reached(decision)
    const view = fruitful.has(viewOf.get(node)) ? undefined : views[fruitful.size]
    fruitful.add(viewOf.get(node))
    if (view !== undefined) situations.reached(view)
  })
})

/** A log in the scenarios of Twins, as the subject `NAME-twins`. It has four nodes and one twin, unless you fix others. */
export const ofTwins = (protocol: LogProtocol): Subject => ({
  ...ofLog(protocol),
  name: `${protocol.name}-twins`,
  situations: twinsSituations,
  scenarios: (nodes, twins = 1) => ({
    count: Scenarios.count(nodes.length, twins),
    schedule: (number) => Scenarios.schedule(nodes, twins, number),
  }),
  draw: Effect.map(drawNodeCountWithin(protocol, [4]), (nodes) => {
    const setup = setupOf(protocol, mixOf(nodes))
    return {
      ...setup,
      start: (stage, liars = []) =>
        Effect.andThen(
          watchProgress(stage, setup.nodes.filter((node) => !liars.includes(node))),
          setup.start(stage, liars),
        ),
    }
  }),
})
