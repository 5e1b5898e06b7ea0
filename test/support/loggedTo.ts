/** Collects what a program logs, as lines. */
import { Effect, Logger, References } from "effect"

/** Makes an effect also add what it logs to these lines. */
export const loggedTo = <A, E, R>(lines: Array<string>, effect: Effect.Effect<A, E, R>) =>
  effect.pipe(
    Effect.provideService(
      Logger.CurrentLoggers,
      new Set([Logger.make(({ logLevel, message }) => void lines.push(`${logLevel}: ${message}`))]),
    ),
    Effect.provideService(References.MinimumLogLevel, "Info"),
  )
