/**
 * Any protocol for a replicated log as the subject of a campaign.
 *
 * @module
 */
import { Clock, Effect, Fiber, Random } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import { allPropose, hasFixedMembers } from "../../../protocols/Claims.ts"
import { Decided, Following, Leading } from "../../../protocols/log/events.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import type { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import { is } from "../../../role/Message.ts"
import { LogHistory } from "../../checking/mod.ts"
import * as Scenarios from "../../faults/Scenarios.ts"
import { Events } from "../../simulation/Events.ts"
import type { Cluster, Nemesis } from "../../simulation/mod.ts"
import { oneOf, pick } from "../chance.ts"
import { ignoringUndeclared, logSituations, reachable } from "../claims.ts"
import { drawNodeCountWithin, neededOf, spareOf } from "../sizes.ts"
import type { SetupWith, Stage, Subject, Tampering } from "../Subject.ts"
import type { Judged } from "../Verdict.ts"
import { names } from "../watchedCluster.ts"
import { drawResignEveryMs, startCluster, startHandovers } from "./cluster.ts"
import { boundMs, boundMsOf, canLose, drawLogConfig, electionTimeoutMs, type LogConfig } from "./config.ts"
import {
  awaitReaders,
  checkHeldReaders,
  LogClients,
  logClientSituations,
  overtaking,
  type Snapshots,
} from "./LogClients.ts"
import { vocabularyOf } from "./replicaChecks.ts"
import { signingSituations } from "./Statements.ts"
import { checkCalm, Traffic } from "./Traffic.ts"

/**
 * Waits until all founders have their votes. The first election needs all but one of them, so it waits for that too if more
 * may stay `away`. If that takes too long, the day will report it at its end.
 */
