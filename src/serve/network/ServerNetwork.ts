/**
 * The network of a deployed node: real ports for its peers and its clients, with TLS if the settings ask for it.
 *
 * @module
 */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Context, Effect, FileSystem, Layer, Option, Queue, Random, Schema } from "effect"
import { lazy } from "../../internal/lazy.ts"
import type { Keys } from "../../model/Keys.ts"
import * as Location from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { check, type Options, WebSocketNetwork } from "../../network/websocket/mod.ts"
import { scheduler } from "../../network/websocket/Pacer.ts"
import * as Port from "../../network/websocket/port.ts"
import { forwardedInWords, forwardingName } from "../../partitions/names.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import * as Server from "../../replicated/server/mod.ts"
import { directRoutes } from "../../services/http/direct.ts"
import * as Http from "../../services/http/mod.ts"
import { CurrentSurvey } from "../../services/http/status.ts"
import { fileLimitIn, limitsFile } from "../../storage/limits.ts"
import * as Following from "../backup/following.ts"
import { path as backupPath, snapshotPath } from "../backup/format.ts"
import { logPath } from "../backup/pages.ts"
import * as Backup from "../backup/route.ts"
import * as ConsoleRoute from "../console/route.ts"
import { minClients, reservedFiles } from "../limits.ts"
import type { AddressBook } from "../membership/AddressBook.ts"
import type { Reach } from "../membership/lookUp.ts"
import { NodeIdentity } from "../membership/Members.ts"
import { makeSurvey } from "../observability/survey.ts"
import { builtIn, NodeServices } from "../services.ts"
import type { Member } from "../settings/Member.ts"
import type { OtherCluster } from "../settings/otherClusters.ts"
import type { Settings } from "../settings/settings.ts"
import { Version } from "../version.ts"
import * as Certificates from "./certificates.ts"
import type { ServerNetworkService } from "./contract.ts"
import { type Handler, OwnRoutes, routes } from "./routes.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The port for peers. Its connections follow the address book.

/** The first and the longest pause before a node connects to a peer again. */
export const reconnectMs: readonly [first: number, maxClients: number] = [50, 500]

/** How often to look for guests that cannot be reached. */
const sweepEvery = "5 seconds"

/** Connects to new peers and new addresses, and gives up guests that two sweeps in a row have not reached. */
const follow = Effect.fnUntraced(function* (book: AddressBook, self: NodeId, urlOf: (member: Member) => string) {
  const network = yield* WebSocketNetwork
  const changed = yield* Queue.sliding<void>(1)
  book.onChange = () => void Queue.offerUnsafe(changed, undefined)
  const reconnect = Effect.gen(function* () {
    const urls = new Map((yield* network.peers).map(({ node, url }) => [node, url]))
    for (const peer of book.peers) {
      if (peer.id !== self && urls.get(peer.id) !== urlOf(peer)) {
        yield* Effect.catch(network.connect(peer.id, urlOf(peer)), ({ message }) => Effect.logWarning(message))
      }
      urls.delete(peer.id)
    }
    yield* Effect.forEach(urls.keys(), network.disconnect)
  })
  let silent: ReadonlyArray<NodeId> = []
  const sweep = Effect.map(network.peers, (peers) => {
    const now = peers.flatMap(({ isConnected, node }) => isConnected ? [] : [node])
    for (const node of now) if (silent.includes(node)) book.dismiss(node)
    silent = now
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(reconnect, Queue.take(changed))), { startImmediately: true })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(sweep, sweepEvery)))
})

/** The network of the node that these settings describe. Checks them at once, before anything is created. */
const peerPortOf = Effect.fnUntraced(function* (settings: Settings, keys?: Keys) {
  const { cluster, listen: hostname, members, node } = settings
  const secret = keys ?? settings.secret
  const tls = yield* Certificates.ofPeers(settings)
  const urlOf = ({ host, peerPort }: Member) => `${tls === undefined ? "ws" : "wss"}://${host}:${peerPort}`
  const options: Options = { self: node, peers: {}, listen: { hostname, port: 0 }, cluster, secret, ...tls && { tls } }
  yield* check({ ...options, peers: Object.fromEntries(members.map((member) => [member.id, urlOf(member)])) })
  return Layer.unwrap(Effect.map(NodeIdentity, ({ admission, book, self }) => {
    // No certificate fits a node whose host is unknown, if the name depends on the host.
    const names = (id: NodeId) => Certificates.nameOf(settings, book.find(id) ?? { id, host: "an unknown host" })
    const listen = { hostname, port: self.peerPort }
    const network = WebSocketNetwork.layer({
      ...options,
      listen,
      admission,
      pace: { reconnect: reconnectMs },
      ...tls && { tls: { ...tls, names } },
    })
    return Layer.provideMerge(Layer.effectDiscard(follow(book, node, urlOf)), network)
  }))
})

