/**
 * The network of a simulated node. As over WebSockets, it finds its peers in its address book, and talks to one only
 * after both have admitted each other. A connection ends with either process.
 *
 * @module
 */
import { Deferred, Effect, Fiber, FiberMap, FiberSet, Latch, Predicate, Queue, Schedule, type Scope } from "effect"
import * as Address from "../../model/Address.ts"
import type { Introduction } from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import type { Envelope, NetworkService } from "../../network/Network.ts"
import { backoff } from "../../network/websocket/dial.ts"
import type { Admission } from "../../network/websocket/settings.ts"
import type { AddressBook } from "../../serve/membership/AddressBook.ts"
import { reconnectMs } from "../../serve/network/ServerNetwork.ts"

/** The first half of a handshake. */
interface Hello {
  readonly cluster: string
  readonly from: NodeId
  readonly to: NodeId
  /** The machine that connects. */
  readonly machine: NodeId
  readonly introduction: Introduction
}

/** The second half. With a `problem`, the accepting side refuses the connection. */
interface Welcome {
  /** Absent if the `Hello` was meant for another node or cluster. */
  readonly introduction?: Introduction
  readonly problem?: string
}

/** Answers a `Hello` on the node that listens. Fails if that node stops first. */
type Accept = (hello: Hello) => Effect.Effect<Welcome, string>

/** The address of handshakes, in place of a role. */
const role = "Handshake"

/** As with TCP, a lost packet only delays a handshake. */
const retransmissions = Schedule.spaced("200 millis")

/** The port of one process. Its connections end with it. */
export class PeerPort {
  readonly machine: NodeId
  readonly accept: Accept
  readonly closed: Deferred.Deferred<never, string> = Deferred.makeUnsafe()
  readonly #network: NetworkService
  readonly #nextPacket: () => number
  readonly #awaited = new Map<unknown, Deferred.Deferred<void>>()

  /** `nextPacket` gives numbers that no other packet has. */
  constructor(machine: NodeId, network: NetworkService, nextPacket: () => number, accept: Accept) {
    this.machine = machine
    this.accept = accept
    this.#network = network
    this.#nextPacket = nextPacket
  }

