/**
 * A line on the terminal that shows progress. Each line replaces the last.
 *
 * @module
 */
import { Console, Effect, Stdio, Stream } from "effect"

/** Replaces the line; "" removes it. Prints nothing if standard error is not a terminal. */
export const show: (line: string) => Effect.Effect<void, never, Stdio.Stdio> = Effect.fnUntraced(function* (line) {
  const { stderr, stderrIsTerminal } = yield* Stdio.Stdio
  if (!(yield* stderrIsTerminal)) return
  const text = Stream.encodeText(Stream.succeed(`\r\u001b[K${line}`))
  yield* Effect.ignore(Stream.run(text, stderr({ endOnDone: false })))
})

/** Prints text that stays, on standard error, whether or not that is a terminal. */
export const say = (text: string): Effect.Effect<void, never, Stdio.Stdio> =>
  Effect.andThen(show(""), Console.error(text))