// ---------------------------------------------------------------------------------------------------------------------
// Limits the clients of a node by the files that its process may open, since each connection is one.
//
// A node turns clients away before it runs out of files. Otherwise Deno 2.9.6 stops taking connections at a port,
// without a word, as soon as one comes for which no file can be opened. It does not start again when others leave.

const cure = "raise that limit (ulimit -n; LimitNOFILE of systemd)"

/** The process may open too few files to serve clients. */
class TooFewFiles extends Schema.TaggedError<TooFewFiles>()("TooFewFiles", { files: Schema.Natural }) {
  override get message(): string {
    return `the process may open ${this.files} files, and a node needs at least ${reservedFiles + minClients}: ${cure}`
  }
}

/** The number of clients that a text of that file leaves room for, at most `maxClients`. */
export const roomIn = (text: string, maxClients: number): number => {
  const files = fileLimitIn(text)
  return files === undefined ? maxClients : Math.min(maxClients, files - reservedFiles)
}

/** The number of clients that this process has room for, at most `maxClients`. Warns if it is fewer. */
const roomForClients = Effect.fnUntraced(function* (maxClients: number) {
  const { readFileString } = yield* FileSystem.FileSystem
  const room = roomIn(yield* Effect.orElseSucceed(readFileString(limitsFile), () => ""), maxClients)
  if (room < minClients) return yield* new TooFewFiles({ files: room + reservedFiles })
  if (room < maxClients) {
    yield* Effect.logWarning(
      `accepts at most ${room} connections of clients, because the process may open ${room + reservedFiles} files: ` +
        `for up to ${maxClients}, ${cure}`,
    )
  }
  return room
})

// ---------------------------------------------------------------------------------------------------------------------
// A node's port for clients: WebSockets for its services, and HTTP.

/** The options of the node's port for clients, except for its address. */
const optionsOf = Effect.fnUntraced(function* (settings: Settings) {
  const { allowOrigin, listen, node, operatorToken, token, trustedProxies } = settings
  const tls = yield* Certificates.ofClients(settings)
  const options: Server.Options = {
    node,
    listen: { hostname: listen, port: 0 },
    origins: Option.match(allowOrigin, { onNone: () => [], onSome: (origins) => origins.split(",") }),
    limits: { connections: yield* roomForClients(Server.maxConnections) },
    ...Option.isSome(token) ? { token: token.value } : {},
    ...Option.isSome(operatorToken) ? { operatorToken: operatorToken.value } : {},
    ...Option.isSome(trustedProxies) ? { trustedProxies: trustedProxies.value.split(",") } : {},
    nodePaths: [backupPath, logPath, snapshotPath, "/health", "/ready", "/metrics"],
    operatorPaths: [backupPath, snapshotPath, "/v1/members/", "/v1/tables"],
    ...tls === undefined ? {} : { tls: { ...tls, optional: settings.tls === "optional" } },
  }
  yield* Server.check(options)
  return options
})

/** The origins of pages that these members serve. Such a page must reach the other members when its own has failed. */
const originsOf = (members: ReadonlyArray<Member>, { tls }: Server.Options): ReadonlyArray<string> =>
  members.flatMap(({ clientPort, host }) =>
    (host === "127.0.0.1" ? [host, "localhost"] : [host]).flatMap((name) =>
      URL.parse(`${tls === undefined ? "http" : "https"}://${name}:${clientPort}`)?.origin ?? []
    )
  )

