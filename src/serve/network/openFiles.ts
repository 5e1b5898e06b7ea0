/**
 * Limits the clients of a node by the files that its process may open, since each connection is one.
 *
 * A node turns clients away before it runs out of files. Otherwise Deno 2.9.6 stops taking connections at a port,
 * without a word, as soon as one comes for which no file can be opened. It does not start again when others leave.
 *
 * @module
 */
import { Effect, FileSystem, Schema } from "effect"

/**
 * Linux has the limit here, on the line "Max open files", the one in force first (proc(5)). Other systems lack this
 * file.
 */
const limits = "/proc/self/limits"

/** Files for other uses: the disk, peers, and connections that are not accepted yet or will be refused. */
const reserve = 256

/** A node with room for fewer clients does not start. */
const leastClients = 64

const cure = "raise that limit (ulimit -n; LimitNOFILE of systemd)"

/** The process may open too few files to serve clients. */
export class TooFewFiles extends Schema.TaggedError<TooFewFiles>()("TooFewFiles", { files: Schema.Natural }) {
  override get message(): string {
    return `the process may open ${this.files} files, and a node needs at least ${reserve + leastClients}: ${cure}`
  }
}

/** The number of clients that a text of that file leaves room for, at most `most`. */
export const roomIn = (text: string, most: number): number => {
  const files = /^Max open files\s+(\d+)/m.exec(text)?.[1]
  return files === undefined ? most : Math.min(most, Number(files) - reserve)
}

/** The number of clients that this process has room for, at most `most`. Warns if it is fewer. */
export const roomForClients = Effect.fnUntraced(function* (most: number) {
  const { readFileString } = yield* FileSystem.FileSystem
  const room = roomIn(yield* Effect.orElseSucceed(readFileString(limits), () => ""), most)
  if (room < leastClients) return yield* new TooFewFiles({ files: room + reserve })
  if (room < most) {
    yield* Effect.logWarning(
      `accepts at most ${room} connections of clients, because the process may open ${room + reserve} files: ` +
        `for up to ${most}, ${cure}`,
    )
  }
  return room
})
