/**
 * The network of nodes that run as separate processes. Each pair of nodes has two WebSockets, one per direction.
 *
 * @module
 */
import { randomUUID } from "node:crypto"
import { Cause, Clock, Context, Effect, FiberMap, FiberSet, Layer, Metric, type Scope } from "effect"
import { bindMetric } from "../../internal/bindMetric.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import { type Envelope, Network, type NetworkService, NodeIdTaken } from "../Network.ts"
import { Closed, isRefusal, refusals } from "./Closed.ts"
import type { Connection } from "./Connection.ts"
import { dial, identify } from "./dial.ts"
import * as Handshake from "./Handshake.ts"
import * as Heartbeat from "./Heartbeat.ts"
import { listen } from "./listener.ts"
import * as metrics from "./metrics.ts"
import { Peer, type PeerContext } from "./Peer.ts"
import type { ListenFailed } from "./port.ts"
import { rateLimiter } from "./rateLimiter.ts"
import { type Admission, checkUrl, type InvalidNetwork, type Options, resolveOptions } from "./settings.ts"
import * as ThrottledWarnings from "./throttledWarnings.ts"
import * as Wire from "./Wire.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Incoming connections.

/** A process: the random text that identifies it, and the address from which it connects. */
interface Process {
  readonly life: string
  readonly address: string
}

/** What all connections of a node share. */
interface Shared extends PeerContext {
  readonly clock: Clock.Clock
}

const malformed = new Closed({
  end: "Malformed",
  problem: "the frame is not a JSON array of [from role, from instance, to role, to instance, message]",
})

/**
 * The accepting side waits so many times as long for a silent peer. Only the connecting side can replace a connection, so an early
 * end gains nothing. And a peer that has run a long handler can then send its result at once.
 */
const patience = 10

/**
 * Passes the peer's datagrams to `deliver` until the connection ends. It ends when the peer closes it, sends something
 * that is not a frame, sends frames too fast, or falls silent. Fails with that reason.
 */
const receive = (
  connection: Connection,
  peer: NodeId,
  { clock, context, settings, timers }: Shared,
  deliver: (envelope: Envelope) => void,
): Effect.Effect<never, Closed> =>
  Effect.suspend(() => {
    const countFrames = bindMetric(metrics.frames(peer, "in"), context)
    const countBytes = bindMetric(metrics.bytes(peer, "in"), context)
    const isWithinRate = rateLimiter(settings.framesPerSecond, () => monotonicMs(clock))
    const problem = `more than ${settings.framesPerSecond} frames within a second`
    const heartbeat = Heartbeat.start(timers, patience * settings.heartbeatMs, {
      // The connecting side pings, so this side hears from it without asking.
      beat: () => {},
      silence: () => connection.close(new Closed({ end: "Silent", problem: "nothing was heard for 30 heartbeats" })),
    })
    connection.listen({
      sign: () => {
        heartbeat.heard()
        if (!isWithinRate()) connection.close(new Closed({ end: "TooFast", problem }))
      },
      text: (text, size) => {
        countFrames(1)
        countBytes(size)
        const datagrams = Wire.decode(text)
        if (datagrams === undefined) return connection.close(malformed)
        for (const datagram of datagrams) deliver(Wire.open(datagram, peer, settings.self))
      },
    })
    return Effect.ensuring(connection.ended, Effect.sync(heartbeat.stop))
  })

/** How often the log repeats why a member is refused. */
const wrongMembersMs = 60_000

/** The peers that this node connects to. */
interface Outgoing {
  readonly peers: Map<NodeId, { readonly peer: Peer; readonly url: string }>
  readonly connect: (peer: NodeId, url: string) => Effect.Effect<void>
}

/** The connections that peers have opened to this node: the latest one of each. */
class Incoming {
  /** Receives the datagrams, while the node is attached. */
  deliver: ((envelope: Envelope) => void) | undefined
  private readonly connections = new Map<NodeId, Connection>()
  /** The last two processes of each peer. */
  private readonly processes = new Map<NodeId, readonly [current: Process, former: Process | undefined]>()
  private readonly shared: Shared
  private readonly outgoing: Outgoing

  constructor(shared: Shared, outgoing: Outgoing) {
    this.shared = shared
    this.outgoing = outgoing
  }

