/**
 * The settings of a node. Each has one description for its flag, its environment variable and its key in a file.
 *
 * @module
 */
import { Config, Duration, Option, Redacted, Schema } from "effect"
import { oddCharacterIn } from "../../internal/text.ts"
import { NodeId } from "../../model/NodeId.ts"
import { ClientPorts, ListenHost, type Member, Members } from "./Member.ts"
import { Amount, DurationInWords } from "./units.ts"

export interface Setting<out A> {
  /** The description in the help and the manual. */
  readonly what: string
  /** The placeholder for its value. */
  readonly metavar: string
  /** The default, in words; "" if the setting is required. */
  readonly otherwise: string
  readonly config: Config.Config<A>
}

/** The settings of a node. */
export interface Settings {
  readonly node: NodeId
  readonly cluster: string
  readonly members: ReadonlyArray<Member>
  readonly join: ReadonlyArray<string>
  readonly secret: Redacted.Redacted
  readonly privateKey: Option.Option<string>
  readonly publicKeys: Option.Option<string>
  readonly allowedClients: Option.Option<string>
  readonly directory: string
  readonly disk: "new" | "existing" | "replaced"
  readonly protocol: string
  readonly variants: "needed" | "all"
  readonly viewService: ReadonlyArray<string>
  readonly serves: "services" | "views"
  readonly partition: number
  readonly clusters: Option.Option<string>
  readonly clusterTokens: Option.Option<Redacted.Redacted>
  readonly clusterAuthorities: Option.Option<string>
  readonly listen: string
  readonly heartbeat: Duration.Duration
  readonly electionTimeoutMin: Duration.Duration
  readonly electionTimeoutMax: Duration.Duration
  readonly lease: Option.Option<Duration.Duration>
  readonly leaseClockDrift: number
  readonly snapshotBytes: number
  readonly quota: number
  readonly peerCertificate: Option.Option<string>
  readonly peerKey: Option.Option<string>
  readonly peerAuthority: Option.Option<string>
  readonly peerCertificateName: Option.Option<string>
  readonly clientCertificate: Option.Option<string>
  readonly clientKey: Option.Option<string>
  readonly clientAuthority: Option.Option<string>
  readonly tls: "required" | "optional"
  readonly token: Option.Option<Redacted.Redacted>
  readonly operatorToken: Option.Option<Redacted.Redacted>
  readonly allowOrigin: Option.Option<string>
  readonly trustedProxies: Option.Option<string>
  readonly log: "text" | "json"
  readonly traceDirectory: Option.Option<string>
}

type Description<A> = readonly [what: string, metavar: string, config: Config.Config<A>]

const required = <A>(...[what, metavar, config]: Description<A>): Setting<A> => ({
  what,
  metavar,
  otherwise: "",
  config,
})

const optional = <A>(otherwise: string, ...[what, metavar, config]: Description<A>): Setting<Option.Option<A>> => ({
  what,
  metavar,
  otherwise,
  config: Config.option(config),
})

const otherwise = <A>(value: A, inWords: string, ...[what, metavar, config]: Description<A>): Setting<A> => ({
  what,
  metavar,
  otherwise: inWords,
  config: Config.withDefault(config, value),
})

/** The protocol of a node, a disk or a peer that names none. */
export const defaultProtocol = "multi-paxos"

/** The default quota of the key-value store, in UTF-16 units. */
export const defaultQuota: number = 8 * 2 ** 30

/** The default under PBFT, which keeps all data in memory. It must not change: a backup replaces a primary that has another quota. */
export const quotaWithKeys = "512Mi"

const pem = (name: string) => Config.NonEmptyString(name)

