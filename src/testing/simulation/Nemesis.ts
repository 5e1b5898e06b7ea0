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
import { Cues, TriggeredFault } from "./TriggeredFault.ts"

/** The part of a cluster that faults act on, whatever its nodes run. */
export type Target<E> =
  & Pick<Cluster<never, E>, "nodes" | "up" | "crash" | "restart" | "loseDisk" | "hinder">
  & (Pick<Cluster<never, E>, "hardware"> | Pick<Cluster<never, E>, "machine">)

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

/** Makes a nemesis for a cluster. It must end before the cluster does: make it after the cluster, in the same scope. */
export const make: <E>(target: Target<E>) => Effect.Effect<Nemesis<E>, never, Scope.Scope> = Effect.fnUntraced(
  function* <E>(target: Target<E>) {
    const recorder = yield* Recorder
    const clock = yield* Clock.Clock
    const fork = yield* FiberSet.makeRuntime<never, void>()
    const { nodes } = target
    const hardwareOf = "hardware" in target ? target.hardware : target.machine
    // Registered last, so that it runs first: a paused node cannot end.
    yield* Effect.addFinalizer(() => Effect.sync(() => nodes.forEach((node) => hardwareOf(node).resume())))

    /** The active faults that keep each node down. */
    const downs = new Map<NodeId, Set<number>>(nodes.map((node) => [node, new Set()]))
    const isToBeUp = (node: NodeId) => downs.get(node)?.size === 0
    const revivals = new Map<NodeId, Fiber.Fiber<void>>()
    /** Restarts a node unless another fault keeps it down. If the start fails, the node stays down. */
    const revive = (node: NodeId, before: Effect.Effect<void> = Effect.void) => {
      const start = Effect.suspend(() => isToBeUp(node) ? Effect.ignore(target.restart(node)) : Effect.void)
      revivals.set(node, fork(Effect.andThen(before, start)))
    }
    const takeDown = (id: number, node: NodeId, crash: Effect.Effect<void>) => {
      downs.get(node)?.add(id)
      fork(crash)
    }
    /** The node's own step leads to this, so that step ends first. The fault may be over by then. */
    const tear = (id: number, node: NodeId) => {
      // A new fiber begins at once. This one could be preempted between the question and the crash.
      const crash = Effect.sync(() => {
        if (downs.get(node)?.has(id)) fork(target.crash(node))
      })
      takeDown(id, node, Effect.andThen(Effect.yieldNow, crash))
    }
    const letUp = (id: number, node: NodeId) => {
      if (downs.get(node)?.delete(id) && isToBeUp(node)) revive(node)
    }

    const twinned = new Map(nodes.map((node) => [node, 0]))
    /** A twin runs from the first of its faults to the end of the last, so it keeps its state when only its peers change. */
    const countTwin = (node: NodeId, more: 1 | -1) => {
      const before = twinned.get(node)
      if (before === undefined) return
      twinned.set(node, before + more)
      if (before === 0) fork(Effect.ignore(target.restart(twinOf(node))))
      if (before + more === 0) fork(target.crash(twinOf(node)))
    }

    const listen = yield* Events
    const means = { nodes, dice: new Dice(yield* Random.Random), timers: yield* Timers, partition: { end: () => {} } }
    const ambushes = new Set<TriggeredFault>()
    const cues = new Cues(() => monotonicMs(clock), (given) => ambushes.forEach((ambush) => ambush.take(given)))
    const stopListening = listen?.(cues.observe)
    yield* Effect.addFinalizer(() => Effect.sync(() => stopListening?.()))
    const aim = (fault: Fault.AimedFault): () => void => {
      if (listen === undefined) throw notSimulated(fault._tag)
      const ambush = new TriggeredFault(fault, { ...means, strike: strikeNow })
      ambushes.add(ambush)
      return () => {
        ambushes.delete(ambush)
        ambush.end()
      }
    }

    /** Begins a fault of a node or of the network. Returns a function that ends it. */
    const begin = (id: number, fault: Fault.Fault): () => void => {
      if ("lastsMs" in fault) return aim(fault)
      if (!("node" in fault)) return target.hinder(fault)
      const { node } = fault
      const { clock, disk, pause } = hardwareOf(node)
      const startIfFailed = () => {
        if (disk.hasFailed) revive(node)
      }
      const replaceIfDamaged = () => {
        if (disk.damage !== undefined) revive(node, target.loseDisk(node))
      }
      const both = (one: () => void, other: () => void) => () => {
        one()
        other()
      }
      switch (fault._tag) {
        case "Crash":
          takeDown(id, node, fault.disk === "lost" ? target.loseDisk(node) : target.crash(node))
          return () => letUp(id, node)
        case "Pause":
          return pause()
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
          return both(disk.tearNextSync(() => tear(id, node)), () => letUp(id, node))
        case "Twin": {
          const end = target.hinder(fault)
          countTwin(node, 1)
          return both(end, () => countTwin(node, -1))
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

    let count = 0
    const inForce = new Map<number, { readonly fault: Fault.Fault; readonly end: () => void }>()
    const end = (id: number) => {
      const struck = inForce.get(id)
      if (struck === undefined) return
      inForce.delete(id)
      struck.end()
      recorder?.({ _tag: "FaultEnded", fault: String(id) })
    }
    const strikeNow = (fault: Fault.Fault): () => void => {
      const id = ++count
      const concerned = Fault.nodesOf(fault, nodes)
      recorder?.({ _tag: "FaultBegan", fault: String(id), label: Fault.format(fault), nodes: concerned })
      inForce.set(id, { fault, end: begin(id, fault) })
      return () => end(id)
    }
    const strike = (fault: Fault.Fault) => Effect.sync(() => Effect.sync(strikeNow(fault)))

    const heal = Effect.fnUntraced(function* (connected: ReadonlyArray<NodeId> = nodes) {
      const concerns = (fault: Fault.Fault) => Fault.nodesOf(fault, nodes).some((node) => connected.includes(node))
      for (const [id, { fault }] of inForce) if (concerns(fault)) end(id)
      const start = Effect.fnUntraced(function* (node: NodeId) {
        const revival = revivals.get(node)
        if (revival !== undefined) yield* Fiber.await(revival)
        const { disk } = hardwareOf(node)
        if (disk.damage !== undefined) yield* target.loseDisk(node)
        const up = yield* target.up
        if (!up.includes(node) || disk.hasFailed) yield* target.restart(node)
      })
      yield* Effect.forEach(connected, start, { concurrency: "unbounded", discard: true })
    })

    const run = Effect.fnUntraced(function* (schedule: Schedule.Schedule) {
      const beganMs = monotonicMs(clock)
      const ends = new Map<string, Effect.Effect<void>>()
      for (const { _tag, atMs, fault, key } of Schedule.moments(schedule)) {
        const leftMs = beganMs + atMs - monotonicMs(clock)
        if (leftMs > 0) yield* Effect.sleep(leftMs)
        if (_tag === "Begins") ends.set(key, yield* strike(fault))
        else yield* ends.get(key) ?? Effect.void
      }
    })

    return { run, strike, heal }
  },
)
