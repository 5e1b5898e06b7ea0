/**
 * The port for clients. It accepts WebSockets at one path, and answers HTTP at all others.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"
import { Clock, Effect, type Scope } from "effect"
// @ts-types="@types/ws"
import type { WebSocket } from "ws"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { noteInput } from "../../internal/time/input.ts"
import type { Connection } from "../../network/websocket/Connection.ts"
import * as Port from "../../network/websocket/port.ts"
import { tlsProblemOf } from "../../network/websocket/tls.ts"
import { closeTimeoutMs, WebSocketPort } from "../../network/websocket/WebSocketPort.ts"
import {
  clusterHeadersOf,
  type Credentials,
  credentialsOf,
  Guesses,
  isGuest,
  notForPages,
  onOperator,
  type Verdict,
  verdictOn,
  wantsWebSocket,
} from "./admission.ts"
import { Exchange, HttpConnection } from "./Exchange.ts"
import { addressOf, forwardWebSocket, isOfPage, otherNodeIn, probeForwarder } from "./forwarding.ts"
import { GuestConnection, Guests } from "./Guests.ts"
import { type Dependencies, HttpClient } from "./HttpClient.ts"
import { forwardTimeoutMs, idleTimeoutMs, maxRefusedConnections, toldIdleMs } from "./limits.ts"
import { type OpenSocket, OpenSockets, SocketDeadlines, Unread } from "./OpenSockets.ts"
import { PlainConnection } from "./PlainConnection.ts"
import type { Flow, Scheduler } from "./Scheduler.ts"
import type { Settings } from "./settings.ts"
import { answerByProblems, type RequestHead, sendProblem, setHeaders } from "./web.ts"

/** Decides whether a client may make a request of the operator. If it may not, calls `refuse`, now or later. */
type OperatorCheck = (isForRows: boolean, refuse: (problem: string) => void) => boolean

/** A client whose WebSocket is open. */
export interface SocketClient {
  readonly connection: Connection
  readonly flow: Flow
  readonly isOperator: OperatorCheck
  readonly guest: GuestConnection | undefined
}

export interface PortEvents extends Pick<Dependencies, "identity" | "refused" | "hasOpenService"> {
  readonly enter: (client: SocketClient) => void
  /** Why the open services cannot serve guests yet; `undefined` if they can. */
  readonly obstacle: () => string | undefined
  /** The port itself has failed, or a route threw. */
  readonly failed: (problem: string, cause?: unknown) => void
}

/** How long a connection beyond the limit may take to learn why it is refused. */
const refusedMs = 1000

/** Checks the token of a WebSocket anew for each request, so that open connections do not allow more guesses. */
const operatorCheckOf =
  (client: Credentials, isPage: boolean, { guesses, refused, settings }: Dependencies): OperatorCheck =>
  (isForRows, refuse) => {
    const verdict = isPage && isForRows ? notForPages : onOperator(client, settings, guesses)
    if (verdict === undefined) return true
    const { isGuess, problem, why } = verdict
    refused(why, problem, client.address)
    if (isGuess === true) guesses.wrong(client.address, () => refuse(problem))
    else refuse(problem)
    return false
  }

const manyGuests: Verdict = {
  why: "Crowd",
  status: 503,
  problem: "callers without the node's token have all the connections that they may: try again later, or another node",
}

/** Listens until the scope closes, and returns the URL. */
export const listen: (
  settings: Settings,
  scheduler: Scheduler,
  events: PortEvents,
) => Effect.Effect<string, Port.ListenFailed, Scope.Scope> = Effect
  .fnUntraced(function* (settings, scheduler, events) {
    const { frameBytes, listen: { hostname, port }, tls } = settings
    const [clock, { after }] = [yield* Clock.Clock, yield* Timers]
    const connections = new Connections(settings, scheduler, events, () => monotonicMs(clock), after)
    const webSocketPort = yield* WebSocketPort.make({
      frameBytes,
      tls,
      isMutual: tls?.authority !== undefined,
      http: {
        // Node itself would answer a missing header with 400, but without a problem.
        requireHostHeader: false,
        shouldUpgradeCallback: (incoming) => connections.mayUpgrade(incoming),
        // Node's own deadlines also run while the process is stopped.
        headersTimeout: 0,
        requestTimeout: 0,
        keepAliveTimeout: toldIdleMs,
      },
    })
    const { server, webSockets } = webSocketPort
    // The node counts idle time itself, because Node would close a connection after the process was stopped for a
    // while.
    server.on("timeout", () => {})
    const commonHeaders = () => clusterHeadersOf(events.identity())
    answerByProblems(server, webSockets, (socket) => connections.answersOn(socket), commonHeaders)
    webSockets.on("headers", (lines) => lines.push(...Object.entries(commonHeaders()).map((pair) => pair.join(": "))))
    server.on("connection", (socket) => connections.accept(socket))
    webSocketPort.intercept((socket, pass) => connections.read(socket, pass))
    server.on("tlsClientError", (error, socket) => {
      events.refused("WrongProof", tlsProblemOf(error, socket) ?? error.message, Port.addressOf(socket))
    })
    server.on("request", (incoming, outgoing) => {
      setHeaders(outgoing, commonHeaders())
      noteInput()
      connections.request(incoming, outgoing)
    })
    server.on("upgrade", (request, socket: Socket, head) => {
      if (otherNodeIn(request, settings) !== undefined) return connections.forward(request, socket)
      webSocketPort.accept(request, socket, head, (...opened) => connections.upgraded(request, socket, ...opened))
    })
    const leave = () => {
      server.closeIdleConnections()
      connections.closeIdle()
      after(closeTimeoutMs, () => connections.destroyAll())
    }
    return yield* webSocketPort.listen({ whom: "clients", hostname, port, failed: events.failed, leave })
  })