/** Every setting, in the order in which they are shown. */
export const settings: { readonly [Name in keyof Settings]: Setting<Settings[Name]> } = {
  node: required("This node's name, one of the members", "NAME", Config.schema(NodeId, "node")),
  members: required(
    "Every node, including this one: NAME=HOST:PEER-PORT:CLIENT-PORT, separated by commas. Not needed with join",
    "MEMBERS",
    Config.withDefault(Config.schema(Members, "members"), []),
  ),
  join: otherwise(
    [],
    "none",
    "Running nodes to ask for the members and this node's own ports: HOST:CLIENT-PORT, separated by commas. Creates the disk if needed",
    "ADDRESSES",
    Config.schema(ClientPorts, "join"),
  ),
  secret: required(
    "The secret by which nodes recognise each other: the same on every node, and known to nobody else. Not needed with privateKey",
    "SECRET",
    Config.withDefault(Config.Redacted("secret"), Redacted.make("")),
  ),
  privateKey: optional(
    "none",
    "This node's own key from synod keys, for a protocol that tolerates lies, such as pbft. It replaces the secret",
    "FILE",
    Config.NonEmptyString("privateKey"),
  ),
  publicKeys: optional(
    "none",
    "The public keys of all members for such a protocol: the file keys.json from synod keys",
    "FILE",
    Config.NonEmptyString("publicKeys"),
  ),
  allowedClients: optional(
    "every client with the token, and so every node",
    "The public keys of the only clients that may call, for such a protocol. Then a faulty node cannot act as a client",
    "FILE",
    Config.NonEmptyString("allowedClients"),
  ),
  cluster: otherwise(
    "synod",
    "synod",
    "The cluster's name. Nodes refuse those of a cluster with another name",
    "NAME",
    Config.NonEmptyString("cluster"),
  ),
  directory: required(
    "Where this node keeps its disk. Each node needs a directory of its own",
    "PATH",
    Config.NonEmptyString("directory"),
  ),
  disk: otherwise(
    "existing",
    "existing",
    "new for a node that has never run, existing for one that restarts, replaced for one that lost its disk: it votes again once it has recovered from the others",
    "KIND",
    Config.Literals(["new", "existing", "replaced"], "disk"),
  ),
  protocol: otherwise(
    defaultProtocol,
    defaultProtocol,
    "The protocol with which a new cluster starts, such as raft or one of your own. The same on every node. Change it later with synod protocol",
    "NAME",
    Config.NonEmptyString("protocol"),
  ),
  variants: otherwise(
    "needed",
    "needed",
    "needed; or all, to load the ready-made variants such as chain although protocol names none, so that the cluster can change to them",
    "KIND",
    Config.Literals(["needed", "all"], "variants"),
  ),
  viewService: otherwise(
    [],
    "none: the members decide",
    "The nodes of another cluster that decides who is primary and backup: HOST:CLIENT-PORT, separated by commas. It must take this node's token",
    "ADDRESSES",
    Config.schema(ClientPorts, "viewService"),
  ),
  serves: otherwise(
    "services",
    "services",
    "services; or views, to run the view service for other clusters in place of the program's own services, routes and singletons",
    "KIND",
    Config.Literals(["services", "views"], "serves"),
  ),
  partition: otherwise(
    0,
    "0",
    "The number of this cluster among the partitions. With any other than 0, it serves nobody until synod partitions split gives it actors",
    "NUMBER",
    Config.schema(Schema.Natural, "partition"),
  ),
  clusters: optional(
    "none",
    "The other clusters that share transactions with this one, each by its name or id: CLUSTER=HOST:CLIENT-PORT,…, separated by semicolons",
    "CLUSTERS",
    Config.NonEmptyString("clusters"),
  ),
  clusterTokens: optional(
    "none is shown, not even this node's own",
    "The tokens that those clusters require: CLUSTER=TOKEN, separated by semicolons",
    "TOKENS",
    Config.Redacted("clusterTokens"),
  ),
  clusterAuthorities: optional(
    "clientAuthority",
    "The authorities that sign their certificates for clients, in PEM: CLUSTER=FILE, separated by semicolons",
    "FILES",
    pem("clusterAuthorities"),
  ),
  listen: otherwise(
    "127.0.0.1",
    "127.0.0.1",
    "The address to listen on, for peers and clients",
    "HOST",
    Config.schema(ListenHost, "listen"),
  ),
  heartbeat: otherwise(
    Duration.millis(100),
    "100 millis",
    "How often a leader sends a heartbeat to the others",
    "DURATION",
    Config.schema(DurationInWords, "heartbeat"),
  ),
  electionTimeoutMin: otherwise(
    Duration.millis(500),
    "500 millis",
    "The shortest time that a follower waits for its leader before it stands for election: several heartbeats",
    "DURATION",
    Config.schema(DurationInWords, "electionTimeoutMin"),
  ),
  electionTimeoutMax: otherwise(
    Duration.seconds(1),
    "1 second",
    "The longest time that a follower waits",
    "DURATION",
    Config.schema(DurationInWords, "electionTimeoutMax"),
  ),
  lease: optional(
    "none: a majority confirms each read, and no clock is trusted",
    "How long a leader that a majority has confirmed answers reads without asking again; at most electionTimeoutMin. Set it on all of the nodes",
    "DURATION",
    Config.schema(DurationInWords, "lease"),
  ),
  leaseClockDrift: otherwise(
    0.01,
    "0.01",
    "With a lease, reads are correct only while the nodes' monotonic clocks differ in speed by at most this fraction",
    "FRACTION",
    Config.Finite("leaseClockDrift"),
  ),
  snapshotBytes: otherwise(
    64 * 1024 * 1024,
    "67108864",
    "How many characters of log to keep before a snapshot replaces them; more if the snapshot is larger",
    "BYTES",
    Config.schema(Amount, "snapshotBytes"),
  ),
  quota: otherwise(
    defaultQuota,
    `8Gi, or ${quotaWithKeys} with privateKey`,
    "How many characters the key-value store may hold. The leader's quota applies, so give all nodes the same",
    "CHARACTERS",
    Config.schema(Amount, "quota"),
  ),
  peerCertificate: optional(
    "no TLS",
    "This node's certificate for its peers, in PEM. Turns on TLS between nodes",
    "FILE",
    pem("peerCertificate"),
  ),
  peerKey: optional("no TLS", "The private key of that certificate, in PEM", "FILE", pem("peerKey")),
  peerAuthority: optional(
    "no TLS",
    "The authorities that sign the peers' certificates, in PEM. Every peer must show a certificate",
    "FILE",
    pem("peerAuthority"),
  ),
  peerCertificateName: optional(
    "any certificate of the authorities is accepted for any node",
    "The name that each node's certificate must be for: {host} stands for its host among the members, {node} for its name",
    "NAME",
    Config.NonEmptyString("peerCertificateName"),
  ),
  clientCertificate: optional(
    "no TLS",
    "This node's certificate for clients, in PEM. Turns on TLS for them",
    "FILE",
    pem("clientCertificate"),
  ),
  clientKey: optional("no TLS", "The private key of that certificate, in PEM", "FILE", pem("clientKey")),
  clientAuthority: optional(
    "those that this machine trusts",
    "The authorities that sign the nodes' certificates for clients, in PEM: nodes are clients of each other",
    "FILE",
    pem("clientAuthority"),
  ),
  tls: otherwise(
    "required",
    "required, where there are certificates",
    "required; or optional, while a cluster turns TLS on or off node by node: then this node also talks without TLS",
    "KIND",
    Config.Literals(["required", "optional"], "tls"),
  ),
  token: optional("any client is served", "The token that clients must show", "TOKEN", Config.Redacted("token")),
  operatorToken: optional(
    "every client may do that",
    "The only token that may back up, reach rows, end transactions, and change members and protocol. It also allows all that token does",
    "TOKEN",
    Config.Redacted("operatorToken"),
  ),
  allowOrigin: optional(
    "none",
    "The origins of web pages that may use this node from a browser, separated by commas",
    "ORIGINS",
    Config.NonEmptyString("allowOrigin"),
  ),
  trustedProxies: optional(
    "none",
    "The proxies whose header X-Forwarded-For names the client: IP addresses or ranges such as 10.0.0.0/24, separated by commas",
    "ADDRESSES",
    Config.NonEmptyString("trustedProxies"),
  ),
  log: otherwise(
    "text",
    "text",
    "The format of log lines: text or json",
    "FORMAT",
    Config.Literals(["text", "json"], "log"),
  ),
  traceDirectory: optional(
    "none",
    "A directory for a trace of everything that this node does, for synod trace. Use it for a few minutes only",
    "PATH",
    Config.NonEmptyString("traceDirectory"),
  ),
}

