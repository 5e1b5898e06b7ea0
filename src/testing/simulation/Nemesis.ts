/**
 * Injects faults into a simulated cluster: a whole schedule, or single faults at once.
 *
 * @module
 */
import { Clock, Effect, Fiber, FiberSet, Random, type Scope } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import { twinOf } from "../../model/twin.ts"
import { Dice } from "../faults/Dice.ts"
import * as Fault from "../faults/Fault.ts"
import * as Schedule from "../faults/Schedule.ts"
import type { Cluster, NodeDown } from "./Cluster.ts"
import { Events, notSimulated } from "./Events.ts"
import type { Hardware } from "./Hardware.ts"
import { starve } from "./starve.ts"
import { Cues, TriggeredFault } from "./TriggeredFault.ts"

/** The part of a cluster that faults act on, whatever its nodes run. */
export type Target<E> =
  & Pick<Cluster<never, E>, "nodes" | "up" | "crash" | "restart" | "loseDisk" | "hinder">
  & (Pick<Cluster<never, E>, "hardware"> | Pick<Cluster<never, E>, "machine">)
  & {
    /** Whether aimed faults take every node for a leader. Default: false. */
    readonly allLead?: boolean
  }

/** Injects faults into a cluster. Faults may overlap and end in any order. */
export interface Nemesis<E> {
  /**
   * Begins and ends the faults of a schedule at their times, counted from now. Returns once every fault that ends is
   * over; permanent faults stay active. If interrupted, it leaves the active faults active.
   */
  readonly run: (schedule: Schedule.Schedule) => Effect.Effect<void>
  /** Begins a fault. Returns an effect that ends it; running that effect again does nothing. */
  readonly strike: (fault: Fault.Fault) => Effect.Effect<Effect.Effect<void>>
  /**
   * Ends every active fault that affects any of these nodes (default: all), including partitions from other nodes. Then
   * starts those of them that are not running, with an empty disk if theirs is damaged. Returns once they have started,
   * and fails if a start fails.
   */
  readonly heal: (connected?: ReadonlyArray<NodeId>) => Effect.Effect<void, E | NodeDown>
}

const hardwareOf = <E>(target: Target<E>, node: NodeId): Hardware =>
  "hardware" in target ? target.hardware(node) : target.machine(node)

type Fork = (effect: Effect.Effect<void>) => Fiber.Fiber<void>

/** Stops and starts nodes and twins in the background, as the active faults require. */
class Outages<E> {
  /** The latest restart of each node. */
  readonly restarts = new Map<NodeId, Fiber.Fiber<void>>()
  readonly #target: Target<E>
  readonly #fork: Fork
  /** The active faults that keep each node down. */
  readonly #downs: ReadonlyMap<NodeId, Set<number>>
  readonly #twinFaults: Map<NodeId, number>

  constructor(target: Target<E>, fork: Fork) {
    this.#target = target
    this.#fork = fork
    this.#downs = new Map(target.nodes.map((node) => [node, new Set()]))
    this.#twinFaults = new Map(target.nodes.map((node) => [node, 0]))
  }