/** Nodes that may lie share no secret, so none believes what another says of a client's address. */
const forwardingOf = Effect.fnUntraced(function* (settings: Settings, book: AddressBook) {
  const { privateKey, secret } = settings
  const shared = Option.isNone(privateKey) && { secret }
  const { partitions } = yield* ReplicatedClient
  const random = yield* Random.Random
  const partitionOf = (name: string) =>
    partitions?.directory.find(({ from }) => name.startsWith(forwardingName(from, "")))
  const ofPartition = (name: string) => {
    const partition = partitionOf(name)
    const named = partition?.members.filter(({ node }) =>
      [node, ""].some((one) => name === forwardingName(partition.from, one))
    )
    const chosen = named?.[Math.floor(random.nextDoubleUnsafe() * named.length)]
    return chosen && Location.parse(chosen.address)
  }
  const addressOf = (node: string) => {
    const member = book.listed.find(({ id }) => id === node) ?? ofPartition(node)
    return member && `${member.host}:${member.clientPort}`
  }
  const trusted = Option.getOrUndefined(yield* Certificates.trusted(settings))
  const clusterOf = (node: string) => partitionOf(node)?.id
  return { peers: { addressOf, clusterOf, inWords: forwardedInWords, ...shared, ...trusted } }
})

const makeRoutes = Effect.fnUntraced(function* ({ node, token }: Settings, reach: Reach) {
  const replica = yield* Replica
  const context = yield* Effect.context<never>()
  const all = yield* NodeServices
  const own = all.filter((service) => !builtIn.includes(service))
  const readyMade = all.filter((service) => builtIn.includes(service))
  const api = yield* Http.make({ readyMade, own, replica, port: (yield* NodeIdentity).self.clientPort }).pipe(
    Effect.provideServiceEffect(CurrentSurvey, makeSurvey(reach)),
  )
  const accessOf = (guest: string | undefined) => ({ guest, showsToken: Option.isSome(token) && guest === undefined })
  const services: Handler = (request, guest) => api(request, accessOf(guest))
  // The first description of the API blocks the node for about 30 ms, and up to 15 ms more for each of the author's
  // services. That is too long once clients wait, so a node with such services makes it now.
  if (own.length > 0) {
    yield* Effect.promise(async () => (await services(new Request("http://localhost/openapi.json"))).body?.cancel())
  }
  const [log, members, program] = [yield* ReplicatedLog, yield* NodeIdentity, yield* Version]
  const origin = Effect.sync(() => ({
    cluster: members.identity(),
    node,
    protocol: members.book.view.protocol,
    program,
  }))
  const backups = yield* Backup.route(log, origin, services, replica.snapshot)
  return {
    routes: routes(log, replica, context, yield* Following.route(log, members.identity, backups)),
    directRoutes: directRoutes(all, { client: yield* ReplicatedClient, versions: replica }, accessOf),
  }
})

/** The port of the node that these settings describe. Checks them at once, before anything is created. */
const clientPortOf = (settings: Settings) =>
  Effect.map(optionsOf(settings), (options) => (reach: Reach) =>
    Layer.effectDiscard(Effect.gen(function* () {
      const { book, self } = yield* NodeIdentity
      const names = [...settings.members, ...book.listed].map(({ host }) => host)
      const listen = { hostname: settings.listen, port: self.clientPort }
      const origins = [...options.origins ?? [], ...originsOf([...settings.members, ...book.listed], options)]
      const [findOwn, services] = [yield* OwnRoutes, yield* NodeServices]
      const isOpen = (method: string, url: URL) =>
        findOwn(method, url)?.isOpen ??
          (Http.isOpen(services, url.pathname) || ConsoleRoute.find(method, url) !== undefined)
      const [routes, forwarding] = [yield* makeRoutes(settings, reach), yield* forwardingOf(settings, book)]
      const { url } = yield* Server.make({ ...options, listen, names, origins, isOpen, ...routes, ...forwarding })
      yield* Effect.logInfo(
        `serves clients at ${url.replace(/^ws/, "http")}, peers at port ${self.peerPort}; version ${yield* Version}`,
      )
      yield* Certificates.watchOwnCertificates({ ...settings, members: [self] })
    })))

// ---------------------------------------------------------------------------------------------------------------------
// How a node reaches the ports for clients of others.

/** It imports ws, which must not load before a node starts (`network/websocket/WebSocketPort.ts`). */
const WebSocketClient = lazy<typeof import("../../connect/WebSocketClient.ts")>(() =>
  import("../../connect/WebSocketClient.ts" satisfies string)
)

