/**
 * The file in which a node notes the run that is under way. It exists while the node runs, and after a crash.
 *
 * It holds pairs of 32-bit hashes, padded with zeros. Only a crash of the process matters, so nothing is synced.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeSync } from "node:fs"
import { join } from "node:path"
import { Effect, Result, type Scope } from "effect"
import { fileMode } from "../internal/files.ts"
import { messageOf } from "../internal/messageOf.ts"
import { type CrashNotes, maxNotes, type Note } from "../replicated/replica/turns/Crashes.ts"

const noteBytes = 8

const notesIn = (bytes: Buffer): ReadonlyArray<Note> =>
  Array.from({ length: Math.floor(bytes.length / noteBytes) }, (_, at) => ({
    source: bytes.readInt32LE(at * noteBytes),
    run: bytes.readInt32LE(at * noteBytes + 4),
  })).filter(({ run, source }) => run !== 0 || source !== 0)

class NoteFile implements CrashNotes {
  readonly found: CrashNotes["found"]
  private file: number | undefined
  private readonly bytes = Buffer.alloc(maxNotes * noteBytes)
  private readonly path: string

  constructor(path: string) {
    this.path = path
    this.found = existsSync(path) ? notesIn(readFileSync(path).subarray(0, this.bytes.length)) : undefined
    this.file = openSync(path, this.found === undefined ? "w" : "r+", fileMode)
  }

  write(notes: ReadonlyArray<Note>): void {
    const { bytes, file } = this
    if (file === undefined) return
    bytes.fill(0)
    for (const [at, { run, source }] of notes.entries()) {
      bytes.writeInt32LE(source, at * noteBytes)
      bytes.writeInt32LE(run, at * noteBytes + 4)
    }
    // A full or broken disk must not fail the run. The journal reports it.
    Result.try(() => writeSync(file, bytes, 0, bytes.length, 0))
  }

  remove(): void {
    if (this.file !== undefined) closeSync(this.file)
    this.file = undefined
    rmSync(this.path, { force: true })
  }
}

const orWarn = <A>(use: () => A): Effect.Effect<A | undefined> =>
  Effect.catch(
    Effect.try({ try: use, catch: messageOf }),
    (problem) =>
      Effect.as(Effect.logWarning(`this node cannot note the runs that may crash it: ${problem}`), undefined),
  )

/** Opens the file in a node's directory. */
export const openCrashNotes = (directory: string): Effect.Effect<CrashNotes | undefined, never, Scope.Scope> =>
  Effect.acquireRelease(orWarn(() => new NoteFile(join(directory, "running"))), (file) => orWarn(() => file?.remove()))
