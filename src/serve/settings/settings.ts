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
  /** Reads the value, once it is nested under the setting's name. */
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
  readonly workers: "all" | "none"
  readonly migrationsAwait: "all" | "all-but-one"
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

type Value<A> = Omit<Setting<A>, "what">

const setting = <A>(what: string, value: Value<A>): Setting<A> => ({ what, ...value })

const required = <A>(metavar: string, schema: Schema.Codec<A, unknown>): Value<A> => ({
  metavar,
  otherwise: "",
  config: Config.schema(schema),
})

const optional = <A>(metavar: string, schema: Schema.Codec<A, unknown>, inWords = "none"): Value<Option.Option<A>> => ({
  metavar,
  otherwise: inWords,
  config: Config.option(Config.schema(schema)),
})

const withDefault = <A>(metavar: string, schema: Schema.Codec<A, unknown>, value: A, inWords?: string): Value<A> => ({
  metavar,
  otherwise: inWords ?? `${value}`,
  config: Config.withDefault(Config.schema(schema), value),
})

const duration = (inWords: `${number} ${Duration.Unit}`): Value<Duration.Duration> =>
  withDefault("DURATION", DurationInWords, Duration.fromInputUnsafe(inWords), inWords)

/** Shows a setting as required. It has a default only for when another one replaces it. */
const asRequired = ""

const Text = Schema.NonEmptyString
const Secret = Schema.Redacted(Schema.String)

/** The protocol of a node, a disk or a peer that names none. */
export const defaultProtocol = "multi-paxos"

/**
 * The default quota under PBFT, which keeps all data in memory. It must not change: a backup replaces a primary that has
 * another quota.
 */
export const quotaWithKeys = "512Mi"

