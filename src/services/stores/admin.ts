/**
 * What queues and workflows share for operators. Both keep their work by name and state, and count, list and purge it
 * alike.
 *
 * The order of a Schema's fields is part of a service's version, so each service declares its own `List`.
 *
 * @module
 */
import { Iterable, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import { type Gauge, ReadOnly } from "../../replicated/ReplicatedService.ts"
import { maxCountedNames, maxRowsPerCall } from "../limits.ts"
import { Millis } from "./rows.ts"

/** How many rows one call has deleted. Call again while `hasMore` is true. */
export const Purged = Schema.Struct({ purged: Schema.Natural, hasMore: Schema.Boolean })
export type Purged = typeof Purged.Type

/** The most rows on a page of a list. */
export const PageSize = Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: maxRowsPerCall })))

const olderThanMs = Schema.optionalKey(Millis)

/** Counts what `Purge` would delete, or everything. */
export const countRpc = <Filter extends Schema.Struct.Fields, Tally extends Schema.Top>(filter: Filter, tally: Tally) =>
  Rpc.make("Count", {
    payload: Schema.Struct({ ...filter, olderThanMs, after: Schema.optionalKey(Schema.String) }),
    success: Schema.Struct({ tallies: Schema.Array(tally), next: Schema.NullOr(Schema.String) }),
  }).annotate(ReadOnly, true)

/** Deletes a portion of the work in one state. */
export const purgeRpc = <Filter extends Schema.Struct.Fields>(filter: Filter) =>
  Rpc.make("Purge", { payload: Schema.Struct({ ...filter, olderThanMs }), success: Purged })

/** The latest time at which work may have entered its state, to be old enough. */
export const latestMsOf = (olderThanMs: number | undefined, nowMs: number): number | undefined =>
  olderThanMs === undefined ? undefined : nowMs - olderThanMs

/** How much work of one name is in one state, and the age of the oldest. */
interface Counted {
  readonly count: number
  readonly ageMs: number | null
}

/** How a service counts its work. Each count costs O(log n). */
export interface Counter<State, Status extends string, Tally extends Counted> {
  /** The label of the name in a metric. */
  readonly label: string
  /** Whether ages go by the date, or by the service's time. */
  readonly clock: "dateMs" | "nowMs"
  readonly statuses: ReadonlyArray<Status>
  /** The names that have work, after a given one. */
  readonly namesOf: (state: State, after?: string) => Iterable<string>
  readonly tallyOf: (state: State, name: string, status: Status, nowMs: number, latestMs?: number) => Tally
}

/** Answers `Count`, for one name or for a page of names. */
export const count = <State, Status extends string, Tally extends Counted>(
  { namesOf, statuses, tallyOf }: Counter<State, Status, Tally>,
  state: State,
  name: string | undefined,
  asked: { readonly state?: Status; readonly olderThanMs?: number; readonly after?: string },
  nowMs: number,
): { readonly tallies: ReadonlyArray<Tally>; readonly next: string | null } => {
  const names = name === undefined ? Array.from(Iterable.take(namesOf(state, asked.after), maxCountedNames)) : [name]
  const wanted = asked.state === undefined ? statuses : [asked.state]
  const latestMs = latestMsOf(asked.olderThanMs, nowMs)
  const tallies = names.flatMap((name) => wanted.map((status) => tallyOf(state, name, status, nowMs, latestMs)))
  return { tallies: tallies.filter(({ count }) => count > 0), next: names[maxCountedNames - 1] ?? null }
}

const gaugeOf = (measure: (tally: Counted) => number) =>
<State, Status extends string>(
  { clock, label, namesOf, statuses, tallyOf }: Counter<State, Status, Counted>,
  description: string,
  wanted: ReadonlyArray<Status> = statuses,
): Gauge<State> => ({
  description,
  read: (all, now) =>
    Iterable.flatMap(
      namesOf(all),
      (name) => wanted.map((state) => [{ [label]: name, state }, measure(tallyOf(all, name, state, now[clock]))]),
    ),
})

/** The amount of work, with one series for each name and state. */
export const countGauge = gaugeOf(({ count }) => count)

/** The age of the oldest work in seconds, with one series for each name and state. */
export const ageGauge = gaugeOf(({ ageMs }) => ageMs === null ? 0 : Math.max(ageMs, 0) / 1000)
