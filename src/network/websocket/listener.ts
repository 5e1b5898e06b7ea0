/**
 * The port for peers. It accepts WebSockets from nodes, and nothing else.
 *
 * @module
 */
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"
import { Effect, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import { clientPath, wrongPort } from "../../model/Location.ts"
import { maxBytesBeforeProof } from "../limits.ts"
import { Closed, type End } from "./Closed.ts"
import type { Connection } from "./Connection.ts"
import * as Port from "./port.ts"
import type { Settings } from "./settings.ts"
import { printable } from "./throttledWarnings.ts"
import { tlsProblemOf } from "./tls.ts"
import { leaving, WebSocketPort } from "./WebSocketPort.ts"

/** Closes a connection for a reason. */
type Close = (closed: Closed) => void

interface Pending {
  close: Close
  readonly stopTimer: () => void
}

/**
 * Pending handshakes, each under a name. If there are too many, the oldest is closed: an honest node finishes within
 * moments.
 */
class PendingHandshakes {
  private readonly all = new Map<string, Pending>()
  private readonly timers: Timers
  private readonly capacity: number
  private readonly timeoutMs: number

  constructor(timers: Timers, capacity: number, timeoutMs: number) {
    this.timers = timers
    this.capacity = capacity
    this.timeoutMs = timeoutMs
  }

  add(socket: Socket, close: Close): void {
    const name = Port.nameOf(socket)
    // A new connection from the same port may come before the old one reports its end.
    this.delete(name)
    const stopTimer = this.timers.after(
      this.timeoutMs,
      () => this.close(name, new Closed({ end: "TooSlow", problem: `no handshake within ${this.timeoutMs} ms` })),
    )
    const pending = { close, stopTimer }
    this.all.set(name, pending)
    socket.on("close", () => this.all.get(name) === pending && this.delete(name))
    if (this.all.size <= this.capacity) return
    for (const oldest of this.all.keys()) {
      return this.close(oldest, new Closed({ end: "Crowded", problem: "too many handshakes are pending" }))
    }
  }

  /** Changes how to close the connection. */
  setClose(name: string, close: Close): void {
    const pending = this.all.get(name)
    if (pending !== undefined) pending.close = close
  }

  /** Forgets a connection whose handshake is finished, or that has closed. */
  delete(name: string): void {
    this.all.get(name)?.stopTimer()
    this.all.delete(name)
  }

  /** Closes every connection that is pending now. */
  closeAll(closed: Closed): void {
    for (const name of this.all.keys()) this.close(name, closed)
  }

  private close(name: string, closed: Closed): void {
    const pending = this.all.get(name)
    this.delete(name)
    pending?.close(closed)
  }
}

/** Receives the events of the port. */
export interface Handlers {
  /** A WebSocket has opened. Call `isProved` after its handshake. From then on, only the limits for peers apply. */
  readonly opened: (connection: Connection, from: string, isProved: () => void) => void
  /** A connection was refused before it became a WebSocket. */
  readonly refused: (closed: Closed, from: string) => void
  /** The port itself has failed. */
  readonly failed: (problem: string) => void
}

/** Reports a request that has not become a WebSocket. */
type Refuse = (socket: Duplex, end: End, problem: string) => void

/** Refuses whatever does not ask for a WebSocket in the right way. */
const refuseOtherRequests = ({ server, webSockets }: WebSocketPort, refuse: Refuse): void => {
  // With TLS, this event also reports failed handshakes.
  server.on("clientError", (error, socket) => {
    const problem = tlsProblemOf(error, socket)
    refuse(socket, problem === undefined ? "NoUpgrade" : "WrongProof", problem ?? error.message)
    socket.destroy()
  })
  webSockets.on("wsClientError", ({ message }, socket) => {
    refuse(socket, "NoUpgrade", message)
    socket.end("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")
  })
  server.on("request", ({ method, socket, url = "" }, response) => {
    refuse(socket, "NoUpgrade", `it sent an HTTP request (${method} ${printable(url)}), not a WebSocket`)
    // Status 426 names the required protocol (RFC 9110, 15.5.22).
    response.writeHead(426, { connection: "upgrade, close", upgrade: "websocket" })
      .end("only nodes can use this port, by WebSocket; clients have a port of their own\n")
  })
}

/** Listens until the scope closes, and returns the URL. */
export const listen: (
  settings: Settings,
  handlers: Handlers,
) => Effect.Effect<string, Port.ListenFailed, Scope.Scope> = Effect
  .fnUntraced(function* (settings, handlers) {
    const { frameBytes, handshakeMs, listen: { hostname, port }, tls } = settings
    const pending = new PendingHandshakes(yield* Timers, settings.pendingHandshakes, handshakeMs)
    const webSocketPort = yield* WebSocketPort.make({ frameBytes, tls, isMutual: tls?.mutual ?? true })
    const { server } = webSocketPort
    const dropSocket = (socket: Socket): Close => (closed) => {
      const from = Port.addressOf(socket)
      socket.destroy()
      handlers.refused(closed, from)
    }

    server.on("connection", (socket) => pending.add(socket, dropSocket(socket)))
    const refuse: Refuse = (socket, end, problem) =>
      handlers.refused(new Closed({ end, problem }), Port.addressOf(socket))
    refuseOtherRequests(webSocketPort, refuse)
    server.on("upgrade", (request, socket: Socket, head) => {
      const name = Port.nameOf(socket)
      const { origin } = request.headers
      if (origin !== undefined) {
        refuse(socket, "Browser", `a web page from ${printable(origin)} tried to connect`)
        return socket.end("HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n")
      }
      if (request.url?.split("?")[0] === clientPath) {
        refuse(socket, "NoUpgrade", "a client tried the port for peers")
        return socket.end(`HTTP/1.1 421 Misdirected Request\r\nConnection: close\r\n\r\n${wrongPort}\n`)
      }
      webSocketPort.accept(request, socket, head, (connection, webSocket) => {
        pending.setClose(name, (closed) => connection.close(closed))
        let bytes = 0
        const count = ({ length }: Uint8Array) => {
          bytes += length
          if (bytes <= maxBytesBeforeProof) return
          connection.close(
            new Closed({ end: "TooLarge", problem: `more than ${maxBytesBeforeProof} bytes before the proof` }),
          )
          // Without this, the node would read and keep further data until the connection is closed.
          webSocket.pause()
        }
        socket.on("data", count)
        handlers.opened(connection, Port.addressOf(socket), () => {
          socket.off("data", count)
          pending.delete(name)
        })
      })
    })

    const leave = () => pending.closeAll(leaving)
    return yield* webSocketPort.listen({ whom: "peers", hostname, port, failed: handlers.failed, leave })
  })
