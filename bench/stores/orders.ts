/**
 * What the bench asks of a caller's process, and what that answers.
 *
 * @module
 */
import { Schema } from "effect"

export const Backend = Schema.Literals(["synod", "redis", "postgres"])
export type Backend = typeof Backend.Type

export const Operation = Schema.Literals([
  "rate limit: take a token",
  "circuit breaker: one call",
  "key-value: set",
  "key-value: get",
  "queue: offer and take",
  "runners: refresh a lock",
  "messages: ask an entity",
  "workflow: one activity",
])
export type Operation = typeof Operation.Type

export const Order = Schema.Struct({ operation: Operation, callers: Schema.Int, durationMs: Schema.Int })
export type Order = typeof Order.Type

export const Figures = Schema.Struct({ perSecond: Schema.Finite, p99Ms: Schema.Finite })
export type Figures = typeof Figures.Type
