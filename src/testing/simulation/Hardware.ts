/**
 * The simulated hardware that a node runs on: its own clocks and disk, and a processor that can be paused.
 *
 * @module
 */
import {
  Clock,
  Context,
  Deferred,
  type Duration,
  Effect,
  Exit,
  type Fiber,
  Layer,
  Random,
  Scheduler,
  Schema,
  Scope,
} from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { Storage, type StorageService } from "../../storage/Storage.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { Disk } from "./Disk.ts"
import * as VirtualClock from "./VirtualClock.ts"

interface Timer {
  /** By the node's own clock. */
  readonly dueMs: number
  readonly callback: () => void
  cancel: () => void
}

const product = (rates: ReadonlyArray<number>): number => rates.reduce((total, rate) => total * rate, 1)
const sum = (amounts: ReadonlyArray<number>): number => amounts.reduce((total, ms) => total + ms, 0)

/** The clocks of a node. Its timers fire when its own clock says so, whatever its rate was meanwhile. */
class HardwareClock implements Timers {
  readonly #trueMs: () => number
  readonly #timers: Timers
  readonly #pending = new Set<Timer>()
  readonly #rates = new ActiveSet<number>((rates) => this.#setRate(product(rates)))
  readonly #jumps = new ActiveSet<number>((jumps) => this.#offMs = sum(jumps))
  #rate = 1
  #offMs = 0
  /** When the rate last changed, in true time and by this clock. */
  #since = { trueMs: 0, ownMs: 0 }

  /** `trueMs` returns the true time, which no fault affects. */
  constructor(trueMs: () => number, timers: Timers) {
    this.#trueMs = trueMs
    this.#timers = timers
  }

  /** Milliseconds, with fractions, on the monotonic clock. */
  get monotonicMs(): number {
    const { ownMs, trueMs } = this.#since
    return ownMs + (this.#trueMs() - trueMs) * this.#rate
  }

  /** Milliseconds, with fractions, on the wall clock. Never negative. */
  get wallMs(): number {
    return Math.max(0, this.monotonicMs + this.#offMs)
  }

  /** Multiplies the rate of both clocks: 2 is twice as fast as true time. Returns a function that ends the drift. */
  drift(rate: number): () => void {
    return this.#rates.begin(rate)
  }

  /** Sets the wall clock forward, or back if `ms` is negative. Returns a function that ends the jump. */
  jump(ms: number): () => void {
    return this.#jumps.begin(ms)
  }

  after(delayMs: number, callback: () => void): () => void {
    const timer: Timer = { dueMs: this.monotonicMs + delayMs, callback, cancel: () => {} }
    this.#pending.add(timer)
    this.#arm(timer, delayMs)
    return () => {
      this.#pending.delete(timer)
      timer.cancel()
    }
  }

  #arm(timer: Timer, delayMs: number): void {
    timer.cancel = this.#timers.after(delayMs / this.#rate, () => {
      this.#pending.delete(timer)
      timer.callback()
    })
  }

  #setRate(rate: number): void {
    this.#since = { trueMs: this.#trueMs(), ownMs: this.monotonicMs }
    this.#rate = rate
    for (const timer of this.#pending) {
      timer.cancel()
      this.#arm(timer, Math.max(0, timer.dueMs - this.#since.ownMs))
    }
  }
}

type Task = () => void

/**
 * The gate between a running node and its simulated world. While it is shut, nothing on the node runs.
 *
 * It schedules the node's fibers, on top of the world's scheduler. While the gate is shut, it keeps ready tasks,
 * incoming messages and expired timers, and releases them all when it opens. A fiber that runs when the gate shuts
 * continues until it would wait.
 */
class Gate implements Scheduler.Scheduler, Scheduler.SchedulerDispatcher {
  readonly executionMode: "sync" | "async"
  readonly #scheduler: Scheduler.Scheduler
  readonly #dispatcher: Scheduler.SchedulerDispatcher
  #isShut = false
  #tasks: Array<readonly [task: Task, priority: number]> = []
  #arrived: Array<Task> = []
  #rung: Array<Task> = []

  constructor(scheduler: Scheduler.Scheduler) {
    this.executionMode = scheduler.executionMode
    this.#scheduler = scheduler
    this.#dispatcher = scheduler.makeDispatcher()
  }

  get isShut(): boolean {
    return this.#isShut
  }