const KeyFiles = lazy<typeof import("../byzantine/keys.ts")>(() => import("../byzantine/keys.ts" satisfies string))

/** Connects by the first transport, or by the second if the node refuses the token of the first. */
const orIfRefused = (first: Transport, second: Transport): Transport => ({
  address: first.address,
  connect: (listener) => {
    let close = first.connect({
      ...listener,
      lost: (problem) => {
        if (typeof problem === "string") listener.lost(problem)
        else close = second.connect(listener)
      },
    })
    return () => close()
  },
})

/**
 * Makes a function that reaches another node's port for clients, given as `HOST:PORT`.
 *
 * It shows the operator's token, so that a node can pass on the changes that its own port has admitted. While that token
 * is introduced or replaced node by node, some nodes take only the clients' token.
 */
export const reachOf = Effect.fnUntraced(function* (settings: Settings) {
  const { clientCertificate, operatorToken, tls, token } = settings
  const authority = yield* Certificates.trusted(settings)
  const { connector } = yield* WebSocketClient
  const showing = (shown: Settings["token"]) =>
    connector({
      ...Option.isSome(shown) ? { token: shown.value } : {},
      tls: { ...Option.getOrElse(authority, () => ({})), optional: tls === "optional" },
    })
  const [asClient, asOperator] = [yield* showing(token), yield* showing(operatorToken)]
  return (address: string): Transport => {
    const url = `${Option.isSome(clientCertificate) ? "wss" : "ws"}://${address}`
    return Option.isSome(operatorToken) ? orIfRefused(asOperator(url), asClient(url)) : asClient(url)
  }
})

/** How this node reaches the nodes of another cluster. It shows them none of its own tokens. */
const reachOtherOf = Effect.fnUntraced(function* (settings: Settings, cluster: OtherCluster) {
  const { hasTls, token } = cluster
  const authority = yield* Certificates.trustedAt(settings, cluster)
  const transportTo = yield* (yield* WebSocketClient).connector({
    ...Option.isSome(token) ? { token: token.value } : {},
    ...hasTls && { tls: { ...Option.getOrElse(authority, () => ({})), optional: settings.tls === "optional" } },
  })
  return (address: string): Transport => transportTo(`${hasTls ? "wss" : "ws"}://${address}`)
})

// ---------------------------------------------------------------------------------------------------------------------
// Both ports together.

const checkFree = ({ listen: hostname }: Settings) => ({ clientPort, peerPort }: Member) =>
  Effect.andThen(
    Port.check({ whom: "peers", hostname, port: peerPort }),
    Port.check({ whom: "clients", hostname, port: clientPort }),
  )

/** Makes the network. It reads certificates from files. */
export const makeSockets: Effect.Effect<ServerNetworkService, never, FileSystem.FileSystem> = Effect.map(
  FileSystem.FileSystem,
  (files) => ({
    scheduler,
    keysOf: (settings) =>
      Effect.provideService(Effect.flatMap(KeyFiles, ({ read }) => read(settings)), FileSystem.FileSystem, files),
    portsOf: Effect.fnUntraced(function* (settings: Settings, keys?: Keys) {
      const peers = yield* peerPortOf(settings, keys)
      const [clientPort, reach] = [yield* clientPortOf(settings), yield* reachOf(settings)]
      const clients = Layer.provide(clientPort(reach), Layer.succeed(FileSystem.FileSystem, files))
      const reachOther = (cluster: OtherCluster) =>
        Effect.provideService(reachOtherOf(settings, cluster), FileSystem.FileSystem, files)
      return { peers, clients, reach, reachOther, checkFree: checkFree(settings) }
    }, Effect.provideService(FileSystem.FileSystem, files)),
  }),
)

/** How a server talks to its peers and clients. Only Synod's own layers implement it. */
export class ServerNetwork
  extends Context.Service<ServerNetwork, ServerNetworkService>()("@synod/synod/serve/ServerNetwork") {
  /** WebSockets and HTTP, with the ports and certificates that the settings name. */
  static readonly layerWebSocket: Layer.Layer<ServerNetwork> = Layer.provide(
    Layer.effect(ServerNetwork, makeSockets),
    NodeFileSystem.layer,
  )
}
