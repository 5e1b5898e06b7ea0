/**
 * Primary/backup as a subject of a campaign. A group may have to wait for one particular server, so every node comes
 * back with its disk.
 *
 * @module
 */
import { Effect, Fiber, Layer, Random, type Scope } from "effect"
import { LogHistory } from "../../checking/mod.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Network } from "../../../network/Network.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import * as PrimaryBackup from "../../../protocols/primary-backup/mod.ts"
import type { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { Cluster, Nemesis } from "../../simulation/mod.ts"
import type { Storage } from "../../../storage/Storage.ts"
import { between, calm, oneOf } from "../chance.ts"
import * as LogClients from "../log/LogClients.ts"
import { boundMs, drawFor, electionTimeoutMs } from "../log/Mix.ts"
import * as Operator from "../log/operator.ts"
import { drawNodeCount } from "../nodeCount.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { names, watchedCluster } from "../watchedCluster.ts"
import * as ViewCluster from "./viewCluster.ts"
import { situations, watch } from "./Watch.ts"

const drawMix = Effect.gen(function* () {
  const { defects, maxDrift, pace, rhythm, syncMs, thinkMs } = yield* drawFor(multiPaxos)
  const servers = yield* drawNodeCount([2, 3, 4, 5], { nodes: 2, because: "a primary needs a backup" })
  const own = yield* Effect.all({
    backups: between(1, servers - 1),
    pingMs: oneOf(100, 250),
    missedPings: oneOf(2, 5),
    maxDown: oneOf(1, servers),
    compactEvery: oneOf(2, 5, 20, 1_000_000),
    partLength: oneOf(200, 2000),
    resignEveryMs: Operator.drawEveryMs,
  })
  return { servers, ...own, defects, maxDrift, pace, rhythm, syncMs, thinkMs }
})

type Nodes = Cluster.Cluster<never, unknown>

/** Where the views of a day come from. */
interface Views {
  readonly layer: (options: PrimaryBackup.Options) => Layer.Layer<ReplicatedLog, unknown, Network | Storage>
  /** All nodes that faults strike. */
  readonly target: (servers: Nodes) => Nemesis.Target<unknown>
}

/** Faults strike the nodes of the view service too. A server that omits messages omits pings, or their answers. */
const fromService: Effect.Effect<Views, unknown, Scope.Scope> = Effect.gen(function* () {
  const service = yield* ViewCluster.start(calm)
  const faults = new Set<Parameters<Nodes["hinder"]>[0]>()
  const travel = (node: NodeId) => (what: "ping" | "answer") =>
    Effect.flatMap(Random.next, (drawn) => {
      const isLost = faults.values().some((fault) =>
        fault._tag === "Partition"
          ? !fault.groups.some((group) => group.includes(node) && service.nodes.some((one) => group.includes(one)))
          : fault._tag === (what === "ping" ? "OmitSends" : "OmitReceives") && fault.node === node &&
            drawn < fault.likelihood
      )
      return isLost ? ViewCluster.lost : Effect.void
    })
  return {
    layer: (options) =>
      PrimaryBackup.layer(options).pipe(
        Layer.provide(ViewCluster.viewsOver("group", travel(options.id))),
        Layer.provide(ViewCluster.clientOf(service)),
      ),
    target: (servers) => {
      const of = (node: NodeId) => servers.nodes.includes(node) ? servers : service
      return {
        nodes: [...servers.nodes, ...service.nodes],
        up: Effect.zipWith(servers.up, service.up, (some, others) => [...some, ...others]),
        crash: (node) => of(node).crash(node),
        restart: (node) => of(node).restart(node),
        loseDisk: (node) => of(node).loseDisk(node),
        hardware: (node) => of(node).hardware(node),
        hinder: (fault) => {
          faults.add(fault)
          const ends = [servers.hinder(fault), service.hinder(fault), () => faults.delete(fault)]
          return () => ends.forEach((end) => end())
        },
      }
    },
  }
})

const subject = (
  name: string,
  otherNodes: ReadonlyArray<NodeId>,
  startViews: Effect.Effect<Views, unknown, Scope.Scope>,
  tampering?: Tampering,
): Subject => ({
  name,
  kind: "protocol",
  bears: ["crash", "omission", "timing"],
  situations: [...situations, ...LogClients.situations],
  draw: Effect.map(drawMix, (mix) => {
    const { backups, defects, maxDown, maxDrift, missedPings, pace, pingMs: pingInterval, syncMs: syncTime } = mix
    const members = names(mix.servers)
    const restarts = { max: Infinity, within: "1 second" } as const
    const options = { members, backups, missedPings, pingInterval, pace, restarts, timeout: electionTimeoutMs }
    return {
      mix,
      nodes: [...members, ...otherNodes],
      limits: { canLose: 0, canLoseDisks: false, maxDown, maxDrift },
      minority: "recovers too",
      boundMs,
      restoreMs: boundMs,
      start: Effect.fnUntraced(function* (stage) {
        const views = yield* startViews
        const layer = (id: NodeId) => views.layer({ ...options, id })
        const nodes = { nodes: members, layer, links: calm, syncTime, defects }
        const servers = yield* watchedCluster(nodes, watch(stage), tampering)
        const seen = new LogClients.LogClients(servers, mix, stage)
        for (const node of members) yield* Effect.forkScoped(seen.reader(node))
        const clients = yield* Effect.forEach(members, (node) => Effect.forkScoped(seen.client(node)))
        const operators = yield* Operator.start(servers, mix.resignEveryMs)
        const isOver = () => members.every((node) => seen.hasReadAll(node))
        return {
          cluster: views.target(servers),
          insist: (node) => members.includes(node) ? seen.insist(node) : Effect.void,
          rest: Fiber.interruptAll([...clients, ...operators]),
          settle: Effect.asVoid(Effect.repeat(Effect.sleep(pingInterval), { until: isOver })),
          verdict: Effect.sync(() => LogHistory.violations(seen)),
        }
      }),
    }
  }),
})

/** Primary/backup with a view service as a subject. `tampering` can plant a bug. */
export const primaryBackup = (tampering?: Tampering): Subject =>
  subject("primary-backup", ViewCluster.nodes, fromService, tampering)

/** Primary/backup whose members decide the views as a subject. `tampering` can plant a bug. */
export const primaryBackupPaxos = (tampering?: Tampering): Subject => {
  const views: Views = { layer: PrimaryBackup.layerPaxos, target: (servers) => servers }
  return subject("primary-backup-paxos", [], Effect.succeed(views), tampering)
}
