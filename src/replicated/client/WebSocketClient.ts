/**
 * Connects a client to nodes in other processes, by WebSocket.
 *
 * @module
 */
import { Effect, Layer, Option, Redacted, Schema } from "effect"
import type { IncomingMessage } from "node:http"
import type { Readable } from "node:stream"
// @ts-types="@types/ws"
import { WebSocket } from "ws"
import type { NodeId } from "../../model/NodeId.ts"
import { Closed } from "../../network/websocket/Closed.ts"
import { Connection, socketOptions } from "../../network/websocket/Connection.ts"
import { withoutMask } from "../../network/websocket/dial.ts"
import { type Failure, isPlain, problemOf } from "../../network/websocket/tlsFailures.ts"
import { secured } from "../../network/websocket/pem.ts"
import { problemWithTls } from "../../network/websocket/problemWithTls.ts"
import * as Heartbeat from "../../network/websocket/Heartbeat.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Invalid, type Request } from "../wire/messages.ts"
import { redacted } from "../wire/redacted.ts"
import * as Token from "../wire/token.ts"
import { atClientPort } from "./Discovery.ts"
import { TokenRefused } from "./errors.ts"
import * as InClear from "./inClear.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"
import { InvalidUrls, type Options } from "./webSocketOptions.ts"
import type { Listener, Transport } from "./Transport.ts"
import { decodeResponses, decodeWelcome, Outbox, path } from "../wire/frames.ts"

/** How long a node may take to accept a connection and send its welcome. */
const welcomeMs = 3000

/** How often to ping a node. After three pings without a sign of life the client gives up the connection. */
const heartbeatMs = 1000

/** The longest message that a node may send, in bytes. */
const maxPayload = 64 * 2 ** 20

/** How much to read of an answer that explains why a connection was refused. */
const problemLength = 1024

const leaving = new Closed({ end: "Leaving", problem: "the client leaves" })

/** The scheme of a URL alone decides whether the client uses TLS. */
const cures = {
  toTls: "write its URL with https: or wss:",
  toPlain: "write its URL with http: or ws:, or give it a certificate and a key",
}

const isSecure = (url: string): boolean => /^(http|ws)s:/i.test(url)

const problemWith = (urls: ReadonlyArray<string>): string | undefined => {
  if (urls.length === 0) return "no URL is given; give at least one"
  const wrong = urls.find((url) => !/^(ws|http)s?:$/.test(URL.parse(url)?.protocol ?? ""))
  return wrong === undefined
    ? undefined
    : `"${
      InClear.withoutSecrets(wrong)
    }" is not the URL of one; write http://host:port or ws://host:port, with TLS https: or wss:`
}

