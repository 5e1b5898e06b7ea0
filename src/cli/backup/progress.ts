/**
 * Shows how far a backup has come.
 *
 * @module
 */
import { Clock, Effect, Stdio } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Reader } from "../../serve/backup/Reader.ts"
import { printError } from "../output.ts"
import { show } from "../progress.ts"

/** A size for people. */
export const sizeOf = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 2 ** 10)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`

const percent = (done: number, all: number): string => `${all === 0 ? 100 : Math.floor(100 * done / all)} %`

/**
 * Makes an effect that reports the progress of a reader on standard error. A terminal shows it in one line, until the
 * scope closes. Anything else gets a line at the start, and then one every two seconds.
 */
export const progressOf = Effect.fnUntraced(function* (reader: Reader) {
  const clock = yield* Clock.Clock
  const isTerminal = yield* (yield* Stdio.Stdio).stderrIsTerminal
  const [say, everyMs] = isTerminal ? [show, 100] : [printError, 2000]
  yield* Effect.addFinalizer(() => show(""))
  let dueMs = -Infinity
  return Effect.suspend(() => {
    const { bytes, header, parts, slots } = reader
    if (header === undefined || monotonicMs(clock) < dueMs) return Effect.void
    dueMs = monotonicMs(clock) + everyMs
    const { end, node, snapshotEnd, snapshotParts } = header
    const snapshot = snapshotParts === 0 ? "" : `snapshot ${percent(parts, snapshotParts)}, `
    return say(`copying from node ${node}: ${sizeOf(bytes)}, ${snapshot}log ${percent(slots, end - snapshotEnd)}`)
  })
})