// ---------------------------------------------------------------------------------------------------------------------
// Settings that work but may be mistakes. A node warns about them at each start.

/** Whether only this machine can reach the address. */
const isLoopback = (host: string): boolean => /^(localhost|127(\.\d+){3}|\[?::1\]?)$/i.test(host)

const withoutToken = ({ listen, token }: Settings, { clientPort }: Member): string | undefined =>
  isLoopback(listen) || Option.isSome(token)
    ? undefined
    : `this node serves clients without a token, so everyone who can reach port ${clientPort} at ${listen} can read and ` +
      "change all data. Make a token (openssl rand -base64 32) and add this line to the settings of every node: " +
      'token = "…". Clients pass it as SYNOD_TOKEN'

/** A cluster with keys has no operator, and refuses all access to rows. */
const withoutOperatorToken = ({ operatorToken, privateKey, token }: Settings): string | undefined =>
  Option.isNone(token) || Option.isSome(operatorToken) || Option.isSome(privateKey)
    ? undefined
    : "every client with the token can read and change all rows, past any middleware, and change the members. Make a second " +
      'token (openssl rand -base64 32) and add this line to the settings of every node: operatorToken = "…". Operators ' +
      "pass it as SYNOD_OPERATOR_TOKEN"

/**
 * Finds characters that are easy to miss. Two nodes whose texts look the same may differ in them, and refuse each
 * other.
 */
const unseen = (name: string, value: string): string | undefined => {
  const odd = oddCharacterIn(value)
  if (odd !== undefined) return `the setting "${name}" contains ${odd}, which is part of its value`
  if (/^ | $/.test(value)) return `the setting "${name}" begins or ends with a space, which is part of its value`
  if (/^(["']).*\1$/s.test(value)) return `the setting "${name}" is in quotes, which are part of its value`
}

const optionalTls = ({ tls }: Settings): string | undefined =>
  tls === "required"
    ? undefined
    : `this node also talks without TLS, because the setting "tls" is optional, so others on the network can read and ` +
      "change its messages. Remove this setting once all nodes have certificates, or none has"

/** The warnings, each with its cure. */
export const cautionsOf = (settings: Settings, self: Member): ReadonlyArray<string> => {
  const { cluster, directory, members, secret } = settings
  const texts = {
    members: members.map(({ host }) => host).join(),
    cluster,
    directory,
    secret: Redacted.value(secret),
  }
  return [
    withoutToken(settings, self),
    withoutOperatorToken(settings),
    optionalTls(settings),
    ...Object.entries(texts).map(([name, value]) => unseen(name, value)),
  ]
    .filter((caution) => caution !== undefined)
}
