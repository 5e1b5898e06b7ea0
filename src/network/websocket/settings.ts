/**
 * The options of a network over WebSockets.
 *
 * @module
 */
import { Duration, Effect, Predicate, Redacted, Schema } from "effect"
import { type Forms, problemWithOptions } from "../../internal/options.ts"
import { redacted } from "../../internal/redacted.ts"
import type { Keys } from "../../model/Keys.ts"
import type { Introduction } from "../../model/Membership.ts"
import { NodeId } from "../../model/NodeId.ts"
import { defaultLimits, minSecretLength } from "../limits.ts"
import { problemWithTls } from "./tls.ts"

/** How nodes introduce themselves in a handshake, and judge each other. Knowing the secret is not enough. */
export interface Admission {
  /** Introduces this node to a peer. */
  readonly introduce: (peer: NodeId) => Effect.Effect<Introduction>
  /**
   * Judges a peer by its introduction, which is `undefined` if the peer has disk format 4. Fails with the reason if the two
   * must not talk. Otherwise returns whether the peer has a newer disk than before.
   */
  readonly meet: (peer: NodeId, told: Introduction | undefined) => Effect.Effect<boolean, string>
  /** Learns that a peer runs, but that this node could not connect to it, for example because their secrets differ. */
  readonly rejected?: ((peer: NodeId, problem: string) => void) | undefined
}

/** Limits on what a node accepts from its peers, and queues for them. */
export interface Limits {
  /**
   * The most bytes in a frame, and so in a datagram. Longer ones are dropped. Use the same on all nodes. Default: 16
   * MiB.
   */
  readonly frameBytes?: number
  /** The most bytes to queue for one peer. Beyond that, the oldest datagrams are dropped. Default: 64 MiB. */
  readonly queuedBytes?: number
  /** The most datagrams to queue for one peer. Beyond that, the oldest are dropped. Default: 65,536. */
  readonly queuedDatagrams?: number
  /** The most frames that a peer may send per second, including pings. Default: 100,000. */
  readonly framesPerSecond?: number
  /** The most connections with an unfinished handshake. Beyond that, the oldest is closed. Default: 64. */
  readonly pendingHandshakes?: number
  /** @deprecated Use `pendingHandshakes`. */
  readonly strangers?: number
  /** How long a handshake may take. Default: 5 seconds. */
  readonly handshake?: Duration.Input
}

/** How often to ping a peer, and to reconnect. */
export interface Pace {
  /** How often to ping a peer. It counts as gone after three heartbeats of silence. Default: 1 second. */
  readonly heartbeat?: Duration.Input
  /** The first and the longest delay before reconnecting. Each varies by up to a fifth. Default: 50 ms, 5 seconds. */
  readonly reconnect?: readonly [first: Duration.Input, most: Duration.Input]
}

/** Certificates and keys, as PEM text. With them, the URLs of peers begin with `wss:`. */
export interface Tls {
  /** This node's certificate, for its host's name. It shows it when it connects and when it accepts. */
  readonly certificate: string
  readonly key: Redacted.Redacted<string>
  /** The certificates of the trusted authorities, one after the other. */
  readonly authority: string
  /** Whether a connecting node must show a certificate too. Default: true. */
  readonly mutual?: boolean
  /**
   * The name or address that each peer's certificate must be for. By default, it must be for the host of the peer's URL
   * when this node connects, and may be for any name when the peer connects. So one node can use its certificate to
   * pass for another.
   */
  readonly names?: (node: NodeId) => string | undefined
  /**
   * Whether to talk without TLS to nodes that do not have it, while a cluster turns TLS on or off node by node.
   * Default: false.
   */
  readonly optional?: boolean
}

/** The options of one node's network. */
export interface Options {
  readonly self: NodeId
  /** The URL of each peer: `ws://host:port`, or `wss:` with TLS. An entry for this node itself is ignored. */
  readonly peers: { readonly [node: string]: string }
  /** Where this node listens for its peers, and only for them. Port 0 takes any free port. */
  readonly listen: { readonly hostname: string; readonly port: number }
  /** The cluster's name. Nodes of another cluster are refused. */
  readonly cluster: string
  /**
   * Shared by all nodes of the cluster, and known to nobody else. At least 16 characters; best 32 random bytes in
   * base64. Or this node's own keys, so that no node can pose as another.
   */
  readonly secret: string | Redacted.Redacted<string> | Keys
  readonly tls?: Tls
  readonly limits?: Limits
  readonly pace?: Pace
  /** Which nodes belong to the cluster. Default: every peer that knows the secret. */
  readonly admission?: Admission
}

const forms: Forms<Options> = {
  self: "string",
  peers: "object",
  listen: { hostname: "string", port: "number" },
  cluster: "string",
  secret: "any",
  tls: {
    certificate: "string",
    key: "object",
    authority: "string",
    mutual: "boolean",
    names: "function",
    optional: "boolean",
  },
  limits: {
    frameBytes: "number",
    queuedBytes: "number",
    queuedDatagrams: "number",
    framesPerSecond: "number",
    pendingHandshakes: "number",
    strangers: "number",
    handshake: "duration",
  },
  pace: { heartbeat: "duration", reconnect: "array" },
  admission: { introduce: "function", meet: "function", rejected: "function" },
}

type Counts = Required<Omit<Limits, "strangers" | "handshake">>

