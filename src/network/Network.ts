/**
 * The network: unreliable datagrams between the roles of nodes. This is its contract, and a network in memory.
 *
 * @module
 */
import { Context, Effect, Layer, Random, Schema, type Scope } from "effect"
import { Timers } from "../internal/time/Timers.ts"
import type { Address } from "../model/Address.ts"
import { NodeId } from "../model/NodeId.ts"
import { Recorder } from "../model/Trace.ts"
import * as Link from "./Link.ts"

/** A datagram. The message is in its Schema's JSON encoding, which the receiver decodes. */
export interface Envelope {
  readonly from: Address
  readonly to: Address
  readonly message: unknown
  /** Whether to drop this datagram if the same role sends another to the same role within a moment. */
  readonly whenQuiet?: boolean
  /** Whether it may wait a few milliseconds so that it can share a frame with others. */
  readonly unhurried?: boolean
}

/** A node of that name is already attached to this network. */
export class NodeIdTaken extends Schema.TaggedError<NodeIdTaken>()("NodeIdTaken", { node: NodeId }) {
  override get message(): string {
    return `a node named "${this.node}" is already attached; give each node a name of its own`
  }
}

/** The guarantees of every network. */
export interface NetworkService {
  /**
   * Sends a datagram and returns at once. It may be lost, delayed, duplicated and reordered; it never arrives changed.
   * A datagram to a node that is not attached is lost.
   */
  readonly send: (envelope: Envelope) => void
  /** For a network that gathers the datagrams of a turn: sends them now, because the sender will be busy for a while. */
  readonly flush?: (() => void) | undefined
  /**
   * Attaches a node: `deliver` receives its datagrams, and must return at once. The node is detached when the scope
   * closes. Datagrams that arrive while no node of that name is attached are lost.
   */
  readonly attach: (
    node: NodeId,
    deliver: (envelope: Envelope) => void,
  ) => Effect.Effect<void, NodeIdTaken, Scope.Scope>
}

// ---------------------------------------------------------------------------------------------------------------------
// A network within one process, with a link model per direction. In a simulation it uses virtual time and seeded
// randomness.

/** How the links behave: one model for all, or one for each direction. */
export type Links = Link.Link | ((from: NodeId, to: NodeId) => Link.Link)

/** A network in memory, with controls for faults. */
export interface MemoryNetworkService extends NetworkService {
  /** Changes how the links behave, from the next datagram on. */
  readonly setLinks: (links: Links) => Effect.Effect<void>
  /**
   * Allows only nodes in the same group to reach each other. A node in no group can reach nobody. Datagrams between
   * groups are lost, even if they were already in flight. Replaces an earlier partition.
   */
  readonly partition: (groups: ReadonlyArray<ReadonlyArray<NodeId>>) => Effect.Effect<void>
  /** Blocks datagrams from one node to another, in this direction only. Earlier cuts stay in force. */
  readonly cut: (from: NodeId, to: NodeId) => Effect.Effect<void>
  /** Ends all partitions and cuts. */
  readonly heal: Effect.Effect<void>
}

const directionOf = (from: NodeId, to: NodeId): string => `${from} ${to}`

/** The partition and the cuts that are in force. It records when each begins and ends. */
class Partitions {
  private groupOf: ReadonlyMap<NodeId, number> | undefined
  private readonly cuts = new Set<string>()
  private readonly faults = new Set<string>()
  private readonly recorder: Recorder

  constructor(recorder: Recorder) {
    this.recorder = recorder
  }

  isCut(from: NodeId, to: NodeId): boolean {
    const { cuts, groupOf } = this
    if (groupOf !== undefined && (!groupOf.has(from) || groupOf.get(from) !== groupOf.get(to))) return true
    return cuts.size > 0 && cuts.has(directionOf(from, to))
  }

  partition(groups: ReadonlyArray<ReadonlyArray<NodeId>>): void {
    this.groupOf = new Map(groups.flatMap((group, index) => group.map((node) => [node, index] as const)))
    this.end("partition")
    this.begin("partition", `partition: ${groups.map((group) => group.join(" ")).join(" | ")}`, groups.flat())
  }

  cut(from: NodeId, to: NodeId): void {
    const direction = directionOf(from, to)
    if (this.cuts.has(direction)) return
    this.cuts.add(direction)
    this.begin(direction, `cut: ${from} to ${to}`, [from, to])
  }

  heal(): void {
    this.groupOf = undefined
    this.cuts.clear()
    for (const fault of this.faults) this.end(fault)
  }

