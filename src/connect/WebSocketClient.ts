/**
 * Connects a client to nodes in other processes, by WebSocket.
 *
 * @module
 */
import { Effect, Layer, Redacted } from "effect"
import { hasBuiltins } from "../internal/builtin.ts"
import { violated } from "../internal/invariant.ts"
import { lazy } from "../internal/lazy.ts"
import { checkOptions, only } from "../internal/options.ts"
import { redacted } from "../internal/redacted.ts"
import { atClientPort } from "../replicated/client/Discovery.ts"
import { clientForms } from "../replicated/client/ReplicatedClient.ts"
import type { Transport } from "../replicated/client/Transport.ts"
import * as Token from "../replicated/wire/token.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"
import * as BrowserSockets from "./sockets/browserSockets.ts"
import * as InClear from "./sockets/inClear.ts"
import * as NodeSockets from "./sockets/nodeSockets.ts"
import { warningOfCuts } from "./sockets/SocketProtocol.ts"
import { InvalidUrls, isSecure, type Options, webSocketForms } from "./webSocketOptions.ts"

const WithKeys = lazy<typeof import("./withKeys.ts")>(() => import("./withKeys.ts" satisfies string))

const problemWith = (urls: ReadonlyArray<string>): string | undefined => {
  if (!Array.isArray(urls)) {
    return '"urls" is not an array; give one with the URL of each node, as in ["ws://host:port"]'
  }
  if (urls.length === 0) return "no URL is given; give at least one"
  const wrong = urls.find((url) => !/^(ws|http)s?:$/.test(URL.parse(url)?.protocol ?? ""))
  return wrong === undefined
    ? undefined
    : `"${
      InClear.withoutSecrets(wrong)
    }" is not the URL of one; write http://host:port or ws://host:port, with TLS https: or wss:`
}

/** Makes a function that returns the transport for a URL. */
export const connector = (
  { tls, token: secret = "" }: Pick<Options, "tls" | "token">,
): Effect.Effect<(url: string) => Transport, InvalidUrls> => {
  if (typeof secret === "function") {
    return Effect.fail(
      new InvalidUrls({ problem: '"token" is that of the nodes; give a user\'s function as "userToken"' }),
    )
  }
  const given = Token.trimmed(redacted(secret))
  // An empty token counts as no token. Nodes without a token serve clients that send one.
  const token = Redacted.value(given) === "" ? undefined : given
  const problem = token && Token.problemWith(token)
  if (problem !== undefined) return Effect.fail(new InvalidUrls({ problem }))
  return (hasBuiltins ? NodeSockets : BrowserSockets).connector(token, tls)
}

/** Makes a transport for each URL. */
export const transports = (options: Options): Effect.Effect<ReadonlyArray<Transport>, InvalidUrls> => {
  checkOptions("WebSocketClient", options, webSocketForms)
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
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const warn = (warning: string) => fork(Effect.logWarning(warning))
    const given = (yield* transports(options)).map((transport) => warningOfCuts(transport, warn))
    if ("keys" in options || options.signingKey !== undefined) return (yield* WithKeys).layer(given, options)
    const transportOf = yield* connector(options)
    const { protocol } = new URL(urls.find(isSecure) ?? urls[0] ?? violated("a client has no URL"))
    const transportTo = atClientPort((address) => transportOf(`${protocol}//${address}`))
    return ReplicatedClient.layer(given, { transportTo, ...only(clientForms, options) })
  }))
