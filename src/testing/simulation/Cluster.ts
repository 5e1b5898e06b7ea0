/**
 * A simulated cluster: nodes that can crash and restart from their disks, on a network that can be disturbed.
 *
 * @module
 */
import { type Duration, Effect, Layer, Scope, Semaphore } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import { withoutTwin } from "../../model/twin.ts"
import type { Links, Network } from "../../network/Network.ts"
import type { Storage } from "../../storage/Storage.ts"
import * as FaultyNetwork from "./FaultyNetwork.ts"
import { ofTwin } from "./FaultyNetwork.ts"
import * as Hardware from "./Hardware.ts"
import { Incarnation, NodeDown } from "./Hardware.ts"

export { NodeDown } from "./Hardware.ts"

/** The nodes of a cluster, and how to build each of them. */
export interface Options<R, E> {
  readonly nodes: ReadonlyArray<NodeId>
  /**
   * Builds a node each time it starts, on the cluster's network and the node's own disk. `isReplaced` means that the
   * node lost an earlier disk: this one started empty, and holds only what was synced since. `isTwin` is true for the
   * second copy of a node that has a twin.
   */
  readonly layer: (node: NodeId, isReplaced: boolean, isTwin?: boolean) => Layer.Layer<R, E, Network | Storage>
  /** The links of the network. Default: perfect. */
  readonly links?: Links
  /** How long a sync takes. Default: 0. */
  readonly syncTime?: Duration.Input
}

/** A running cluster. `R` is what a node's layer provides, `E` the error that it may fail with. */
export interface Cluster<R, E>
  extends Pick<FaultyNetwork.FaultyNetwork, "partition" | "cut" | "heal" | "setLinks" | "hinder" | "liar"> {
  readonly nodes: ReadonlyArray<NodeId>
  /** The nodes that are running or starting. */
  readonly up: Effect.Effect<ReadonlyArray<NodeId>>
  /** Runs an effect with the services of a node, once the node has started. Fails if the node is down or goes down. */
  readonly on: (node: NodeId) => <A, E2, R2>(
    effect: Effect.Effect<A, E2, R2>,
  ) => Effect.Effect<A, E2 | NodeDown, Exclude<R2, R>>
  /**
   * Crashes a node at once. It loses unsynced writes, undelivered messages and volatile state, and its finalizers
   * cannot reach other nodes. Returns once all its fibers have ended. Does nothing if the node is down.
   */
  readonly crash: (node: NodeId) => Effect.Effect<void>
  /**
   * Starts a node from its disk, after crashing it if it is running. Returns once it has started. A twin, such as `a.twin`,
   * starts from a copy of its node's disk.
   */
  readonly restart: (node: NodeId) => Effect.Effect<void, E | NodeDown>
  /** Crashes a node, and replaces its disk with an empty one. */
  readonly loseDisk: (node: NodeId) => Effect.Effect<void>
  /** The simulated hardware of a node, which outlives its crashes. */
  readonly hardware: (node: NodeId) => Hardware.Hardware
  /** @deprecated Use `hardware`. */
  readonly machine: (node: NodeId) => Hardware.Hardware
}

/** What the cluster keeps for a node, running or not. */
interface Place<R> {
  readonly hardware: Hardware.Hardware
  /** Lets only one start or crash run at a time. */
  readonly turn: Semaphore.Semaphore
  /** Counts the calls to crash or start the node. The last call wins. */
  orders: number
  life: Incarnation<R> | undefined
  /** The node that runs here a second time, if this is the place of a twin. */
  readonly original?: NodeId
}

const placeWith = <R>(hardware: Hardware.Hardware): Place<R> => ({
  hardware,
  turn: Semaphore.makeUnsafe(1),
  orders: 0,
  life: undefined,
})

/** Records the events of a node under the name of its twin. */
const twinRecorder = (node: NodeId): Layer.Layer<never> =>
  Layer.effect(
    Recorder,
    Effect.map(Recorder, (recorder): Recorder => recorder && ((event) => recorder(ofTwin(node, event)))),
  )

