/**
 * The format of a node's log lines.
 *
 * @module
 */
import { Effect, Logger } from "effect"
import type { Settings } from "../settings/settings.ts"

/** If the settings ask for JSON, logs it in place of Effect's default format, and with the node's name. Other loggers stay. */
export const withFormat =
  ({ log, node }: Settings) => <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    log === "text" ? effect : effect.pipe(
      Effect.annotateLogs({ node }),
      Effect.updateService(
        Logger.CurrentLoggers,
        (loggers) =>
          new Set(Array.from(loggers, (logger) => logger === Logger.defaultLogger ? Logger.consoleJson : logger)),
      ),
    )
