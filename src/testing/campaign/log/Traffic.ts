/**
 * Checks that the traffic between nodes calms down once faults have ended. It compares what they send each other with
 * what they had to learn.
 *
 * @module
 */
import { Effect, Number, Predicate, Schema } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { Offer } from "../../../model/RowStore.ts"
import * as Signed from "../../../model/Signed.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import type { NetworkService } from "../../../network/Network.ts"
import { Decided, Snapshotted } from "../../../protocols/log/events.ts"
import { is } from "../../../role/Message.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import { isEmpty, type Watcher } from "../watchedCluster.ts"
import { electionTimeoutMs } from "./config.ts"

/** A message counts as data beyond this length. Heartbeats, votes and confirmations of reads are shorter. */
const envelopeBytes = 256

/** Signed statements are votes, however many of them a message passes on. They do not count as data. */
const withoutProofs = (_field: string, value: unknown): unknown => Signed.is(value) ? null : value

const isOffer = Schema.is(Offer)

/** The size of the checkpoint that a message offers, within any envelopes. */
const offeredIn = (message: unknown): number | undefined =>
  !Predicate.isObject(message)
    ? undefined
    : "offer" in message && isOffer(message.offer)
    ? message.offer.bytes
    : offeredIn(message.message)

/** How often data may be sent. An election reports and proposes entries again, and a new snapshot restarts a transfer. */
const maxRepeats = 4

/** The data that a node may send or get without learning from it. */
const slackBytes = 20_000

/**
 * An idle node may send this much per second, for heartbeats, their answers, and the ticks that end leases. In
 * some protocols each node pings all others.
 */
const idleBytesPerSecond = (nodes: number): number => Math.max(2500 * (nodes - 1), 10_000)

/** The traffic since the count began. Lengths of JSON stand for bytes. */
export class Traffic implements Watcher {
  #count: { all: number; data: number; learned: number } | undefined
  /** The first slot that each node does not know. A crash may set that back, since decisions are not synced. */
  readonly #ends = new Map<NodeId, number>()
  /** The nodes that have heard from no other since their start. What they report comes from their disks. */
  readonly #starting = new Set<NodeId>()
  /** The size of the checkpoint that each node was last offered. It learns those rows along with a snapshot's parts. */
  readonly #offered = new Map<NodeId, number>()
  /** The offers that are not installed yet. A transfer may still be under way when the traffic is judged. */
  readonly #awaited = new Map<NodeId, number>()

  /** Begins to count, from zero. */
  begin(): void {
    this.#count = { all: 0, data: 0, learned: 0 }
    this.#awaited.clear()
  }

  /** Wraps a network so that its datagrams are counted. */
  counted({ attach, send }: NetworkService): NetworkService {
    return {
      attach,
      send: (envelope) => {
        if (this.#count !== undefined) {
          this.#count.all += JSON.stringify(envelope.message).length
          this.#count.data += Math.max(0, JSON.stringify(envelope.message, withoutProofs).length - envelopeBytes)
        }
        send(envelope)
      },
    }
  }

  observe(traced: TraceEvent): void {
    if (traced._tag === "Started") this.#restart(traced.node)
    if (traced._tag === "Restarted") this.#restart(traced.self.node)
    if (traced._tag === "Received" && traced.from.node !== traced.to.node) this.#starting.delete(traced.to.node)
    if (traced._tag === "Sent") {
      const bytes = offeredIn(traced.message)
      if (bytes === undefined) return
      this.#offered.set(traced.to.node, bytes)
      this.#awaited.set(traced.to.node, bytes)
    }
    if (traced._tag !== "Emitted") return
    const { event, self: { node } } = traced
    if (is(Decided, event)) this.#learn(node, event.slot + 1, event.commands)
    if (!is(Snapshotted, event)) return
    this.#awaited.delete(node)
    this.#learn(node, event.end, event.parts, this.#offered.get(node))
  }

  loaded(node: NodeId, found: Contents): void {
    if (isEmpty(found)) this.#ends.delete(node)
  }

  /** The violation, if this many nodes have sent more data than catching up explains. */
  excessOfData(nodes: number): string | undefined {
    const { data, learned } = this.#counted()
    if (data <= this.#explainedBytes() + nodes * slackBytes) return undefined
    return `after the faults had ended, the nodes sent each other ${data} bytes of data to learn ${learned}`
  }

  /** The violation, if this many idle nodes have sent too much within this time. */
  excessWhileIdle(nodes: number, seconds: number): string | undefined {
    const { all } = this.#counted()
    if (all <= this.#explainedBytes() + nodes * seconds * idleBytesPerSecond(nodes)) return undefined
    return `without faults and without calls, the nodes sent each other ${all} bytes in ${seconds} seconds`
  }

  /** What the nodes may send for that which they have learned, or are still receiving. */
  #explainedBytes(): number {
    return maxRepeats * (this.#counted().learned + Number.sumAll(this.#awaited.values()))
  }

  #counted() {
    if (this.#count === undefined) throw new Error("the count of the traffic has not begun")
    return this.#count
  }

  #restart(node: NodeId): void {
    this.#ends.delete(node)
    this.#starting.add(node)
  }

  #learn(node: NodeId, end: number, data: unknown, rowBytes = 0): void {
    if (end <= (this.#ends.get(node) ?? 0)) return
    this.#ends.set(node, end)
    if (this.#count !== undefined && !this.#starting.has(node)) {
      this.#count.learned += JSON.stringify(data).length + rowBytes
    }
  }
}

/** How long the cluster may take to calm down after its last call, and how long its traffic is measured then. */
export interface Times {
  readonly calmMs: number
  readonly idleSeconds: number
}

/** The last proposals of a bare log end within an election timeout. */
const ofLogs: Times = { calmMs: electionTimeoutMs, idleSeconds: 1 }

/** Judges the traffic since its count began, and then that of the idle cluster. The load must have stopped. */
export const checkCalm = Effect.fnUntraced(
  function* (traffic: Traffic, nodes: number, stage: Stage, { calmMs, idleSeconds }: Times = ofLogs) {
    const { exceeded = (bound) => stage.violated(bound, "liveness") } = stage
    yield* Effect.sleep(calmMs)
    const ofData = traffic.excessOfData(nodes)
    traffic.begin()
    yield* Effect.sleep(idleSeconds * 1000)
    for (const excess of [ofData, traffic.excessWhileIdle(nodes, idleSeconds)]) {
      if (excess !== undefined) exceeded(excess)
    }
  },
)
