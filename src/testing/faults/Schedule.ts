/**
 * Which faults strike, when, and for how long. A schedule holds everything that goes wrong in a run, as data that can
 * be drawn, stored, replayed and shrunk.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Fault, format as formatFault, nodesOf } from "./Fault.ts"

/**
 * One fault, and when it occurs, in milliseconds since the run began. It is transient if it ends, intermittent if it
 * also repeats, and permanent if it never ends.
 */
export interface Strike {
  readonly atMs: number
  /** How long it lasts. If absent, it never ends. */
  readonly forMs?: number
  /** Repeats it `times` more times, `everyMs` from one beginning to the next. Only a fault that ends can repeat. */
  readonly again?: { readonly times: number; readonly everyMs: number }
  readonly fault: Fault
}

const Milliseconds = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))

/** The Schema of a strike. */
export const Strike: Schema.Codec<Strike, unknown> = Schema.Struct({
  atMs: Milliseconds,
  forMs: Schema.optionalKey(Milliseconds),
  again: Schema.optionalKey(Schema.Struct({ times: Schema.Natural, everyMs: Milliseconds })),
  fault: Fault,
}).check(
  Schema.makeFilter(({ again, forMs }) =>
    again === undefined || forMs !== undefined ? undefined : "a fault that never ends cannot repeat: add `forMs`"
  ),
)

/** Everything that goes wrong in a run. */
export interface Schedule {
  /**
   * The nodes that may suffer what only a minority may: lost or damaged disks, wrong answers, lies, permanent faults.
   */
  readonly faulty: ReadonlyArray<NodeId>
  /** Those of them that lie. No check judges them, and no client asks them. Default: none. */
  readonly liars?: ReadonlyArray<NodeId>
  /** In the order in which they begin. */
  readonly strikes: ReadonlyArray<Strike>
}

/** The Schema of a schedule. */
export const Schedule: Schema.Codec<Schedule, unknown> = Schema.Struct({
  faulty: Schema.Array(NodeId),
  liars: Schema.optionalKey(Schema.Array(NodeId)),
  strikes: Schema.Array(Strike),
})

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
