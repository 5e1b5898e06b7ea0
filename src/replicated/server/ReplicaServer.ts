/**
 * Serves clients in other processes: WebSockets for the node's replica, and HTTP for its other routes.
 *
 * @module
 */
import { Cause, Clock, Context, Effect, FiberSet, Layer, Metric, type Scope } from "effect"
import { bindMetric } from "../../internal/bindMetric.ts"
import { isRefusal } from "../../network/websocket/Closed.ts"
import type { Connection } from "../../network/websocket/Connection.ts"
import type { ListenFailed } from "../../network/websocket/port.ts"
import * as ThrottledWarnings from "../../network/websocket/throttledWarnings.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Replica } from "../replica/Replica.ts"
import type { Flow } from "./Flow.ts"
import { type Guard, guarded } from "./guarded.ts"
import { listen } from "./listener.ts"
import * as metrics from "./metrics.ts"
import { riskOf } from "../wire/token.ts"
import { Scheduler } from "./Scheduler.ts"
import { type Dependencies, serve } from "./serve.ts"
import { type InvalidServer, type Options, settle } from "./settings.ts"
import type { Visit } from "./Visit.ts"

/** A running server. */
export interface ReplicaServerService {
  /** The address for clients, with the actual port: `ws://host:port`, or `wss:` with TLS. */
  readonly url: string
}

/** Serves clients until the scope closes. */
export const make: (
  options: Options,
) => Effect.Effect<ReplicaServerService, InvalidServer | ListenFailed, Replica | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const settings = yield* settle(options)
    const context = yield* Effect.context<never>()
    const warn = yield* ThrottledWarnings.make
    const { operatorToken, token } = settings
    for (const risk of [token && riskOf(token), operatorToken && riskOf(operatorToken, "operatorToken")]) {
      if (risk !== undefined) yield* Effect.logWarning(risk)
    }
    const [clock, timers] = [yield* Clock.Clock, yield* Timers]
    const scheduler = new Scheduler(() => monotonicMs(clock), timers.after)
    const around: Dependencies = {
      settings,
      timers,
      clock,
      scheduler,
      replica: yield* Replica,
      count: {
        framesIn: bindMetric(metrics.frames("in"), context),
        framesOut: bindMetric(metrics.frames("out"), context),
        bytesIn: bindMetric(metrics.bytes("in"), context),
        bytesOut: bindMetric(metrics.bytes("out"), context),
      },
    }
    for (const why of metrics.refusals) yield* Metric.update(metrics.refused(why), 0)
    const refused = (why: metrics.Refusal, problem: string, from: string) => {
      metrics.refused(why).updateUnsafe(1, context)
      warn(why, `refused a client at ${from}: ${problem}`)
    }
    const enter = Effect.fnUntraced(function* (connection: Connection, flow: Flow, isOperator: Guard, visit?: Visit) {
      metrics.connected.modifyUnsafe(1, context)
      const replica = guarded(around.replica, isOperator)
      const { end, problem } = yield* Effect.flip(serve(connection, flow, { ...around, replica }, visit))
      metrics.connected.modifyUnsafe(-1, context)
      if (isRefusal(end)) refused(end, problem, flow.origin.address)
    })
    const fork = yield* FiberSet.makeRuntime()
    const hasOpenService = around.replica.isOpen === true
    const url = yield* listen(settings, scheduler, {
      enter: (...client) => fork(enter(...client)),
      hasOpenService,
      obstacle: () => hasOpenService ? around.replica.obstacle?.() : undefined,
      identity: () => around.replica.identity?.(),
      refused,
      failed: (problem, cause) =>
        fork(cause === undefined ? Effect.logError(problem) : Effect.logError(problem, Cause.die(cause))),
    })
    return { url }
  },
)

/** The node's port for clients. */
export class ReplicaServer
  extends Context.Service<ReplicaServer, ReplicaServerService>()("@synod/synod/replicated/ReplicaServer") {
  /** Serves the node's replica to clients. */
  static readonly layer = (options: Options): Layer.Layer<ReplicaServer, InvalidServer | ListenFailed, Replica> =>
    Layer.effect(ReplicaServer, make(options))
}