/** The connections of the port. Each is accepted, and then carries HTTP requests, or becomes a WebSocket. */
class Connections {
  private readonly sockets: OpenSockets
  /** By the address of the other end. With TLS, a request has another socket than its connection. */
  private readonly clients = new Map<string, OpenSocket>()
  private readonly httpClients = new WeakMap<Duplex, HttpClient>()
  /** The connections that Node's server does not know yet, and the requests of those that it does. */
  private readonly plain = new Set<PlainConnection>()
  private readonly pipelines = new WeakMap<Duplex, HttpConnection>()
  /** The connections beyond the limit, while they may still ask why they are refused. */
  private readonly surplus = new Set<Socket>()
  private readonly after: Timers["after"]
  private readonly with: Dependencies & PortEvents

  constructor(
    settings: Settings,
    scheduler: Scheduler,
    events: PortEvents,
    nowMs: () => number,
    after: Timers["after"],
  ) {
    const onDropped = ({ address }: OpenSocket) => events.refused("Backlog", "guests hold too much memory", address)
    this.sockets = new OpenSockets(settings.connections)
    this.after = after
    this.with = {
      settings,
      scheduler,
      deadlines: new SocketDeadlines(nowMs, after, settings.handshakeMs),
      guesses: new Guesses(nowMs, after),
      guests: new Guests(settings.connections, onDropped),
      forwardProbe: probeForwarder(settings, after),
      onGuest: ({ socket }) => this.admitGuest(socket),
      unread: new Unread(),
      ...events,
    }
  }

  accept(socket: Socket): void {
    const { clients, sockets, with: { deadlines, refused, settings: { handshakeMs } } } = this
    const address = Port.addressOf(socket)
    const client = sockets.enter(socket, address)
    if (client === undefined) {
      this.closeSoon(socket)
      return refused("Crowd", this.noRoom, address)
    }
    const name = Port.nameOf(socket)
    clients.set(name, client)
    deadlines.set(client, handshakeMs, () => {
      socket.destroy()
      refused("TooSlow", `it sent no request within ${handshakeMs} ms`, address)
    })
    socket.on("close", () => {
      // A new connection from the same port may have come first.
      if (clients.get(name) === client) clients.delete(name)
      sockets.leave(client)
      deadlines.clear(client)
    })
  }

  /** Reads a new connection, once it is secure, for as long as it has only plain calls. */
  read(socket: Socket, pass: () => void): void {
    const forget = () => this.plain.delete(connection)
    const connection: PlainConnection = new PlainConnection(socket, {
      clientOf: (head) => {
        const client = this.httpClientOf(socket)
        if (client !== undefined) this.locate(client.open, head)
        return client
      },
      pass: () => {
        forget()
        socket.off("close", forget)
        pass()
      },
    }, this.with)
    this.plain.add(connection)
    socket.on("close", forget)
  }

  request(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { socket } = incoming
    const client = this.httpClientOf(socket)
    if (client === undefined) return sendProblem(outgoing, 503, this.noRoom)
    client.wake()
    const answer = () => {
      this.locate(client.open, incoming)
      new Exchange(incoming, outgoing, client).admit()
    }
    const pipeline = this.pipelines.get(socket) ?? new HttpConnection(socket, () => client.rest())
    this.pipelines.set(socket, pipeline)
    pipeline.add({ outgoing, answer })
  }

