/**
 * The protocols for a replicated log as subjects of a campaign.
 *
 * @module
 */
import { Effect, Fiber, Random } from "effect"
import { LogHistory } from "../../checking/mod.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import * as MultiPaxos from "../../../protocols/multipaxos/layer.ts"
import * as Raft from "../../../protocols/raft/layer.ts"
import * as Viewstamped from "../../../protocols/viewstamped/layer.ts"
import { oneOf } from "../chance.ts"
import { lenient } from "../node/situations.ts"
import { neededOf, spareOf } from "../sizes.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { Traffic } from "../Traffic.ts"
import type { Judged } from "../Verdict.ts"
import { names } from "../watchedCluster.ts"
import { checkCalm } from "./calming.ts"
import { startCluster } from "./cluster.ts"
import { awaitFounding, foundAgain } from "./founding.ts"
import { boundMs, canLose, drawFor, type Mix } from "./Mix.ts"
import { awaitReaders, checkHeldReaders } from "./settling.ts"
import * as Operator from "./operator.ts"
import { logSituations as situations, reachable } from "../claims.ts"
import * as LogClients from "./LogClients.ts"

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
    resignEveryMs: Operator.drawEveryMs,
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
    canLoseDisks: drawn.canLoseDisks || (canWaitForOthers && (yield* Random.nextBoolean)),
    maxDown: yield* oneOf(drawn.maxDown, drawn.nodes),
  }
})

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

/** Multi-Paxos as a subject. `tampering` can plant a bug. */
export const multiPaxos = (tampering?: Tampering): Subject => ofLog(MultiPaxos.multiPaxos, tampering)

/** Raft as a subject. `tampering` can plant a bug. */
export const raft = (tampering?: Tampering): Subject => ofLog(Raft.raft, tampering)

/** Viewstamped Replication as a subject. `tampering` can plant a bug. */
export const viewstamped = (tampering?: Tampering): Subject => ofLog(Viewstamped.viewstamped, tampering)

/** Any protocol that is built from the common parts of logs as a subject. `tampering` can plant a bug. */
export const ofLog = (protocol: LogProtocol, tampering?: Tampering): Subject => ({
  name: protocol.name,
  kind: "protocol",
  protocol,
  bears: protocol.bears,
  takesLiars: true,
  situations: reachable(protocol, [...situations, ...LogClients.situations]),
  draw: Effect.gen(function* () {
    const mix = yield* drawMix(protocol)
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
      boundMs,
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
        const operators = yield* Operator.start(cluster, mix.resignEveryMs)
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
  }),
})
