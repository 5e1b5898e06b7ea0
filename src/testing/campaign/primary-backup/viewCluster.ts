/**
 * A simulated view service, on three nodes with Multi-Paxos.
 *
 * @module
 */
import { Effect, Layer, type Scope } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import type { Link } from "../../../network/Link.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import { ViewSource } from "../../../protocols/primary-backup/mod.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { Replica } from "../../../replicated/replica/Replica.ts"
import { ViewService } from "../../../services/view/mod.ts"
import { Cluster } from "../../simulation/mod.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import { transport } from "../../cluster/transport.ts"

/** The nodes of the view service. */
export const nodes: ReadonlyArray<NodeId> = ["v1", "v2", "v3"].map((name) => NodeId.make(name))

/** Starts the nodes. */
export const start = (links: Link): Effect.Effect<Cluster.Cluster<Replica, unknown>, unknown, Scope.Scope> =>
  Cluster.make({
    nodes,
    links,
    layer: (id) =>
      Layer.provide(Replica.layer({ id, services: [ViewService] }), multiPaxos.layer({ id, members: nodes })),
  })

/** A client of a simulated cluster. */
export const clientOf = (cluster: Cluster.Cluster<Replica, unknown>): Layer.Layer<ReplicatedClient> =>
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
export const lost: Effect.Effect<never, Error> = Effect.fail(new Error("the message was lost"))
