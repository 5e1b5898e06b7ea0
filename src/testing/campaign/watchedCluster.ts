/**
 * A simulated cluster with a watcher and perhaps with planted bugs, and what all watchers share.
 *
 * @module
 */
import { Effect, Layer, Random, SchemaAST, type Scope } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Recorder, type TraceEvent } from "../../model/Trace.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { type Contents, Storage } from "../../storage/Storage.ts"
import { Cluster } from "../simulation/mod.ts"
import type { Target } from "../simulation/Nemesis.ts"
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

export const combineWatchers = (...watchers: ReadonlyArray<Watcher>): Watcher => ({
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

/** Nodes keep running, however often their roles crash. */
export const restarts = { max: Infinity, within: "1 second" } as const

/** The message of the error by which `defects` crashes a role. */
export const plantedDefect = "a planted defect"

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

/** Several clusters as one target of faults. Each keeps its own network, and a fault of the network strikes all. */
export const combineTargets = <E>(targets: ReadonlyArray<Target<E>>): Target<E> => {
  const of = (node: NodeId): Target<E> =>
    targets.find(({ nodes }) => nodes.includes(node)) ?? violated(`no cluster has a node "${node}"`)
  return {
    nodes: targets.flatMap(({ nodes }) => nodes),
    up: Effect.map(Effect.forEach(targets, ({ up }) => up), (all) => all.flat()),
    crash: (node) => of(node).crash(node),
    restart: (node) => of(node).restart(node),
    loseDisk: (node) => of(node).loseDisk(node),
    hardware: (node) => {
      const target = of(node)
      return "hardware" in target ? target.hardware(node) : target.machine(node)
    },
    hinder: (fault) => {
      const ends = targets.map(({ hinder }) => hinder(fault))
      return () => ends.forEach((end) => end())
    },
  }
}

/** The value of a key. If the map has none, it gets a new one. */
export const valueIn = <K, V>(map: Map<K, V>, key: K, make: () => V): V => {
  const value = map.get(key) ?? make()
  map.set(key, value)
  return value
}

/** The members of a union, such as the messages of a role. */
export const variantsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  SchemaAST.isUnion(ast) ? ast.types.flatMap(variantsOf) : [ast]
