/**
 * The port at which a simulated node listens for its peers.
 *
 * @module
 */
import { Deferred, Effect, Predicate, Schedule } from "effect"
import * as Address from "../../model/Address.ts"
import type { Introduction } from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Envelope, NetworkService } from "../../network/Network.ts"

/** The first half of a handshake. */
export interface Hello {
  readonly cluster: string
  readonly from: NodeId
  readonly to: NodeId
  /** The machine that connects. */
  readonly machine: NodeId
  readonly introduction: Introduction
}

/** The second half. With a `problem`, the accepting side refuses the connection. */
export interface Welcome {
  /** Absent if the `Hello` was meant for another node or cluster. */
  readonly introduction?: Introduction
  readonly problem?: string
}

/** Answers a `Hello` on the node that listens. Fails if that node stops first. */
export type Accept = (hello: Hello) => Effect.Effect<Welcome, string>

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
