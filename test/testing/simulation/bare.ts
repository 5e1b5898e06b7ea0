/** Clusters of nodes that run nothing: the test itself sends, writes and reads clocks on them. */
import { Clock, Context, Effect, Layer, Option, type Scope } from "effect"
import * as Address from "../../../src/model/Address.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { withoutTwin } from "../../../src/model/twin.ts"
import { Link } from "../../../src/network/mod.ts"
import { Network } from "../../../src/network/Network.ts"
import { type Contents, Storage, type StorageError } from "../../../src/storage/Storage.ts"
import type { Fault } from "../../../src/testing/faults/mod.ts"
import { Cluster, Nemesis, Simulation } from "../../../src/testing/simulation/mod.ts"
import { id } from "./heartbeat.ts"

export const [a, b, c] = [id("a"), id("b"), id("c")] as const
export const nodes: ReadonlyArray<NodeId> = [a, b, c, id("d"), id("e")]

/** How long a datagram takes. */
export const delayMs = 10

export interface Arrival {
  readonly atMs: number
  readonly from: NodeId
  readonly to: NodeId
  readonly message: unknown
}

/** A cluster of bare nodes, and what the test observes of it. */
export interface Bare {
  readonly cluster: Cluster.Cluster<Network | Storage, never>
  readonly nemesis: Nemesis.Nemesis<Cluster.NodeDown>
  readonly arrivals: Array<Arrival>
  /** Each start of a node: which, when, and whether its disk had been replaced. */
  readonly lives: Array<readonly [node: NodeId, isReplaced: boolean]>
  readonly send: (from: NodeId, to: NodeId, message: unknown) => Effect.Effect<void, Cluster.NodeDown>
  /** Sends one message to all other nodes. */
  readonly tell: (from: NodeId, message: unknown) => Effect.Effect<void, Cluster.NodeDown>
  /** Sends a message from every node to every other. Returns the directions in which one arrived, for example `ab`. */
  readonly directions: Effect.Effect<ReadonlyArray<string>, Cluster.NodeDown>
  /** Writes a cell with this name and syncs. */
  readonly write: (node: NodeId, cell: string) => Effect.Effect<void, Cluster.NodeDown | StorageError>
  readonly load: (node: NodeId) => Effect.Effect<Contents, Cluster.NodeDown | StorageError>
}

const make: Effect.Effect<Bare, Cluster.NodeDown, Scope.Scope> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const arrivals: Array<Arrival> = []
  const lives: Array<readonly [NodeId, boolean]> = []
  const layer = (node: NodeId, isReplaced: boolean) =>
    Layer.effectContext(Effect.gen(function* () {
      lives.push([node, isReplaced])
      const [network, storage] = [yield* Network, yield* Storage]
      yield* Effect.orDie(network.attach(node, ({ from, message }) => {
        arrivals.push({ atMs: clock.currentTimeMillisUnsafe(), from: from.node, to: node, message })
      }))
      return Context.make(Network, network).pipe(Context.add(Storage, storage))
    }))
  const cluster = yield* Cluster.make({
    nodes,
    layer,
    links: { ...Link.perfect, delay: Link.constant(delayMs) },
    syncTime: 1,
  })
  const nemesis = yield* Nemesis.make(cluster)
  const sendAll = (from: NodeId, to: ReadonlyArray<NodeId>, message: unknown) =>
    cluster.on(from)(Effect.map(Network, (network) => {
      for (const node of to) {
        network.send({ from: Address.make(from, "R"), to: Address.make(node, "R"), message })
      }
    }))
  const tell = (from: NodeId, message: unknown) =>
    sendAll(from, nodes.filter((node) => node !== withoutTwin(from)), message)
  return {
    cluster,
    nemesis,
    arrivals,
    lives,
    send: (from, to, message) => sendAll(from, [to], message),
    tell,
    directions: Effect.gen(function* () {
      const before = arrivals.length
      for (const from of nodes) yield* tell(from, "are you there?")
      yield* Effect.sleep(delayMs + 1)
      return arrivals.slice(before).map(({ from, to }) => `${from}${to}`).sort()
    }),
    write: (node, cell) =>
      cluster.on(node)(Effect.flatMap(Storage, (storage) => {
        storage.write([{ _tag: "SetCell", cell, value: cell }])
        return storage.sync
      })),
    load: (node) => cluster.on(node)(Effect.flatMap(Storage, ({ load }) => load)),
  }
})

/** Runs a program on a bare cluster. Returns its result and what was observed. */
export const onBare = <A, E>(program: (bare: Bare) => Effect.Effect<A, E, Scope.Scope>, seed = 1) =>
  Effect.map(
    Simulation.run(Effect.flatMap(make, program), { seed, record: true }),
    ({ value, ...seen }) => ({ ...seen, value: Option.getOrThrow(value) }),
  )

/** The results of a program for several seeds, with this fault active from the start. */
export const during = <A, E>(
  fault: Fault.Fault,
  program: (bare: Bare, end: Effect.Effect<void>) => Effect.Effect<A, E, Scope.Scope>,
  seed = 1,
) =>
  Effect.map(
    onBare((bare) => Effect.flatMap(bare.nemesis.strike(fault), (end) => program(bare, end)), seed),
    ({ value }) => value,
  )
