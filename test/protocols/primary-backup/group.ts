/** A simulated group that runs a replicated service. Its servers start when the test says so. */
import { Clock, Effect, Layer, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Recorder } from "../../../src/model/Trace.ts"
import { Link } from "../../../src/network/mod.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../src/protocols/mod.ts"
import { StartView } from "../../../src/protocols/primary-backup/messages.ts"
import * as PrimaryBackup from "../../../src/protocols/primary-backup/mod.ts"
import { ReadOnly, Replica, ReplicatedService } from "../../../src/replicated/mod.ts"
import { ViewService } from "../../../src/services/view/mod.ts"
import {
  lostViewService,
  startViewCluster,
  viewClientOf,
  viewsOver,
} from "../../../src/testing/builtin/primaryBackup.ts"
import { Cluster } from "../../../src/testing/simulation/mod.ts"

export const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
export const members = [a, b, c]

export const link: Link.Link = { ...Link.perfect, delay: Link.constant(5) }

const Lines = Schema.Array(Schema.String)

/** A list that shows whether a call was lost, or took effect twice. */
export const List = ReplicatedService.make("List", {
  rpcs: RpcGroup.make(
    Rpc.make("Append", { payload: { line: Schema.String } }),
    Rpc.make("Draw", { success: Schema.String }),
    Rpc.make("Read", { success: Lines }).annotate(ReadOnly, true),
  ),
  state: Lines,
  initial: [],
  handlers: {
    *Append(lines, { line }) {
      return [[...lines, line], undefined]
    },
    *Draw(lines) {
      const line = `${yield* Random.next} at ${yield* Clock.currentTimeMillis}`
      return [[...lines, line], line]
    },
    *Read(lines) {
      return [lines, lines]
    },
  },
})

/** Long enough to take a server for dead, and to begin the next view. */
export const settle = Effect.sleep("1 second")

const isStart = Schema.is(StartView.schema)

/** Calls the listener whenever the node announces a view as its primary. */
export const onView = (listener: (view: PrimaryBackup.View.View) => void) =>
  Layer.succeed(Recorder, (event) => {
    if (event._tag === "Sent" && isStart(event.message)) listener(event.message.view)
  })

/** Starts these servers, one after the other. */
export const startGroup = Effect.fnUntraced(function* (
  views: "a view service" | "Paxos",
  first: ReadonlyArray<NodeId>,
  changed: Partial<PrimaryBackup.Options> = {},
) {
  const service = yield* startViewCluster(link)
  /** What is lost between servers and the view service: "ping a", "answer b". */
  const lost = new Set<string>()
  const log = (id: NodeId, rejoin: boolean) => {
    const options = { id, members, pace: { keep: 0 }, ...changed }
    if (views === "Paxos") return PrimaryBackup.layerPaxos({ ...options, rejoin })
    const travel = (what: string) => lost.has(`${what} ${id}`) ? lostViewService : Effect.void
    return PrimaryBackup.layer({ backups: 1, ...options }).pipe(
      Layer.provide(viewsOver("group", travel)),
      Layer.provide(viewClientOf(service)),
    )
  }
  let latest = PrimaryBackup.View.none
  const recorder = onView((view) => latest = view.number > latest.number ? view : latest)
  const cluster = yield* Cluster.make({
    nodes: members,
    links: link,
    syncTime: 1,
    layer: (id, isReplaced) =>
      Replica.layer({ id, services: [List], compactAfterLength: 2000 }).pipe(
        Layer.provideMerge(log(id, isReplaced)),
        Layer.provide(recorder),
      ),
  })
  yield* Effect.forEach(members, cluster.crash, { concurrency: "unbounded" })
  yield* settle
  const start = (node: NodeId) => Effect.andThen(cluster.restart(node), settle)
  yield* Effect.forEach(first, start)
  const { Get } = yield* Effect.provide(ViewService.client, yield* Layer.build(viewClientOf(service)))
  const clientOf = (nodes: ReadonlyArray<NodeId>) =>
    Effect.flatMap(Layer.build(viewClientOf({ ...cluster, nodes })), (own) => Effect.provide(List.client, own))
  return {
    ...cluster,
    service,
    lost,
    start,
    kill: (node: NodeId) => Effect.andThen(cluster.crash(node), settle),
    /** The latest view that a primary has begun. */
    begun: () => PrimaryBackup.View.format(latest),
    primary: () => latest.primary?.node ?? a,
    /** The view at the view service. */
    decided: Effect.map(Get({ group: "group" }), PrimaryBackup.View.format),
    list: yield* clientOf(members),
    clientOf,
    log: <A, E>(node: NodeId, use: (log: ReplicatedLogService) => Effect.Effect<A, E>) =>
      cluster.on(node)(Effect.flatMap(ReplicatedLog, use)),
  }
})