  /** Delivers a message, now or when the gate opens. Waiting messages keep their order. */
  arrive(deliver: Task): void {
    if (this.#isShut) this.#arrived.push(deliver)
    else deliver()
  }

  /** Runs a timer's callback, now or when the gate opens. Waiting callbacks keep their order. */
  ring(callback: Task): void {
    if (this.#isShut) this.#rung.push(callback)
    else callback()
  }

  shut(): void {
    this.#isShut = true
  }

  open(): void {
    if (!this.#isShut) return
    this.#isShut = false
    const [tasks, arrived, rung] = [this.#tasks, this.#arrived, this.#rung]
    this.#tasks = []
    this.#arrived = []
    this.#rung = []
    for (const [task, priority] of tasks) this.#dispatcher.scheduleTask(task, priority)
    // The seed decides whether the node first notices the messages or the passage of time, as with all ready tasks.
    this.#dispatcher.scheduleTask(() => arrived.forEach((deliver) => this.arrive(deliver)), 0)
    this.#dispatcher.scheduleTask(() => rung.forEach((callback) => this.ring(callback)), 0)
  }

  scheduleTask(task: Task, priority: number): void {
    if (this.#isShut) this.#tasks.push([task, priority])
    else this.#dispatcher.scheduleTask(task, priority)
  }

  flush(): void {
    this.#dispatcher.flush()
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this
  }

  /** Does not interrupt a fiber that runs when the gate shuts: an effect that ends it would wait for ever. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return !this.#isShut && this.#scheduler.shouldYield(fiber)
  }
}

/** The hardware of one node. It outlives the node's crashes. */
export interface Hardware {
  readonly clock: HardwareClock
  readonly disk: Disk
  /** New hardware of the same make, with an empty disk and no faults. */
  readonly another: () => Hardware
  /** Pauses the node. Returns a function that ends this pause; the node then continues where it stopped. */
  readonly pause: () => () => void
  /** Ends all pauses. */
  readonly resume: () => void
  /** Opens a gate for a node that starts now. The previous life must have ended. */
  readonly openLife: () => Gate
  /** Ends a life: its remaining fibers can finish, even while the hardware is paused. */
  readonly endLife: (gate: Gate) => void
  /** The scheduler, clock and timers for a life behind this gate. */
  readonly surroundings: (gate: Gate) => Context.Context<never>
  /** A clock that shows true time, for the disk operations of a life. */
  readonly diskClock: (gate: Gate) => Clock.Clock
}

/** What hardware takes from its world. */
interface Parts {
  readonly world: Clock.Clock
  readonly timers: Timers
  readonly scheduler: Scheduler.Scheduler
  readonly random: Random.Random
  readonly syncTime: Duration.Input
}

const assemble = (parts: Parts): Hardware => {
  const { random, scheduler, syncTime, timers, world } = parts
  const trueMs = () => monotonicMs(world)
  const clock = new HardwareClock(trueMs, timers)
  let life: Gate | undefined
  const pauses = new ActiveSet<true>((all) => all.length > 0 ? life?.shut() : life?.open())

  return {
    clock,
    disk: new Disk(syncTime, random),
    another: () => assemble(parts),
    pause: () => pauses.begin(true),
    resume: () => pauses.endAll(),
    openLife: () => {
      life = new Gate(scheduler)
      if (pauses.isAny) life.shut()
      return life
    },
    endLife: (gate) => {
      if (life === gate) life = undefined
      gate.open()
    },
    surroundings: (gate) => {
      const own = VirtualClock.make({
        monotonicMs: () => clock.monotonicMs,
        wallMs: () => clock.wallMs,
        readyAfter: (delayMs, task) => clock.after(delayMs, () => gate.scheduleTask(task, 0)),
      })
      return Context.make(Scheduler.Scheduler, gate).pipe(
        Context.add(Clock.Clock, own),
        Context.add(Timers, { after: (delayMs, callback) => clock.after(delayMs, () => gate.ring(callback)) }),
      )
    },
    diskClock: (gate) =>
      VirtualClock.make({
        monotonicMs: trueMs,
        wallMs: trueMs,
        readyAfter: (delayMs, task) => timers.after(delayMs, () => gate.scheduleTask(task, 0)),
      }),
  }
}

/** Makes hardware in the current simulated world. */
export const make: (syncTime: Duration.Input) => Effect.Effect<Hardware> = Effect.fnUntraced(function* (syncTime) {
  const [world, timers, scheduler] = [yield* Clock.Clock, yield* Timers, yield* Scheduler.Scheduler]
  return assemble({ world, timers, scheduler, random: yield* Random.Random, syncTime })
})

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