/** Options with every default filled in. Durations are in milliseconds. */
export interface Settings extends Pick<Options, "self" | "listen" | "cluster">, Counts {
  readonly secret: Redacted.Redacted<string> | Keys
  readonly peers: ReadonlyMap<NodeId, string>
  readonly tls: Tls | undefined
  readonly handshakeMs: number
  readonly heartbeatMs: number
  readonly reconnectMs: readonly [first: number, max: number]
}

/** The options of the network are invalid. */
export class InvalidNetwork extends Schema.TaggedError<InvalidNetwork>()("InvalidNetwork", {
  problem: Schema.String,
}) {
  override get message(): string {
    return `invalid network settings: ${this.problem}`
  }
}

/** The problem with a peer's URL, and the cure. */
const problemWithUrl = (peer: string, url: string, tls: Tls | undefined): string | undefined => {
  const scheme = tls === undefined ? "ws:" : "wss:"
  if (!Schema.is(NodeId)(peer)) return `a peer is named "${peer}"; a name has 1 to 64 letters, digits, ".", "_" or "-"`
  if (URL.parse(url)?.protocol !== scheme) return `the URL of peer "${peer}" is "${url}"; write ${scheme}//host:port`
}

/** The problems with the settings, each with its cure. A check that passes may yield `undefined`. */
function* problems({ cluster, heartbeatMs, listen, peers, reconnectMs, secret, tls, ...rest }: Settings) {
  if (cluster === "") yield "the name of the cluster is empty; choose one"
  if (Redacted.isRedacted(secret) && Redacted.value(secret).length < minSecretLength) {
    yield `the secret has fewer than ${minSecretLength} characters; make one from 32 random bytes (openssl rand -base64 32)`
  }
  if (listen.hostname === undefined) {
    yield '"listen" has no "hostname"; give one, such as "127.0.0.1", or "0.0.0.0" for all'
  }
  if (!Schema.is(Schema.Port)(listen.port)) yield `the port to listen on is ${listen.port}; choose one from 0 to 65535`
  for (const [peer, url] of peers) yield problemWithUrl(peer, url, tls)
  yield tls && problemWithTls(tls)
  const { framesPerSecond, frameBytes, handshakeMs, queuedBytes, queuedDatagrams, pendingHandshakes } = rest
  const counts = { framesPerSecond, frameBytes, queuedBytes, queuedDatagrams, pendingHandshakes }
  for (const [name, count] of Object.entries(counts)) {
    if (!Number.isSafeInteger(count) || count < 1) yield `${name} is ${count}; use a whole number from 1`
  }
  for (const [name, ms] of Object.entries({ handshake: handshakeMs, heartbeat: heartbeatMs })) {
    if (!(ms > 0 && ms < Infinity)) yield `${name} is ${ms} ms; it must be more than 0`
  }
  const [first, max] = reconnectMs
  if (!(first > 0 && first <= max && max < Infinity)) {
    yield `reconnect is ${first} to ${max} ms; give the shortest delay, above 0, and then the longest`
  }
}

/** Fills in the defaults, and checks the options. */
export const resolveOptions: (options: Options) => Effect.Effect<Settings, InvalidNetwork> = Effect.fnUntraced(
  function* (given) {
    const fault = problemWithOptions("WebSocketNetwork", given, forms, ["listen", "tls", "limits", "admission"])
    if (fault !== undefined) return yield* new InvalidNetwork({ problem: fault })
    const { limits = {}, pace = {}, peers, tls, ...options } = given
    const [first, max] = pace.reconnect ?? ["50 millis", "5 seconds"]
    const settings: Settings = {
      ...options,
      secret: Predicate.hasProperty(options.secret, "verify") ? options.secret : redacted(options.secret),
      tls,
      // Checked below, each name with its URL.
      peers: new Map(Object.entries(peers).filter(([peer]) => peer !== options.self) as Array<[NodeId, string]>),
      frameBytes: limits.frameBytes ?? defaultLimits.frameBytes,
      queuedBytes: limits.queuedBytes ?? defaultLimits.queuedBytes,
      queuedDatagrams: limits.queuedDatagrams ?? defaultLimits.queuedDatagrams,
      framesPerSecond: limits.framesPerSecond ?? defaultLimits.framesPerSecond,
      pendingHandshakes: limits.pendingHandshakes ?? limits.strangers ?? defaultLimits.pendingHandshakes,
      handshakeMs: Duration.toMillis(limits.handshake ?? defaultLimits.handshake),
      heartbeatMs: Duration.toMillis(pace.heartbeat ?? "1 second"),
      reconnectMs: [Duration.toMillis(first), Duration.toMillis(max)],
    }
    const problem = problems(settings).find(Predicate.isString)
    return problem === undefined ? settings : yield* new InvalidNetwork({ problem })
  },
)

/**
 * Checks the options, and opens nothing. Call it before you make anything that should exist only if the network can
 * start.
 */
export const check = (options: Options): Effect.Effect<void, InvalidNetwork> => Effect.asVoid(resolveOptions(options))

export const checkUrl = (peer: NodeId, url: string, { tls }: Settings): Effect.Effect<void, InvalidNetwork> => {
  const problem = problemWithUrl(peer, url, tls)
  return problem === undefined ? Effect.void : Effect.fail(new InvalidNetwork({ problem }))
}
