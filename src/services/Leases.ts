/**
 * Leases: rights that expire, as an immutable value. They run on the service's time, in milliseconds since 1970.
 *
 * @module
 */
import { Effect, Random, Schema, SchemaTransformation } from "effect"
import { type ChangedRows, rows } from "../model/digest/rows.ts"
import { SortedMap } from "./SortedMap.ts"

/** A lease and what depends on it. It ends at `expiresAtMs` unless it is kept alive before then. */
export interface Lease<out A> {
  readonly id: string
  readonly timeToLiveMs: number
  readonly expiresAtMs: number
  readonly holds: A
}

/** Draws a random id that nobody else has or can guess. */
export const freshId: Effect.Effect<string> = Effect.map(
  Effect.all([Random.nextInt, Random.nextInt]),
  (numbers) => numbers.map((number) => Math.abs(number).toString(36)).join(""),
)

/**
 * Sorts leases by expiry, then by id. Times are padded to 16 digits, enough for 2^53, so that strings sort like
 * numbers.
 */
const dueKey = ({ expiresAtMs, id }: Lease<unknown>): string => `${String(expiresAtMs).padStart(16, "0")} ${id}`

/** Leases by id. */
export class Leases<A> implements Iterable<Lease<A>> {
  readonly #byId: SortedMap<Lease<A>>
  readonly #due: SortedMap<Lease<A>>

  private constructor(byId: SortedMap<Lease<A>>, due: SortedMap<Lease<A>>) {
    this.#byId = byId
    this.#due = due
  }

  /** Makes leases from a list. Their ids must be distinct. */
  static from<A = never>(leases: ReadonlyArray<Lease<A>>): Leases<A> {
    const by = (key: (lease: Lease<A>) => string) => SortedMap.from(leases.map((lease) => [key(lease), lease]))
    return new Leases(by(({ id }) => id), by(dueKey))
  }

  /** Finds the leases that differ between two versions. */
  static readonly changed: ChangedRows = (now, before, visit) => {
    const mapOf = (leases: unknown) => leases instanceof Leases ? leases.#byId : undefined
    SortedMap.changed(mapOf(now), mapOf(before), visit)
  }

  /** The lease with this id, if there is one. */
  get(id: string): Lease<A> | undefined {
    return this.#byId.get(id)
  }

  /** The lease that expires first, if there is any. */
  get next(): Lease<A> | undefined {
    return this.#due.first?.[1]
  }

  /** Adds a lease, or replaces the one with its id. */
  set(lease: Lease<A>): Leases<A> {
    const others = this.delete(lease.id)
    return new Leases(others.#byId.set(lease.id, lease), others.#due.set(dueKey(lease), lease))
  }

  /** Adds a lease that starts now. */
  grant(id: string, timeToLiveMs: number, nowMs: number, holds: A): Leases<A> {
    return this.set({ id, timeToLiveMs, expiresAtMs: nowMs + timeToLiveMs, holds })
  }

  /** Restarts a lease: from now on, it lasts as long as it was granted for. */
  keepAlive(id: string, nowMs: number): Leases<A> {
    const lease = this.get(id)
    return lease === undefined ? this : this.grant(id, lease.timeToLiveMs, nowMs, lease.holds)
  }

  /** Removes the lease with this id, if there is one. */
  delete(id: string): Leases<A> {
    const lease = this.get(id)
    return lease === undefined ? this : new Leases(this.#byId.delete(id), this.#due.delete(dueKey(lease)))
  }

  /** All leases, sorted by id. */
  *[Symbol.iterator](): Iterator<Lease<A>> {
    for (const [, lease] of this.#byId) yield lease
  }
}

/** The Schema of leases on which such values depend. Their JSON is an array. */
export const schema = <A>(holds: Schema.Codec<A, unknown>): Schema.Codec<Leases<A>, unknown> => {
  const lease: Schema.Codec<Lease<A>, unknown> = Schema.Struct({
    id: Schema.String,
    timeToLiveMs: Schema.Natural,
    expiresAtMs: Schema.Natural,
    holds,
  })
  return Schema.Array(lease).pipe(
    Schema.decodeTo(
      Schema.declare((input): input is Leases<A> => input instanceof Leases, rows(lease, Leases.changed)),
      SchemaTransformation.transform<Leases<A>, ReadonlyArray<Lease<A>>>({
        decode: (leases) => Leases.from(leases),
        encode: (leases) => Array.from(leases),
      }),
    ),
  )
}
