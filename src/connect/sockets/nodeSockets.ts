/**
 * A client's WebSockets on Deno and Node. They come from the package ws, which offers TLS settings, headers and pings.
 *
 * @module
 */
import type { IncomingMessage } from "node:http"
import type { Readable } from "node:stream"
import { Effect, type Redacted } from "effect"
// @ts-types="@types/ws"
import { type ClientOptions, WebSocket } from "ws"
import { redacted } from "../../internal/redacted.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Closed } from "../../network/websocket/Closed.ts"
import { broke, Connection, randomMask, socketOptions } from "../../network/websocket/Connection.ts"
import { type Failure, isPlain, problemOf, problemWithTls, secured } from "../../network/websocket/tls.ts"
import { path } from "../../replicated/wire/frames.ts"
import * as Token from "../../replicated/wire/token.ts"
import { forwardedTo, routeAt } from "../../replicated/wire/urls.ts"
import { TokenRefused } from "../../replicated/client/errors.ts"
import * as InClear from "./inClear.ts"
import { maxResponseBytes } from "../../replicated/client/limits.ts"
import * as SocketProtocol from "./SocketProtocol.ts"
import type { Listener, Transport } from "../../replicated/client/Transport.ts"
import { InvalidUrls, isSecure, type Tls } from "../webSocketOptions.ts"

const leaving = new Closed({ end: "Leaving", problem: "the client leaves" })

/** The scheme of a URL alone decides whether the client uses TLS. */
const cures = {
  toTls: "write its URL with https: or wss:",
  toPlain: "write its URL with http: or ws:, or give it a certificate and a key",
}

/** Makes a function that returns the transport for a URL. */
export const connector: (
  token: Redacted.Redacted<string> | undefined,
  tls?: Tls,
) => Effect.Effect<(url: string) => Transport, InvalidUrls> = Effect.fnUntraced(
  function* (token, { key, ...certificates } = {}) {
    const tls = { ...certificates, ...key !== undefined && { key: redacted(key) } }
    const problem = problemWithTls(tls)
    if (problem !== undefined) return yield* new InvalidUrls({ problem })
    const timers = yield* Timers
    const runFork = Effect.runForkWith(yield* Effect.context<never>())
    const options = {
      ...socketOptions,
      maxPayload: maxResponseBytes,
      handshakeTimeout: SocketProtocol.welcomeMs,
      closeTimeout: 500,
      ...token !== undefined && { headers: { authorization: Token.headerOf(token) } },
      ...secured(tls),
    }

    return (url: string): Transport => new SocketTransport(url, { token, tls, options, timers, runFork, probes: 0 })
  },
)

/** What the transports through one address share. */
interface Dependencies {
  readonly token: Redacted.Redacted<string> | undefined
  readonly tls: Tls
  readonly options: ClientOptions
  readonly timers: Timers
  readonly runFork: typeof Effect.runFork
  /** How many probes the address has passed. */
  probes: number
}

/** The way to one node. Each step of a connection returns a function that disconnects. */
class SocketTransport implements Transport {
  readonly address: string
  #isWarned = false
  /** The socket that followed the latest probe. */
  #probed: WebSocket | undefined
  // These hold secrets, so they must not show when a transport is logged.
  readonly #url: string
  readonly #with: Dependencies

  constructor(url: string, dependencies: Dependencies) {
    this.address = InClear.withoutSecrets(url)
    this.#url = url
    this.#with = dependencies
  }

