/**
 * Leases: rights that expire, as rows of a table. They run on the service's time, in milliseconds since 1970.
 *
 * @module
 */
import { Effect, Random, Schema } from "effect"
import { Entropy } from "../model/Entropy.ts"
import * as Table from "../model/Table.ts"

/** A lease and what depends on it. It ends at `expiresAtMs` unless it is kept alive before then. */
export interface Lease<out A> {
  readonly id: string
  readonly timeToLiveMs: number
  readonly expiresAtMs: number
  readonly holds: A
}

const idFrom = (draw: Effect.Effect<number>): Effect.Effect<string> =>
  Effect.map(Effect.all([draw, draw]), (numbers) => numbers.map((number) => Math.abs(number).toString(36)).join(""))

/** In a handler, draws a random id that nobody else has or can guess. */
export const freshId: Effect.Effect<string> = idFrom(Random.nextInt)

/** Draws a random id that nobody can guess, whatever seed a client or a handler has given to `Random`. */
export const unseededId: Effect.Effect<string> = idFrom(
  Effect.withFiber((fiber) => Effect.succeed(fiber.getRef(Entropy).nextIntUnsafe())),
)

/** Leases by id. Each is due when it expires. */
export type Leases<A> = Table.Table<Lease<A>, string, { readonly due: number }>

/** The Schema of leases on which such values depend. */
export const schema = <A>(holds: Schema.Codec<A, unknown>): Schema.Codec<Leases<A>, unknown> => {
  const lease: Schema.Codec<Lease<A>, unknown> = Schema.Struct({
    id: Schema.String,
    timeToLiveMs: Schema.Natural,
    expiresAtMs: Schema.Natural,
    holds,
  })
  return Table.schema(lease, { key: ({ id }) => id, due: ({ expiresAtMs }) => expiresAtMs, protected: true })
}

/** Adds a lease that starts now. */
export const grant = <A>(leases: Leases<A>, id: string, timeToLiveMs: number, nowMs: number, holds: A): Leases<A> =>
  Table.set(leases, { id, timeToLiveMs, expiresAtMs: nowMs + timeToLiveMs, holds })

/** Restarts a lease: from now on, it lasts as long as it was granted for. */
export const keepAlive = <A>(leases: Leases<A>, id: string, nowMs: number): Leases<A> =>
  Table.modify(leases, id, (lease) => ({ ...lease, expiresAtMs: nowMs + lease.timeToLiveMs }))
