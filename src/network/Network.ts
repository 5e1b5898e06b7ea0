/**
 * The network: unreliable datagrams between roles of nodes.
 *
 * @module
 */
import { Context, Effect, Layer, Random, Schema, type Scope } from "effect"
import { Timers } from "../internal/time/Timers.ts"
import type { Address } from "../model/Address.ts"
import { NodeId } from "../model/NodeId.ts"
import { Recorder } from "../model/Trace.ts"
import * as Link from "./Link.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The network: unreliable datagrams between roles of nodes.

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

const always = () => true

/** The datagrams in flight in one direction, which keep their order. */
class Line {
  private readonly waiting: Array<{ readonly envelope: Envelope; due: boolean }> = []
  private readonly arrive: (envelope: Envelope) => void

  constructor(arrive: (envelope: Envelope) => void) {
    this.arrive = arrive
  }

  /**
   * Adds a datagram. Call the result when its own delay is over: it arrives then, or as soon as those before it have.
   */
  join(envelope: Envelope): () => void {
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
  const lines = new Map<string, Line>()
  const cuts = new Set<string>()
  const directionOf = (from: NodeId, to: NodeId) => `${from} ${to}`
  const faults = new Set<string>()
  let connects: (from: NodeId, to: NodeId) => boolean = always
  let links = initialLinks

  const isCut = (from: NodeId, to: NodeId) => !connects(from, to) || (cuts.size > 0 && cuts.has(directionOf(from, to)))
  const lose = (envelope: Envelope, why: string) => recorder?.({ _tag: "Lost", ...envelope, why })
  const begin = (fault: string, label: string, concerned: ReadonlyArray<NodeId>) => {
    faults.add(fault)
    recorder?.({ _tag: "FaultBegan", fault, label, nodes: concerned })
  }
  const end = (fault: string) => {
    if (faults.delete(fault)) recorder?.({ _tag: "FaultEnded", fault })
  }
  const arrive = (envelope: Envelope) => {
    if (isCut(envelope.from.node, envelope.to.node)) return lose(envelope, "partition")
    const deliver = nodes.get(envelope.to.node)
    if (deliver === undefined) return lose(envelope, "the node is down")
    deliver(envelope)
  }
  const lineOf = (from: NodeId, to: NodeId): Line => {
    const direction = directionOf(from, to)
    const line = lines.get(direction) ?? new Line(arrive)
    lines.set(direction, line)
    return line
  }
  const transmit = (envelope: Envelope, link: Link.Link) => {
    const delayMs = Link.draw(link.delay, random)
    // No datagram has ever been delayed, so this one cannot overtake any.
    if (delayMs <= 0 && lines.size === 0) return arrive(envelope)
    const overtakes = link.reordering > 0 && random.nextDoubleUnsafe() < link.reordering
    const complete = overtakes ? () => arrive(envelope) : lineOf(envelope.from.node, envelope.to.node).join(envelope)
    if (delayMs <= 0) complete()
    else timers.after(delayMs, complete)
  }

  return {
    send: (envelope) => {
      const { node: from } = envelope.from
      const { node: to } = envelope.to
      if (isCut(from, to)) return lose(envelope, "partition")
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
    partition: (groups) =>
      Effect.sync(() => {
        const groupOf = new Map(groups.flatMap((group, index) => group.map((node) => [node, index] as const)))
        connects = (from, to) => groupOf.has(from) && groupOf.get(from) === groupOf.get(to)
        end("partition")
        begin("partition", `partition: ${groups.map((group) => group.join(" ")).join(" | ")}`, groups.flat())
      }),
    cut: (from, to) =>
      Effect.sync(() => {
        const direction = directionOf(from, to)
        if (cuts.has(direction)) return
        cuts.add(direction)
        begin(direction, `cut: ${from} to ${to}`, [from, to])
      }),
    heal: Effect.sync(() => {
      connects = always
      cuts.clear()
      faults.forEach(end)
    }),
  }
})

// ---------------------------------------------------------------------------------------------------------------------
// The network: unreliable datagrams between roles of nodes.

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
