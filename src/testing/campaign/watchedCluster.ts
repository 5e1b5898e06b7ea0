/**
 * A simulated cluster with a watcher, and optionally with planted bugs.
 *
 * @module
 */
import { Effect, Layer, Random, type Scope } from "effect"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import { Recorder, type TraceEvent } from "../../model/Trace.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { Decided, Snapshotted } from "../../protocols/log/events.ts"
import { is } from "../../role/Message.ts"
import { type Contents, Storage } from "../../storage/Storage.ts"
import { Cluster } from "../simulation/mod.ts"
import type { Tampering } from "./Subject.ts"

/** Whether a disk is new. */
export const isEmpty = ({ cells, logs }: Contents): boolean => cells.size === 0 && logs.size === 0

/** Observes everything that the nodes do. */
export interface Watcher {
  readonly observe: (event: TraceEvent) => void
  /**
   * Called when a role of a node starts or restarts, with the contents of its disk. `isFirst` marks the node's first
   * role.
   */
  readonly loaded: (node: NodeId, found: Contents, isFirst: boolean) => void
}

/** Several watchers as one. */
export const together = (...watchers: ReadonlyArray<Watcher>): Watcher => ({
  observe: (event) => watchers.forEach((watcher) => watcher.observe(event)),
  loaded: (...found) => watchers.forEach((watcher) => watcher.loaded(...found)),
})

/** The options of a cluster, and the likelihood that sending a message crashes the role that sends it. */
export interface Options<R, E> extends Cluster.Options<R, E> {
  readonly defects: number
  /** The watcher sees nothing that happens on these nodes. Default: none. */
  readonly liars?: ReadonlyArray<NodeId>
  /** Counts what the nodes send and learn. */
  readonly traffic?: (Watcher & { readonly counted: (network: NetworkService) => NetworkService }) | undefined
}

const plantedDefect = "a planted defect"

/** The violation, if this event is the crash of a role that no planted defect has caused. */
export const unplannedCrash = (event: TraceEvent): string | undefined =>
  event._tag === "Restarted" && !event.why.includes(plantedDefect)
    ? `${Address.format(event.self)} crashed: ${event.why}`
    : undefined

/** The names of the first `count` nodes, at most 7. */
export const names = (count: number): ReadonlyArray<NodeId> =>
  Array.from("abcdefg".slice(0, count), (name) => NodeId.make(name))

/** Starts a cluster whose events the watcher sees. */
export const watchedCluster = <R, E>(
  { defects, layer, liars = [], traffic, ...options }: Options<R, E>,
  watcher: Watcher,
  { network = (same) => same, storage = (same) => same }: Tampering = {},
): Effect.Effect<Cluster.Cluster<R, E>, E | Cluster.NodeDown, Scope.Scope> =>
  Effect.gen(function* () {
    const recorder = yield* Recorder
    const random = yield* Random.Random
    const defective = ({ send, ...network }: NetworkService): NetworkService => ({
      ...network,
      send: (envelope) => {
        if (random.nextDoubleUnsafe() < defects) throw new Error(plantedDefect)
        send(envelope)
      },
    })
    const disk = (node: NodeId) =>
      Effect.map(Storage, (own) => {
        const { load, ...disk } = storage(own)
        let isFirst = true
        const loaded = (found: Contents) => {
          watcher.loaded(node, found, isFirst)
          traffic?.loaded(node, found, isFirst)
          isFirst = false
        }
        return { ...disk, load: Effect.tap(load, (found) => Effect.sync(() => loaded(found))) }
      })
    const watched = (node: NodeId, isReplaced: boolean, isTwin?: boolean) =>
      liars.includes(node) ? layer(node, isReplaced, isTwin) : layer(node, isReplaced).pipe(
        Layer.provide(Layer.effect(Storage, disk(node))),
        Layer.provide(
          Layer.effect(Network, Effect.map(Network, (own) => defective(network(traffic?.counted(own) ?? own)))),
        ),
        Layer.provide(Layer.succeed(Recorder, (event) => {
          watcher.observe(event)
          traffic?.observe(event)
          recorder?.(event)
        })),
      )
    return yield* Cluster.make({ ...options, layer: watched })
  })

// ---------------------------------------------------------------------------------------------------------------------
// Counts what nodes send each other once faults have ended, and compares it with what they had to learn.

/** A message counts as data beyond this length. Heartbeats, votes and confirmations of reads are shorter. */
const envelopeBytes = 256

/** Signed statements are votes, however many of them a message passes on. They do not count as data. */
const withoutProofs = (_field: string, value: unknown): unknown => Signed.is(value) ? null : value

/** How often data may be sent. An election reports and proposes entries again, and a new snapshot restarts a transfer. */
const maxRepeats = 4

/** The data that a node may send or get without learning from it. */
const slackBytes = 20_000

/** What a node of an idle cluster may send per second: heartbeats and their answers, and the ticks that end leases. */
const idleBytesPerSecond = 10_000

/** The traffic since the count began. Lengths of JSON stand for bytes. */
export class Traffic implements Watcher {
  #count: { all: number; data: number; learned: number } | undefined
  /** The first slot that each node has not learned on its present disk. */
  readonly #ends = new Map<NodeId, number>()

  /** Begins to count, from zero. */
  begin(): void {
    this.#count = { all: 0, data: 0, learned: 0 }
  }

  /** The same network, with its datagrams counted. */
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
    if (traced._tag !== "Emitted") return
    const { event, self: { node } } = traced
    if (is(Decided, event)) this.#learn(node, event.slot + 1, event.commands)
    else if (is(Snapshotted, event)) this.#learn(node, event.end, event.parts)
  }

  loaded(node: NodeId, found: Contents): void {
    if (isEmpty(found)) this.#ends.delete(node)
  }

  /** The violation, if this many nodes have sent more data than catching up explains. */
  excessOfData(nodes: number): string | undefined {
    const { data, learned } = this.#counted()
    if (data <= maxRepeats * learned + nodes * slackBytes) return undefined
    return `after the faults had ended, the nodes sent each other ${data} bytes of data to learn ${learned}`
  }

  /** The violation, if this many idle nodes have sent too much within this time. */
  excessWhileIdle(nodes: number, seconds: number): string | undefined {
    const { all, learned } = this.#counted()
    if (all <= maxRepeats * learned + nodes * seconds * idleBytesPerSecond) return undefined
    return `without faults and without calls, the nodes sent each other ${all} bytes in ${seconds} seconds`
  }

  #counted() {
    if (this.#count === undefined) throw new Error("the count of the traffic has not begun")
    return this.#count
  }

  #learn(node: NodeId, end: number, data: unknown): void {
    if (end <= (this.#ends.get(node) ?? 0)) return
    this.#ends.set(node, end)
    if (this.#count !== undefined) this.#count.learned += JSON.stringify(data).length
  }
}
