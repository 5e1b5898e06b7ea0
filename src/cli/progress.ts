/**
 * A line on the terminal that shows progress. Each line replaces the last.
 *
 * @module
 */
import { Clock, Console, Effect, Stdio, Stream } from "effect"
import { monotonicMs } from "../internal/time/monotonicMs.ts"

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

/** Reports how far a long task has come. */
export type Report = (line: string) => Effect.Effect<void, never, Stdio.Stdio>

/** The time between two lines in a file or a pipe. */
const pauseMs = 10_000

/** On a terminal it shows each line. Elsewhere, as in a CI job, it prints the first, and then one every ten seconds. */
export const reporter: Effect.Effect<Report, never, Stdio.Stdio> = Effect.gen(function* () {
  if (yield* (yield* Stdio.Stdio).stderrIsTerminal) return show
  const clock = yield* Clock.Clock
  let dueMs = -Infinity
  return (line: string) =>
    Effect.suspend(() => {
      if (monotonicMs(clock) < dueMs) return Effect.void
      dueMs = monotonicMs(clock) + pauseMs
      return Console.error(line)
    })
})
