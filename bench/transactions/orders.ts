/**
 * What the bench asks of the process that makes transfers, and what that answers.
 *
 * @module
 */
import { Schema } from "effect"

/** The ways to make a transfer. */
export const Backend = Schema.Literals(["synod", "postgres-both", "postgres-one"])
export type Backend = typeof Backend.Type

/** The process has opened the accounts, and takes orders. */
export const Ready = Schema.Literal("ready")

export const Order = Schema.Struct({ clients: Schema.Int, conflictPercent: Schema.Finite, durationMs: Schema.Finite })
export type Order = typeof Order.Type

export const Figures = Schema.Struct({
  count: Schema.Int,
  perSecond: Schema.Finite,
  p50Ms: Schema.Finite,
  p99Ms: Schema.Finite,
  /** Per transfer. */
  attempts: Schema.Finite,
})
export type Figures = typeof Figures.Type

/** The size of the pool of connections to each PostgreSQL server. */
export const connections = 64