/** Every setting, in the order in which they are shown. */
export const settings: { readonly [Name in keyof Settings]: Setting<Settings[Name]> } = {
  node: setting("This node's name, one of the members", required("NAME", NodeId)),
  members: setting(
    "Every node, including this one: NAME=HOST:PEER-PORT:CLIENT-PORT, separated by commas. Not needed with join",
    withDefault("MEMBERS", Members, [], asRequired),
  ),
  join: setting(
    "Running nodes to ask for the members and this node's own ports: HOST:CLIENT-PORT, separated by commas. Creates the disk if needed",
    withDefault("ADDRESSES", ClientPorts, [], "none"),
  ),
  secret: setting(
    "The secret by which nodes recognise each other: the same on every node, and known to nobody else. Not needed with privateKey",
    withDefault("SECRET", Secret, Redacted.make(""), asRequired),
  ),
  privateKey: setting(
    "This node's own key from synod keys, for a protocol that tolerates lies, such as pbft. It replaces the secret",
    optional("FILE", Text),
  ),
  publicKeys: setting(
    "The public keys of all members for such a protocol: the file keys.json from synod keys",
    optional("FILE", Text),
  ),
  allowedClients: setting(
    "The public keys of the only clients that may call, for such a protocol. Then a faulty node cannot act as a client",
    optional("FILE", Text, "every client with the token, and so every node"),
  ),
  cluster: setting(
    "The cluster's name. Nodes refuse those of a cluster with another name",
    withDefault("NAME", Text, "synod"),
  ),
  directory: setting("Where this node keeps its disk. Each node needs a directory of its own", required("PATH", Text)),
  disk: setting(
    "new for a node that has never run, existing for one that restarts, replaced for one that lost its disk: it votes again once it has recovered from the others",
    withDefault("KIND", Schema.Literals(["new", "existing", "replaced"]), "existing"),
  ),
  protocol: setting(
    "The protocol with which a new cluster starts, such as raft or one of your own. The same on every node. Change it later with synod protocol",
    withDefault("NAME", Text, defaultProtocol),
  ),
  variants: setting(
    "needed; or all, to load the ready-made variants such as chain although protocol names none, so that the cluster can change to them",
    withDefault("KIND", Schema.Literals(["needed", "all"]), "needed"),
  ),
  viewService: setting(
    "The nodes of another cluster that decides who is primary and backup: HOST:CLIENT-PORT, separated by commas. It must take this node's token",
    withDefault("ADDRESSES", ClientPorts, [], "none: the members decide"),
  ),
  serves: setting(
    "services; or views, to run the view service for other clusters in place of the program's own services, routes and singletons",
    withDefault("KIND", Schema.Literals(["services", "views"]), "services"),
  ),
  workers: setting(
    "all; or none, so that this node runs no jobs, and leaves them to other nodes and to synod work",
    withDefault("KIND", Schema.Literals(["all", "none"]), "all"),
  ),
  migrationsAwait: setting(
    "all members; or all-but-one, so that no call waits while the last old node restarts. Then you can go back only until the last but one has the migration",
    withDefault("KIND", Schema.Literals(["all", "all-but-one"]), "all"),
  ),
  partition: setting(
    "The number of this cluster among the partitions. With any other than 0, it serves nobody until synod partitions split gives it actors",
    withDefault("NUMBER", Schema.Natural, 0),
  ),
  clusters: setting(
    "The other clusters that share transactions with this one, each by its name or id: CLUSTER=HOST:CLIENT-PORT,…, separated by semicolons",
    optional("CLUSTERS", Text),
  ),
  clusterTokens: setting(
    "The tokens that those clusters require: CLUSTER=TOKEN, separated by semicolons",
    optional("TOKENS", Secret, "none is shown, not even this node's own"),
  ),
  clusterAuthorities: setting(
    "The authorities that sign their certificates for clients, in PEM: CLUSTER=FILE, separated by semicolons",
    optional("FILES", Text, "clientAuthority"),
  ),
  listen: setting("The address to listen on, for peers and clients", withDefault("HOST", ListenHost, "127.0.0.1")),
  heartbeat: setting("How often a leader sends a heartbeat to the others", duration("100 millis")),
  electionTimeoutMin: setting(
    "The shortest time that a follower waits for its leader before it stands for election: several heartbeats",
    duration("500 millis"),
  ),
  electionTimeoutMax: setting("The longest time that a follower waits", duration("1 second")),
  lease: setting(
    "How long a leader that a majority has confirmed answers reads without asking again; at most electionTimeoutMin. Set it on all of the nodes",
    optional("DURATION", DurationInWords, "none: a majority confirms each read, and no clock is trusted"),
  ),
  leaseClockDrift: setting(
    "With a lease, reads are correct only while the nodes' monotonic clocks differ in speed by at most this fraction",
    withDefault("FRACTION", Schema.Finite, 0.01),
  ),
  snapshotBytes: setting(
    "How many characters of log to keep before a snapshot replaces them; more if the snapshot is larger",
    withDefault("BYTES", Amount, 64 * 1024 * 1024),
  ),
  quota: setting(
    "How many characters the key-value store may hold. The leader's quota applies, so give all nodes the same",
    withDefault("CHARACTERS", Amount, 8 * 2 ** 30, `8Gi, or ${quotaWithKeys} with privateKey`),
  ),
  peerCertificate: setting(
    "This node's certificate for its peers, in PEM. Turns on TLS between nodes",
    optional("FILE", Text, "no TLS"),
  ),
  peerKey: setting("The private key of that certificate, in PEM", optional("FILE", Text, "no TLS")),
  peerAuthority: setting(
    "The authorities that sign the peers' certificates, in PEM. Every peer must show a certificate",
    optional("FILE", Text, "no TLS"),
  ),
  peerCertificateName: setting(
    "The name that each node's certificate must be for: {host} stands for its host among the members, {node} for its name",
    optional("NAME", Text, "any certificate of the authorities is accepted for any node"),
  ),
  clientCertificate: setting(
    "This node's certificate for clients, in PEM. Turns on TLS for them",
    optional("FILE", Text, "no TLS"),
  ),
  clientKey: setting("The private key of that certificate, in PEM", optional("FILE", Text, "no TLS")),
  clientAuthority: setting(
    "The authorities that sign the nodes' certificates for clients, in PEM: nodes are clients of each other",
    optional("FILE", Text, "those that this machine trusts"),
  ),
  tls: setting(
    "required; or optional, while a cluster turns TLS on or off node by node: then this node also talks without TLS",
    withDefault(
      "KIND",
      Schema.Literals(["required", "optional"]),
      "required",
      "required, where there are certificates",
    ),
  ),
  token: setting("The token that clients must show", optional("TOKEN", Secret, "any client is served")),
  operatorToken: setting(
    "The only token that may back up, reach rows, end transactions, and change members and protocol. It also allows all that token does",
    optional("TOKEN", Secret, "every client may do that"),
  ),
  allowOrigin: setting(
    "The origins of web pages that may use this node from a browser, separated by commas",
    optional("ORIGINS", Text),
  ),
  trustedProxies: setting(
    "The proxies whose header X-Forwarded-For names the client: IP addresses or ranges such as 10.0.0.0/24, separated by commas",
    optional("ADDRESSES", Text),
  ),
  log: setting(
    "The format of log lines: text or json",
    withDefault("FORMAT", Schema.Literals(["text", "json"]), "text"),
  ),
  traceDirectory: setting(
    "A directory for a trace of everything that this node does, for synod trace. Use it for a few minutes only",
    optional("PATH", Text),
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

/** A proxy may stand before a port on loopback, so this holds there too. */
const withOpenServices = ({ privateKey, token }: Settings, open: ReadonlyArray<string>): string | undefined =>
  open.length === 0 || Option.isSome(token) || Option.isSome(privateKey)
    ? undefined
    : `this node has no token, although ${open.map((name) => `"${name}"`).join(", ")} should be open only through ` +
      "middleware. So every caller can also use NeedsToken procedures, and read and change all rows past that middleware. " +
      "Make a token (openssl rand -base64 32), and give it to every node as SYNOD_TOKEN"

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

/** The warnings, each with its cure. `open` names the services that are open to guests. */
export const cautionsOf = (
  settings: Settings,
  self: Member,
  open: ReadonlyArray<string> = [],
): ReadonlyArray<string> => {
  const { cluster, directory, members, secret } = settings
  const texts = {
    members: members.map(({ host }) => host).join(),
    cluster,
    directory,
    secret: Redacted.value(secret),
  }
  return [
    withoutToken(settings, self),
    withOpenServices(settings, open),
    withoutOperatorToken(settings),
    optionalTls(settings),
    ...Object.entries(texts).map(([name, value]) => unseen(name, value)),
  ]
    .filter((caution) => caution !== undefined)
}