  /** Sends a packet of a handshake over the simulated network. Returns once the other port has received it. */
  carry(_tag: "Hello" | "Welcome", to: PeerPort): Effect.Effect<void, string> {
    return Effect.suspend(() => {
      const [packet, arrived] = [this.#nextPacket(), Deferred.makeUnsafe<void>()]
      const ends = { from: Address.make(this.machine, role), to: Address.make(to.machine, role) }
      const send = Effect.try({ try: () => this.#network.send({ ...ends, message: { _tag, packet } }), catch: String })
      to.#awaited.set(packet, arrived)
      return Effect.raceFirst(Deferred.await(arrived), Effect.asVoid(Effect.repeat(send, retransmissions))).pipe(
        Effect.ensuring(Effect.sync(() => to.#awaited.delete(packet))),
      )
    })
  }

  /** Takes a datagram if it is a packet of a handshake. Returns whether it is one. */
  take({ message, to }: Envelope): boolean {
    if (to.role !== role) return false
    const arrived = Predicate.hasProperty(message, "packet") ? this.#awaited.get(message.packet) : undefined
    if (arrived !== undefined) Deferred.doneUnsafe(arrived, Effect.void)
    return true
  }
}

/** The open ports of all machines. */
export interface PortRegistry {
  /** The port that this host leads to; `undefined` if nothing listens there. */
  readonly portAt: (host: string) => PeerPort | undefined
  /** Lets others find a port until the scope closes. */
  readonly listen: (port: PeerPort) => Effect.Effect<void, never, Scope.Scope>
  readonly nextPacket: () => number
}

/** Whether both sides of a handshake have agreed. */
export type Outcome = "admitted" | "refused"

/** A node, and where it runs. */
export interface LocalNode {
  readonly node: NodeId
  readonly cluster: string
  readonly machine: NodeId
  /** A twin has no port of its own. It takes what the peers send over their connections to its node. Default: false. */
  readonly isTwin?: boolean
  readonly book: AddressBook
  readonly admission: Admission
  /** Hears how each handshake has ended that this node began with another machine, unless it broke off. */
  readonly onHandshake: (machine: NodeId, outcome: Outcome) => void
  /** Stops the node. */
  readonly onDefect: (defect: unknown) => Effect.Effect<void>
}

/** As over WebSockets. */
const [handshakeMs, sweepMs] = [5000, 5000]

/** The connections of one process. */
class Peers {
  /** The machine of each peer that this node may send to. */
  readonly outgoing = new Map<NodeId, NodeId>()
  /** The peer on each machine that this node has admitted. */
  readonly incoming = new Map<NodeId, NodeId>()
  /** Opens when a peer connects, which shows that it runs. */
  readonly #seen = new Map<NodeId, Latch.Latch>()
  readonly #local: LocalNode
  readonly #registry: PortRegistry

  constructor(local: LocalNode, registry: PortRegistry) {
    this.#local = local
    this.#registry = registry
  }

  readonly accept: Accept = Effect.fnUntraced(
    { self: this },
    function* ({ cluster, from, introduction, machine, to }: Hello) {
      const { admission, node } = this.#local
      if (cluster !== this.#local.cluster) return { problem: `node "${node}" belongs to another cluster` }
      if (to !== node) return { problem: `this is node "${node}", not "${to}"` }
      const refusal = yield* Effect.match(admission.meet(from, introduction), {
        onFailure: (problem) => ({ problem }),
        onSuccess: () => {
          this.incoming.set(machine, from)
          this.#seen.get(from)?.openUnsafe()
          return {}
        },
      })
      return { introduction: yield* admission.introduce(from), ...refusal }
    },
  )

  /** Connects to a peer again and again: soon at first, then less often, and at once when the peer connects. */
  readonly dial = Effect.fnUntraced({ self: this }, function* (own: PeerPort, peer: NodeId, host: string) {
    const seen = Latch.makeUnsafe()
    this.#seen.set(peer, seen)
    let pause = yield* Schedule.toStepWithSleep(backoff({ reconnectMs }))
    while (true) {
      seen.closeUnsafe()
      const port = this.#registry.portAt(host)
      const outcome = port && (yield* this.#shakeHands(own, peer, port))
      if (port !== undefined && outcome !== undefined) this.#local.onHandshake(port.machine, outcome)
      if (port !== undefined && outcome === "admitted") {
        this.outgoing.set(peer, port.machine)
        yield* Effect.ensuring(Effect.flip(Deferred.await(port.closed)), Effect.sync(() => this.outgoing.delete(peer)))
        pause = yield* Schedule.toStepWithSleep(backoff({ reconnectMs }))
      }
      yield* Effect.raceFirst(Effect.ignore(pause(undefined)), seen.await)
    }
  })

  /** Returns `undefined` if the handshake breaks off. */
  #shakeHands(own: PeerPort, peer: NodeId, port: PeerPort): Effect.Effect<Outcome | undefined> {
    const { admission, cluster, machine, node } = this.#local
    const exchange = Effect.gen(function* () {
      const hello = { cluster, from: node, to: peer, machine, introduction: yield* admission.introduce(peer) }
      yield* own.carry("Hello", port)
      const welcome = yield* port.accept(hello)
      yield* port.carry("Welcome", own)
      return welcome
    })
    return Effect.gen(function* () {
      const { introduction, problem } = yield* Effect.timeout(
        Effect.raceFirst(exchange, Deferred.await(port.closed)),
        handshakeMs,
      )
      const admits = introduction !== undefined && (yield* Effect.isSuccess(admission.meet(peer, introduction)))
      if (yield* Deferred.isDone(port.closed)) return undefined
      return admits && problem === undefined ? "admitted" : "refused"
    }).pipe(Effect.orElseSucceed(() => undefined))
  }
}

/** Dials new peers and new addresses, and gives up guests that two sweeps in a row have not reached. */
const follow = Effect.fnUntraced(function* (peers: Peers, port: PeerPort, { book, node, onDefect }: LocalNode) {
  const dialling = yield* FiberMap.make<NodeId>()
  const changed = yield* Queue.sliding<void>(1)
  book.onChange = () => void Queue.offerUnsafe(changed, undefined)
  let hosts = new Map<NodeId, string>()
  const reconnect = Effect.gen(function* () {
    const before = hosts
    hosts = new Map(book.peers.flatMap(({ host, id }) => id === node ? [] : [[id, host]]))
    for (const [peer, host] of before) if (hosts.get(peer) !== host) yield* FiberMap.remove(dialling, peer)
    for (const [peer, host] of hosts) {
      if (before.get(peer) === host) continue
      yield* FiberMap.run(dialling, peer, Effect.catchDefect(peers.dial(port, peer, host), onDefect))
    }
  })
  let silent: ReadonlyArray<NodeId> = []
  const sweep = Effect.sync(() => {
    const now = [...hosts.keys()].filter((peer) => !peers.outgoing.has(peer))
    for (const peer of now) if (silent.includes(peer)) book.dismiss(peer)
    silent = now
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(reconnect, Queue.take(changed))))
  yield* Effect.forkScoped(Effect.forever(Effect.delay(sweep, sweepMs)))
})

/** Makes a node's network on top of `wire`, the network between machines. */
export const make: (
  local: LocalNode,
  wire: NetworkService,
  registry: PortRegistry,
) => Effect.Effect<NetworkService, never, Scope.Scope> = Effect.fnUntraced(function* (local, wire, registry) {
  const { isTwin = false, machine, node, onDefect } = local
  const recorder = yield* Recorder
  const peers = new Peers(local, registry)
  const fork = yield* FiberSet.makeRuntime()
  // It runs on this node, so a paused node does not answer.
  const accept = (hello: Hello) =>
    Effect.suspend(() =>
      Fiber.await(fork(Effect.tapDefect(Effect.andThen(Effect.yieldNow, peers.accept(hello)), onDefect)))
    )
      .pipe(Effect.flatMap(Effect.catchCause((cause) => Effect.fail(String(cause)))))
  const port = new PeerPort(machine, wire, registry.nextPacket, accept)
  let deliver: ((envelope: Envelope) => void) | undefined
  yield* Effect.orDie(wire.attach(machine, (envelope) => {
    if (port.take(envelope)) return
    const peer = isTwin ? envelope.from.node : peers.incoming.get(envelope.from.node)
    if (peer === undefined) recorder?.({ _tag: "Lost", ...envelope, why: "not connected" })
    else deliver?.(between(peer, node, envelope))
  }))
  if (!isTwin) yield* registry.listen(port)
  yield* Effect.addFinalizer(() => Deferred.fail(port.closed, "the connection broke"))
  yield* follow(peers, port, local)
  return {
    send: (envelope) => {
      const to = peers.outgoing.get(envelope.to.node)
      if (to === undefined) recorder?.({ _tag: "Lost", ...envelope, why: "not connected" })
      else wire.send(between(machine, to, envelope))
    },
    attach: (_, given) =>
      Effect.asVoid(
        Effect.acquireRelease(Effect.sync(() => deliver = given), () => Effect.sync(() => deliver = undefined)),
      ),
  }
})

/** Readdresses a datagram. Most machines have the name of their node, so most datagrams stay as they are. */
const between = (from: NodeId, to: NodeId, envelope: Envelope): Envelope =>
  envelope.from.node === from && envelope.to.node === to
    ? envelope
    : { ...envelope, from: { ...envelope.from, node: from }, to: { ...envelope.to, node: to } }
