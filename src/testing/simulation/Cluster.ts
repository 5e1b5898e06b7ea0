/**
 * A simulated cluster: nodes that can crash and restart from their disks, on a network that can be disturbed.
 *
 * @module
 */
import { Clock, Context, Deferred, type Duration, Effect, Exit, Layer, Schema, Scope, Semaphore, Struct } from "effect"
import { checkOptions, IfObject } from "../../internal/options.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import { withoutTwin } from "../../model/twin.ts"
import { type Links, Network, type NetworkService } from "../../network/Network.ts"
import { Storage, type StorageService } from "../../storage/Storage.ts"
import { type FaultyNetwork, makeFaultyNetwork, ofTwin } from "./FaultyNetwork.ts"
import { type Gate, type Hardware, makeHardware } from "./Hardware.ts"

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
  extends Pick<FaultyNetwork, "partition" | "cut" | "heal" | "setLinks" | "hinder" | "liar"> {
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
   * Starts a node from its disk, after crashing it if it is running. Returns once it has started. A twin, such as
   * `a.twin`, starts from a copy of its node's disk.
   */
  readonly restart: (node: NodeId) => Effect.Effect<void, E | NodeDown>
  /** Crashes a node, and replaces its disk with an empty one. */
  readonly loseDisk: (node: NodeId) => Effect.Effect<void>
  /** The simulated hardware of a node, which outlives its crashes. */
  readonly hardware: (node: NodeId) => Hardware
  /** @deprecated Use `hardware`. */
  readonly machine: (node: NodeId) => Hardware
}

/** The node is down, or went down before the effect was done. The effect may have been applied, or may still be. */
export class NodeDown extends Schema.TaggedError<NodeDown>()("NodeDown", { node: NodeId }) {
  override get message(): string {
    return `node "${this.node}" is down; restart it`
  }
}

/** A node from one start to its next crash. */
class Incarnation<R> {
  readonly #node: NodeId
  readonly #hardware: Hardware
  readonly #scope: Scope.Closeable
  readonly #gate: Gate
  readonly #surroundings: Context.Context<never>
  readonly #services = Deferred.makeUnsafe<Context.Context<R>>()
  readonly #death = Deferred.makeUnsafe<never, NodeDown>()

  constructor(node: NodeId, hardware: Hardware, scope: Scope.Closeable) {
    this.#node = node
    this.#hardware = hardware
    this.#scope = scope
    this.#gate = hardware.openLife()
    this.#surroundings = hardware.surroundings(this.#gate)
  }