  attach(node: NodeId, deliver: (envelope: Envelope) => void): Effect.Effect<void, NodeIdTaken, Scope.Scope> {
    const { self } = this.shared.settings
    return Effect.acquireRelease(
      Effect.suspend(() => {
        if (node !== self) return Effect.die(new Error(`this is the network of node "${self}", not of "${node}"`))
        if (this.deliver !== undefined) return Effect.fail(new NodeIdTaken({ node }))
        this.deliver = deliver
        return Effect.void
      }),
      () => Effect.sync(() => this.deliver = undefined),
    )
  }

  /** Serves a connection, from the handshake to its end. */
  serve(local: Handshake.LocalNode, connection: Connection, from: string, isProved: () => void): Effect.Effect<void> {
    const { connections, outgoing, shared } = this
    return Effect.gen({ self: this }, function* () {
      const accepted = yield* Handshake.accept(local, (node) => this.admit(local, node, connection), connection)
      const { hasLaterDisk, life, peer, version } = accepted
      isProved()
      if (life !== undefined) this.noteProcess(peer, { life, address: from })
      // This node, too, may still be connected to the machine with the former disk.
      const known = outgoing.peers.get(peer)
      if (hasLaterDisk && known !== undefined) yield* outgoing.connect(peer, known.url)
      this.supersede(peer)
      connections.set(peer, connection)
      yield* Metric.update(metrics.connections(peer, "in"), 1)
      yield* Effect.logDebug(`peer ${peer} has connected (protocol version ${version})`)
      outgoing.peers.get(peer)?.peer.seen()
      const closed = yield* Effect.flip(receive(connection, peer, shared, this.handle))
      if (connections.get(peer) === connection) connections.delete(peer)
      this.refused(closed, `peer ${peer}`)
    }).pipe(Effect.catch((closed) =>
      Effect.sync(() => {
        connection.close(closed)
        this.refused(closed, from)
      })
    ))
  }

  supersede(peer: NodeId): void {
    this.connections.get(peer)?.close(new Closed({ end: "Superseded", problem: `"${peer}" has connected again` }))
  }

  /** Counts and logs the end of a connection, if the other side is at fault. */
  readonly refused = (closed: Closed, from: string): void => {
    const { context, warn } = this.shared
    if (!isRefusal(closed.end)) return
    metrics.refused(closed.end).updateUnsafe(1, context)
    const line = `closed the connection from ${from}: ${closed.problem}`
    // A refused member connects again every few seconds. It knows the secret, so the log names each problem of such
    // members.
    if (closed.end === "WrongMembers") warn(closed.problem, line, wrongMembersMs)
    else warn(closed.end, line)
  }

  /** Warns of two processes with one name. If the former connects again after another one has, both are running. */
  private noteProcess(peer: NodeId, process: Process): void {
    const [current, former] = this.processes.get(peer) ?? []
    if (current?.life === process.life) return
    this.processes.set(peer, [process, current])
    if (current === undefined || former?.life !== process.life) return
    const { warn } = this.shared
    const both = `${process.address} and ${current.address}`
    warn("SameName", `two running machines are named "${peer}", at ${both}: stop one, or give it another name`)
  }

  private admit({ admission, self }: Handshake.LocalNode, node: NodeId, connection: Connection) {
    const { outgoing: { peers }, shared: { settings } } = this
    if (node === self) {
      const problem = `two machines are named "${self}": give each node a name of its own`
      return new Closed({ end: "UnknownNode", problem })
    }
    // With `admission`, a node that is not a member learns the reason after it has proved that it knows the secret.
    if (peers.has(node) || admission !== undefined) return identify(node, connection, settings)
    return new Closed({ end: "UnknownNode", problem: `"${node}" is not a peer of this node: add it to the peers` })
  }

