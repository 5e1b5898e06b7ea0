/**
 * A wire between two nodes that the test can tap, cut and block.
 */
import { Effect, type Scope } from "effect"
import * as net from "node:net"

/** A TCP proxy in front of a node's port. */
export class Proxy {
  /** Everything that has passed, in either direction. */
  readonly passed: Array<string> = []
  /** While true, it accepts all data and drops it silently, and passes on no end either. */
  swallows = false
  readonly #sockets = new Set<net.Socket>()
  readonly #server: net.Server

  constructor(target: string) {
    const { hostname, port } = new URL(target)
    this.#server = net.createServer((client) => {
      const server = net.connect(Number(port), hostname)
      this.#join(client, server)
      this.#join(server, client)
    })
  }

  get connections(): number {
    return this.#sockets.size / 2
  }

  get url(): string {
    const address = this.#server.address()
    return `ws://127.0.0.1:${typeof address === "object" ? address?.port : address}`
  }

  /** Breaks all connections, like a network that fails. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Stops reading from both sides until `flow`, so that writes to it stall. */
  block(): void {
    for (const socket of this.#sockets) socket.pause()
  }

  flow(): void {
    for (const socket of this.#sockets) socket.resume()
  }

  static readonly make = (target: string): Effect.Effect<Proxy, never, Scope.Scope> =>
    Effect.acquireRelease(
      Effect.callback<Proxy>((resume) => {
        const proxy = new Proxy(target)
        proxy.#server.listen(0, "127.0.0.1", () => resume(Effect.succeed(proxy)))
      }),
      (proxy) =>
        Effect.sync(() => {
          proxy.cut()
          proxy.#server.close()
        }),
    )

  #join(from: net.Socket, to: net.Socket): void {
    this.#sockets.add(from)
    from.on("data", (chunk: Uint8Array) => {
      this.passed.push(chunk.toString())
      if (!this.swallows) to.write(chunk)
    })
    from.on("error", () => {})
    from.on("close", () => {
      this.#sockets.delete(from)
      if (!this.swallows) to.destroy()
    })
  }
}
