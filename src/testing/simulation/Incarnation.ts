/**
 * A node from one start to its next crash.
 *
 * @module
 */
import { Clock, Context, Deferred, Effect, Exit, Layer, Schema, Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { Storage, type StorageService } from "../../storage/Storage.ts"
import type { Gate } from "./Gate.ts"
import type { Hardware } from "./Hardware.ts"

/** The node is down, or went down before the effect was done. The effect may have been applied, or may still be. */
export class NodeDown extends Schema.TaggedError<NodeDown>()("NodeDown", { node: NodeId }) {
  override get message(): string {
    return `node "${this.node}" is down; restart it`
  }
}

/** A node from one start to its next crash. */
export class Incarnation<R> {
  readonly #node: NodeId
  readonly #hardware: Hardware
  readonly #scope: Scope.Closeable
  readonly #gate: Gate
  readonly #surroundings: Context.Context<never>
  readonly #services = Deferred.makeUnsafe<Context.Context<R>>()
  readonly #death = Deferred.makeUnsafe<never, NodeDown>()
  #alive = true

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
    return this.whileAlive(this.#inside(Effect.flatMap(
      Effect.provide(build, outside),
      (services) => Effect.asVoid(Deferred.succeed(this.#services, services)),
    )))
  }

  /** Runs an effect with the node's services, once it has started. Fails if the node dies first. */
  run<A, E, R2>(effect: Effect.Effect<A, E, R2>): Effect.Effect<A, E | NodeDown, Exclude<R2, R>> {
    return this.whileAlive(this.#inside(
      Effect.flatMap(Deferred.await(this.#services), (services) => Effect.provide(effect, services)),
    ))
  }

  /** Runs an effect on the node's scheduler and clock. */
  #inside<A, E, R2>(effect: Effect.Effect<A, E, R2>): Effect.Effect<A, E, R2> {
    const going = Effect.suspend(() => this.#gate.isShut ? Effect.yieldNow : Effect.void)
    return Effect.provide(Effect.andThen(going, effect), this.#surroundings)
  }

  whileAlive<A, E, R2>(effect: Effect.Effect<A, E, R2>): Effect.Effect<A, E | NodeDown, R2> {
    return Effect.raceFirst(effect, Deferred.await(this.#death))
  }

  get isAlive(): boolean {
    return this.#alive
  }

  /**
   * Kills the node at once. From then on its fibers reach neither the network nor the disk, and its unsynced writes are
   * lost.
   */
  kill(): void {
    if (!this.#alive) return
    this.#alive = false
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
        if (this.#alive) network.send(envelope)
      },
      attach: (node, deliver) =>
        network.attach(node, (envelope) => {
          if (this.#alive) this.#gate.arrive(() => deliver(envelope))
        }),
    }
  }

  #gateStorage(storage: StorageService): StorageService {
    const clock = this.#hardware.diskClock(this.#gate)
    // Checked again afterwards: an operation that a crash interrupts never returns.
    const ifAlive = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
      Effect.suspend(() =>
        this.#alive
          ? Effect.flatMap(effect, (value) => this.#alive ? Effect.succeed(value) : Effect.never)
          : Effect.never
      )
    return {
      load: ifAlive(storage.load),
      write: (writes) => {
        if (this.#alive) storage.write(writes)
      },
      sync: ifAlive(Effect.provideService(storage.sync, Clock.Clock, clock)),
      deletesCells: storage.deletesCells === true,
      rows: storage.rows,
    }
  }
}
