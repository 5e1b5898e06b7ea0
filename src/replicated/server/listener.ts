/**
 * The port for clients. It accepts WebSockets at one path, and answers HTTP at all others.
 *
 * @module
 */
import type { IncomingMessage } from "node:http"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"
import { Clock, Effect, type Scope } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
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
  onOperator,
  type Verdict,
  verdictOn,
  wantsWebSocket,
} from "./admission.ts"
import { type Dependencies, Exchange, HttpConnection } from "./Exchange.ts"
import { GuestConnection, Guests } from "./Guests.ts"
import { idleTimeoutMs, maxRefusedConnections } from "./limits.ts"
import { type OpenSocket, OpenSockets, SocketDeadlines, Unread } from "./OpenSockets.ts"
import type { Flow, Scheduler } from "./Scheduler.ts"
import type { Settings } from "./settings.ts"
import { answerByProblems, sendProblem, setHeaders } from "./web.ts"

/** Decides whether a client is the operator. If it is not, calls `refuse`, now or later. */
export type OperatorCheck = (refuse: (problem: string) => void) => boolean

/** Receives the events of the port. */
export interface PortEvents extends Pick<Dependencies, "identity" | "refused" | "hasOpenService"> {
  readonly enter: (
    connection: Connection,
    flow: Flow,
    isOperator: OperatorCheck,
    guest: GuestConnection | undefined,
  ) => void
  /** Why the open services cannot serve guests yet; `undefined` if they can. */
  readonly obstacle: () => string | undefined
  /** The port itself has failed, or a route threw. */
  readonly failed: (problem: string, cause?: unknown) => void
}

/** The idle time that clients are told. It is below `idleTimeoutMs`, so that they give up a connection first. */
const toldIdleMs = 70_000

/** How long a connection beyond the limit may take to learn why it is refused. */
const refusedMs = 1000

/** An HTTP connection with its jobs and its requests. */
interface Talk {
  readonly client: OpenSocket
  readonly flow: Flow
  readonly conversation: HttpConnection
}

