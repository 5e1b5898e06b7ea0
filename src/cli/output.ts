/**
 * What a command prints: its answer in words for people or as JSON for programs, its errors and its progress.
 *
 * @module
 */
import { Clock, Console, Context, Duration, Effect, Stdio, Stream } from "effect"
import { escape, escapeLines } from "../internal/escape.ts"
import { monotonicMs } from "../internal/time/monotonicMs.ts"

/** Whether to print JSON, one value per line. Default: false. */
export const Json: Context.Reference<boolean> = Context.Reference("@synod/synod/cli/Json", {
  defaultValue: () => false,
})

/** How to print text that others have written. */
export interface Show {
  /** As part of a line. */
  readonly part: (text: string) => string
  /** As the whole output, with its line breaks and tabs. */
  readonly whole: (text: string) => string
}

const raw: Show = { part: (text) => text, whole: (text) => text }
const onTerminal: Show = { part: escape, whole: escapeLines }

/** Words for people: a whole text, single lines, or a function that shows each piece as it sees fit. */
type Words = string | ReadonlyArray<string> | ((show: Show) => string)

/** Prints words that contain text of others. On a terminal that text is escaped; in a pipe or a file it is unchanged. */
export const printWords: (words: Words) => Effect.Effect<void, never, Stdio.Stdio> = Effect.fnUntraced(
  function* (words) {
    const show = (yield* (yield* Stdio.Stdio).stdoutIsTerminal) ? onTerminal : raw
    if (typeof words === "function") return yield* Console.log(words(show))
    yield* Console.log(typeof words === "string" ? show.whole(words) : words.map(show.part).join("\n"))
  },
)

/** Prints a value: as JSON, or in words. */
export const print = (value: unknown, words: Words): Effect.Effect<void, never, Stdio.Stdio> =>
  // The escapes for a terminal are valid JSON too, and JSON has no line breaks of its own.
  Effect.flatMap(Json, (isJson) => printWords(isJson ? ({ part }) => part(JSON.stringify(value)) : words))

/** Prints one line of JSON for each value, or the words. */
export const printAll = (values: ReadonlyArray<unknown>, words: string): Effect.Effect<void, never, Stdio.Stdio> =>
  Json.use((isJson) =>
    isJson ? Effect.forEach(values, (value) => print(value, ""), { discard: true }) : printWords(words)
  )

/** Prints a line on standard error. On a terminal, the whole line is escaped. */
export const printError = (line: string): Effect.Effect<void, never, Stdio.Stdio> =>
  Effect.gen(function* () {
    const { stderrIsTerminal } = yield* Stdio.Stdio
    yield* Console.error((yield* stderrIsTerminal) ? escape(line) : line)
  })

// ---------------------------------------------------------------------------------------------------------------------
// Fields. Names, ids, values and errors are text of others, so they are always escaped.

/** Named values, one below the other. It leaves out those that are `null`. */
export const fieldsOf = (fields: { readonly [name: string]: string | null }): string => {
  const width = Math.max(...Object.keys(fields).map((name) => name.length)) + 2
  const indented = (value: string) => escapeLines(value.trimEnd()).replaceAll("\n", `\n${" ".repeat(width)}`)
  return Object.entries(fields)
    .flatMap(([name, value]) => value === null ? [] : [name.padEnd(width) + indented(value)])
    .join("\n")
}

/** The type of an actor, and its key unless it is a singleton. */
export const nameOfActor = (actor: { readonly type: string; readonly key: unknown } | null): string | null =>
  actor === null ? null : actor.key === null ? actor.type : `${actor.type} ${JSON.stringify(actor.key)}`

/** An age in its two largest units, as in "3h 5m". A negative one is a time still to wait. */
export const ageOf = (ageMs: number | null): string => {
  if (ageMs === null) return "unknown"
  const seconds = Math.round(Math.abs(ageMs) / 1000)
  const words = seconds === 0 ? "0s" : Duration.format(Duration.seconds(seconds)).split(" ", 2).join(" ")
  return ageMs < 0 ? `due in ${words}` : words
}

const cellLength = 80

/** The start of a text, for a table. The error of a Schema names its field in a second line. */
export const startOf = (text: string | null): string => {
  if (text === null) return ""
  const [line = ""] = text.replace(/\n +at \[/, " at [").split("\n", 1)
  return line.length > cellLength ? `${line.slice(0, cellLength - 1).toWellFormed()}…` : line
}

// ---------------------------------------------------------------------------------------------------------------------
// A line on the terminal that shows progress. Each line replaces the last.

/** Replaces the line; "" removes it. Prints nothing if standard error is not a terminal. */
export const showProgress: (line: string) => Effect.Effect<void, never, Stdio.Stdio> = Effect.fnUntraced(
  function* (line) {
    const { stderr, stderrIsTerminal } = yield* Stdio.Stdio
    if (!(yield* stderrIsTerminal)) return
    const text = Stream.encodeText(Stream.succeed(`\r\u001b[K${escape(line)}`))
    yield* Effect.ignore(Stream.run(text, stderr({ endOnDone: false })))
  },
)

/** Prints text that stays, on standard error, whether or not that is a terminal. */
export const printNotice = (text: string): Effect.Effect<void, never, Stdio.Stdio> =>
  Effect.andThen(showProgress(""), Console.error(escapeLines(text)))

/** Reports how far a long task has come. */
export type ProgressReporter = (line: string) => Effect.Effect<void, never, Stdio.Stdio>

/** The time between two lines in a file or a pipe. */
const pauseMs = 10_000

/** On a terminal it shows each line. Elsewhere, as in a CI job, it prints the first, and then one every ten seconds. */
export const progressReporter: Effect.Effect<ProgressReporter, never, Stdio.Stdio> = Effect.gen(function* () {
  if (yield* (yield* Stdio.Stdio).stderrIsTerminal) return showProgress
  const clock = yield* Clock.Clock
  let dueMs = -Infinity
  return (line: string) =>
    Effect.suspend(() => {
      if (monotonicMs(clock) < dueMs) return Effect.void
      dueMs = monotonicMs(clock) + pauseMs
      return Console.error(line)
    })
})
