/**
 * A proxy for the connections that one node opens to another.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { connect, createServer, type Socket } from "node:net"
import type { Direction } from "./Direction.ts"
import { Pipe } from "./Pipe.ts"

/** The only address that proxies listen on and connect to. */
export const hostname = "127.0.0.1"

/** Where a proxy listens and leads, and the faults of its two directions. */
export interface Options {
  /** Its own port. 0 takes any free one. */
  readonly port: number
  /** The port to which it connects now; `undefined` if it leads nowhere. */
  readonly target: () => number | undefined
  /** The direction from the node that connects. */
  readonly there: Direction
  /** The direction of the answers. */
  readonly back: Direction
}

/** A running proxy. */
export interface Proxy {
  readonly port: number
  /** Breaks all connections if the target has changed. */
  readonly follow: () => void
}

/** Connects to the node, and forwards data in both directions until a connection ends. */
const join = (caller: Socket, port: number, { back, there }: Options, open: Set<Socket>): void => {
  const callee = connect({ host: hostname, port, allowHalfOpen: true })
  open.add(callee)
  const pipes = [new Pipe(caller, callee, there), new Pipe(callee, caller, back)]
  callee.setNoDelay(true)
  // An error needs no handling here, because "close" follows.
  callee.on("error", () => {})
  const closed = (socket: Socket) => {
    open.delete(socket)
    if (!open.has(caller) && !open.has(callee)) { for (const pipe of pipes) pipe.close() }
  }
  for (const socket of [caller, callee]) socket.once("close", () => closed(socket))
}

/**
 * Holds a connection whose first packets do not arrive, so it is open only at the caller's end. When the cut ends, it
 * is closed, and the caller has to open another one.
 */
const hold = (caller: Socket, { back, there }: Options): void => {
  const look = () => {
    if (!there.isCut && !back.isCut) caller.destroy()
  }
  const unlisten = [there.onChange(look), back.onChange(look)]
  caller.once("close", () => unlisten.forEach((stop) => stop()))
}

/** Starts a proxy that listens until the scope closes. */
export const listen: (options: Options) => Effect.Effect<Proxy, never, Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const open = new Set<Socket>()
    const breakAll = () => open.forEach((socket) => socket.destroy())
    let target = options.target()
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (caller) => {
      open.add(caller)
      caller.on("error", () => {})
      caller.once("close", () => open.delete(caller))
      if (options.there.isCut || options.back.isCut) hold(caller, options)
      else if (target === undefined) caller.destroy()
      else join(caller, target, options, open)
    })
    const port = yield* Effect.acquireRelease(
      Effect.callback<number>((resume) => {
        server.once("error", (cause) => resume(Effect.die(cause)))
        server.listen(options.port, hostname, () => {
          const address = server.address()
          resume(
            address === null || typeof address === "string"
              ? Effect.die(new Error("a proxy has no port"))
              : Effect.succeed(address.port),
          )
        })
      }),
      () =>
        Effect.sync(() => {
          server.close()
          breakAll()
        }),
    )
    const follow = () => {
      if (options.target() !== target) breakAll()
      target = options.target()
    }
    return { port, follow }
  },
)
