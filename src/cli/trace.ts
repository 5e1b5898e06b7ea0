/**
 * Draws traces.
 *
 * @module
 */
import { join, parse } from "node:path"
import { Effect, Option } from "effect"
import { problemOf } from "../internal/files.ts"
import { notUtf8, readText } from "../internal/text.ts"
import { html, Lines, merge, ShiViz, Trace } from "../trace/mod.ts"
import { type CommandFailed, failure } from "./failure.ts"
import { printWords } from "./output.ts"
import { isStandardOutput, typeOf, withOutput, write } from "./pipes.ts"

/** The input and the output. */
export interface Options {
  /** One trace, or the traces of several nodes, each in its own file. */
  readonly files: ReadonlyArray<string>
  readonly output: string | undefined
  /** Whether to write a log for ShiViz instead of a page. */
  readonly shiviz: boolean
}

/** A file cannot be read, or is not a trace. */
const notDrawn = (file: string, problem: string): CommandFailed => failure(`cannot draw ${file}: ${problem}`)

const read = Effect.fnUntraced(function* (file: string) {
  const { garbledLine, text } = yield* Effect.mapError(readText(file), (error) => notDrawn(file, problemOf(error)))
  return garbledLine === undefined ? { file, text } : yield* notDrawn(file, notUtf8(garbledLine))
})

type File = Effect.Success<ReturnType<typeof read>>

const blame = (file: string) => ({ message: problem }: Trace.InvalidTrace) => notDrawn(file, problem)

const notesOf = Effect.fnUntraced(function* (files: ReadonlyArray<File>) {
  const all: Array<Lines.NodeNotes> = []
  for (const { file, text } of files) {
    const notes = yield* Effect.mapError(Lines.decodeLines(text), blame(file))
    if (all.some(({ node }) => node === notes.node)) {
      return yield* notDrawn(file, `it belongs to node "${notes.node}", like another file: give one file per node`)
    }
    all.push(notes)
  }
  return all
})

/** The trace in a file, or the combined traces of several nodes. */
const traceOf = (files: ReadonlyArray<File>): Effect.Effect<Trace.Trace, CommandFailed> => {
  const whole = files.find(({ text }) => !Lines.isLines(text))
  if (whole === undefined) {
    return Effect.map(notesOf(files), (all) => merge(all, `Trace of ${all.map(({ node }) => node).join(", ")}`))
  }
  if (files.length === 1) return Effect.mapError(Trace.decode(whole.text), blame(whole.file))
  return notDrawn(whole.file, "it does not come from a node's --trace-directory, and only such files can be combined")
}

/** The page goes beside a file. A pipe has no such place. */
const pageOf = Effect.fnUntraced(function* (file: string) {
  const { dir, name } = parse(file)
  return Option.contains(yield* Effect.option(typeOf(file)), "File") ? join(dir, `${name}.html`) : "-"
})

/** Writes the page or the log for ShiViz, and prints its path. */
export const trace = Effect.fnUntraced(function* ({ files, output, shiviz }: Options) {
  const traced = yield* traceOf(yield* Effect.forEach(files, read))
  const out = output ?? (shiviz ? "-" : yield* pageOf(files[0] ?? "-"))
  const text = shiviz ? ShiViz.format(traced) : html(traced)
  if (isStandardOutput(out)) return yield* shiviz ? printWords(text) : withOutput(Option.some(out), write(out, text))
  yield* write(out, text)
  yield* printWords([`${out}: ${Trace.sizeOf(traced).join(", ")}${shiviz ? "" : "; open it in a browser"}`])
})
