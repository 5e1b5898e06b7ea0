/**
 * Typed clients of a simulated cluster.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { make, ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { Transport } from "../../../replicated/client/Transport.ts"
import type { Request } from "../../../replicated/wire/messages.ts"
import type { Replica } from "../../../replicated/replica/Replica.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import type { Stage } from "../Subject.ts"
import { transport } from "../../cluster/transport.ts"

/** The timeout of a call. */
export const timeoutMs = 5000

/** The node that each call was first sent to, by session and request number. */
type Sent = Map<string, NodeId>

/** Makes clients of a cluster. */
export class Clients {
  readonly #cluster: Cluster.Cluster<Replica, unknown>
  readonly #stage: Stage

  constructor(cluster: Cluster.Cluster<Replica, unknown>, stage: Stage) {
    this.#cluster = cluster
    this.#stage = stage
  }

  /** Runs an effect with a new client, which is closed afterwards. */
  as<A, E>(effect: Effect.Effect<A, E, ReplicatedClient | Scope.Scope>): Effect.Effect<A, E> {
    return Effect.scoped(
      Effect.flatMap(this.#make, (client) => Effect.provideService(effect, ReplicatedClient, client)),
    )
  }

  get #make() {
    return Effect.gen({ self: this }, function* () {
      const fork = Effect.runForkWith(yield* Effect.context<never>())
      const world = { fork, timers: yield* Timers }
      const sent: Sent = new Map()
      const ways = this.#cluster.nodes.map((node) => this.#watched(node, transport(this.#cluster, node, world), sent))
      return yield* make(ways, { timeout: timeoutMs })
    })
  }

  /** Wraps a transport to count retried calls and lost connections. */
  #watched(node: NodeId, { address, connect }: Transport, sent: Sent): Transport {
    return {
      address,
      connect: ({ lost, opened, responded, silent }) =>
        connect({
          responded,
          silent,
          opened: (name, send) =>
            opened(name, (request) => {
              this.#note(node, request, sent)
              send(request)
            }),
          lost: (problem) => {
            this.#stage.situations.reached("a client that lost its connection to a node")
            lost(problem)
          },
        }),
    }
  }

  #note(node: NodeId, request: Request, sent: Sent): void {
    if (request._tag !== "Call") return
    const call = `${request.session} ${request.request}`
    const first = sent.get(call) ?? node
    sent.set(call, first)
    if (first !== node) this.#stage.situations.reached("a call retried on another node")
  }
}