  /** Builds the node on this network and on its own hardware. */
  start<E>(layer: Layer.Layer<R, E, Network | Storage>, network: NetworkService): Effect.Effect<void, E | NodeDown> {
    const outside = Context.make(Network, this.#gateNetwork(network)).pipe(
      Context.add(Storage, this.#gateStorage(this.#hardware.disk.storage)),
    )
    // A new memo map, so that the node shares no layer with other nodes or with its own earlier lives.
    const build = Layer.buildWithMemoMap(layer, Layer.makeMemoMapUnsafe(), this.#scope)
    return this.#whileAlive(this.#inside(Effect.flatMap(
      Effect.provide(build, outside),
      (services) => Effect.asVoid(Deferred.succeed(this.#services, services)),
    )))
  }

  /** Runs an effect with the node's services, once it has started. Fails if the node dies first. */
  run<A, E, R2>(effect: Effect.Effect<A, E, R2>): Effect.Effect<A, E | NodeDown, Exclude<R2, R>> {
    return this.#whileAlive(this.#inside(
      Effect.flatMap(Deferred.await(this.#services), (services) => Effect.provide(effect, services)),
    ))
  }

  /** Runs an effect on the node's scheduler and clock. */
  #inside<A, E, R2>(effect: Effect.Effect<A, E, R2>): Effect.Effect<A, E, R2> {
    const going = Effect.suspend(() => this.#gate.isShut ? Effect.yieldNow : Effect.void)
    return Effect.provide(Effect.andThen(going, effect), this.#surroundings)
  }

  #whileAlive<A, E, R2>(effect: Effect.Effect<A, E, R2>): Effect.Effect<A, E | NodeDown, R2> {
    return Effect.raceFirst(effect, Deferred.await(this.#death))
  }

  get isAlive(): boolean {
    return !this.#gate.hasCrashed
  }

  /**
   * Kills the node at once. From then on its fibers reach neither the network nor the disk, and its unsynced writes are
   * lost.
   */
  kill(): void {
    if (!this.isAlive) return
    this.#hardware.endLife(this.#gate)
    this.#hardware.disk.crash()
    Deferred.doneUnsafe(this.#death, Exit.fail(new NodeDown({ node: this.#node })))
  }

  /** Kills the node, and returns once all its fibers have ended. */
  readonly end: Effect.Effect<void> = Effect.suspend(() => {
    this.kill()
    return Scope.close(this.#scope, Exit.void)
  })

  #gateNetwork(network: NetworkService): NetworkService {
    return {
      send: (envelope) => {
        if (this.isAlive) this.#gate.processor.emit(() => network.send(envelope))
      },
      attach: (node, deliver) =>
        network.attach(node, (envelope) => {
          if (this.isAlive) this.#gate.arrive(() => deliver(envelope))
        }),
    }
  }

  #gateStorage(storage: StorageService): StorageService {
    const clock = this.#hardware.diskClock(this.#gate)
    // Checked again afterwards: an operation that a crash interrupts never returns.
    const ifAlive = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
      Effect.suspend(() =>
        this.isAlive
          ? Effect.flatMap(effect, (value) => this.isAlive ? Effect.succeed(value) : Effect.never)
          : Effect.never
      )
    return {
      load: ifAlive(storage.load),
      write: (writes) => {
        if (this.isAlive) storage.write(writes)
      },
      sync: ifAlive(Effect.provideService(storage.sync, Clock.Clock, clock)),
      deletesCells: storage.deletesCells === true,
      rows: storage.rows,
    }
  }
}

/** What the cluster keeps for a node, running or not. */
interface Machine<R> {
  readonly hardware: Hardware
  /** Lets only one start or crash run at a time. */
  readonly lock: Semaphore.Semaphore
  /** Counts the calls to crash or start the node. The last call wins. */
  requests: number
  incarnation: Incarnation<R> | undefined
  /** The node that runs here a second time, if this is the machine of a twin. */
  readonly original?: NodeId
}

const machineWith = <R>(hardware: Hardware): Machine<R> => ({
  hardware,
  lock: Semaphore.makeUnsafe(1),
  requests: 0,
  incarnation: undefined,
})

const end = <R>(machine: Machine<R>, incarnation: Incarnation<R> | undefined): Effect.Effect<void> =>
  Effect.uninterruptible(Effect.suspend(() => {
    if (machine.incarnation === incarnation) machine.incarnation = undefined
    return incarnation?.end ?? Effect.void
  }))

/** Kills a node at once, even while it starts. `gone` waits for a turn, and then until the node's fibers have ended. */
const kill = <R>(machine: Machine<R>): { readonly request: number; readonly gone: Effect.Effect<void> } => {
  machine.incarnation?.kill()
  return { request: ++machine.requests, gone: machine.lock.withPermit(end(machine, machine.incarnation)) }
}

/** Records the events of a node under the name of its twin. */
const twinRecorder = (node: NodeId): Layer.Layer<never> =>
  Layer.effect(
    Recorder,
    Effect.map(Recorder, (recorder): Recorder => recorder && ((event) => recorder(ofTwin(node, event)))),
  )

/** Starts and kills the nodes of a cluster, and their twins. */
class Supervisor<R, E> {
  readonly machines = new Map<NodeId, Machine<R>>()
  readonly #options: Options<R, E>
  readonly #network: FaultyNetwork
  readonly #scope: Scope.Scope

  constructor(options: Options<R, E>, network: FaultyNetwork, scope: Scope.Scope) {
    this.#options = options
    this.#network = network
    this.#scope = scope
  }

  /** A twin gets its machine when it is first named. */
  machineOf(node: NodeId): Machine<R> {
    const machine = this.machines.get(node)
    if (machine !== undefined) return machine
    const { nodes } = this.#options
    const original = nodes.find((other) => other === withoutTwin(node))
    if (original === undefined) throw new Error(`the cluster has no node "${node}"; its nodes are ${nodes.join(", ")}`)
    this.machines.set(node, { ...machineWith(this.machineOf(original).hardware.another()), original })
    return this.machineOf(node)
  }

  readonly crash = (node: NodeId): Effect.Effect<void> => Effect.suspend(() => kill(this.machineOf(node)).gone)

  readonly loseDisk = (node: NodeId): Effect.Effect<void> =>
    Effect.suspend(() => {
      const machine = this.machineOf(node)
      const { gone } = kill(machine)
      machine.hardware.disk.replace()
      return gone
    })

  readonly restart = (node: NodeId): Effect.Effect<void, E | NodeDown> =>
    Effect.suspend(() => {
      const machine = this.machineOf(node)
      const { request } = kill(machine)
      return machine.lock.withPermit(this.#start(node, machine, () => machine.requests > request))
    })

  #start(node: NodeId, machine: Machine<R>, isOvertaken: () => boolean): Effect.Effect<void, E | NodeDown> {
    return Effect.gen({ self: this }, function* () {
      if (isOvertaken()) return yield* new NodeDown({ node })
      yield* end(machine, machine.incarnation)
      const incarnation = new Incarnation<R>(node, machine.hardware, yield* Scope.fork(this.#scope))
      machine.incarnation = incarnation
      if (isOvertaken()) incarnation.kill()
      yield* Effect.onError(this.#boot(incarnation, node, machine), () => end(machine, incarnation))
    })
  }

  #boot(incarnation: Incarnation<R>, node: NodeId, machine: Machine<R>): Effect.Effect<void, E | NodeDown> {
    const { hardware: { disk }, original } = machine
    const { layer } = this.#options
    if (original === undefined) return incarnation.start(layer(node, disk.isReplaced), this.#network)
    const copied = this.machineOf(original).hardware.disk
    disk.putBack(copied.copy())
    const twin = Layer.provide(layer(original, copied.isReplaced, true), twinRecorder(original))
    return incarnation.start(twin, this.#network.ofTwin(original))
  }
}

/** Starts a cluster, and returns once all its nodes have started. They stop when the scope closes. */
export const make = <R, E>(options: Options<R, E>): Effect.Effect<Cluster<R, E>, E | NodeDown, Scope.Scope> => {
  checkOptions("Cluster.make", options, {
    nodes: "array",
    layer: "function",
    links: new IfObject({ delay: "object", loss: "number", duplication: "number", reordering: "number" }),
    syncTime: "duration",
  }, "misspellings")
  return Effect.gen(function* () {
    const { links, nodes, syncTime = 0 } = options
    const outer = yield* Effect.scope
    const scope = yield* Scope.fork(outer)
    const network = yield* makeFaultyNetwork(nodes, links)
    const supervisor = new Supervisor(options, network, scope)
    const { crash, loseDisk, machines, restart } = supervisor
    for (const node of nodes) machines.set(node, machineWith(yield* makeHardware(syncTime)))
    // Runs before the nodes end: the finalizers of a paused node would never finish.
    yield* Scope.addFinalizer(outer, Effect.sync(() => machines.forEach(({ hardware }) => hardware.resume())))
    yield* Effect.forEach(nodes, restart, { concurrency: "unbounded", discard: true })
    const hardware = (node: NodeId) => supervisor.machineOf(node).hardware
    return {
      nodes,
      up: Effect.sync(() => nodes.filter((node) => machines.get(node)?.incarnation?.isAlive)),
      on: (node) => (effect) =>
        Effect.suspend(() =>
          supervisor.machineOf(node).incarnation?.run(effect) ?? Effect.fail(new NodeDown({ node }))
        ),
      crash,
      restart,
      loseDisk,
      hardware,
      machine: hardware,
      ...Struct.pick(network, ["hinder", "liar", "partition", "cut", "heal", "setLinks"]),
    }
  })
}