/** Makes a function that returns the transport for a URL. */
export const connector: (
  options: Pick<Options, "tls" | "token">,
) => Effect.Effect<(url: string) => Transport, InvalidUrls> = Effect.fnUntraced(
  function* ({ tls: { key, ...certificates } = {}, token: secret = "" }) {
    const tls = { ...certificates, ...key !== undefined && { key: redacted(key) } }
    const given = Token.trimmed(redacted(secret))
    // An empty token counts as no token. Nodes without a token serve clients that send one.
    const token = Redacted.value(given) === "" ? undefined : given
    const problem = problemWithTls(tls) ?? (token && Token.problemWith(token))
    if (problem !== undefined) return yield* new InvalidUrls({ problem })
    const timers = yield* Timers
    const runFork = Effect.runForkWith(yield* Effect.context<never>())
    const options = {
      ...socketOptions,
      generateMask: withoutMask,
      maxPayload,
      handshakeTimeout: welcomeMs,
      closeTimeout: 500,
      headers: token === undefined ? {} : { authorization: Token.headerOf(token) },
      ...secured(tls),
    }

    /** Handles an open connection until it ends. */
    const converse = (
      connection: Connection,
      stream: Readable,
      { lost, opened, responded, silent }: Listener,
    ): () => void => {
      const outbox = new Outbox((frame) => connection.send(frame))
      const heartbeat = Heartbeat.start(timers, heartbeatMs, {
        beat: (silentBeats) => {
          connection.ping()
          if (silentBeats > 0) silent()
        },
        silence: () => connection.close(new Closed({ end: "Silent", problem: "it has fallen silent" })),
      })
      const hurry = timers.after(
        welcomeMs,
        () => connection.close(new Closed({ end: "TooSlow", problem: "it did not say who it is" })),
      )
      const malformed = (problem: string) => connection.close(new Closed({ end: "Malformed", problem }))
      const hear = (text: string) => {
        const decoded = decodeResponses(text)
        if (typeof decoded === "string") return malformed(decoded)
        for (const response of decoded) responded(response)
      }
      let take = (text: string) => {
        const welcome = decodeWelcome(text)
        if (typeof welcome === "string") return malformed(welcome)
        hurry()
        take = hear
        opened(welcome.node, sender(outbox, welcome, responded), welcome.cluster)
      }
      // Each part of a frame counts as a sign of life. A long answer may take longer than several heartbeats, and would
      // take as long again at another node.
      stream.on("data", heartbeat.heard)
      connection.listen({ sign: () => {}, text: (text) => take(text) })
      const ended = runFork(Effect.flip(connection.ended))
      let isOver = false
      const end = () => {
        isOver = true
        hurry()
        heartbeat.stop()
      }
      ended.addObserver((exit) => {
        if (isOver) return
        end()
        lost(exit._tag === "Success" ? exit.value.problem : "the client was interrupted")
      })
      return () => {
        end()
        outbox.flush()
        connection.close(leaving)
      }
    }

    const explain = (failure: Failure, at: string) =>
      problemOf(failure, { ...cures, isSecure: isSecure(at), certificate: tls.certificate })
    return (url: string): Transport => {
      const address = InClear.withoutSecrets(url)
      let isWarned = false
      const warn = (ends: InClear.Ends) => {
        if (isWarned || !InClear.leavesMachine(ends)) return
        isWarned = true
        runFork(Effect.logWarning(
          `the token goes to ${address} without TLS, so others on the network can read it: give the nodes certificates, ` +
            "and write their URLs with https:",
        ))
      }

      /**
       * Connects, and returns a function that disconnects. Without TLS, the client sends no secret before the node has
       * shown that it speaks plain HTTP.
       */
      const connect = (listener: Listener, at: string): () => void => {
        const hasSecret = token !== undefined || address !== url
        if (!hasSecret || isSecure(at)) return open(listener, at)
        let close = InClear.ask(at, welcomeMs, {
          plain: (ends) => {
            warn(ends)
            close = open(listener, at)
          },
          secured: (status) => listener.lost(`it answered ${status}, perhaps because it talks TLS: ${cures.toTls}`),
          failed: (failure) => listener.lost(explain(failure, at)),
        })
        return () => close()
      }

      const open = (listener: Listener, at: string): () => void => {
        const socket = new WebSocket(new URL(path, at), options)
        let close = () => socket.terminate()
        const failed = (failure: Failure) => {
          if (tls.optional !== true || !isPlain(failure)) return listener.lost(explain(failure, at))
          close = connect(listener, at.replace(/^(http|ws)s:/, "$1:"))
        }
        socket.on("error", failed)
        socket.on("unexpected-response", (_, response) => {
          const lose = (problem: string | TokenRefused) => {
            // Ending the handshake is an error too, which the listener must not hear of.
            socket.off("error", failed).on("error", () => {}).terminate()
            listener.lost(problem)
          }
          if (response.statusCode === 401) return lose(new TokenRefused({ address, isShown: token !== undefined }))
          reasonOf(response).then((why) => lose(`it answered ${response.statusCode}: ${why}`), failed)
        })
        socket.on("upgrade", ({ socket: stream }) => {
          socket.on("open", () => {
            socket.off("error", failed)
            close = converse(new Connection(socket, stream, "connecting"), stream, listener)
          })
        })
        return () => close()
      }
      return { address, connect: (listener) => connect(listener, url) }
    }
  },
)

const decodeProblem = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ detail: Schema.String })))

/**
 * Reads why a node refused a connection. Nodes send a problem (RFC 9457); a proxy in between may send a line of text.
 */
const reasonOf = async (response: IncomingMessage): Promise<string> => {
  response.setEncoding("utf8")
  let text = ""
  for await (const part of response) {
    text += part
    if (text.length > problemLength) break
  }
  const reason = Option.match(decodeProblem(text), { onNone: () => text, onSome: ({ detail }) => detail })
  return reason.slice(0, problemLength).trim()
}

/** Sends requests. A request that is too long for the node fails here, because the node would close the connection. */
const sender = (
  outbox: Outbox,
  { frameBytes, node }: { readonly frameBytes: number; readonly node: NodeId },
  responded: Listener["responded"],
) =>
(request: Request): void => {
  const text = JSON.stringify(request)
  // A UTF-16 unit takes at most three bytes in UTF-8. Three times the length also covers the brackets around the
  // request.
  const mostBytes = 3 * text.length
  const bytes = mostBytes < frameBytes ? mostBytes : new TextEncoder().encode(text).length + 2
  if (bytes <= frameBytes) return outbox.push(text)
  const problem = `it takes ${bytes} bytes to send, and node "${node}" takes ${frameBytes}`
  responded(Invalid({ id: request.id, problem }))
}

/** Makes a transport for each URL. */
export const transports = (options: Options): Effect.Effect<ReadonlyArray<Transport>, InvalidUrls> => {
  const problem = problemWith(options.urls)
  if (problem !== undefined) return Effect.fail(new InvalidUrls({ problem }))
  return Effect.map(connector(options), (transportOf) => options.urls.map(transportOf))
}

/**
 * A client of nodes in other processes. It follows changes of the members, by TLS if any of its URLs asks for that.
 */
export const layer = (options: Options): Layer.Layer<ReplicatedClient, InvalidUrls> =>
  Layer.unwrap(Effect.gen(function* () {
    const { urls } = options
    const given = yield* transports(options)
    const transportOf = yield* connector(options)
    const { protocol } = new URL(urls.find(isSecure) ?? urls[0] ?? "")
    const transportTo = atClientPort((address) => transportOf(`${protocol}//${address}`))
    return ReplicatedClient.layer(given, { transportTo, ...options })
  }))
