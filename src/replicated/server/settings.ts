/**
 * The settings of a server for clients.
 *
 * @module
 */
import { BlockList, isIP } from "node:net"
import { Duration, Effect, Redacted, Schema } from "effect"
import { type Forms, problemWithOptions } from "../../internal/options.ts"
import { redacted } from "../../internal/redacted.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { problemWithTls } from "../../network/websocket/tls.ts"
import type { DirectRoutes } from "../wire/http.ts"
import * as Token from "../wire/token.ts"
import {
  bytesBesideBody,
  handshakeTimeoutMs,
  maxConnections,
  maxFrameBytes,
  maxFramesPerSecond,
  maxRequestsInFlight,
  maxUnsentBytes,
  minFrameBytes,
} from "./limits.ts"

/** Limits for clients. */
export interface Limits {
  /** The most open connections, including HTTP. Further ones are refused with the reason. Default: 10,000. */
  readonly connections?: number
  /**
   * The longest frame, and so the longest request, in bytes. The body of an HTTP request may have 64 KiB less. At least
   * 512 KiB. Default: 1 MiB.
   */
  readonly frameBytes?: number
  /** The most frames per second from one client, including pings. Default: 20,000. */
  readonly framesPerSecond?: number
  /**
   * The most requests of one connection that wait for an answer. Further ones are refused. Watches do not count.
   * Default: 4,096.
   */
  readonly inFlight?: number
  /**
   * The most bytes that may wait for a slow reader. Beyond that its connection is closed. Long answers and changes may take
   * 12 times as much, and a single one any length. Default: 16 MiB.
   */
  readonly unsentBytes?: number
  /**
   * How long a connection may take until its first request or WebSocket, and a request until the end of its body.
   * Default: 30 seconds.
   */
  readonly handshake?: Duration.Input
}

/** Certificates and keys as PEM text. With them, clients connect to `wss:` and `https:`. */
export interface Tls {
  readonly certificate: string
  readonly key: string | Redacted.Redacted<string>
  /** The authorities that sign the certificates of clients. Default: clients need no certificate. */
  readonly authority?: string
  /**
   * Whether to serve clients without TLS as well. Use this while clients or nodes change over one by one. Default:
   * false.
   */
  readonly optional?: boolean
}

/** The other nodes, for clients that reach them only through this one. They have TLS if this one has. */
export interface Peers {
  /** A node's port for clients, as `HOST:PORT`; `undefined` if there is no such node. */
  readonly addressOf: (node: string) => string | undefined
  /** The id of a node's cluster, if that is another partition. */
  readonly clusterOf?: (node: string) => string | undefined
  /** A node as errors name it. Default: `node "NAME"`. */
  readonly inWords?: (node: string) => string
  /** Known to all nodes, and to no client. Without it, a forwarded client has the address of the node that forwards. */
  readonly secret?: Redacted.Redacted<string>
  /** The authorities that sign their certificates, as PEM text. Default: those that the machine trusts. */
  readonly authority?: string
}

