/**
 * How the pings of a server reach a view service, which is no member of its network.
 *
 * @module
 */
import { Cause, Context, Effect, FiberHandle, Layer, Schema } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { type Envelope, Network } from "../../network/Network.ts"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"
import { NewView, Ping } from "./messages.ts"
import { viewService } from "./Server.ts"
import type { Policy } from "./succession.ts"
import type { View } from "./View.ts"

/** The view service, as the servers of one group see it. */
export interface ViewSourceService {
  /** Delivers a ping, and returns the group's view. The server logs a failure, and pings again. */
  readonly ping: (ping: Ping, policy: Policy) => Effect.Effect<View, Error>
}

const ViewSourceBase: Context.ServiceClass<
  ViewSource,
  "@synod/synod/protocols/primary-backup/ViewSource",
  ViewSourceService
> = Context.Service<ViewSource, ViewSourceService>()("@synod/synod/protocols/primary-backup/ViewSource")

/** The source of this server's views. `ViewService.layer` provides it. */
export class ViewSource extends ViewSourceBase {}

const isPing = Schema.is(Ping.schema)

/** The shortest time between two warnings about failed pings. */
const warnEveryMs = 10_000

/**
 * The network of one server, on which the address of the view service leads to the `ViewSource`. One ping is under way
 * at a time: pings that piled up would arrive together, and make the other servers look silent.
 */
export const gateway = (policy: Policy): Layer.Layer<Network, never, Network | ViewSource> =>
  Layer.effect(
    Network,
    Effect.gen(function* () {
      const network = yield* Network
      const source = yield* ViewSource
      const log = yield* ThrottledLog.make
      const run = yield* FiberHandle.makeRuntime<never>()
      let deliver: ((envelope: Envelope) => void) | undefined
      const call = (ping: Ping, server: Envelope["from"]) =>
        Effect.matchCause(Effect.suspend(() => source.ping(ping, policy)), {
          onSuccess: (view) => {
            // A node takes messages from members only.
            const from = { ...viewService, node: server.node }
            if (view.number > ping.view) deliver?.({ from, to: server, message: NewView({ view }) })
          },
          onFailure: (cause) => {
            const line = `${server.node} cannot ping the view service: ${messageOf(Cause.squash(cause))}`
            log("ping", Effect.logWarning(line), warnEveryMs)
          },
        })
      return {
        attach: (node, own) => Effect.tap(network.attach(node, own), Effect.sync(() => deliver = own)),
        send: (envelope) => {
          const { from, message, to } = envelope
          if (to.node === viewService.node && isPing(message)) run(call(message, from), { onlyIfMissing: true })
          else network.send(envelope)
        },
      }
    }),
  )
