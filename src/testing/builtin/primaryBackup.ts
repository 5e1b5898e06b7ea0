/**
 * Primary/backup as a subject of a campaign. A group may have to wait for one particular server, so every node comes
 * back with its disk.
 *
 * @module
 */
import { Effect, Equal, Fiber, Layer, Random, Schema, type Scope } from "effect"
import { ReplicatedClient } from "../../connect/ReplicatedClient.ts"
import { checkOptions } from "../../internal/options.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { TraceEvent } from "../../model/Trace.ts"
import type { Link } from "../../network/Link.ts"
import type { Network } from "../../network/Network.ts"
import { multiPaxos } from "../../protocols/multipaxos/layer.ts"
import { StartView } from "../../protocols/primary-backup/messages.ts"
import * as PrimaryBackup from "../../protocols/primary-backup/mod.ts"
import { ViewSource } from "../../protocols/primary-backup/mod.ts"
import * as View from "../../protocols/primary-backup/View.ts"
import type { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { Replica } from "../../replicated/replica/Replica.ts"
import { ViewService } from "../../services/view/mod.ts"
import type { Storage } from "../../storage/Storage.ts"
import { between, calm, oneOf } from "../campaign/chance.ts"
import { drawResignEveryMs, startHandovers } from "../campaign/log/cluster.ts"
import { boundMs, drawLogConfig, electionTimeoutMs } from "../campaign/log/config.ts"
import { LogClients, logClientSituations } from "../campaign/log/LogClients.ts"
import { drawNodeCount } from "../campaign/sizes.ts"
import { type Stage, type Subject, type Tampering, tamperingForms } from "../campaign/Subject.ts"
import { combineTargets, names, restarts, watchedCluster, type Watcher } from "../campaign/watchedCluster.ts"
import { LogHistory } from "../checking/mod.ts"
import { transport } from "../cluster/Site.ts"
import { Cluster, type Nemesis } from "../simulation/mod.ts"

/** The situations that a campaign of primary/backup should reach. */
const situations = [
  "a backup that takes over",
  "a backup that is dropped",
  "a server that is recruited with entries to copy",
] as const

const isStart = Schema.is(StartView.schema)

/** Checks that a number names one view, and that each primary was primary or backup of the view before. */
const successionChecker = ({ situations, violated }: Stage): Watcher => {
  const begun = new Map<number, StartView>()
  const observe = (event: TraceEvent) => {
    if (event._tag !== "Sent" || !isStart(event.message)) return
    const { start, view } = event.message
    const known = begun.get(view.number)
    if (known !== undefined) {
      if (!Equal.equals(known, event.message)) violated(`${View.format(view)} began after ${View.format(known.view)}`)
      return
    }
    begun.set(view.number, event.message)
    // A primary may crash between the sync and its announcement.
    const before = begun.get(view.number - 1)?.view
    if (before === undefined || view.primary === null) return
    if (!View.includes(before, view.primary)) violated(`${View.format(view)} follows ${View.format(before)}`)
    if (!View.isSame(view.primary, before.primary)) situations.reached("a backup that takes over")
    if (before.backups.some((one) => !View.includes(view, one))) situations.reached("a backup that is dropped")
    if (start > 0 && view.backups.some((one) => !View.includes(before, one))) {
      situations.reached("a server that is recruited with entries to copy")
    }
  }
  return { observe, loaded: () => {} }
}

// ---------------------------------------------------------------------------------------------------------------------
// A simulated view service, on three nodes with Multi-Paxos.

const viewNodes: ReadonlyArray<NodeId> = ["v1", "v2", "v3"].map((name) => NodeId.make(name))

export const startViewCluster = (links: Link): Effect.Effect<Cluster.Cluster<Replica, unknown>, unknown, Scope.Scope> =>
  Cluster.make({
    nodes: viewNodes,
    links,
    layer: (id) =>
      Layer.provide(Replica.layer({ id, services: [ViewService] }), multiPaxos.layer({ id, members: viewNodes })),
  })

export const viewClientOf = (cluster: Cluster.Cluster<Replica, unknown>): Layer.Layer<ReplicatedClient> =>
  Layer.unwrap(Effect.gen(function* () {
    const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
    return ReplicatedClient.layer(cluster.nodes.map((node) => transport(cluster, node, world)))
  }))

/** The views of a group, over a bad link. `travel` runs before each ping and each answer, and fails if it is lost. */
export const viewsOver = (
  group: string,
  travel: (what: "ping" | "answer") => Effect.Effect<void, Error>,
): Layer.Layer<ViewSource, never, ReplicatedClient> =>
  Layer.effect(
    ViewSource,
    Effect.map(ViewSource, (source) => ({
      ping: (ping, policy) =>
        travel("ping").pipe(Effect.andThen(source.ping(ping, policy)), Effect.tap(() => travel("answer"))),
    })),
  ).pipe(Layer.provide(ViewService.layer(group)))

/** The end of a ping or an answer that does not arrive. */
export const lostViewService: Effect.Effect<never, Error> = Effect.fail(new Error("the message was lost"))

// ---------------------------------------------------------------------------------------------------------------------
// The day.

const drawConfig = Effect.gen(function* () {
  const { defects, maxDrift, pace, rhythm, syncMs, thinkMs } = yield* drawLogConfig(multiPaxos)
  const servers = yield* drawNodeCount([2, 3, 4, 5], { nodes: 2, because: "a primary needs a backup" })
  const own = yield* Effect.all({
    backups: between(1, servers - 1),
    pingMs: oneOf(100, 250),
    missedPings: oneOf(2, 5),
    maxDown: oneOf(1, servers),
    compactEvery: oneOf(2, 5, 20, 1_000_000),
    partLength: oneOf(200, 2000),
    resignEveryMs: drawResignEveryMs,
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
  const service = yield* startViewCluster(calm)
  const faults = new Set<Parameters<Nodes["hinder"]>[0]>()
  const travel = (node: NodeId) => (what: "ping" | "answer") =>
    Effect.flatMap(Random.next, (drawn) => {
      const isLost = faults.values().some((fault) =>
        fault._tag === "Partition"
          ? !fault.groups.some((group) => group.includes(node) && service.nodes.some((one) => group.includes(one)))
          : fault._tag === (what === "ping" ? "OmitSends" : "OmitReceives") && fault.node === node &&
            drawn < fault.likelihood
      )
      return isLost ? lostViewService : Effect.void
    })
  return {
    layer: (options) =>
      PrimaryBackup.layer(options).pipe(
        Layer.provide(viewsOver("group", travel(options.id))),
        Layer.provide(viewClientOf(service)),
      ),
    target: (servers) => {
      const both = combineTargets([servers, service])
      return {
        ...both,
        hinder: (fault) => {
          faults.add(fault)
          const ends = [both.hinder(fault), () => faults.delete(fault)]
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
  situations: [...situations, ...logClientSituations],
  draw: Effect.map(drawConfig, (config) => {
    const { backups, defects, maxDown, maxDrift, missedPings, pace, pingMs: pingInterval, syncMs: syncTime } = config
    const members = names(config.servers)
    const options = { members, backups, missedPings, pingInterval, pace, restarts, timeout: electionTimeoutMs }
    return {
      mix: config,
      nodes: [...members, ...otherNodes],
      limits: { canLose: 0, canLoseDisks: false, maxDown, maxDrift },
      minority: "recovers too",
      boundMs,
      restoreMs: boundMs,
      start: Effect.fnUntraced(function* (stage) {
        const views = yield* startViews
        const layer = (id: NodeId) => views.layer({ ...options, id })
        const nodes = { nodes: members, layer, links: calm, syncTime, defects }
        const servers = yield* watchedCluster(nodes, successionChecker(stage), tampering)
        const seen = new LogClients(servers, config, stage)
        for (const node of members) yield* Effect.forkScoped(seen.reader(node))
        const clients = yield* Effect.forEach(members, (node) => Effect.forkScoped(seen.client(node)))
        const handovers = yield* startHandovers(servers, config.resignEveryMs)
        const isOver = () => members.every((node) => seen.hasReadAll(node))
        return {
          cluster: views.target(servers),
          insist: (node) => members.includes(node) ? seen.insist(node) : Effect.void,
          rest: Fiber.interruptAll([...clients, ...handovers]),
          settle: Effect.asVoid(Effect.repeat(Effect.sleep(pingInterval), { until: isOver })),
          verdict: Effect.sync(() => LogHistory.violations(seen)),
        }
      }),
    }
  }),
})

/** Primary/backup with a view service as a subject. `tampering` can plant a bug. */
export const primaryBackup = (tampering?: Tampering): Subject => {
  checkOptions("primaryBackup", tampering, tamperingForms, "misspellings")
  return subject("primary-backup", viewNodes, fromService, tampering)
}

/** Primary/backup whose members decide the views as a subject. `tampering` can plant a bug. */
export const primaryBackupPaxos = (tampering?: Tampering): Subject => {
  checkOptions("primaryBackupPaxos", tampering, tamperingForms, "misspellings")
  const views: Views = { layer: PrimaryBackup.layerPaxos, target: (servers) => servers }
  return subject("primary-backup-paxos", [], Effect.succeed(views), tampering)
}