/** Starts a cluster, and returns once all its nodes have started. They stop when the scope closes. */
export const make = <R, E>(
  { layer, links, nodes, syncTime = 0 }: Options<R, E>,
): Effect.Effect<Cluster<R, E>, E | NodeDown, Scope.Scope> =>
  Effect.gen(function* () {
    const outer = yield* Effect.scope
    const scope = yield* Scope.fork(outer)
    const network = yield* FaultyNetwork.make(nodes, links)
    const places = new Map<NodeId, Place<R>>()
    for (const node of nodes) places.set(node, placeWith(yield* Hardware.make(syncTime)))
    // Runs before the nodes end: the finalizers of a paused node would never finish.
    yield* Scope.addFinalizer(
      outer,
      Effect.sync(() => {
        for (const { hardware } of places.values()) hardware.resume()
      }),
    )
    const placeOf = (node: NodeId): Place<R> => {
      const place = places.get(node)
      if (place !== undefined) return place
      const original = nodes.find((other) => other === withoutTwin(node))
      if (original === undefined) {
        throw new Error(`the cluster has no node "${node}"; its nodes are ${nodes.join(", ")}`)
      }
      places.set(node, { ...placeWith(placeOf(original).hardware.another()), original })
      return placeOf(node)
    }
    const boot = (life: Incarnation<R>, node: NodeId, { hardware: { disk }, original }: Place<R>) => {
      if (original === undefined) return life.start(layer(node, disk.isReplaced), network)
      const copied = placeOf(original).hardware.disk
      disk.putBack(copied.copy())
      return life.start(
        Layer.provide(layer(original, copied.isReplaced, true), twinRecorder(original)),
        network.ofTwin(original),
      )
    }

    const end = (place: Place<R>, life: Incarnation<R> | undefined) =>
      Effect.uninterruptible(Effect.suspend(() => {
        if (place.life === life) place.life = undefined
        return life?.end ?? Effect.void
      }))
    /**
     * Kills the node at once, even while it starts. `gone` waits for a turn, and then until the node's fibers have
     * ended.
     */
    const kill = (place: Place<R>) => {
      place.life?.kill()
      return { order: ++place.orders, gone: place.turn.withPermit(end(place, place.life)) }
    }
    const crash = (node: NodeId) => Effect.suspend(() => kill(placeOf(node)).gone)
    const loseDisk = (node: NodeId) =>
      Effect.suspend(() => {
        const { gone } = kill(placeOf(node))
        placeOf(node).hardware.disk.replace()
        return gone
      })
    const start = (node: NodeId, place: Place<R>, isOvertaken: () => boolean) =>
      Effect.gen(function* () {
        if (isOvertaken()) return yield* new NodeDown({ node })
        yield* end(place, place.life)
        const lifeScope = yield* Scope.fork(scope)
        const life = new Incarnation<R>(node, place.hardware, lifeScope)
        place.life = life
        if (isOvertaken()) life.kill()
        yield* Effect.onError(boot(life, node, place), () => end(place, life))
      })
    const restart = (node: NodeId) =>
      Effect.suspend(() => {
        const place = placeOf(node)
        const { order } = kill(place)
        return place.turn.withPermit(start(node, place, () => place.orders > order))
      })

    yield* Effect.forEach(nodes, restart, { concurrency: "unbounded", discard: true })
    const hardwareOf = (node: NodeId) => placeOf(node).hardware
    return {
      nodes,
      up: Effect.sync(() => nodes.filter((node) => places.get(node)?.life?.isAlive)),
      on: (node) => (effect) =>
        Effect.suspend(() => placeOf(node).life?.run(effect) ?? Effect.fail(new NodeDown({ node }))),
      crash,
      restart,
      loseDisk,
      hardware: hardwareOf,
      machine: hardwareOf,
      hinder: network.hinder,
      liar: network.liar,
      partition: network.partition,
      cut: network.cut,
      heal: network.heal,
      setLinks: network.setLinks,
    }
  })
