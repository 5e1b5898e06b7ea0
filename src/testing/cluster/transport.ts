/**
 * The connection from a client to a simulated node. It breaks when the node stops or stays silent.
 *
 * @module
 */
import { Effect, type Fiber, Queue } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import * as Heartbeat from "../../network/websocket/Heartbeat.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import type { Request } from "../../replicated/wire/messages.ts"
import { Replica } from "../../replicated/replica/Replica.ts"
import type { Cluster } from "../simulation/mod.ts"
import type { Timers } from "../../internal/time/Timers.ts"

/** A request, or a heartbeat that the node returns. */
type Sent = Request | "ping"

/** The time between two heartbeats, as on WebSockets. */
const heartbeatMs = 1000

/** What a connection needs from the simulated world. */
export interface World {
  readonly timers: Timers
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
}

/** A transport to one node. */
export const transport = (
  { on }: Pick<Cluster.Cluster<Replica, unknown>, "on">,
  node: NodeId,
  { fork, timers }: World,
): Transport => ({
  address: node,
  connect: ({ lost, opened, responded, silent }) => {
    // Created on the node once it listens, so that the node's own fiber reads it.
    let sent: Queue.Queue<Sent> | undefined
    const send = (what: Sent): void => {
      if (sent !== undefined) Queue.offerUnsafe(sent, what)
    }
    let isOver = false
    const end = () => {
      isOver = true
      heartbeat.stop()
    }
    const lose = (problem: string) => {
      if (isOver) return
      end()
      lost(problem)
    }
    const heartbeat = Heartbeat.start(timers, heartbeatMs, {
      beat: (silentBeats) => {
        send("ping")
        if (silentBeats > 0) silent()
      },
      silence: () => {
        lose("it has fallen silent")
        fiber.interruptUnsafe()
      },
    })
    // Runs on the node, so a paused node reads nothing.
    const talk = Effect.gen(function* () {
      const { connect, identity } = yield* Replica
      const queue = yield* Queue.unbounded<Sent>()
      sent = queue
      const connection = yield* Effect.acquireRelease(
        Effect.sync(() => connect((response) => isOver ? undefined : responded(response))),
        ({ close }) => Effect.sync(close),
      )
      if (!isOver) opened(node, send, identity?.())
      while (true) {
        const next = yield* Queue.take(queue)
        if (next === "ping") heartbeat.heard()
        else connection.request(next)
      }
    })
    const down = Effect.sync(() => lose("it is down"))
    const fiber = fork(Effect.catchCause(on(node)(Effect.scoped(talk)), () => down))
    return () => {
      end()
      fiber.interruptUnsafe()
    }
  },
})
