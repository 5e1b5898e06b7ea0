/**
 * Serves clients in other processes: WebSockets for the node's replica, and HTTP for its other routes.
 *
 * @module
 */
import { Cause, Clock, Context, Effect, FiberSet, Layer, Metric, type Scope } from "effect"
import { bindMetric, type Update } from "../../internal/bindMetric.ts"
import { InFlight } from "../../internal/InFlight.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { ChangeRefused } from "../../model/Reconfiguration.ts"
import { Closed, isRefusal } from "../../network/websocket/Closed.ts"
import * as Heartbeat from "../../network/websocket/Heartbeat.ts"
import type { ListenFailed } from "../../network/websocket/port.ts"
import { rateLimiter } from "../../network/websocket/rateLimiter.ts"
import * as ThrottledWarnings from "../../network/websocket/throttledWarnings.ts"
import { Replica } from "../replica/Replica.ts"
import { SharedRoom } from "../replica/space/SharedRoom.ts"
import { actorOf } from "../wire/actorOf.ts"
import { fitted } from "../wire/answers.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import { isOfFeed, isOfMembers, tagOf } from "../wire/envelopes.ts"
import { decodeRequests, encodeResponse, lengthOfText, payloadLength, type Text } from "../wire/frames.ts"
import { maxAnswerBytes } from "../wire/limits.ts"
import * as Members from "../wire/members.ts"
import {
  Answered,
  type Call,
  Invalid,
  type Query,
  type Request,
  type Response,
  Unavailable,
  Unwatch,
} from "../wire/messages.ts"
import { riskOf } from "../wire/token.ts"
import { isOfOperator } from "../wire/rows.ts"
import { isLast, isLive } from "../wire/watches.ts"
import { forGuest } from "./Guests.ts"
import { maxFullSockets } from "./limits.ts"
import { listen, type SocketClient } from "./listener.ts"
import * as metrics from "./metrics.ts"
import { type Job, Scheduler } from "./Scheduler.ts"
import { Sender } from "./Sender.ts"
import { type InvalidServer, type Options, type Settings, settle } from "./settings.ts"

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
    const clock = yield* Clock.Clock
    const timers = yield* Timers
    const scheduler = new Scheduler(() => monotonicMs(clock), timers.after)
    const dependencies: Dependencies = {
      settings,
      timers,
      clock,
      scheduler,
      unread: new SharedRoom(maxFullSockets * settings.unsentBytes),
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
    const enter = Effect.fnUntraced(function* (client: SocketClient) {
      metrics.connected.modifyUnsafe(1, context)
      const socket = new ClientSocket(client, dependencies)
      const { end, problem } = yield* Effect.flip(socket.serve)
      metrics.connected.modifyUnsafe(-1, context)
      if (isRefusal(end)) refused(end, problem, socket.address)
    })
    const fork = yield* FiberSet.makeRuntime()
    const hasOpenService = dependencies.replica.isOpen === true
    const url = yield* listen(settings, scheduler, {
      enter: (client) => fork(enter(client)),
      hasOpenService,
      obstacle: () => hasOpenService ? dependencies.replica.obstacle?.() : undefined,
      identity: () => dependencies.replica.identity?.(),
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

// ---------------------------------------------------------------------------------------------------------------------
// Serves one WebSocket connection of a client.

/** The common parts of all connections of a server. */
interface Dependencies {
  readonly settings: Settings
  readonly timers: Timers
  readonly clock: Clock.Clock
  readonly replica: ReplicaService
  /** The metrics that each frame updates. */
  readonly count: Record<"framesIn" | "framesOut" | "bytesIn" | "bytesOut", Update>
  readonly scheduler: Scheduler
  /** For the bytes that wait for their readers. */
  readonly unread: SharedRoom
}

/** How often to ping a client. After three pings without a sign of life it counts as gone. */
const heartbeatMs = 5000

/** A call or a query, as the scheduler sees it. Like a `Request` of the leader's queue, it must not be a literal. */
class RequestJob implements Job {
  readonly kind: string
  readonly length: number
  readonly request: Call | Query
  private readonly onStart: (request: Call | Query) => void

  constructor(request: Call | Query, onStart: RequestJob["onStart"]) {
    const { headers, procedure } = request
    this.kind = procedure
    this.length = payloadLength(request) + (headers === undefined ? 0 : JsonLength.of(headers))
    this.request = request
    this.onStart = onStart
  }

  owner(): string {
    return actorOf(this.request) ?? this.request.service
  }

  start(): void {
    this.onStart(this.request)
  }
}

/** Passes the requests on a WebSocket to the replica, and its responses back. */
class ClientSocket {
  readonly address: string
  /**
   * The requests without an answer, by their ids. Calls and queries have a job. Invariant: `open.size <= inFlight`, and
   * no id is both here and in `watches`.
   */
  private readonly open = new InFlight<number, RequestJob | undefined>()
  /** Watches, and live queries that are answered. They may last for ever, so the replica limits them separately. */
  private readonly watches = new Set<number>()
  private readonly sender: Sender
  private readonly replica: ReturnType<ReplicaService["connect"]>
  private readonly client: SocketClient
  private readonly with: Dependencies

  constructor(client: SocketClient, dependencies: Dependencies) {
    this.client = client
    this.address = client.flow.source.address
    this.with = dependencies
    this.sender = new Sender(client, dependencies, {
      onBacklog: (problem) => this.close("Backlog", problem),
      onUnread: (isCongested) => this.replica.setCongested?.(isCongested),
    })
    this.replica = dependencies.replica.connect(this.onResponse, this.onParked, this.address)
  }

  /**
   * Serves until the connection ends. Fails with the reason: the client left, fell silent, sent something invalid, sent too
   * much, or read too slowly.
   */
  readonly serve: Effect.Effect<never, Closed> = Effect.suspend(() => {
    const { connection, guest } = this.client
    const { clock, replica, settings: { frameBytes, framesPerSecond, node }, timers } = this.with
    const isWithinRate = rateLimiter(framesPerSecond, () => monotonicMs(clock))
    const heartbeat = Heartbeat.start(timers, heartbeatMs, {
      beat: () => connection.ping(),
      silence: () => this.close("Silent", "nothing was heard for three heartbeats"),
    })
    const sign = () => {
      heartbeat.heard()
      if (!isWithinRate()) this.close("TooFast", `more than ${framesPerSecond} frames within a second`)
    }
    connection.listen({ sign, text: this.onFrame })
    connection.send(JSON.stringify({ node, frameBytes, cluster: replica.identity?.() }))
    const release = Effect.sync(() => {
      this.open.clear()
      this.watches.clear()
      heartbeat.stop()
      this.sender.close()
      this.replica.close()
      guest?.end()
    })
    return Effect.ensuring(connection.ended, release)
  })

  private readonly onFrame = (text: string, bytes: number): void => {
    const { client: { flow, guest }, with: { count } } = this
    count.framesIn(1)
    count.bytesIn(bytes)
    const requests = decodeRequests(text)
    if (typeof requests === "string") return this.close("Malformed", requests)
    guest?.received()
    for (const request of requests) this.admit(request)
    guest?.keeps(flow.kept)
  }

  private admit(request: Request): void {
    const { client: { guest }, open, watches } = this
    const { _tag, id } = request
    if (_tag !== "Unwatch" && (open.has(id) || watches.has(id))) {
      return this.close("Malformed", `request ${id} still waits for its answer: use a new number for each request`)
    }
    // A request that waits for its answer keeps its place until then, so it cannot be ended.
    if (_tag === "Unwatch" && open.has(id)) return
    const refusal = guest?.refusalOf(request)
    if (refusal === undefined) this.dispatch(guest?.marked(request) ?? request)
    else this.respond(refusal)
  }

  private dispatch(request: Request): void {
    const { client: { guest }, open, watches, with: { settings: { inFlight } } } = this
    const { _tag, id } = request
    if (_tag === "Unwatch") {
      watches.delete(id)
      guest?.unwatched(id)
    } else if (_tag === "Watch") {
      watches.add(id)
    } else if (open.size >= inFlight) {
      return void this.respond(Unavailable({ id, why: `${inFlight} requests of this connection wait already` }))
    } else if (_tag === "Call" || (_tag === "Query" && !isOfFeed(request))) {
      return this.schedule(request)
    } else {
      open.set(id, undefined)
    }
    this.replica.request(request)
  }

  private schedule(request: Call | Query): void {
    const { id } = request
    const job = new RequestJob(request, this.start)
    this.open.set(id, job)
    if (this.with.scheduler.submit(this.client.flow, job)) return
    this.open.delete(id)
    this.respond(Unavailable({ id, why: "this client's requests and unread responses fill its share of the memory" }))
  }

  /** Gives the replica a request whose turn has come, unless only the operator may make it. */
  private readonly start = (request: Call | Query): void => {
    if (isReserved(request, this.with.replica)) {
      const refuse = (problem: string) => this.onResponse(refusalOf(request, problem))
      if (!this.client.isOperator(isOfOperator(request), refuse)) return
    }
    this.replica.request(request)
  }

  private readonly onParked = (id: number): void => {
    const job = this.open.get(id)
    if (job !== undefined) this.with.scheduler.park(this.client.flow, job)
  }

  private readonly onResponse = (response: Response): void => {
    const { open, watches } = this
    const { id } = response
    const job = open.get(id)
    const wasOpen = open.delete(id)
    // The client has cancelled the request, or has gone.
    if (!wasOpen && !watches.has(id)) return
    if (isLive(response)) watches.add(id)
    else if (!wasOpen && isLast(response)) watches.delete(id)
    const shown = this.client.guest === undefined ? response : forGuest(response)
    // A call has taken effect. What a node has signed was limited before that.
    const isOwed = job?.request._tag === "Call" || response._tag === "Attested"
    const length = isOwed ? this.respond(shown) : this.respondWithinLimit(shown)
    if (job !== undefined) this.with.scheduler.finish(this.client.flow, job, length)
  }

  /** Sends a response, and ends the requests whose answers are too long for that. */
  private respondWithinLimit(response: Response): number {
    const { refusals, rest } = fitted(response)
    for (const refusal of refusals) if (refusal.id === response.id || this.watches.has(refusal.id)) this.end(refusal)
    return rest === undefined ? maxAnswerBytes : this.respond(...rest)
  }

  /** Gives a request its last response. If it is a watch or a live query, the replica ends it too. */
  private end(response: Response): void {
    const { id } = response
    this.respond(response)
    // The replica may be in the middle of answering it.
    if (this.watches.delete(id)) queueMicrotask(() => this.replica.request(Unwatch({ id })))
  }

  /** Returns the length of the response in UTF-16 units. */
  private respond(response: Response, text: Text = encodeResponse(response)): number {
    this.client.guest?.answered(response)
    this.sender.send(text, response._tag === "Answered")
    return lengthOfText(text)
  }

  private close(end: "Malformed" | "TooFast" | "Backlog" | "Silent", problem: string): void {
    this.client.connection.close(new Closed({ end, problem }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Keeps the clients of a replica from changing members and protocol, from ending transactions by hand, from the rows of
// services, and from procedures with the annotation `ForOperators`, unless they are the operator.

const isReserved = (request: Call | Query, replica: ReplicaService): boolean => {
  const control = tagOf(request)
  if (control === "ChangeMembers" || control === "EndTransaction") return true
  return isOfOperator(request) || replica.isForOperators?.(request.service, request.procedure) === true
}

/** The client gets `ChangeRefused` or `Rejected`, and retries neither. */
const refusalOf = (request: Call | Query, problem: string): Response => {
  const { id } = request
  if (!isOfMembers(request)) return Invalid({ id, problem, code: "Forbidden" })
  const error = Members.refusal.encode(new ChangeRefused({ problem }))
  return Answered({ id, exit: { _tag: "Failure", error }, ageMs: 0 })
}
