/**
 * The commands for the key-value store.
 *
 * @module
 */
import { Buffer, isUtf8 } from "node:buffer"
import { Effect, type FileSystem, type Stdio, Stream } from "effect"
import { counted } from "../internal/counted.ts"
import { problemOf } from "../internal/files.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import {
  type Entry,
  type Expectation,
  type Keys,
  KeyValue,
  type Range,
  type Watched,
  type WatchedKeys,
  watchKeys,
} from "../services/keyvalue/mod.ts"
import { type CommandFailed, failure } from "./failure.ts"
import { maxValueBytes } from "./limits.ts"
import { Json, print, printError, type Show } from "./output.ts"
import { bytesOf, typeOf } from "./pipes.ts"

const lineOf = ({ key, value }: Entry, { part }: Show): string => `${part(key)}\t${part(value)}`

/** Prints the value of a key, and fails if there is none. */
export const get = Effect.fnUntraced(function* (key: string) {
  const store = yield* KeyValue.client
  const entry = yield* store.Get({ key })
  if (entry === null && !(yield* Json)) return yield* failure(`there is no key "${key}"`)
  yield* print(entry, entry?.value ?? "")
})

/** Writes a value. */
export const put = Effect.fnUntraced(function* (key: string, value: string) {
  const store = yield* KeyValue.client
  const written = yield* store.Put({ key, value })
  yield* print(written, `revision ${written.revision}`)
})

/** Deletes a key, if it is there. */
export const remove = Effect.fnUntraced(function* (key: string) {
  const store = yield* KeyValue.client
  const deleted = yield* store.Delete({ key })
  yield* print(deleted, [deleted.deleted ? `revision ${deleted.revision}` : `there was no key "${key}"`])
})

/** The most writes in a transaction. */
const batch = 128

/** Deletes keys, in several transactions if there are many, and returns the last revision. */
export const removeKeys = Effect.fnUntraced(function* (keys: ReadonlyArray<string>) {
  const store = yield* KeyValue.client
  let revision = 0
  for (let from = 0; from < keys.length; from += batch) {
    const then = keys.slice(from, from + batch).map((key) => ({ _tag: "Delete" as const, key }))
    ;({ revision } = yield* store.Transact({ conditions: [], then }))
  }
  return revision
})

/** Deletes all keys with a prefix. Keys that others write meanwhile may stay. */
export const removePrefix = Effect.fnUntraced(function* (prefix: string) {
  const store = yield* KeyValue.client
  let deleted = 0
  let revision = 0
  for (let from: string | null = ""; from !== null;) {
    const { entries, next, revision: read }: Range = yield* store.Range({ prefix, from })
    revision = entries.length === 0 ? read : yield* removeKeys(entries.map(({ key }) => key))
    deleted += entries.length
    from = next
  }
  const outcome = `revision ${revision}, ${counted(deleted, "key")} deleted`
  yield* print({ revision, deleted }, [deleted === 0 ? `there was no key that begins with "${prefix}"` : outcome])
})

/** Writes a value if the key is as expected. Otherwise fails, and shows what was found. */
export const compareAndSwap = Effect.fnUntraced(function* (key: string, value: string, expected: Expectation) {
  const store = yield* KeyValue.client
  const written = yield* store.CompareAndSwap({ key, value, expected })
  yield* print(written, `revision ${written.revision}`)
})

/** Prints the entries of a range, one per line. A long range takes several requests. */
export const range = Effect.fnUntraced(function* (keys: Keys, limit: number) {
  const store = yield* KeyValue.client
  let from: string | null | undefined = keys.from
  for (let left = limit; left > 0 && from !== null;) {
    const { entries, next }: Range = yield* store.Range({ ...keys, from, limit: Math.min(left, 1000) })
    for (const entry of entries) yield* print(entry, (show) => lineOf(entry, show))
    left -= entries.length
    from = next
  }
})

const wordsOf = (change: Watched, show: Show): string =>
  change._tag === "Put"
    ? `${change.revision}\tput\t${lineOf(change.entry, show)}`
    : `${change.revision}\tdelete\t${show.part(change.key)}`

/** Reports on standard error when no node can be reached, and when one can be reached again. */
const reportOutages = Effect.gen(function* () {
  const { outage } = yield* ReplicatedClient
  yield* Stream.runForEach(
    Stream.dropWhile(outage, (problem) => problem === undefined),
    (problem) =>
      printError(
        problem === undefined
          ? "a node can be reached again"
          : `no node can be reached, still trying (${problem}): start the nodes, or give their addresses by --nodes (SYNOD_NODES)`,
      ),
  )
})

/** Prints changes of these keys as they happen. If a revision is given, begins with the changes of that revision. */
export const watch = Effect.fnUntraced(function* (keys: WatchedKeys, from: number | undefined) {
  yield* Effect.forkChild(reportOutages)
  yield* Stream.runForEach(
    watchKeys(keys, from === undefined ? {} : { from }),
    (change) => print(change, (show) => wordsOf(change, show)),
  )
})

/** The text of a file exactly as it is, or that of standard input for "-". */
export const readValue: (file: string) => Effect.Effect<string, CommandFailed, FileSystem.FileSystem | Stdio.Stdio> =
  Effect.fnUntraced(function* (file) {
    const refused = (problem: string) => failure(`${file === "-" ? "standard input" : `the file ${file}`} ${problem}`)
    const unreadable = (error: unknown) => refused(`cannot be read: ${problemOf(error)}`)
    const type = yield* Effect.mapError(typeOf(file), unreadable)
    if (type === "Directory") return yield* refused("cannot be read: it is a directory")
    let length = 0
    const bytes = Buffer.concat(
      yield* bytesOf(file).pipe(
        // The input may have no end.
        Stream.takeUntil((chunk) => (length += chunk.length) > maxValueBytes),
        Stream.mapError(unreadable),
        Stream.runCollect,
      ),
    )
    if (length > maxValueBytes) {
      return yield* refused("has more than the 1 MiB that one call allows: store large data elsewhere")
    }
    // The command that writes to the pipe has probably failed.
    if (length === 0 && type !== "File") {
      return yield* refused(`is empty. To write an empty value, give "" as the value`)
    }
    // ASCII in UTF-16 is valid UTF-8, with a zero byte for each character.
    if (!isUtf8(bytes) || bytes.includes(0)) {
      return yield* refused("is not text in UTF-8. Save text as UTF-8, and encode other data, for example as base64")
    }
    return bytes.toString()
  })
