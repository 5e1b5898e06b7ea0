/**
 * A day of a replicated log with given settings: its cluster, its clients and its verdict.
 *
 * @module
 */
import { Effect, Fiber } from "effect"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { LogHistory } from "../../checking/mod.ts"
import { lenient } from "../node/situations.ts"
import { neededOf, spareOf } from "../sizes.ts"
import type { Setup } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { Traffic } from "../Traffic.ts"
import type { Judged } from "../Verdict.ts"
import { names } from "../watchedCluster.ts"
import type { Snapshots } from "./Applied.ts"
import { checkCalm } from "./calming.ts"
import { startCluster } from "./cluster.ts"
import { awaitFounding, foundAgain } from "./founding.ts"
import * as LogClients from "./LogClients.ts"
import { boundMs, boundMsOf, canLose, type Mix } from "./Mix.ts"
import * as Operator from "./operator.ts"
import { awaitReaders, checkHeldReaders } from "./settling.ts"

/** The settings of the log, and those of its readers and its operator. */
export interface Settings extends Mix, Snapshots {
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
export const setupOf = (protocol: LogProtocol, mix: Settings, tampering?: Tampering): Setup => {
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
}
