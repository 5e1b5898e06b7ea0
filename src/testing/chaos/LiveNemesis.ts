/**
 * Injects the faults of a schedule into a live cluster.
 *
 * @module
 */
import { Clock, Effect, type Scope } from "effect"
import { violated } from "../../internal/invariant.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Fault, type Schedule } from "../faults/mod.ts"
import { beginnings } from "../faults/Schedule.ts"
import { type NotLive, refusal } from "./draw.ts"
import type { Liars } from "./lies/Liars.ts"
import type { Link, Links } from "./Links.ts"
import type { End, LiveNode } from "./LiveNode.ts"
import type { RunReporter } from "./Load.ts"

/** The cluster that the faults strike. */
export interface Target {
  readonly nodes: ReadonlyMap<NodeId, LiveNode>
  readonly links: Links
  readonly liars: Liars
  readonly reporter: RunReporter
}

/** Begins and ends faults. */
export interface LiveNemesis {
  /** Begins a fault, and returns an effect that ends it. Faults may overlap and end in any order. */
  readonly strike: (fault: Fault.Fault) => Effect.Effect<End, NotLive>
  /** Runs a schedule from now on. Returns once every fault that ends has ended. */
  readonly run: (schedule: Schedule.Schedule) => Effect.Effect<void, NotLive>
  /** Ends the active faults that `which` selects. */
  readonly heal: (which: (fault: Fault.Fault) => boolean) => Effect.Effect<void>
}

/** The node with this name. An unknown name is a mistake in the schedule. */
export const on = ({ nodes }: Target, name: NodeId): LiveNode =>
  nodes.get(name) ?? violated(`a fault strikes ${name}, but the nodes are ${[...nodes.keys()].join(", ")}`)

/** The links between nodes that share no group. */
const apart = (links: ReadonlyArray<Link>, groups: ReadonlyArray<ReadonlyArray<NodeId>>): ReadonlyArray<Link> =>
  links.filter(([from, to]) => !groups.some((group) => group.includes(from) && group.includes(to)))

const begin = (target: Target, fault: Fault.Fault): Effect.Effect<End, NotLive> => {
  const { links } = target
  const hinder = (...hindered: Parameters<Links["hinder"]>): Effect.Effect<End> =>
    Effect.sync(() => Effect.sync(links.hinder(...hindered)))
  const cut = (some: ReadonlyArray<Link>) => hinder(some, { _tag: "Cut" })
  switch (fault._tag) {
    case "Crash":
      return fault.disk === "kept" ? on(target, fault.node).down : on(target, fault.node).diskLost
    case "Pause":
      return fault.starved === undefined ? on(target, fault.node).paused : on(target, fault.node).starved(fault.starved)
    case "FullDisk":
      return on(target, fault.node).diskFull(false)
    case "ReadOnlyDisk":
      return on(target, fault.node).diskReadOnly
    case "FailSync":
      return on(target, fault.node).diskFull(true)
    case "DamageRecord":
      return on(target, fault.node).diskDamaged(fault.how)
    case "LoseRecord":
      return on(target, fault.node).diskDamaged("cut")
    case "OmitSends":
      return cut(links.all.filter(([from]) => from === fault.node))
    case "OmitReceives":
      return cut(links.all.filter(([, to]) => to === fault.node))
    case "Disturb": {
      const { directions, maxDelayMs: maxMs, minDelayMs: minMs } = fault
      return hinder(directions === "all" ? links.all : directions, { _tag: "Delay", minMs, maxMs })
    }
    case "Clog":
      return hinder([[fault.from, fault.to]], { _tag: "Clog" })
    case "Cut":
      return cut([[fault.from, fault.to]])
    case "Partition":
      return cut(apart(links.all, fault.groups))
    case "Misreport":
    case "Equivocate":
    case "Resend":
    case "Misanswer":
      return target.liars.tell(fault)
    case "Twin":
      return target.liars.twin(fault, on(target, fault.node))
    default:
      // `refusal` has already refused these.
      return Effect.die(new Error(`a live cluster cannot have ${fault._tag}`))
  }
}

/** Makes a nemesis of this cluster. Its faults stay active until they are ended or healed. Use the cluster's scope. */
export const make: (target: Target) => Effect.Effect<LiveNemesis, never, Scope.Scope> = Effect.fnUntraced(
  function* (target) {
    const clock = yield* Clock.Clock
    const { reporter } = target
    const active = new Map<End, Fault.Fault>()

    const strike = Effect.fnUntraced(function* (fault: Fault.Fault) {
      const refused = refusal(fault)
      if (refused !== undefined) return yield* refused
      reporter.happened(`! ${Fault.format(fault)}`)
      const undo = yield* begin(target, fault)
      const end: End = Effect.suspend(() => {
        if (!active.delete(end)) return Effect.void
        reporter.happened(`  ended: ${Fault.format(fault)}`)
        return undo
      })
      active.set(end, fault)
      return end
    })
    const together = { concurrency: "unbounded", discard: true } as const
    return {
      strike,
      run: Effect.fnUntraced(function* ({ strikes }) {
        const beganMs = monotonicMs(clock)
        const until = (ms: number) => Effect.sleep(Math.max(0, beganMs + ms - monotonicMs(clock)))
        const strikeAt = Effect.fnUntraced(function* (atMs: number, { fault, forMs = Infinity }: Schedule.Strike) {
          yield* until(atMs)
          const end = yield* strike(fault)
          if (forMs !== Infinity) yield* Effect.andThen(until(atMs + forMs), end)
        })
        yield* Effect.all(strikes.flatMap((one) => beginnings(one).map((atMs) => strikeAt(atMs, one))), together)
      }),
      heal: (which) =>
        Effect.suspend(() => Effect.all([...active].flatMap(([end, fault]) => which(fault) ? [end] : []), together)),
    }
  },
)
