/**
 * The orders to a process that loads a cluster, and its answers. Each is a line of JSON.
 *
 * @module
 */
import { Schema } from "effect"

/** The kinds of calls in a load, and their keys. */
export const Mix = Schema.Struct({
  /** The share of calls that are linearizable reads, from 0 to 1. The others put a value that no put had before. */
  readShare: Schema.Finite,
  /** A range has the 100 keys that differ only in their last two digits. A read that misses a key ends the process. */
  read: Schema.Literals(["get", "range"]),
  /** How each call chooses its key. `inTurn` goes on where the last such order ended. */
  draw: Schema.Literals(["uniform", "zipf", "inTurn"]),
})
export type Mix = typeof Mix.Type

/** A closed loop of clients. Each makes a call, waits for the answer, and makes the next call. */
export const Order = Schema.Struct({
  ...Mix.fields,
  clients: Schema.Natural,
  /** After this time or this number of calls, no client starts another call. */
  until: Schema.Union([Schema.Struct({ durationMs: Schema.Natural }), Schema.Struct({ calls: Schema.Natural })]),
  /** The number of keys. They are decimal numbers of eight digits, from 0. */
  keys: Schema.Natural,
  valueBytes: Schema.Natural,
})
export type Order = typeof Order.Type

/** The answered calls, and the time until the last of them. */
export const Outcome = Schema.Struct({
  elapsedMs: Schema.Finite,
  /** The longest time in which no client got an answer. */
  longestGapMs: Schema.Finite,
  latency: Schema.Struct({
    count: Schema.Natural,
    p50Micros: Schema.Finite,
    p90Micros: Schema.Finite,
    p99Micros: Schema.Finite,
    p999Micros: Schema.Finite,
    maxMicros: Schema.Finite,
  }),
})
export type Outcome = typeof Outcome.Type

/** The cluster has no room for a put, and gave this reason. It is the last line of the process. */
export const Refusal = Schema.Struct({ refusal: Schema.String })
export type Refusal = typeof Refusal.Type

/** The first line of the process. From then on, it takes orders. */
export const Ready = Schema.Struct({ isReady: Schema.Literal(true) })

/** Calls per second. */
export const rateOf = ({ elapsedMs, latency }: Outcome): number => latency.count / (elapsedMs / 1e3)

/** The length of every key. */
export const keyBytes = 8

/** The number of keys in a range. */
export const rangeKeys = 100

/** The keys and values of a load, unless a suite needs more keys. */
export const shape = { keys: 10_000, valueBytes: 256 } as const

/** The mixes of all suites. */
export const mixes = {
  fill: { readShare: 0, read: "get", draw: "inTurn" },
  puts: { readShare: 0, read: "get", draw: "uniform" },
  gets: { readShare: 1, read: "get", draw: "uniform" },
  ranges: { readShare: 1, read: "range", draw: "uniform" },
  mostlyGets: { readShare: 0.95, read: "get", draw: "zipf" },
} as const satisfies Record<string, Mix>

/** The order to make a mix of calls for this long. */
export const timed = (mix: Mix, clients: number, durationMs: number): Order => ({
  ...shape,
  ...mix,
  clients,
  until: { durationMs },
})

/** The order to put values at so many keys in turn. */
export const fill = (keys: number, calls: number = keys): Order => ({
  ...shape,
  ...mixes.fill,
  keys,
  clients: 256,
  until: { calls },
})

/** How many clients call at the same time. */
export const concurrencies: ReadonlyArray<number> = [1, 16, 64, 256]