  private begin(fault: string, label: string, nodes: ReadonlyArray<NodeId>): void {
    this.faults.add(fault)
    this.recorder?.({ _tag: "FaultBegan", fault, label, nodes })
  }

  private end(fault: string): void {
    if (this.faults.delete(fault)) this.recorder?.({ _tag: "FaultEnded", fault })
  }
}

/** The datagrams in flight in one direction, which keep their order. */
class FifoChannel {
  private readonly waiting: Array<{ readonly envelope: Envelope; due: boolean }> = []
  private readonly arrive: (envelope: Envelope) => void

  constructor(arrive: (envelope: Envelope) => void) {
    this.arrive = arrive
  }

  /**
   * Adds a datagram. Call the result when its own delay is over: it arrives then, or as soon as those before it have.
   */
  add(envelope: Envelope): () => void {
    const place = { envelope, due: false }
    this.waiting.push(place)
    return () => {
      place.due = true
      while (this.waiting[0]?.due) {
        const first = this.waiting.shift()
        if (first !== undefined) this.arrive(first.envelope)
      }
    }
  }
}

/** Makes a network in memory. By default, its links are perfect. */
export const makeMemory: (links?: Links) => Effect.Effect<MemoryNetworkService> = Effect.fnUntraced(function* (
  initialLinks = Link.perfect,
) {
  const timers = yield* Timers
  const random = yield* Random.Random
  const recorder = yield* Recorder
  const nodes = new Map<NodeId, (envelope: Envelope) => void>()
  const channels = new Map<string, FifoChannel>()
  const partitions = new Partitions(recorder)
  let links = initialLinks

  const lose = (envelope: Envelope, why: string) => recorder?.({ _tag: "Lost", ...envelope, why })
  const arrive = (envelope: Envelope) => {
    if (partitions.isCut(envelope.from.node, envelope.to.node)) return lose(envelope, "partition")
    const deliver = nodes.get(envelope.to.node)
    if (deliver === undefined) return lose(envelope, "the node is down")
    deliver(envelope)
  }
  const channelOf = (from: NodeId, to: NodeId): FifoChannel => {
    const direction = directionOf(from, to)
    const channel = channels.get(direction) ?? new FifoChannel(arrive)
    channels.set(direction, channel)
    return channel
  }
  const transmit = (envelope: Envelope, link: Link.Link) => {
    const delayMs = Link.draw(link.delay, random)
    // No datagram has ever been delayed, so this one cannot overtake any.
    if (delayMs <= 0 && channels.size === 0) return arrive(envelope)
    const overtakes = link.reordering > 0 && random.nextDoubleUnsafe() < link.reordering
    const complete = overtakes ? () => arrive(envelope) : channelOf(envelope.from.node, envelope.to.node).add(envelope)
    if (delayMs <= 0) complete()
    else timers.after(delayMs, complete)
  }

  return {
    send: (envelope) => {
      const { node: from } = envelope.from
      const { node: to } = envelope.to
      if (partitions.isCut(from, to)) return lose(envelope, "partition")
      const link = typeof links === "function" ? links(from, to) : links
      if (link.loss > 0 && random.nextDoubleUnsafe() < link.loss) return lose(envelope, "loss")
      transmit(envelope, link)
      if (link.duplication > 0 && random.nextDoubleUnsafe() < link.duplication) transmit(envelope, link)
    },
    attach: (node, deliver) =>
      Effect.asVoid(Effect.acquireRelease(
        Effect.suspend(() => {
          if (nodes.has(node)) return Effect.fail(new NodeIdTaken({ node }))
          nodes.set(node, deliver)
          return Effect.void
        }),
        () => Effect.sync(() => nodes.delete(node)),
      )),
    setLinks: (changed) =>
      Effect.sync(() => {
        links = changed
      }),
    partition: (groups) => Effect.sync(() => partitions.partition(groups)),
    cut: (from, to) => Effect.sync(() => partitions.cut(from, to)),
    heal: Effect.sync(() => partitions.heal()),
  }
})

/** The fault controls of a network in memory. */
export class MemoryNetwork
  extends Context.Service<MemoryNetwork, MemoryNetworkService>()("@synod/synod/network/MemoryNetwork") {}

/** The network that nodes are attached to. */
export class Network extends Context.Service<Network, NetworkService>()("@synod/synod/network/Network") {
  /** A network within this process. Nodes that should reach each other must share the layer. Default: perfect links. */
  static readonly layerMemory = (links?: Links): Layer.Layer<Network | MemoryNetwork> =>
    Layer.effectContext(
      Effect.map(
        makeMemory(links),
        (network) => Context.make(Network, network).pipe(Context.add(MemoryNetwork, network)),
      ),
    )
}