  /** The HTTP answers on a connection that are not completely sent. */
  answersOn(socket: Duplex): ReadonlyArray<ServerResponse> {
    return this.pipelines.get(socket)?.answers ?? []
  }

  /** A refused WebSocket is answered like any other request. A WebSocket cannot start while an answer is under way. */
  mayUpgrade(incoming: IncomingMessage): boolean {
    const client = this.clients.get(Port.nameOf(incoming.socket))
    if (client === undefined || !wantsWebSocket(incoming) || this.answersOn(incoming.socket).length > 0) return false
    this.locate(client, incoming)
    return verdictOn(incoming, this.with, isGuest(incoming, this.with)) === undefined
  }

  /** Forwards a WebSocket. The connection to the other node counts as a second one of the client. */
  forward(request: IncomingMessage, socket: Socket): void {
    const { after, sockets, with: { deadlines, guests, identity, settings } } = this
    const client = this.clients.get(Port.nameOf(socket))
    if (client === undefined) return void socket.destroy()
    client.isIdle = false
    deadlines.set(client, forwardTimeoutMs, () => socket.destroy())
    forwardWebSocket(request, settings, clusterHeadersOf(identity()), (upstream) => {
      deadlines.clear(client)
      const second: OpenSocket = { address: client.address, socket: upstream, isIdle: false }
      socket.on("close", () => upstream.destroy())
      // Both ends send heartbeats, so only a connection that has lost both is ever idle.
      upstream.setTimeout(idleTimeoutMs, () => upstream.destroy()).on("close", () => {
        sockets.leave(second)
        socket.end()
        if (!socket.destroyed) socket.on("close", after(closeTimeoutMs, () => socket.destroy()))
      })
      if (!sockets.add(second) || (isGuest(request, this.with) && !guests.enter(second))) upstream.destroy()
    })
  }

  upgraded(request: IncomingMessage, socket: Socket, connection: Connection, webSocket: WebSocket): void {
    const { deadlines, enter, guests, scheduler } = this.with
    const client = this.clients.get(Port.nameOf(socket))
    if (client === undefined) return webSocket.terminate()
    client.isIdle = false
    deadlines.clear(client)
    const guest = isGuest(request, this.with) ? new GuestConnection(guests, client) : undefined
    if (guest !== undefined) socket.prependListener("data", ({ length }: Uint8Array) => guest.receives(length))
    const flow = scheduler.connect(client.address)
    webSocket.on("close", () => scheduler.disconnect(flow))
    const credentials = credentialsOf(request, this.with.settings)
    enter({ connection, flow, guest, isOperator: operatorCheckOf(credentials, isOfPage(request), this.with) })
  }

  closeIdle(): void {
    for (const connection of this.plain) connection.closeIfIdle()
  }

  destroyAll(): void {
    for (const { socket } of this.sockets) socket.destroy()
    for (const socket of this.surplus) socket.destroy()
  }

  private get noRoom(): string {
    const { connections } = this.with.settings
    return `${connections} connections are already open, the most that this node accepts: try again later, or another node`
  }

  /** Counts a connection for the client of this request. */
  private locate(client: OpenSocket, incoming: RequestHead): void {
    const address = addressOf(incoming, this.with.settings)
    if (address !== client.address) OpenSockets.readdress(client, address, [this.sockets, this.with.guests.sockets])
  }

  private closeSoon(socket: Socket): void {
    if (this.surplus.size >= maxRefusedConnections) return void socket.destroy()
    this.surplus.add(socket)
    const cancel = this.after(refusedMs, () => socket.destroy())
    socket.on("close", () => {
      cancel()
      this.surplus.delete(socket)
    })
  }

  /** Returns `undefined` if the connection is beyond the limit, or has ended before its first request. */
  private httpClientOf(socket: Socket): HttpClient | undefined {
    const known = this.httpClients.get(socket)
    if (known !== undefined) return known
    const { scheduler } = this.with
    const open = this.clients.get(Port.nameOf(socket))
    if (open === undefined) return undefined
    const flow = scheduler.connect(Port.addressOf(socket), "HTTP")
    const client = new HttpClient(open, flow, this.with)
    this.httpClients.set(socket, client)
    socket.on("close", () => scheduler.disconnect(flow))
    return client
  }

  private admitGuest(socket: Socket): Verdict | undefined {
    const problem = this.with.obstacle()
    if (problem !== undefined) return { why: "Token", status: 503, problem }
    const client = this.clients.get(Port.nameOf(socket))
    return client !== undefined && this.with.guests.enter(client) ? undefined : manyGuests
  }
}