/** The settings of a server for clients. */
export interface Options {
  /** The name of the node. */
  readonly node: NodeId
  /** The address for clients, which is not the one for peers. Port 0 takes any free port. */
  readonly listen: { readonly hostname: string; readonly port: number }
  /** The token that clients must send in the header `Authorization: Bearer`. Default: none. */
  readonly token?: string | Redacted.Redacted<string>
  /**
   * The only token that may change members and protocol, and use `operatorPaths`. It also allows all that `token` does.
   * Default: none, and every client may.
   */
  readonly operatorToken?: string | Redacted.Redacted<string>
  /** The routes that need `operatorToken`, by the beginning of their paths in lower case. Default: none. */
  readonly operatorPaths?: ReadonlyArray<string>
  /**
   * Further host names of the node, besides IP addresses, `localhost` and the listening address. Without a token and
   * without TLS, the node refuses requests for any other name, because they may come from a web page of that name.
   * Default: none.
   */
  readonly names?: ReadonlyArray<string>
  /**
   * The origins of other sites whose pages may use the node from a browser, such as `https://console.example`. Default:
   * none.
   */
  readonly origins?: ReadonlyArray<string>
  /** The proxies whose header `X-Forwarded-For` is believed: IP addresses, or ranges such as `10.0.0.0/8`. Default: none. */
  readonly trustedProxies?: ReadonlyArray<string>
  /** Where to forward a WebSocket that names another node. Default: it is refused. */
  readonly peers?: Peers
  /** The routes that are about one node, and are forwarded in the same way. They take no body. Default: none. */
  readonly nodePaths?: ReadonlyArray<string>
  readonly tls?: Tls
  /**
   * Answers all other HTTP requests: an API, health and metrics. For a request that `isOpen` has let in without
   * the token, `guest` stands for its address. `address` is that of the client. Default: 404.
   */
  readonly routes?: (request: Request, guest?: string, address?: string) => Promise<Response>
  /** A faster way to some of `routes`, for requests that state their length. Both must answer alike. Default: none. */
  readonly directRoutes?: DirectRoutes
  /** Whether a request for `routes` needs no token. Default: none is open. */
  readonly isOpen?: (method: string, url: URL) => boolean
  readonly limits?: Limits
}

const forms: Forms<Options> = {
  node: "string",
  listen: { hostname: "string", port: "number" },
  token: "any",
  operatorToken: "any",
  operatorPaths: "array",
  names: "array",
  origins: "array",
  trustedProxies: "array",
  peers: { addressOf: "function", clusterOf: "function", inWords: "function", secret: "object", authority: "string" },
  nodePaths: "array",
  tls: { certificate: "string", key: "any", authority: "string", optional: "boolean" },
  routes: "function",
  directRoutes: "function",
  isOpen: "function",
  limits: {
    connections: "number",
    frameBytes: "number",
    framesPerSecond: "number",
    inFlight: "number",
    unsentBytes: "number",
    handshake: "duration",
  },
}

/** Without these options, the server lets more in. */
const guarding = [
  "listen",
  "token",
  "operatorToken",
  "operatorPaths",
  "tls",
  "peers.secret",
  "peers.authority",
  "limits",
]

const noHostname = '"listen" has no "hostname"; give one, such as "127.0.0.1", or "0.0.0.0" for all'

type Unconverted = "node" | "listen" | "operatorPaths" | "nodePaths" | "routes" | "directRoutes" | "isOpen"

/** Options with every default filled in. */
export interface Settings extends Required<Pick<Options, Unconverted>>, Required<Omit<Limits, "handshake">> {
  readonly token: Redacted.Redacted<string> | undefined
  readonly operatorToken: Redacted.Redacted<string> | undefined
  readonly names: ReadonlySet<string>
  readonly origins: ReadonlySet<string>
  readonly proxies: BlockList | undefined
  readonly peers: Peers | undefined
  readonly tls: Tls & { readonly key: Redacted.Redacted<string> } | undefined
  readonly bodyBytes: number
  readonly handshakeMs: number
}

/** The settings of a server for clients are invalid, or contradict each other. */
export class InvalidServer extends Schema.TaggedError<InvalidServer>()("InvalidServer", { problem: Schema.String }) {
  override get message(): string {
    return `the server for clients: ${this.problem}`
  }
}

/** The errors in the settings, each with its cure. */
function* problems({ frameBytes, handshakeMs, listen, operatorToken, origins, tls, token, ...rest }: Settings) {
  if (!Schema.is(Schema.Port)(listen.port)) yield `port ${listen.port} does not exist; use one from 0 to 65535`
  const tokenProblem = (token && Token.problemWith(token)) ??
    (operatorToken && Token.problemWith(operatorToken, "operatorToken"))
  if (tokenProblem !== undefined) yield tokenProblem
  if (token && operatorToken && Redacted.value(token) === Redacted.value(operatorToken)) {
    yield '"operatorToken" is the same as "token", so every client would be the operator; make another one'
  }
  for (const origin of origins) {
    if (originOf(origin) === undefined) yield `"${origin}" is not an origin; write it like https://console.example`
  }
  const tlsProblem = tls && problemWithTls(tls)
  if (tlsProblem !== undefined) yield tlsProblem
  const { connections, framesPerSecond, inFlight, unsentBytes } = rest
  for (const [name, count] of Object.entries({ connections, framesPerSecond, inFlight, unsentBytes })) {
    if (!Number.isSafeInteger(count) || count < 1) yield `${name} is ${count}; make it a whole number from 1`
  }
  if (!Number.isSafeInteger(frameBytes) || frameBytes < minFrameBytes) {
    yield `frameBytes is ${frameBytes}; make it a whole number from ${minFrameBytes}`
  }
  if (!(handshakeMs > 0 && handshakeMs < Infinity)) yield `handshake takes ${handshakeMs} ms; give more than 0`
}