const awaitFounding = (clients: LogClients, nodes: ReadonlyArray<NodeId>, away: number): Effect.Effect<void> =>
  Effect.forEach(nodes, (node) => Effect.repeat(Effect.delay(clients.votes(node, away > 1), 10), { until: Boolean }))
    .pipe(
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

/** The settings of the log, and those of its readers and its handovers. */
export interface DayConfig extends LogConfig, Snapshots {
  readonly resignEveryMs: number
  /** Whether the nodes found their cluster together. */
  readonly founds: boolean
  /** Whether faults may always strike the first election of founders. At most one of them then stays away. */
  readonly strikesElection?: boolean
}

const amongLiars: Judged = {
  "the subject's own checks": 1,
  "with liars: the amount of traffic, the steps that count on every replica, and that a client proposed each command":
    0,
}

const withoutLeader: Judged = {
  "the subject's own checks": 1,
  "progress at each member while the others propose, and while they do not": 1,
  "without a leader: votes, promises and copies, other than by their results": 0,
}

/** Each of these nodes must get commands decided while no other proposes. Its second one passes the turns of all others. */
const checkAlone = (clients: LogClients, nodes: ReadonlySet<NodeId>, stage: Stage): Effect.Effect<void> =>
  Effect.forEach(nodes, (node) =>
    Effect.timeoutOrElse(Effect.replicateEffect(clients.insist(node), 2), {
      duration: boundMs,
      orElse: () =>
        Effect.sync(() =>
          stage.violated(`${node} starved for ${boundMs} ms while no other member proposed`, "liveness")
        ),
    }), { discard: true })

/** A liar may propose any command, so the log may hold some that no client has proposed. */
const withAnyCommands = ({ acknowledged, readings, refused }: LogHistory.LogHistory): LogHistory.LogHistory => ({
  acknowledged,
  readings,
  refused,
  proposed: new Set(readings.flatMap(({ told }) => told.map(({ command }) => command))),
})

/** The cluster of a day, and its clients. */
export interface LogParts {
  readonly cluster: Cluster.Cluster<ReplicatedLog, unknown>
  readonly clients: LogClients
}

/** The day with these settings. `tampering` can plant a bug. */
export const setupOf = (protocol: LogProtocol, config: DayConfig, tampering?: Tampering): SetupWith<LogParts> => {
  const { founds, maxDown, maxDrift, minority, nodes } = config
  const canLoseDisks = config.canLoseDisks && protocol.disksThatMayBeLost(nodes) > 0
  const away = Math.min(spareOf(protocol, config), founds && config.strikesElection ? 1 : nodes)
  // One of two members may lose its disk, but the other cannot go on without it.
  const spare = Math.min(canLose(protocol, config), away)
  const usual = { canLose: canLoseDisks ? 1 : spare, canLoseForEver: spare > 0, canLoseDisks }
  // Founders need each other. So faults may strike before they have their votes only if every node comes back whole.
  const strikesFounders = founds && minority === "recovers too" && !canLoseDisks
  const losses = strikesFounders ? { ...usual, canLose: 0 } : usual
  return {
    mix: config,
    nodes: names(nodes),
    limits: { ...losses, maxDown, maxDrift, needed: neededOf(protocol, names(nodes)) },
    minority,
    away,
    boundMs: boundMsOf(protocol, nodes),
    restoreMs: boundMs,
    start: Effect.fnUntraced(function* (given, liars = []) {
      const correct = names(nodes).filter((node) => !liars.includes(node))
      const stage = ignoringUndeclared(given)
      const traffic = new Traffic()
      const cluster = yield* startCluster(protocol, config, stage, tampering, traffic, { liars, clientConfig: config })
      const claimed = { reads: protocol.reads !== "none", allPropose: allPropose(protocol) }
      const logClients = new LogClients(cluster, { ...config, ...claimed }, stage)
      const recovered = new Set<NodeId>()
      if (founds && !strikesFounders) yield* awaitFounding(logClients, correct, away)
      for (const node of correct) yield* Effect.forkScoped(logClients.reader(node))
      const clients = yield* Effect.forEach(correct, (node) => Effect.forkScoped(logClients.client(node)))
      const handovers = yield* startHandovers(cluster, config.resignEveryMs)
      const calm = liars.length > 0 ? Effect.void : checkCalm(traffic, nodes, stage)
      return {
        cluster,
        clients: logClients,
        faultsEnded: () => traffic.begin(),
        insist: (node) =>
          claimed.allPropose
            ? Effect.map(logClients.insist(node), () => void recovered.add(node))
            : logClients.insist(node),
        votes: (node) => logClients.votes(node),
        rest: Effect.andThen(
          Fiber.interruptAll([...clients, ...handovers]),
          claimed.allPropose ? Effect.andThen(checkAlone(logClients, recovered, stage), calm) : calm,
        ),
        ...claimed.allPropose && { judged: () => withoutLeader },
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
// Subjects whose days are drawn from a seed.

/** Whether replicas can wait for their vote on an empty disk. Such replicas keep the field `whole` on disk. */
const canWaitForVote = (protocol: LogProtocol, { nodes, quorums }: LogConfig): Effect.Effect<boolean> =>
  Effect.map(
    Effect.orDie(settle(quorums)),
    (options) => protocol.disksThatMayBeLost(nodes) > 0 && protocol.makeReplica(options).durable.includes("whole"),
  )

const drawConfig = Effect.fnUntraced(function* (protocol: LogProtocol) {
  const drawn = yield* drawLogConfig(protocol)
  const clientConfig = yield* Effect.all({
    compactEvery: protocol.snapshots === false ? oneOf(Number.MAX_SAFE_INTEGER) : oneOf(2, 5, 20, 1_000_000),
    partLength: oneOf(200, 2000),
    resignEveryMs: drawResignEveryMs,
  })
  // With one slot per message, a fault can come between any two slots. A long log would take too long to send that way.
  const isOneByOne = clientConfig.compactEvery < 1_000_000 && (yield* Random.nextBoolean)
  // Without a leader most slots are empty, and only longer messages hold those in runs.
  const shortest = allPropose(protocol) ? 400 : 64
  const canWaitForOthers = Math.min(drawn.quorums.phase1, drawn.quorums.phase2) > 1
  return {
    ...drawn,
    ...clientConfig,
    founds: canWaitForOthers && (yield* Random.nextBoolean) && (yield* canWaitForVote(protocol, drawn)),
    // Most mistakes in a recovery show only if a disk is lost while other nodes fail too.
    canLoseDisks: drawn.canLoseDisks ||
      (canWaitForOthers && !hasFixedMembers(protocol) && (yield* Random.nextBoolean)),
    maxDown: yield* oneOf(drawn.maxDown, drawn.nodes),
    pace: { ...drawn.pace, ...isOneByOne && (yield* pick([{ maxTransfer: 1 }, { maxMessageLength: shortest }])) },
    strikesElection: yield* oneOf(true, true, false),
  }
})

/** Any protocol for a log as a subject. `tampering` can plant a bug. */
export const ofLog = (protocol: LogProtocol, tampering?: Tampering): Subject => ({
  name: protocol.name,
  kind: "protocol",
  protocol,
  bears: protocol.bears,
  takesLiars: true,
  situations: reachable(protocol, [
    ...logSituations,
    ...logClientSituations,
    ...allPropose(protocol) ? [overtaking] : [],
    ...vocabularyOf(protocol).signs ? signingSituations : [],
  ]),
  draw: Effect.map(drawConfig(protocol), (config) => setupOf(protocol, config, tampering)),
})

// ---------------------------------------------------------------------------------------------------------------------
// Any protocol for a log in the scenarios of Twins. The seed of a day is the number of its scenario.

const decisions = ["first", "second", "third"].map((nth) => `a decision under the ${nth} partition`)

/** The situation of decisions in one view is that of any decision. */
const views = [undefined, "decisions in two views or more", "decisions in three views or more"]

const twinsSituations = [...decisions, ...views.filter((view) => view !== undefined)]

/** A light load, so that the partitions alone decide what happens. */
const twinsConfig = (nodes: number): DayConfig => ({
  nodes,
  quorums: majority(nodes),
  minority: "recovers too",
  pace: { window: 3, maxBatch: 10, maxPending: 10, maxTransfer: 10, maxMessageLength: 2 ** 21, maxParts: 8, keep: 0 },
  syncMs: 1,
  defects: 0,
  thinkMs: 300,
  rhythm: { busyMs: 1000, quietMs: 0 },
  maxDown: 0,
  maxDrift: 0,
  leaseMs: null,
  detector: "none",
  canLoseDisks: false,
  compactEvery: 20,
  partLength: 2000,
  resignEveryMs: 1e9,
  founds: false,
})

/** Counts in which rounds and views the correct nodes decide new commands. */
const watchProgress = Effect.fnUntraced(function* ({ situations }: Stage, correct: ReadonlyArray<NodeId>) {
  const [clock, listen] = [yield* Clock.Clock, yield* Events]
  const viewOf = new Map<NodeId, number>()
  const decidedViews = new Set<number | undefined>()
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
    const view = decidedViews.has(viewOf.get(node)) ? undefined : views[decidedViews.size]
    decidedViews.add(viewOf.get(node))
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
    const setup = setupOf(protocol, twinsConfig(nodes))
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
