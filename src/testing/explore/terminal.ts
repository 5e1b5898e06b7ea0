/**
 * Shows the progress of an exploration on a terminal. It is the only part of the explorer that touches the outside.
 *
 * @module
 */
import process from "node:process"
import { Effect, type Scope } from "effect"

/** The part of an output stream that a status line needs. */
export interface Screen {
  readonly isTTY?: boolean
  readonly columns?: number
  write(text: string): unknown
}

const erase = "\r\x1b[K"

/** A line that each new text replaces, and that is erased when the scope closes. Only a terminal shows it. */
export const statusLine = (
  screen: Screen = process.stderr,
): Effect.Effect<(text: string) => Effect.Effect<void>, never, Scope.Scope> =>
  Effect.gen(function* () {
    let isShown = false
    yield* Effect.addFinalizer(() => Effect.sync(() => isShown && screen.write(erase)))
    return (text) =>
      Effect.sync(() => {
        if (screen.isTTY !== true) return
        isShown = true
        // A line that wraps cannot be erased. The figures are at its end.
        const room = (screen.columns || 80) - 1
        screen.write(erase + (text.length > room ? `…${text.slice(1 - room)}` : text))
      })
  })
