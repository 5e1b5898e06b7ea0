/**
 * Receives the frames of a peer after the handshake.
 *
 * @module
 */
import { type Clock, type Context, Effect } from "effect"
import { bindMetric } from "../../internal/bindMetric.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Envelope } from "../contract.ts"
import { Closed } from "./Closed.ts"
import type { Connection } from "./Connection.ts"
import { limiter } from "./limiter.ts"
import * as metrics from "./metrics.ts"
import * as Heartbeat from "./Heartbeat.ts"
import type { Settings } from "./settings.ts"
import * as Wire from "./Wire.ts"

/** What all connections of a node share. */
export interface Shared {
  readonly settings: Settings
  readonly context: Context.Context<never>
  readonly timers: Timers
  readonly clock: Clock.Clock
}

const malformed = new Closed({
  end: "Malformed",
  problem: "the frame is not a JSON array of [from role, from instance, to role, to instance, message]",
})

/**
 * Passes the peer's datagrams to `deliver` until the connection ends. It ends when the peer closes it, sends something
 * that is not a frame, sends frames too fast, or falls silent. Fails with that reason.
 */
export const receive = (
  connection: Connection,
  peer: NodeId,
  { clock, context, settings, timers }: Shared,
  deliver: (envelope: Envelope) => void,
): Effect.Effect<never, Closed> =>
  Effect.suspend(() => {
    const countFrames = bindMetric(metrics.frames(peer, "in"), context)
    const countBytes = bindMetric(metrics.bytes(peer, "in"), context)
    const isWithinRate = limiter(settings.framesPerSecond, () => monotonicMs(clock))
    const problem = `more than ${settings.framesPerSecond} frames within a second`
    const heartbeat = Heartbeat.start(timers, settings.heartbeatMs, {
      // The connecting side pings, so this side hears from it without asking.
      beat: () => {},
      silence: () => connection.close(new Closed({ end: "Silent", problem: "nothing was heard for three heartbeats" })),
    })
    connection.listen({
      sign: () => {
        heartbeat.heard()
        if (!isWithinRate()) connection.close(new Closed({ end: "TooFast", problem }))
      },
      text: (text, size) => {
        countFrames(1)
        countBytes(size)
        const datagrams = Wire.decode(text)
        if (datagrams === undefined) return connection.close(malformed)
        for (const datagram of datagrams) deliver(Wire.open(datagram, peer, settings.self))
      },
    })
    return Effect.ensuring(connection.ended, Effect.sync(heartbeat.stop))
  })
