/**
 * A port that accepts WebSockets. A node has two of them: one for its peers, and one for its clients.
 *
 * It uses `node:http` and ws instead of `Deno.serve`, which cannot ask for a client's certificate, accepts messages up
 * to 128 MiB, and does not report pings. `Deno.serve` saves about 6 µs per frame (`deno task bench sockets`). But a
 * frame holds many messages, and the puts of a single client were no faster with it.
 *
 * @module
 */
import type { Buffer } from "node:buffer"
import type { EventEmitter } from "node:events"
import * as http from "node:http"
import * as https from "node:https"
import type { Socket } from "node:net"
import { Effect, type Scope } from "effect"
// @ts-types="@types/ws"
import type * as Ws from "ws"
import { violated } from "../../internal/invariant.ts"
import { lazy } from "../../internal/lazy.ts"
import { Closed } from "./Closed.ts"
import { Connection, socketOptions } from "./Connection.ts"
import * as Port from "./port.ts"
import { secured, type Tls } from "./tls.ts"

/**
 * Loads the package ws. It reads the environment as it loads, which Deno allows only with a permission. So it loads
 * with the first socket, and a program that opens none needs no permission.
 */
export const ws: Effect.Effect<typeof Ws> = lazy(() => import("ws"))

/**
 * The first byte of a TLS connection, which begins with a handshake record (RFC 8446, 5.1). HTTP never begins with it.
 */
const handshake = 0x16

/** Makes an HTTPS server accept connections without TLS too, while a cluster turns TLS on or off. */
const allowPlaintext = (server: https.Server): https.Server => {
  const secure = server.listeners("connection")
  server.removeAllListeners("connection")
  return server.on("connection", (socket: Socket) => {
    socket.once("readable", () => {
      const first: Uint8Array | null = socket.read()
      if (first === null) return socket.destroy()
      socket.unshift(first)
      // The server reads HTTP once a connection is secure. Here it does so at once.
      if (first[0] !== handshake) return server.emit("secureConnection", socket)
      for (const listener of secure) Reflect.apply(listener, server, [socket])
    })
  })
}

/** How long this side waits for the other's close frame, and for its last bytes. */
export const closeTimeoutMs = 500

/** The reason for closing all connections of a port. */
export const leaving: Closed = new Closed({ end: "Leaving", problem: "the node stops" })

/** The options of a port. */
export interface Options {
  /** The longest frame, in bytes. */
  readonly frameBytes: number
  readonly tls: Tls & { readonly optional?: boolean } | undefined
  /** Whether the other side must show a certificate when it uses TLS. */
  readonly isMutual: boolean
  readonly http?: http.ServerOptions
}

const serverOf = ({ http: options = {}, isMutual, tls }: Options): http.Server => {
  if (tls === undefined) return http.createServer(options)
  const server = https.createServer({
    ...options,
    ...secured(tls),
    requestCert: isMutual,
    rejectUnauthorized: isMutual,
  })
  return tls.optional === true ? allowPlaintext(server) : server
}

export class WebSocketPort {
  readonly server: http.Server
  readonly webSockets: Ws.WebSocketServer
  private readonly connections = new Set<Connection>()
  private readonly scheme: "ws" | "wss"

  /** Makes a port that does not listen yet. */
  static make(options: Options): Effect.Effect<WebSocketPort> {
    return Effect.map(ws, ({ WebSocketServer }) => new WebSocketPort(options, WebSocketServer))
  }

  private constructor(options: Options, Server: typeof Ws.WebSocketServer) {
    this.scheme = options.tls === undefined ? "ws" : "wss"
    this.server = serverOf(options)
    const { frameBytes: maxPayload } = options
    // A constant, because the types of ws do not know `closeTimeout`.
    const own = { noServer: true, ...socketOptions, maxPayload, closeTimeout: closeTimeoutMs }
    this.webSockets = new Server(own)
    // A broken connection closes by itself. Without a listener, its error would end the process.
    this.server.on("connection", (socket) => socket.on("error", () => {}))
  }

  /** Has `read` get each connection before the HTTP server does, once it is secure. `pass` gives it to that server. */
  intercept(read: (socket: Socket, pass: () => void) => void): void {
    const server: EventEmitter = this.server
    const event = this.scheme === "ws" ? "connection" : "secureConnection"
    const parse = server.listeners(event)[0] ?? violated("an HTTP server does not listen to its connections")
    server.off(event, parse)
    server.on(event, (socket: Socket) => read(socket, () => parse.call(server, socket)))
  }

  /** Completes a request for a WebSocket, and passes the connection on. */
  accept(
    request: http.IncomingMessage,
    socket: Socket,
    head: Buffer,
    onOpen: (connection: Connection, webSocket: Ws.WebSocket) => void,
  ): void {
    this.webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      const connection = new Connection(webSocket, socket, "accepting")
      this.connections.add(connection)
      webSocket.on("close", () => this.connections.delete(connection))
      onOpen(connection, webSocket)
    })
  }

  /** Listens until the scope closes, and returns the URL. At the end, calls `leave` and closes all WebSockets. */
  listen({ leave, ...where }: Port.Options): Effect.Effect<string, Port.ListenFailed, Scope.Scope> {
    const leaveAll = () => {
      leave()
      for (const connection of this.connections) connection.close(leaving)
    }
    return Effect.map(
      Port.open(this.server, { ...where, leave: leaveAll }),
      (address) => `${this.scheme}://${address}`,
    )
  }
}
