/**
 * How the pings of a server reach a view service, which is no member of its network. The root entry loads this file, so
 * it imports no role.
 *
 * @module
 */
import { Cause, Context, Effect, FiberHandle, Layer, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"
import { type Envelope, Network } from "../../network/Network.ts"
import { NewView, Ping, viewService } from "./messages.ts"
import type { Policy } from "./succession.ts"
import type { View } from "./View.ts"

/** The view service, as the servers of one group see it. */
export interface ViewSourceService {
  /** Delivers a ping, and returns the group's view. The server logs a failure, and pings again. */
  readonly ping: (ping: Ping, policy: Policy) => Effect.Effect<View, Error>
}

/** The source of this server's views. `ViewService.layer` provides it. */
export class ViewSource
  extends Context.Service<ViewSource, ViewSourceService>()("@synod/synod/protocols/primary-backup/ViewSource") {}

const isPing = Schema.is(Ping.schema)

/** The shortest time between two warnings about failed pings. */
const warnEveryMs = 10_000

/**
 * The network of one server, on which `ask` takes the messages for the view service, and may answer them. One ping is under
 * way at a time: pings that piled up would arrive together, and make the other servers look silent. Only the last ping of
 * a server that leaves takes the place of the one under way.
 */
export const relay = (
  ask: (message: Envelope["message"]) => Effect.Effect<Envelope["message"] | undefined, Error>,
  isLast: (message: Envelope["message"]) => boolean,
): Layer.Layer<Network, never, Network> =>
  Layer.effect(
    Network,
    Effect.gen(function* () {
      const network = yield* Network
      const log = yield* ThrottledLog.make
      const run = yield* FiberHandle.makeRuntime<never>()
      let deliver: ((envelope: Envelope) => void) | undefined
      const call = ({ from: server, message }: Envelope) =>
        Effect.matchCause(Effect.suspend(() => ask(message)), {
          onSuccess: (answer) => {
            // A node takes messages from members only.
            const from = { ...viewService, node: server.node }
            if (answer !== undefined) deliver?.({ from, to: server, message: answer })
          },
          onFailure: (cause) => {
            const line = `${server.node} cannot ping the view service: ${messageOf(Cause.squash(cause))}`
            log("ping", Effect.logWarning(line), warnEveryMs)
          },
        })
      return {
        ...network,
        attach: (node, own) => Effect.tap(network.attach(node, own), Effect.sync(() => deliver = own)),
        send: (envelope) => {
          const { node, role } = envelope.to
          if (node !== viewService.node || role !== viewService.role) network.send(envelope)
          else run(call(envelope), { onlyIfMissing: !isLast(envelope.message) })
        },
      }
    }),
  )

/** The network of one server, on which the address of the view service leads to the `ViewSource`. */
export const gateway = (policy: Policy): Layer.Layer<Network, never, Network | ViewSource> =>
  Layer.unwrap(Effect.map(ViewSource, (source) => {
    const ask = (ping: Envelope["message"]) =>
      isPing(ping)
        ? Effect.map(source.ping(ping, policy), (view) => view.number > ping.view ? NewView({ view }) : undefined)
        : violated("only pings go to the view service")
    return relay(ask, (ping) => isPing(ping) && ping.leaves === true)
  }))