  readonly connect: Transport["connect"] = (listener, clusterId) => this.probe(listener, this.#url, clusterId)

  readonly forwardedTo = (node: NodeId): Transport => new SocketTransport(forwardedTo(this.#url, node), this.#with)

  /**
   * Without TLS, the client sends no secret before the node has shown that it speaks plain HTTP. Overlapping attempts share
   * that answer. Otherwise a round robin could give every probe to a sound node, and every handshake to a hung one.
   */
  private probe(listener: Listener, at: string, clusterId: string | undefined): () => void {
    const hasSecret = this.#with.token !== undefined || this.address !== this.#url
    const isProbed = clusterId === undefined && this.#probed?.readyState === WebSocket.CONNECTING
    if (!hasSecret || isSecure(at) || isProbed) return this.open(listener, at, clusterId)
    let close = InClear.ask(at, SocketProtocol.welcomeMs, {
      plain: (ends, named, ancestors) => {
        const isMeant = named === clusterId || ancestors.some((ancestor) => listener.heirOf?.includes(ancestor))
        if (clusterId !== undefined && !isMeant) return listener.lost("it is not a node of this cluster")
        this.warn(ends)
        this.#probed = this.dialOutOfStep(at)
        close = this.open(listener, at, clusterId, this.#probed)
      },
      secured: (status) => listener.lost(`it answered ${status}, perhaps because it talks TLS: ${cures.toTls}`),
      failed: (failure) => listener.lost(this.explain(failure, at)),
    })
    return () => close()
  }

  /**
   * A probe and a handshake take two turns of a round robin, so of two nodes the same one would get every handshake. Every
   * other time, a further probe takes a turn between them.
   */
  private dialOutOfStep(at: string): WebSocket {
    if (this.#with.probes++ % 2 === 0) return this.dial(at)
    const cancel = InClear.ask(at, SocketProtocol.welcomeMs, { plain: () => {}, secured: () => {}, failed: () => {} })
    return this.dial(at).once("close", cancel)
  }

  private dial(at: string): WebSocket {
    return new WebSocket(routeAt(at, path), this.#with.options)
  }

  /** Makes the WebSocket's handshake. */
  private open(listener: Listener, at: string, clusterId: string | undefined, socket = this.dial(at)): () => void {
    const [{ address }, { tls, token }] = [this, this.#with]
    let close = () => socket.terminate()
    const failed = (failure: Failure) => {
      if (tls.optional !== true || !isPlain(failure)) return listener.lost(this.explain(failure, at))
      close = this.probe(listener, at.replace(/^(http|ws)s:/, "$1:"), clusterId)
    }
    socket.on("error", failed)
    socket.on("unexpected-response", (_, response) => {
      const lose = (problem: string | TokenRefused) => {
        // Ending the handshake is an error too, which the listener must not hear of.
        socket.off("error", failed).on("error", () => {}).terminate()
        listener.lost(problem)
      }
      if (response.statusCode === 401) return lose(new TokenRefused({ address, isShown: token !== undefined }))
      textOf(response).then((text) => lose(SocketProtocol.refusalOf(response.statusCode, text)), failed)
    })
    socket.on("upgrade", ({ socket: stream }) => {
      socket.on("open", () => {
        socket.off("error", failed)
        close = this.attach(new Connection(socket, stream, "connecting", randomMask), stream, listener)
      })
    })
    return () => close()
  }

  /** Handles an open connection until it ends. */
  private attach(connection: Connection, stream: Readable, listener: Listener): () => void {
    const { runFork, timers } = this.#with
    const protocol = SocketProtocol.start(timers, listener, {
      send: (frame) => connection.send(frame),
      ping: () => connection.ping(),
      close: (why) => connection.close(why),
    })
    // Each part of a frame counts as a sign of life. A long answer may take longer than several heartbeats, and would
    // take as long again at another node.
    stream.on("data", protocol.heard)
    connection.listen({ sign: () => {}, text: protocol.receive })
    const ended = runFork(Effect.flip(connection.ended))
    let isOver = false
    const end = () => {
      isOver = true
      protocol.stop()
    }
    ended.addObserver((exit) => {
      if (isOver) return
      end()
      const problem = exit._tag === "Success" ? exit.value.problem : "the client was interrupted"
      listener.lost(problem === broke ? SocketProtocol.cut : problem)
    })
    return () => {
      end()
      protocol.flush()
      connection.close(leaving)
    }
  }

  private explain(failure: Failure, at: string): string {
    const hasCertificate = this.#with.tls.certificate !== undefined
    return problemOf(failure, { ...cures, isSecure: isSecure(at), hasCertificate })
  }

  private warn(ends: InClear.Ends): void {
    if (this.#isWarned || !InClear.leavesMachine(ends)) return
    this.#isWarned = true
    this.#with.runFork(Effect.logWarning(
      `the token goes to ${this.address} without TLS, so others on the network can read it: give the nodes certificates, ` +
        "and write their URLs with https:",
    ))
  }
}

/** Reads the start of an answer that explains why a connection was refused. */
const textOf = async (response: IncomingMessage): Promise<string> => {
  response.setEncoding("utf8")
  let text = ""
  for await (const part of response) {
    text += part
    if (text.length > SocketProtocol.problemLength) break
  }
  return text
}
