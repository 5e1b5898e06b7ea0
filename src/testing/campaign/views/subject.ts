/**
 * A cluster that changes its members and its protocol, as the subject of a campaign.
 *
 * @module
 */
import { Effect, Fiber, Random } from "effect"
import { LogHistory } from "../../checking/mod.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as View from "../../../model/View.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import { raft } from "../../../protocols/raft/layer.ts"
import { layer } from "../../../protocols/reconfiguration/layer.ts"
import { viewstamped } from "../../../protocols/viewstamped/layer.ts"
import { between, calm, oneOf } from "../chance.ts"
import { checkCalm } from "../log/calming.ts"
import { lease, restarts } from "../log/cluster.ts"
import * as LogClients from "../log/LogClients.ts"
import { boundMs, drawFor, electionTimeoutMs } from "../log/Mix.ts"
import { drawNodeCount } from "../nodeCount.ts"
import type { Stage, Subject, Trial } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { Traffic } from "../Traffic.ts"
import { names, watchedCluster } from "../watchedCluster.ts"
import * as Operator from "./operator.ts"
import { situations, Watch } from "./Watch.ts"

const protocols = [multiPaxos, raft, viewstamped] as const

const drawMix = Effect.gen(function* () {
  // Some nodes must be left to join, so views need more of them than a log does.
  const nodes = yield* drawNodeCount([1, 2, 3, 4, 4, 5, 5, 5, 5, 5])
  const { defects, leaseMs, maxDrift, pace, rhythm, syncMs, thinkMs } = yield* drawFor(multiPaxos)
  // Only a cluster of three or more survives the loss of a member.
  const canLoseDisks = (yield* Random.nextBoolean) && nodes >= 3
  const leastMembers = canLoseDisks ? 3 : 1
  return {
    ...{ nodes, defects, leaseMs, maxDrift, rhythm, syncMs, thinkMs, canLoseDisks, leastMembers },
    pace: { ...pace, maxMessageLength: yield* oneOf(2000, 2 ** 21) },
    founders: yield* between(leastMembers, nodes),
    protocol: (yield* oneOf(...protocols)).name,
    maxDown: yield* oneOf(1, 2, nodes),
    changeEveryMs: yield* oneOf(500, 2000, 5000),
    compactEvery: yield* oneOf(5, 20, 1_000_000),
    partLength: yield* oneOf(200, 2000),
  }
})

const start = Effect.fnUntraced(function* (mix: Effect.Success<typeof drawMix>, stage: Stage, tampering?: Tampering) {
  const { defects, pace, syncMs: syncTime } = mix
  const nodes = names(mix.nodes)
  const first = View.first(names(mix.founders).map((node) => ({ node, address: node })), mix.protocol)
  const options = { first, protocols, pace, ...lease(mix), timeout: electionTimeoutMs, restarts }
  const node = (id: NodeId, rejoin: boolean) => layer({ ...options, id, address: id, rejoin })
  const watch = new Watch(stage, first)
  const traffic = new Traffic()
  const cluster = yield* watchedCluster(
    { nodes, layer: node, links: calm, syncTime, defects, traffic },
    watch,
    tampering,
  )
  const clients = new LogClients.LogClients(cluster, mix, stage)
  for (const node of nodes) yield* Effect.forkScoped(clients.reader(node))
  const operator = Operator.operate(cluster, { ...mix, protocols: protocols.map(({ name }) => name) }, watch, stage)
  const load = yield* Effect.forEach(
    [operator, ...nodes.map((node) => clients.client(node))],
    (one) => Effect.forkScoped(one),
  )
  const members = () => View.namesOf(watch.latest.members)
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
    votes: (node) => Effect.map(clients.votes(node), (has) => has || !members().includes(node)),
    rest: Effect.andThen(Fiber.interruptAll(load), checkCalm(traffic, nodes.length, stage)),
    settle: until(Effect.sync(() => members().every((node) => clients.hasReadAll(node)))),
    verdict: Effect.sync(() => LogHistory.violations(clients)),
  } satisfies Trial
})

/** Views over Multi-Paxos, Raft and Viewstamped Replication. `tampering` can plant a bug. */
export const views = (tampering?: Tampering): Subject => ({
  name: "views",
  kind: "protocol",
  bears: ["crash", "omission", "timing"],
  situations: [...situations, ...Operator.situations, ...LogClients.situations],
  draw: Effect.map(drawMix, (mix) => ({
    mix,
    nodes: names(mix.nodes),
    limits: {
      canLose: mix.canLoseDisks ? 1 : 0,
      canLoseDisks: mix.canLoseDisks,
      maxDown: mix.maxDown,
      maxDrift: mix.maxDrift,
    },
    // A majority of the nodes need not be a majority of the members.
    minority: "recovers too",
    boundMs,
    restoreMs: boundMs,
    start: (stage) => start(mix, stage, tampering),
  })),
})
