/**
 * Puts together a node with a Byzantine protocol. Its members are fixed. It has none of the parts of `../node.ts` that
 * believe a single peer: views, news of members, and the comparison of sizes, versions and digests.
 *
 * @module
 */
import { Clock, Context, Deferred, Duration, Effect, Layer, Option, Redacted, type Scope } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Keyring } from "../../model/Keys.ts"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import type { Admission } from "../../network/websocket/mod.ts"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import type { CommandCheck } from "../../protocols/ReplicatedLog.ts"
import { InternalRequest } from "../../replicated/client/PendingRequest.ts"
import * as QuorumClient from "../../replicated/client/quorum/QuorumClient.ts"
import { Link, type LinkUser } from "../../replicated/client/Link.ts"
import * as Transport from "../../replicated/client/Transport.ts"
import { isTraced, propsOf } from "../../replicated/machine/service/annotations.ts"
import { watchOf } from "../../replicated/machine/service/Middleware.ts"
import type * as Service from "../../replicated/machine/service/Service.ts"
import { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import { trustsOneNode } from "../../replicated/replica/byzantine/Bundles.ts"
import * as ByzantineReplica from "../../replicated/replica/byzantine/ByzantineReplica.ts"
import type { Signatories } from "../../replicated/wire/Signatories.ts"
import { SqliteDisk } from "../../storage/sqlite/serve.ts"
import { makeDeferredClient } from "../Application.ts"
import { MaxMemoryBytes } from "../limits.ts"
import { basicOptionsOf } from "../log.ts"
import { AddressBook } from "../membership/AddressBook.ts"
import { Refusals } from "../membership/admission.ts"
import * as Fixed from "../membership/fixed.ts"
import type { Reach } from "../membership/lookUp.ts"
import { checkDisk, NodeIdentity, type NodeIdentityService } from "../membership/Members.ts"
import * as MembershipRecord from "../membership/MembershipRecord.ts"
import type { OwnKeys } from "../network/contract.ts"
import { OwnRoutes } from "../network/routes.ts"
import { ServerNetwork } from "../network/ServerNetwork.ts"
import { diskOf, type Options, routesOf } from "../node.ts"
import { ServerDisk } from "../ServerDisk.ts"
import { NodeServices } from "../services.ts"
import { InvalidSetting, selfOf } from "../settings/load.ts"
import { contactOf } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"
import { buildOf } from "../build.ts"
import { Version } from "../version.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Refuses the settings and the features that would rest on the word of one node.

function* problemsWith(settings: Settings, protocol: LogProtocol): Generator<Fixed.Problem> {
  if (settings.join.length > 0) yield ["join", `${trustsOneNode("joining")}: list all nodes in "members"`]
  if (settings.serves === "views") yield ["serves", trustsOneNode("a cluster that asks this one for its views")]
  for (const setting of ["clusters", "clusterTokens", "clusterAuthorities"] as const) {
    if (Option.isSome<unknown>(settings[setting])) {
      yield [setting, `${protocol.name} has no transactions: remove the setting`]
    }
  }
  if (Option.isSome(settings.lease)) yield ["lease", `${trustsOneNode("a read under a lease")}: remove the setting`]
  if (Option.isSome(settings.operatorToken)) {
    const problem =
      "it guards backups and changes of the members, which this cluster refuses, and every node could use it"
    yield ["operatorToken", `${problem}: remove the setting`]
  }
  if (Redacted.value(settings.secret) !== "") {
    yield [
      "secret",
      `under ${protocol.name}, each node has a key of its own in place of a shared secret: remove the setting, ` +
      'and set "privateKey" and "publicKeys" to the files from synod keys',
    ]
  }
}

const problemWithService = (service: Service.Any): string | undefined => {
  const rpcs = [...Array.from(service.rpcs.requests.values(), propsOf), watchOf(service)]
  if (service.migrations?.[0] !== undefined) {
    return `${trustsOneNode("a migration runs at the leader. Its result")}: let the Schema decode the old form too`
  }
  if (service.open === true || rpcs.some(({ middlewares }) => middlewares.size > 0)) {
    return `${trustsOneNode("middleware runs at one node, before the log. Its verdict")}: check callers in the handlers`
  }
  return rpcs.some((rpc) => isTraced(rpc, "server"))
    ? "no single node serves a call, so none can record a span for it: trace it at the client only"
    : undefined
}

/** Why such a node cannot run these services and singletons; `undefined` if it can. */
export const problemWithProgram = (
  services: ReadonlyArray<Service.Any>,
  singletons: object = {},
): string | undefined => {
  for (const name of Object.keys(singletons)) {
    return `${trustsOneNode(`the singleton "${name}"`)}: run the work in a client that wins an election`
  }
  for (const service of services) {
    const problem = problemWithService(service)
    if (problem !== undefined) return `service "${service.name}": ${problem}`
  }
}

/** Checks what a node is to run with this protocol. */
const checkSupported = Effect.fnUntraced(
  function* ({ services, settings, singletons }: Options, protocol: LogProtocol) {
    for (const [setting, problem] of [...problemsWith(settings, protocol), ...Fixed.problemsWith(settings, protocol)]) {
      return yield* new InvalidSetting({ setting, problem })
    }
    const problem = problemWithProgram(services, singletons)
    if (problem !== undefined) return yield* Effect.fail(new Error(problem))
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// Carries a node's relays to the ports for clients of the others.

const ignore = () => {}

/** Sends the latest relay to one node, and connects for that if necessary. */
class RelaySender {
  readonly link: Link
  private latest: InternalRequest | undefined
  private readonly asker: LinkUser

  constructor(link: Link) {
    this.link = link
    this.asker = { opened: () => this.flush(), slow: ignore, silent: ignore, lost: ignore, take: ignore, retry: ignore }
    link.addUser(this.asker)
  }

  send(question: InternalRequest): void {
    this.latest?.end()
    this.latest = question
    if (this.link.isOpen) this.flush()
    else this.link.open()
  }

  private flush(): void {
    if (this.latest !== undefined) this.link.ask(this.latest, this.asker)
  }
}

/** Makes a function that sends relays, until the scope closes. */
const makeRelays: (
  transports: ReadonlyMap<NodeId, Transport.Transport>,
) => Effect.Effect<ByzantineReplica.Options["relay"], never, Scope.Scope> = Effect.fnUntraced(function* (transports) {
  const { after } = yield* Timers
  const senders = new Map(Array.from(transports, ([node, to]) => [node, new RelaySender(new Link(to, after))]))
  yield* Effect.addFinalizer(() => Effect.sync(() => senders.forEach(({ link }) => link.close())))
  return (to, relay) => senders.get(to)?.send(new InternalRequest((id) => ({ ...relay, id }), ignore))
})

// ---------------------------------------------------------------------------------------------------------------------
// The identity of a node whose peers may lie. Its keys say who the members are, so nothing that a peer says of itself
// or of this node changes anything.

/** Binds the disk to the protocol and the keys, or checks that it is bound to them. */
const recordOf = Effect.fnUntraced(function* (settings: Settings, { id, nodes }: Signatories) {
  const { directory, protocol } = settings
  const [disk, { newId }] = [yield* SqliteDisk, yield* ServerDisk]
  yield* checkDisk(settings, disk)
  const recorded = (yield* Fixed.recordOn(disk, settings)) ??
    { ...Membership.make(nodes, yield* newId), cluster: { id, ancestors: [] }, protocol }
  if (recorded.cluster?.id !== id) {
    const problem =
      `the disk in "${directory}" belongs to a cluster with other keys, and keys cannot change: name the ` +
      "file with which the node first started. For a new cluster, name another directory"
    return yield* new InvalidSetting({ setting: "publicKeys", problem })
  }
  if (yield* disk.isReplaced) {
    yield* Effect.logWarning(
      "this node has lost its disk, and may contradict its earlier votes: count it as faulty until it has caught up",
    )
    yield* disk.markWhole
  }
  return yield* MembershipRecord.begin(disk, recorded, yield* newId)
})

/** Makes the node's identity. Also returns the reasons why it does not talk to some peers. */
const makeIdentity = Effect.fnUntraced(function* (settings: Settings, signatories: Signatories) {
  const { cluster: name, members, protocol } = settings
  const [clock, version] = [yield* Clock.Clock, yield* Version]
  const record = yield* recordOf(settings, signatories)
  const refusals = new Refusals(() => monotonicMs(clock))
  const admission: Admission = {
    introduce: () =>
      Effect.succeed({ members: signatories.nodes, disk: record.current().disk, past: "run", yours: null, protocol }),
    meet: (peer, told) =>
      Effect.suspend(() => {
        refusals.forget(peer)
        if (told?.protocol === protocol) return Effect.succeed(false)
        const problem = `${peer} does not run ${protocol}: give all nodes the same "protocol"`
        refusals.note(peer, problem)
        return Effect.fail(problem)
      }),
    rejected: (peer, problem) => refusals.note(peer, problem),
  }
  const identity: NodeIdentityService = {
    self: yield* selfOf(settings),
    book: new AddressBook(View.first(members.map(contactOf), protocol), members),
    identity: () => ({ name, id: signatories.id, ancestors: [] }),
    admission,
    conflict: record.failure,
    noteViolation: (problem) =>
      record.modify((current) => ({ ...current, violation: { problem, version: buildOf(version) } })),
  }
  return { identity, warnings: Effect.sync(() => refusals.among(() => true)) }
})

// ---------------------------------------------------------------------------------------------------------------------
// The layers of the node.

/** The ports for clients of the other nodes. */
const othersOf = ({ members, node }: Settings, reach: Reach) =>
  new Map(members.flatMap(({ clientPort, host, id }) => id === node ? [] : [[id, reach(`${host}:${clientPort}`)]]))

/** The node's own client, for callers by HTTP. They trust this node, but it trusts no other. */
const clientOf = (settings: Settings, keys: OwnKeys, reach: Reach) =>
  Layer.effect(
    ReplicatedClient,
    Effect.gen(function* () {
      const replica = yield* Replica
      const { address, connect } = Transport.memory(settings.node, replica)
      const own: Transport.Transport = {
        address,
        connect: (listener) =>
          connect({ ...listener, opened: (node, send) => listener.opened(node, send, replica.identity?.()) }),
      }
      const transports = [own, ...othersOf(settings, reach).values()]
      return yield* QuorumClient.make(transports, keys.signatories, yield* keys.newClient, { isFirstNearest: true })
    }),
  )

/** The log, and the replica on it. The log votes for nothing until the replica can check it. */
const replicaOf = (
  { services, settings, spans }: Options,
  protocol: LogProtocol,
  keys: OwnKeys,
  reach: Reach,
  warnings: Effect.Effect<ReadonlyArray<string>>,
) =>
  Layer.unwrap(Effect.gen(function* () {
    const { sizeBytes } = yield* SqliteDisk
    const check = yield* Deferred.make<CommandCheck>()
    const log = protocol.layer({
      ...basicOptionsOf(settings, keys.signatories.nodes),
      spans,
      checkCommand: (command) => Effect.flatMap(Deferred.await(check), (checkCommand) => checkCommand(command)),
    })
    const replica = Effect.gen(function* () {
      const made = yield* ByzantineReplica.make({
        id: settings.node,
        cluster: settings.cluster,
        services,
        keys,
        quota: settings.quota,
        compactAfterLength: settings.snapshotBytes,
        primaryTimeoutMs: 2 * Duration.toMillis(settings.electionTimeoutMax),
        relay: yield* makeRelays(othersOf(settings, reach)),
        mostBytes: yield* MaxMemoryBytes,
        diskBytes: Effect.orElseSucceed(sizeBytes, () => 0),
        diskFormat: (yield* ServerDisk).format,
        results: yield* (yield* ServerDisk).results(settings),
        version: yield* Version,
        warnings,
      })
      yield* Deferred.succeed(check, made.checkCommand)
      return made
    })
    const keyring = Layer.succeed(Keyring, (node) => node === keys.node ? keys : undefined)
    return Layer.provideMerge(Layer.effect(Replica, replica), Layer.provide(log, keyring))
  }))

/** Starts a node. All settings are checked before the disk is created, because a disk is new only once. */
export const layer = (options: Options, protocol: LogProtocol) =>
  Layer.unwrap(Effect.gen(function* () {
    const { services, settings } = options
    yield* checkSupported(options, protocol)
    const { keysOf, portsOf } = yield* ServerNetwork
    const keys = yield* keysOf(settings)
    yield* protocol.check(basicOptionsOf(settings, keys.signatories.nodes))
    const ports = yield* portsOf(settings, keys)
    const deferred = yield* makeDeferredClient
    const own = yield* routesOf(options, deferred)
    const node = Effect.map(makeIdentity(settings, keys.signatories), ({ identity, warnings }) =>
      ports.clients.pipe(
        Layer.provide(Layer.succeedContext(Context.add(Context.make(OwnRoutes, own), NodeServices, services))),
        Layer.provide(deferred.connect),
        Layer.provideMerge(clientOf(settings, keys, ports.reach)),
        Layer.provideMerge(replicaOf(options, protocol, keys, ports.reach, warnings)),
        Layer.provide(ports.peers),
        Layer.provideMerge(Layer.succeed(NodeIdentity, identity)),
      ))
    return Layer.provide(Layer.unwrap(node), yield* diskOf(settings, ports))
  }))