  /** Passes a datagram to the node. A defect there is not the peer's fault, and must not end the process. */
  private readonly handle = (envelope: Envelope): void => {
    try {
      this.deliver?.(envelope)
    } catch (defect) {
      const { context, settings: { self } } = this.shared
      Effect.runForkWith(context)(Effect.logError(`node ${self} failed to handle a datagram`, Cause.die(defect)))
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The network.

/** A peer, as this node sees it. */
export interface PeerStatus {
  readonly node: NodeId
  readonly url: string
  /** Whether a message to it can leave this node. Otherwise it is dropped. */
  readonly isConnected: boolean
}

/** A network of WebSockets, as one node sees it. */
export interface WebSocketNetworkService extends NetworkService {
  /** The URL where this node listens, with the actual port. */
  readonly url: string
  /** Connects to a new peer, or to the new address of a known one. From then on, that peer may connect too. */
  readonly connect: (peer: NodeId, url: string) => Effect.Effect<void, InvalidNetwork>
  /** Stops connecting to a peer, and drops messages to it. */
  readonly disconnect: (peer: NodeId) => Effect.Effect<void>
  /** The peers, in the order in which they were added. */
  readonly peers: Effect.Effect<ReadonlyArray<PeerStatus>>
}

/**
 * Listens, and keeps connecting to all peers until the scope closes. It returns before any connection is open.
 * `versions` are the versions of the protocol to use; by default, all that this code knows.
 */
export const make: (
  options: Options,
  versions?: Wire.Versions,
) => Effect.Effect<WebSocketNetworkService, InvalidNetwork | ListenFailed, Scope.Scope> = Effect.fnUntraced(
  function* (options, versions = Wire.versions) {
    const settings = yield* resolveOptions(options)
    const { cluster, secret, self } = settings
    const shared: Shared = {
      settings,
      context: yield* Effect.context<never>(),
      warn: yield* ThrottledWarnings.make,
      timers: yield* Timers,
      recorder: yield* Recorder,
      clock: yield* Clock.Clock,
      encoder: new Wire.Encoder(),
    }
    const peers: Outgoing["peers"] = new Map()
    const incoming = new Incoming(shared, { peers, connect: (node, url) => connect(node, url) })
    const given = options.admission
    const admission: Admission | undefined = given && {
      ...given,
      // The machine with the former disk may still be connected to this node.
      meet: (peer, told) =>
        Effect.tap(
          given.meet(peer, told),
          (hasLaterDisk) => Effect.sync(() => hasLaterDisk && incoming.supersede(peer)),
        ),
    }
    const local: Handshake.LocalNode = { self, cluster, secret, versions, admission, life: randomUUID() }

    for (const why of refusals) yield* Metric.update(metrics.refused(why), 0)
    const fork = yield* FiberSet.makeRuntime()
    const url = yield* listen(settings, {
      refused: incoming.refused,
      failed: (problem) => shared.warn("Port", `the port for peers has a problem: ${problem}`),
      opened: (connection, from, isProved) => fork(incoming.serve(local, connection, from, isProved)),
    })

    const dialling = yield* FiberMap.make<NodeId>()
    const connect: Outgoing["connect"] = (node, url) => {
      const peer = peers.get(node)?.peer ?? new Peer(node, shared)
      peers.set(node, { peer, url })
      return Effect.asVoid(FiberMap.run(dialling, node, dial(peer, url, local, settings)))
    }
    for (const [node, url] of settings.peers) yield* connect(node, url)

    return {
      url,
      connect: (node, url) => Effect.andThen(checkUrl(node, url, settings), connect(node, url)),
      disconnect: (node) => Effect.andThen(Effect.sync(() => peers.delete(node)), FiberMap.remove(dialling, node)),
      peers: Effect.sync(() =>
        Array.from(peers, ([node, { peer, url }]) => ({ node, url, isConnected: peer.isConnected }))
      ),
      send: (envelope) => {
        const { node } = envelope.to
        if (node === self) return incoming.deliver?.(envelope)
        const known = peers.get(node)
        if (known !== undefined) return known.peer.send(envelope)
        shared.recorder?.({ _tag: "Lost", ...envelope, why: "no such peer" })
      },
      flush: () => {
        for (const { peer } of peers.values()) peer.flush()
      },
      attach: (node, deliver) => incoming.attach(node, deliver),
    }
  },
)

/** This node's view of the network: its peers, where they are, and which of them are connected. */
export class WebSocketNetwork
  extends Context.Service<WebSocketNetwork, WebSocketNetworkService>()("@synod/synod/network/WebSocketNetwork") {
  /** The network of a node that runs as a process of its own. */
  static readonly layer = (
    options: Options,
  ): Layer.Layer<Network | WebSocketNetwork, InvalidNetwork | ListenFailed> =>
    Layer.effectContext(
      Effect.map(
        make(options),
        (network) => Context.make(Network, network).pipe(Context.add(WebSocketNetwork, network)),
      ),
    )
}
