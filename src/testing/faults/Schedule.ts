/**
 * Which faults strike, when, and for how long. A schedule holds everything that goes wrong in a run, as data that can
 * be drawn, stored, replayed and shrunk.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Fault, format as formatFault, nodesOf } from "./Fault.ts"

const Milliseconds = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))

/**
 * One fault, and when it occurs, in milliseconds since the run began. It is transient if it ends, intermittent if it
 * also repeats, and permanent if it never ends.
 */
export const Strike = Schema.Struct({
  atMs: Milliseconds,
  /** How long it lasts. If absent, it never ends. */
  forMs: Schema.optionalKey(Milliseconds),
  /** Repeats it `times` more times, `everyMs` from one beginning to the next. Only a fault that ends can repeat. */
  again: Schema.optionalKey(Schema.Struct({ times: Schema.Natural, everyMs: Milliseconds })),
  fault: Fault,
}).check(
  Schema.makeFilter(({ again, forMs }) =>
    again === undefined || forMs !== undefined ? undefined : "a fault that never ends cannot repeat: add `forMs`"
  ),
)
export type Strike = typeof Strike.Type

/** Everything that goes wrong in a run. */
export const Schedule = Schema.Struct({
  /**
   * The nodes that may suffer what only a minority may: lost or damaged disks, wrong answers, lies, permanent faults.
   */
  faulty: Schema.Array(NodeId),
  /** The nodes of that minority that lie. No check judges them, and no client asks them. Default: none. */
  liars: Schema.optionalKey(Schema.Array(NodeId)),
  /** The wall clocks stay this close to each other, whatever `Drift` and `Jump` do. Default: no bound. */
  maxSkewMs: Schema.optionalKey(Schema.Natural),
  /** In the order in which they begin. */
  strikes: Schema.Array(Strike),
})
export type Schedule = typeof Schedule.Type

/** The liars of a schedule. A node with a twin is one, even if the schedule does not name it. */
export const liarsOf = ({ liars = [], strikes }: Schedule): ReadonlyArray<NodeId> => [
  ...new Set([...liars, ...strikes.flatMap(({ fault }) => fault._tag === "Twin" ? [fault.node] : [])]),
]

/** The times at which a strike begins. */
export const beginnings = ({ again, atMs }: Strike): ReadonlyArray<number> =>
  Array.from({ length: 1 + (again?.times ?? 0) }, (_, time) => atMs + time * (again?.everyMs ?? 0))

/** The beginning or the end of a fault. A beginning and its end share one `key`. */
export interface Moment {
  readonly _tag: "Begins" | "Ends"
  readonly atMs: number
  readonly key: string
  readonly fault: Fault
}

/**
 * Every beginning and end in a schedule, by time. At equal times, the strike that comes first in the schedule is first.
 */
export const moments = ({ strikes }: Schedule): ReadonlyArray<Moment> =>
  strikes.flatMap((strike, index) =>
    beginnings(strike).flatMap((atMs, time): ReadonlyArray<Moment> => {
      const { fault, forMs } = strike
      const begins = { _tag: "Begins", atMs, key: `${index}.${time}`, fault } as const
      return forMs === undefined ? [begins] : [begins, { ...begins, _tag: "Ends", atMs: atMs + forMs }]
    })
  ).sort((one, other) => one.atMs - other.atMs)

/** A strike that disturbs no message. A day heals its nodes after its last strike, so this one only sets that time. */
export const idleAt = (atMs: number): Strike => ({
  atMs,
  forMs: 0,
  fault: { _tag: "Disturb", directions: [], minDelayMs: 0, maxDelayMs: 0, loss: 0, duplication: 0, reordering: 0 },
})

/** Whether a strike does nothing but keep the day going. */
export const isIdle = ({ fault }: Strike): boolean =>
  fault._tag === "Disturb" && fault.directions !== "all" && fault.directions.length === 0

/** When the last fault of a schedule begins or ends. */
export const endOf = (schedule: Schedule): number => moments(schedule).at(-1)?.atMs ?? 0

/** The nodes that a permanent fault affects, out of `all` nodes. */
export const doomed = ({ strikes }: Schedule, all: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> => {
  const hit = new Set(strikes.flatMap(({ fault, forMs }) => forMs === undefined ? nodesOf(fault, all) : []))
  return all.filter((node) => hit.has(node))
}

/** Describes a strike, for example `at 1200 ms, for 300 ms: b is paused`. */
export const format = ({ again, atMs, fault, forMs }: Strike): string => {
  const length = forMs === undefined ? "for ever" : `for ${forMs} ms`
  const repeated = again === undefined ? "" : `, repeated ${again.times} more times, every ${again.everyMs} ms`
  return `at ${atMs} ms, ${length}${repeated}: ${formatFault(fault)}`
}