  /** Restarts a node unless another fault keeps it down. If the start fails, the node stays down. */
  restart(node: NodeId, before: Effect.Effect<void> = Effect.void): void {
    const start = Effect.suspend(() => this.#isToBeUp(node) ? Effect.ignore(this.#target.restart(node)) : Effect.void)
    this.restarts.set(node, this.#fork(Effect.andThen(before, start)))
  }

  takeDown(id: number, node: NodeId, crash: Effect.Effect<void>): void {
    this.#downs.get(node)?.add(id)
    this.#fork(crash)
  }

  /** The node's own step leads to this, so that step ends first. The fault may be over by then. */
  tear(id: number, node: NodeId): void {
    // A new fiber begins at once. This one could be preempted between the question and the crash.
    const crash = Effect.sync(() => {
      if (this.#downs.get(node)?.has(id)) this.#fork(this.#target.crash(node))
    })
    this.takeDown(id, node, Effect.andThen(Effect.yieldNow, crash))
  }

  release(id: number, node: NodeId): void {
    if (this.#downs.get(node)?.delete(id) && this.#isToBeUp(node)) this.restart(node)
  }

  /** A twin runs from the first of its faults to the end of the last, so it keeps its state when only its peers change. */
  countTwin(node: NodeId, more: 1 | -1): void {
    const before = this.#twinFaults.get(node)
    if (before === undefined) return
    this.#twinFaults.set(node, before + more)
    if (before === 0) this.#fork(Effect.ignore(this.#target.restart(twinOf(node))))
    if (before + more === 0) this.#fork(this.#target.crash(twinOf(node)))
  }

  #isToBeUp(node: NodeId): boolean {
    return this.#downs.get(node)?.size === 0
  }
}

type PlainFault = Exclude<Fault.Fault, Fault.AimedFault>

type World = Parameters<typeof starve>[2]

const both = (one: () => void, other: () => void) => (): void => {
  one()
  other()
}

/** Begins a fault of a node or of the network. Returns a function that ends it. */
const begin = <E>(target: Target<E>, outages: Outages<E>, world: World, id: number, fault: PlainFault): () => void => {
  if (!("node" in fault)) return target.hinder(fault)
  const { node } = fault
  const { clock, disk, pause } = hardwareOf(target, node)
  const startIfFailed = () => {
    if (disk.hasFailed) outages.restart(node)
  }
  const replaceIfDamaged = () => {
    if (disk.damage !== undefined) outages.restart(node, target.loseDisk(node))
  }
  switch (fault._tag) {
    case "Crash":
      outages.takeDown(id, node, fault.disk === "lost" ? target.loseDisk(node) : target.crash(node))
      return () => outages.release(id, node)
    case "Pause":
      return fault.starved === undefined ? pause() : starve(fault.starved, pause, world)
    case "Drift":
      return clock.drift(fault.rate)
    case "Jump":
      return clock.jump(fault.ms)
    case "SlowDisk":
      return disk.slow(fault.syncMs)
    case "FullDisk":
      return both(disk.refuseSyncs("no space is left on the disk"), startIfFailed)
    case "ReadOnlyDisk":
      return both(disk.refuseSyncs("the disk is read-only"), startIfFailed)
    case "FailSync":
      return both(disk.failNextSync(), startIfFailed)
    case "TearWrite":
      return both(disk.tearNextSync(() => outages.tear(id, node)), () => outages.release(id, node))
    case "Twin": {
      const end = target.hinder(fault)
      outages.countTwin(node, 1)
      return both(end, () => outages.countTwin(node, -1))
    }
    case "SkipWrites":
      return disk.skipWrites(fault.likelihood)
    case "DamageRecord":
      if (fault.how === "corrupt") disk.damageRecord("does not match its checksum")
      else disk.misdirectRecord()
      return replaceIfDamaged
    case "LoseRecord":
      disk.damageRecord("cannot be read")
      return replaceIfDamaged
    default:
      return target.hinder(fault)
  }
}

/** Starts a node whose faults have ended, unless it runs on a sound disk. */
const recover = Effect.fnUntraced(function* <E>(target: Target<E>, { restarts }: Outages<E>, node: NodeId) {
  const restart = restarts.get(node)
  if (restart !== undefined) yield* Fiber.await(restart)
  const { disk } = hardwareOf(target, node)
  if (disk.damage !== undefined) yield* target.loseDisk(node)
  const up = yield* target.up
  if (!up.includes(node) || disk.hasFailed) yield* target.restart(node)
})

const run = Effect.fnUntraced(
  function* (
    target: Target<unknown>,
    schedule: Schedule.Schedule,
    clock: Clock.Clock,
    strike: Nemesis<never>["strike"],
  ) {
    const { maxSkewMs } = schedule
    if (maxSkewMs !== undefined) target.nodes.forEach((node) => hardwareOf(target, node).clock.bound(maxSkewMs))
    const beganMs = monotonicMs(clock)
    const ends = new Map<string, Effect.Effect<void>>()
    for (const { _tag, atMs, fault, key } of Schedule.moments(schedule)) {
      const leftMs = beganMs + atMs - monotonicMs(clock)
      if (leftMs > 0) yield* Effect.sleep(leftMs)
      if (_tag === "Begins") ends.set(key, yield* strike(fault))
      else yield* ends.get(key) ?? Effect.void
    }
  },
)

/** Makes a nemesis for a cluster. It must end before the cluster does: make it after the cluster, in the same scope. */
export const make: <E>(target: Target<E>) => Effect.Effect<Nemesis<E>, never, Scope.Scope> = Effect.fnUntraced(
  function* <E>(target: Target<E>) {
    const recorder = yield* Recorder
    const clock = yield* Clock.Clock
    const outages = new Outages(target, yield* FiberSet.makeRuntime<never, void>())
    const { nodes } = target
    // Registered last, so that it runs first: a paused node cannot end.
    yield* Effect.addFinalizer(() => Effect.sync(() => nodes.forEach((node) => hardwareOf(target, node).resume())))

    const listen = yield* Events
    const options = { nodes, dice: new Dice(yield* Random.Random), timers: yield* Timers, partition: { end: () => {} } }
    const triggeredFaults = new Set<TriggeredFault>()
    const cues = new Cues(
      () => monotonicMs(clock),
      (trigger) => triggeredFaults.forEach((triggered) => triggered.take(trigger)),
      target.allLead,
    )
    const stopListening = listen?.(cues.observe)
    yield* Effect.addFinalizer(() => Effect.sync(() => stopListening?.()))
    const aim = (fault: Fault.AimedFault): () => void => {
      if (listen === undefined) throw notSimulated(fault._tag)
      const triggered = new TriggeredFault(fault, { ...options, strike: strikeNow })
      triggeredFaults.add(triggered)
      return () => {
        triggeredFaults.delete(triggered)
        triggered.end()
      }
    }

    let count = 0
    const active = new Map<number, { readonly fault: Fault.Fault; readonly end: () => void }>()
    const end = (id: number) => {
      const struck = active.get(id)
      if (struck === undefined) return
      active.delete(id)
      struck.end()
      recorder?.({ _tag: "FaultEnded", fault: String(id) })
    }
    const strikeNow = (fault: Fault.Fault): () => void => {
      const id = ++count
      const concerned = Fault.nodesOf(fault, nodes)
      recorder?.({ _tag: "FaultBegan", fault: String(id), label: Fault.format(fault), nodes: concerned })
      active.set(id, { fault, end: "lastsMs" in fault ? aim(fault) : begin(target, outages, options, id, fault) })
      return () => end(id)
    }
    const strike = (fault: Fault.Fault) => Effect.sync(() => Effect.sync(strikeNow(fault)))

    const heal = Effect.fnUntraced(function* (connected: ReadonlyArray<NodeId> = nodes) {
      const concerns = (fault: Fault.Fault) => Fault.nodesOf(fault, nodes).some((node) => connected.includes(node))
      for (const [id, { fault }] of active) if (concerns(fault)) end(id)
      const start = (node: NodeId) => recover(target, outages, node)
      yield* Effect.forEach(connected, start, { concurrency: "unbounded", discard: true })
    })

    return { run: (schedule: Schedule.Schedule) => run(target, schedule, clock, strike), strike, heal }
  },
)