/** Checks the token of a WebSocket anew for each request, so that open connections do not allow more guesses. */
const operatorCheckOf =
  (client: Credentials, { guesses, refused, settings }: Dependencies): OperatorCheck => (refuse) => {
    const verdict = onOperator(client, settings, guesses)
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
    const { connections: most, frameBytes, handshakeMs, listen: { hostname, port }, tls } = settings
    const [clock, timers] = [yield* Clock.Clock, yield* Timers]
    const nowMs = () => monotonicMs(clock)
    const deadlines = new SocketDeadlines<OpenSocket>(nowMs, timers.after, handshakeMs)
    const guesses = new Guesses(nowMs, timers.after)
    const sockets = new OpenSockets(most)
    /** By the address of the other end. With TLS, a request has another socket than its connection. */
    const clients = new Map<string, OpenSocket>()
    const guests = new Guests(most, ({ address }) => events.refused("Backlog", "guests hold too much memory", address))
    const onGuest = ({ socket }: IncomingMessage): Verdict | undefined => {
      const problem = events.obstacle()
      if (problem !== undefined) return { why: "Token", status: 503, problem }
      const client = clients.get(Port.nameOf(socket))
      return client !== undefined && guests.enter(client) ? undefined : manyGuests
    }
    const dependencies: Dependencies = {
      settings,
      scheduler,
      deadlines,
      guesses,
      guests,
      onGuest,
      unread: new Unread(),
      ...events,
    }
    const talks = new WeakMap<Duplex, Talk>()
    const refused = new Set<Socket>()
    const crowded =
      `${most} connections are already open, the most that this node accepts: try again later, or another node`

    const mayUpgrade = (incoming: IncomingMessage) =>
      // A refused WebSocket is answered like any other request. A WebSocket cannot start while an answer is under way.
      wantsWebSocket(incoming) && clients.has(Port.nameOf(incoming.socket)) &&
      verdictOn(incoming, dependencies, isGuest(incoming, dependencies)) === undefined &&
      (talks.get(incoming.socket)?.conversation.answers.length ?? 0) === 0
    const webSocketPort = yield* WebSocketPort.make({
      frameBytes,
      tls,
      isMutual: tls?.authority !== undefined,
      http: {
        // Node itself would answer a missing header with 400, but without a problem.
        requireHostHeader: false,
        shouldUpgradeCallback: mayUpgrade,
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
    answerByProblems(server, webSockets, (socket) => talks.get(socket)?.conversation.answers ?? [], commonHeaders)
    webSockets.on("headers", (lines) => lines.push(...Object.entries(commonHeaders()).map((pair) => pair.join(": "))))

    server.on("connection", (socket) => {
      const address = Port.addressOf(socket)
      const client = sockets.enter(socket, address)
      if (client === undefined) {
        if (refused.size < maxRefusedConnections) {
          refused.add(socket)
          const cancel = timers.after(refusedMs, () => socket.destroy())
          socket.on("close", () => {
            cancel()
            refused.delete(socket)
          })
        } else socket.destroy()
        return events.refused("Crowd", crowded, address)
      }
      const name = Port.nameOf(socket)
      clients.set(name, client)
      deadlines.set(client, handshakeMs, () => {
        socket.destroy()
        events.refused("TooSlow", `it sent no request within ${handshakeMs} ms`, address)
      })
      socket.on("close", () => {
        clients.delete(name)
        sockets.leave(client)
        deadlines.clear(client)
      })
    })
    server.on(
      "tlsClientError",
      (error, socket) =>
        events.refused("WrongProof", tlsProblemOf(error, socket) ?? error.message, Port.addressOf(socket)),
    )

    /** Starts the talk of a connection at its first request. Returns `undefined` if the client has already left. */
    const talkOn = (socket: Socket): Talk | undefined => {
      const known = talks.get(socket)
      const client = known === undefined ? clients.get(Port.nameOf(socket)) : undefined
      if (client === undefined) return known
      const flow = scheduler.connect(client.address)
      const conversation = new HttpConnection(socket, () => {
        client.isIdle = true
        deadlines.set(client, idleTimeoutMs, () => socket.destroy())
      })
      const talk = { client, flow, conversation }
      talks.set(socket, talk)
      socket.on("close", () => scheduler.disconnect(flow))
      return talk
    }
    server.on("request", (incoming, outgoing) => {
      setHeaders(outgoing, commonHeaders())
      const talk = talkOn(incoming.socket)
      if (talk === undefined) return sendProblem(outgoing, 503, crowded)
      const { conversation, flow, client } = talk
      client.isIdle = false
      deadlines.clear(client)
      conversation.add({ outgoing, answer: () => new Exchange(incoming, outgoing, client, flow, dependencies).admit() })
    })
    server.on("upgrade", (request, socket: Socket, head) => {
      webSocketPort.accept(request, socket, head, (connection, webSocket) => {
        const client = clients.get(Port.nameOf(socket))
        if (client === undefined) return webSocket.terminate()
        client.isIdle = false
        deadlines.clear(client)
        const guest = isGuest(request, dependencies) ? new GuestConnection(guests, client) : undefined
        if (guest !== undefined) socket.prependListener("data", ({ length }: Uint8Array) => guest.receives(length))
        const flow = scheduler.connect(Port.addressOf(socket))
        webSocket.on("close", () => scheduler.disconnect(flow))
        events.enter(connection, flow, operatorCheckOf(credentialsOf(request), dependencies), guest)
      })
    })

    const leave = () => {
      server.closeIdleConnections()
      timers.after(closeTimeoutMs, () => {
        for (const { socket } of sockets) socket.destroy()
        for (const socket of refused) socket.destroy()
      })
    }
    return yield* webSocketPort.listen({ whom: "clients", hostname, port, failed: events.failed, leave })
  })
