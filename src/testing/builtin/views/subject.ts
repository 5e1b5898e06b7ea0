/**
 * A cluster that changes its members and its protocol, as the subject of a campaign.
 *
 * @module
 */
import { Effect, Fiber, Queue, Random, Struct } from "effect"
import { checkOptions } from "../../../internal/options.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import * as View from "../../../model/View.ts"
import { settle } from "../../../protocols/log/settings.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import { raft } from "../../../protocols/raft/layer.ts"
import { layer } from "../../../protocols/reconfiguration/layer.ts"
import * as Setup from "../../../protocols/reconfiguration/Setup.ts"
import { viewstamped } from "../../../protocols/viewstamped/layer.ts"
import { between, calm, oneOf, together } from "../../campaign/chance.ts"
import { boundMs, drawLogConfig, electionTimeoutMs, lease } from "../../campaign/log/config.ts"
import { LogClients, logClientSituations } from "../../campaign/log/LogClients.ts"
import { checkCalm, Traffic } from "../../campaign/log/Traffic.ts"
import { BareViewChecker, situations } from "../../campaign/node/ViewChecker.ts"
import { drawNodeCount } from "../../campaign/sizes.ts"
import { type Stage, type Subject, type Tampering, tamperingForms, type Trial } from "../../campaign/Subject.ts"
import { names, restarts, watchedCluster } from "../../campaign/watchedCluster.ts"
import { LogHistory } from "../../checking/mod.ts"
import * as Operator from "./operator.ts"

const protocols = [multiPaxos, raft, viewstamped] as const

const drawConfig = Effect.gen(function* () {
  // Some nodes must be left to join, so views need more of them than a log does.
  const nodes = yield* drawNodeCount([1, 2, 3, 4, 4, 5, 5, 5, 5, 5])
  const { pace, ...ofLog } = yield* drawLogConfig(multiPaxos)
  // Only a cluster of three or more survives the loss of a member.
  const canLoseDisks = (yield* Random.nextBoolean) && nodes >= 3
  const leastMembers = canLoseDisks ? 3 : 1
  return {
    nodes,
    ...Struct.pick(ofLog, ["defects", "leaseMs", "maxDrift", "rhythm", "syncMs", "thinkMs"]),
    canLoseDisks,
    leastMembers,
    pace: { ...pace, maxMessageLength: yield* oneOf(2000, 2 ** 21) },
    founders: yield* between(leastMembers, nodes),
    protocol: (yield* oneOf(...protocols)).name,
    maxDown: yield* oneOf(1, 2, nodes),
    changeEveryMs: yield* oneOf(500, 2000, 5000),
    compactEvery: yield* oneOf(5, 20, 1_000_000),
    partLength: yield* oneOf(200, 2000),
  }
})

/** Proposes and reads at a node right behind a seal. The requests land in the seal's slot, in void slots and in the next view. */
const burst = (clients: LogClients, node: NodeId): Effect.Effect<void> =>
  Effect.forEach(
    [clients.propose(node), clients.propose(node), clients.readIndex(node)],
    (ask) => Effect.flatMap(oneOf(0, 1, 5, 15), (ms) => ms === 0 ? ask : Effect.delay(ask, ms)),
    together,
  )

const start = Effect.fnUntraced(
  function* (config: Effect.Success<typeof drawConfig>, stage: Stage, tampering?: Tampering) {
    const { defects, pace, syncMs: syncTime } = config
    const nodes = names(config.nodes)
    const first = View.first(names(config.founders).map((node) => ({ node, address: node })), config.protocol)
    const options = { first, protocols, pace, ...lease(config), timeout: electionTimeoutMs, restarts }
    // Only a founder has to be told that it has lost a disk.
    const node = (id: NodeId, isReplaced: boolean) =>
      layer({ ...options, id, address: id, rejoin: isReplaced && View.lists(first, id) })
    const sealing = yield* Queue.unbounded<NodeId>()
    const setup = Setup.make({ first, protocols, address: "" }, yield* settle(majority(1)))
    const watcher = new BareViewChecker(stage, setup, (node) => Queue.offerUnsafe(sealing, node))
    const checker = watcher.views
    const traffic = new Traffic()
    const cluster = yield* watchedCluster(
      { nodes, layer: node, links: calm, syncTime, defects, traffic },
      watcher,
      tampering,
    )
    const clients = new LogClients(cluster, config, stage)
    for (const node of nodes) yield* Effect.forkScoped(clients.reader(node))
    const operatorConfig = { ...config, protocols: protocols.map(({ name }) => name) }
    const bursts = Effect.forever(Effect.flatMap(Queue.take(sealing), (node) => Effect.forkChild(burst(clients, node))))
    const load = yield* Effect.forEach(
      [Operator.operate(cluster, operatorConfig, checker, stage), bursts, ...nodes.map((node) => clients.client(node))],
      (one) => Effect.forkScoped(one),
    )
    const members = () => View.namesOf(checker.latest.members)
    const until = (holds: Effect.Effect<boolean>) =>
      Effect.asVoid(Effect.repeat(Effect.delay(holds, 10), { until: Boolean }))
    /** The client of a node that is not a member asks all members, because one of them may be paused for good. */
    const propose = (node: NodeId) =>
      Effect.raceAll(
        (members().includes(node) ? [node] : members()).map((at) => Effect.filterOrFail(clients.propose(at), Boolean)),
      )
        .pipe(Effect.timeout(2 * electionTimeoutMs), Effect.isSuccess)
    return {
      cluster,
      faultsEnded: () => traffic.begin(),
      insist: (node) => until(Effect.suspend(() => propose(node))),
      // A learner needs a vote too: the leader has to make it a member.
      votes: (node) => Effect.map(clients.votes(node), (has) => has || !View.lists(checker.latest, node)),
      rest: Effect.andThen(Fiber.interruptAll(load), checkCalm(traffic, nodes.length, stage)),
      settle: until(Effect.sync(() => members().every((node) => clients.hasReadAll(node)))),
      verdict: Effect.map(
        Operator.finish(cluster, operatorConfig, checker, stage),
        () => LogHistory.violations(clients),
      ),
    } satisfies Trial
  },
)

/** Views over Multi-Paxos, Raft and Viewstamped Replication. `tampering` can plant a bug. */
export const views = (tampering?: Tampering): Subject => {
  checkOptions("views", tampering, tamperingForms, "misspellings")
  return {
    name: "views",
    kind: "protocol",
    bears: ["crash", "omission", "timing"],
    situations: [...situations, ...Operator.situations, ...logClientSituations],
    draw: Effect.map(drawConfig, (config) => ({
      mix: config,
      nodes: names(config.nodes),
      limits: { canLose: config.canLoseDisks ? 1 : 0, ...Struct.pick(config, ["canLoseDisks", "maxDown", "maxDrift"]) },
      // A majority of the nodes need not be a majority of the members.
      minority: "recovers too",
      boundMs,
      restoreMs: boundMs,
      start: (stage) => start(config, stage, tampering),
    })),
  }
}