const proxiesOf = Effect.fnUntraced(function* (ranges: ReadonlyArray<string>) {
  const proxies = new BlockList()
  for (const range of ranges) {
    const [, address = "", prefix] = /^([^/%]*)(?:\/(\d+))?$/.exec(range.trim()) ?? []
    const [family, bits] = isIP(address) === 4 ? ["ipv4", 32] as const : ["ipv6", 128] as const
    if (isIP(address) === 0 || Number(prefix) > bits) {
      const problem =
        `"${range}" in trustedProxies is not an IP address or a range; write it like 10.0.0.9 or 10.0.0.0/24`
      return yield* new InvalidServer({ problem })
    }
    proxies.addSubnet(address, Number(prefix ?? bits), family)
  }
  return proxies
})

const nothing = () => Promise.resolve(new Response("not found\n", { status: 404 }))

/** Fills in the defaults, and checks the settings. */
export const settle: (options: Options) => Effect.Effect<Settings, InvalidServer> = Effect.fnUntraced(
  function* (options) {
    const fault = problemWithOptions("ReplicaServer", options, forms, guarding)
    if (fault !== undefined) return yield* new InvalidServer({ problem: fault })
    if (options.listen.hostname === undefined) return yield* new InvalidServer({ problem: noHostname })
    const { limits = {}, listen, names = [], node, origins = [], routes = nothing, tls, ...access } = options
    const { directRoutes = () => undefined, isOpen = () => false, operatorPaths = [], operatorToken, token } = access
    const { nodePaths = [], peers, trustedProxies } = access
    const { frameBytes = maxFrameBytes } = limits
    const settings: Settings = {
      node,
      listen,
      token: token === undefined ? undefined : Token.trimmed(redacted(token)),
      operatorToken: operatorToken === undefined ? undefined : Token.trimmed(redacted(operatorToken)),
      operatorPaths,
      names: new Set(["localhost", listen.hostname, ...names].map((name) => name.toLowerCase())),
      origins: new Set(origins.map((origin) => originOf(origin) ?? origin)),
      proxies: trustedProxies && (yield* proxiesOf(trustedProxies)),
      peers,
      nodePaths,
      tls: tls && { ...tls, key: redacted(tls.key) },
      routes,
      directRoutes,
      isOpen,
      connections: limits.connections ?? maxConnections,
      frameBytes,
      bodyBytes: frameBytes - bytesBesideBody,
      framesPerSecond: limits.framesPerSecond ?? maxFramesPerSecond,
      inFlight: limits.inFlight ?? maxRequestsInFlight,
      unsentBytes: limits.unsentBytes ?? maxUnsentBytes,
      handshakeMs: Duration.toMillis(limits.handshake ?? handshakeTimeoutMs),
    }
    for (const problem of problems(settings)) return yield* new InvalidServer({ problem })
    return settings
  },
)

/** Only checks the settings. Call this before you create something that should exist only together with a server. */
export const check = (options: Options): Effect.Effect<void, InvalidServer> => Effect.asVoid(settle(options))

/**
 * The origin in a text, in the form that browsers send: `https://Console.example:443/` gives `https://console.example`.
 */
export const originOf = (text: string): string | undefined => {
  const url = URL.parse(text)
  return url !== null && `${url.origin}/` === url.href ? url.origin : undefined
}
