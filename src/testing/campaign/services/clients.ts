/**
 * Typed clients of a simulated cluster.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import type { TransportTo } from "../../../replicated/client/Discovery.ts"
import { make, ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { Transport } from "../../../replicated/client/Transport.ts"
import type { Request } from "../../../replicated/wire/messages.ts"
import type { Stage } from "../Subject.ts"

/** The timeout of a call. */
export const timeoutMs = 5000

/** How a client reaches a cluster: the nodes that it is given, and those that later views name. */
export interface Route {
  readonly transports: ReadonlyArray<Transport>
  readonly transportTo: TransportTo
  /** Default: the usual client, which believes any node. */
  readonly makeClient?: typeof make
}

/** The address that each call was first sent to, by session and request number. */
type Sent = Map<string, string>

/** Makes clients of a cluster. */
export class Clients {
  readonly #route: () => Route
  readonly #stage: Stage

  constructor(route: () => Route, stage: Stage) {
    this.#route = route
    this.#stage = stage
  }

  /** Runs an effect with a new client, which is closed afterwards. */
  as<A, E>(effect: Effect.Effect<A, E, ReplicatedClient | Scope.Scope>): Effect.Effect<A, E> {
    return Effect.scoped(
      Effect.flatMap(this.#make, (client) => Effect.provideService(effect, ReplicatedClient, client)),
    )
  }

  get #make() {
    return Effect.suspend(() => {
      const { makeClient = make, transports, transportTo } = this.#route()
      const sent: Sent = new Map()
      return makeClient(transports.map((transport) => this.#watched(transport, sent)), {
        timeout: timeoutMs,
        transportTo: (contact) => {
          const transport = transportTo(contact)
          return transport && this.#watched(transport, sent)
        },
      })
    })
  }

  /** Wraps a transport to count retried calls and lost connections. */
  #watched({ address, connect }: Transport, sent: Sent): Transport {
    return {
      address,
      connect: ({ lost, opened, responded, silent }) =>
        connect({
          responded,
          silent,
          opened: (name, send, ...rest) =>
            opened(name, (request) => {
              this.#note(address, request, sent)
              send(request)
            }, ...rest),
          lost: (problem) => {
            this.#stage.situations.reached("a client that lost its connection to a node")
            lost(problem)
          },
        }),
    }
  }

  #note(address: string, request: Request, sent: Sent): void {
    if (request._tag !== "Call") return
    const call = `${request.session} ${request.request}`
    const first = sent.get(call) ?? address
    sent.set(call, first)
    if (first !== address) this.#stage.situations.reached("a call retried on another node")
  }
}
