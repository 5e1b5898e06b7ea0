/**
 * Why a protocol is missing from a part of the comparison.
 *
 * @module
 */
import { Cause, Effect, Logger, Result } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { problemWithSize } from "../../protocols/Claims.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { at } from "./at.ts"

/** A protocol that was not measured on one network. */
export interface LeftOut {
  readonly protocol: string
  readonly network: string
  readonly reason: string
  /** Whether the protocol ran and failed. Otherwise it claims not to work with that many nodes. */
  readonly hasFailed: boolean
}

/** Measures a protocol on a network, or says why that is impossible. */
export const attempt = <A, R>(
  protocol: AnyProtocol,
  { name: network, nodes }: { readonly name: string; readonly nodes: number },
  measure: Effect.Effect<A, unknown, R>,
): Effect.Effect<Result.Result<A, LeftOut>, never, R> => {
  const leftOut = (reason: string, hasFailed: boolean) =>
    Effect.succeed(Result.fail({ protocol: protocol.name, network, reason, hasFailed }))
  const problem = problemWithSize(protocol, nodes)
  if (problem !== undefined) return leftOut(problem, false)
  return Effect.catchCause(
    Effect.map(measure, Result.succeed),
    (cause) => Cause.hasInterruptsOnly(cause) ? Effect.interrupt : leftOut(messageOf(Cause.squash(cause)), true),
  )
}

/** An error, with the first warning that a node logged before it. */
export class Explained extends Error {
  constructor(cause: unknown, warning: string | undefined) {
    super(messageOf(cause) + (warning === undefined ? "" : `. A node logged: ${warning}`), { cause })
  }
}

/** Silences the log. If the effect fails, its error also tells the first warning, which is the likely cause. */
export const explained = <A, R>(effect: Effect.Effect<A, unknown, R>): Effect.Effect<A, Explained, R> =>
  Effect.suspend(() => {
    let first: string | undefined
    const logger = Logger.make(({ cause, logLevel, message }) => {
      if (logLevel !== "Warn" && logLevel !== "Error" && logLevel !== "Fatal") return
      first ??= cause.reasons.length === 0 ? `${message}` : `${message}: ${messageOf(Cause.squash(cause))}`
    })
    return effect.pipe(
      Effect.provide(Logger.layer([logger])),
      Effect.mapError((error) => new Explained(error, first)),
    )
  })

/** One sentence for each size that a protocol refuses, and one for all its failures, with the reason for the first. */
export const notesOn = (all: ReadonlyArray<LeftOut>): ReadonlyArray<string> =>
  Array.from(Map.groupBy(all, ({ hasFailed, protocol, reason }) => hasFailed ? protocol : reason).values(), (same) => {
    const { protocol, reason } = at(same, 0)
    return `${protocol} is left out (${same.map(({ network }) => network).join(", ")}): ${reason.replace(/\s+/g, " ")}.`
  })
