/**
 * Appends everything that a node does to a file as it happens, for `synod trace`.
 *
 * @module
 */
import { closeSync, openSync, writeSync } from "node:fs"
import { Clock, Effect, type FileSystem, Layer } from "effect"
import { fileMode, makeDataDirectory } from "../../internal/files.ts"
import { Recorder } from "../../model/Trace.ts"
import * as Lines from "../../trace/lines.ts"
import { Notes } from "../../trace/Notes.ts"
import { maxTraceBytes } from "../limits.ts"
import { InvalidSetting } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"

const open = Effect.fnUntraced(function* (directory: string, file: string) {
  const refuse = (problem: string) =>
    new InvalidSetting({ setting: "traceDirectory", problem: `${file} cannot be opened: ${problem}` })
  const isTrace = (name: string) => name.endsWith(".jsonl")
  yield* Effect.mapError(makeDataDirectory(directory, isTrace), ({ problem }) => refuse(problem))
  return yield* Effect.acquireRelease(
    // The file contains the clients' data, like the disk.
    Effect.try({ try: () => openSync(file, "a", fileMode), catch: (cause) => refuse(String(cause)) }),
    (opened) => Effect.sync(() => closeSync(opened)),
  )
})

/**
 * Writes the events of each turn of the event loop at its end, so that hardly any are missing if the process is killed.
 * If the disk fails or the file grows too long, tracing ends and the node goes on.
 */
const recorder = Effect.fnUntraced(function* ({ members, node }: Settings, directory: string) {
  const clock = yield* Clock.Clock
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  const path = `${directory}/${node}.jsonl`
  const file = yield* open(directory, path)
  const encoder = new TextEncoder()
  const notes = new Notes()
  let waiting = Lines.headOf(node, members.map(({ id }) => id))
  let room = maxTraceBytes
  let isOver = false
  const end = (why: string) => {
    isOver = true
    waiting = ""
    runFork(Effect.logWarning(`stopped the trace in ${path}: ${why}`))
  }
  const flush = () => {
    const bytes = encoder.encode(waiting)
    waiting = ""
    room -= bytes.length
    try {
      for (let from = 0; from < bytes.length;) from += writeSync(file, bytes, from)
      if (room <= 0) end(`it has reached its limit of ${maxTraceBytes} bytes`)
    } catch (cause) {
      end(String(cause))
    }
  }
  flush()
  yield* Effect.addFinalizer(() => Effect.sync(flush))
  const record: Recorder = (event) => {
    if (isOver) return
    if (waiting === "") setTimeout(flush)
    const at = Number(clock.currentTimeNanosUnsafe() / 1000n) / 1000
    for (const note of notes.take(at, event)) waiting += Lines.lineOf(note)
  }
  return record
})

/** Traces the node into a file in this directory. */
export const layer = (
  settings: Settings,
  directory: string,
): Layer.Layer<never, InvalidSetting, FileSystem.FileSystem> => Layer.effect(Recorder, recorder(settings, directory))
