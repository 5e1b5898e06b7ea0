/**
 * Opens a port of a server.
 *
 * @module
 */
import { Effect, Schema, type Scope } from "effect"
import { createServer, type Server } from "node:http"
import { Socket } from "node:net"
import type { Duplex } from "node:stream"

/** The port cannot be opened. */
export class ListenFailed extends Schema.TaggedError<ListenFailed>()("ListenFailed", {
  whom: Schema.String,
  hostname: Schema.String,
  port: Schema.Int,
  problem: Schema.String,
}) {
  override get message(): string {
    const { hostname, port, problem, whom } = this
    return `cannot listen for ${whom} at ${hostname}:${port} (${problem}); choose another port or address`
  }
}

/** The port, and its events. */
export interface Options {
  /** The users of the port, in the plural. */
  readonly whom: string
  readonly hostname: string
  /** Port 0 takes any free port. */
  readonly port: number
  /** Called when the open port fails. */
  readonly failed: (problem: string) => void
  /**
   * Called at the end, when the server accepts no more connections. The server closes when the open ones have ended.
   */
  readonly leave: () => void
}

/** Listens until the scope closes, and returns the address as `host:port`, in the form of a URL. */
export const open = (
  server: Server,
  { failed, hostname, leave, port, whom }: Options,
): Effect.Effect<string, ListenFailed, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.callback<string, ListenFailed>((resume) => {
      const refused = ({ message }: Error) =>
        resume(Effect.fail(new ListenFailed({ whom, hostname, port, problem: message })))
      server.once("error", refused)
      server.listen(port, hostname, () => {
        server.off("error", refused)
        server.on("error", ({ message }) => failed(message))
        const address = server.address()
        const actual = typeof address === "object" && address !== null ? address.port : port
        resume(Effect.succeed(`${hostname.includes(":") ? `[${hostname}]` : hostname}:${actual}`))
      })
    }),
    () =>
      Effect.callback<void>((resume) => {
        server.close(() => resume(Effect.void))
        leave()
      }),
  )

/** The address and port of the other end. With TLS, this finds the connection to which a request's socket belongs. */
export const nameOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress}:${remotePort}`

/** The address of the other end. It is unknown once the socket is closed. */
export const addressOf = (socket: Duplex): string =>
  socket instanceof Socket && socket.remoteAddress || "an unknown address"

/**
 * Checks that the port can be opened, and closes it again. Call this before you create something that should exist only
 * together with the server.
 */
export const check = (where: Pick<Options, "whom" | "hostname" | "port">): Effect.Effect<void, ListenFailed> =>
  Effect.suspend(() => {
    const server = createServer()
    const callbacks = { failed: () => {}, leave: () => server.closeAllConnections() }
    return Effect.scoped(Effect.asVoid(open(server, { ...where, ...callbacks })))
  })
