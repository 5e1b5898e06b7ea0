/**
 * What nodes and commands share about files: how to read one, who may use it, and what is wrong with it.
 *
 * @module
 */
import { readdirSync, writeFileSync } from "node:fs"
import { Context, Effect, FileSystem, PlatformError, Schema } from "effect"
import { codeOf } from "./codeOf.ts"
import { makeDirectory } from "./durable.ts"
import { messageOf } from "./messageOf.ts"

/** Reads all of a file that the user has named. The command line provides one that also knows pipes. */
export const ReadFile: Context.Reference<
  (file: string) => Effect.Effect<Uint8Array, PlatformError.PlatformError, FileSystem.FileSystem>
> = Context.Reference("@synod/synod/ReadFile", {
  defaultValue: () => (file: string) => Effect.flatMap(FileSystem.FileSystem, ({ readFile }) => readFile(file)),
})

/** An error of the system in words, and what to do if a write meets it. */
interface Fault {
  readonly problem: string
  readonly cure?: string
}

const faults: ReadonlyArray<readonly [codes: ReadonlyArray<string>, fault: Fault]> = [
  [["EEXIST"], { problem: "a file with this name already exists" }],
  [["ENOTEMPTY"], {
    problem: "a directory with this name already exists, and is not empty",
    cure: "check whether another command has just written it, or choose another path",
  }],
  [["ENOENT"], { problem: "there is no such file or directory" }],
  [["EISDIR", "ENOTDIR"], { problem: "it is a directory, or its path leads through a file" }],
  [["EACCES", "EPERM"], { problem: "this user has no permission for it" }],
  [["EROFS"], { problem: "its file system is read-only" }],
  [["ENOSPC", "EDQUOT"], {
    problem: "its disk is full",
    cure: "make room, or choose another path",
  }],
  [["EFBIG"], {
    problem: "it would be too large",
    cure: "raise the limit (ulimit -f), or choose another disk",
  }],
  [["EPIPE"], { problem: "its reader has closed the pipe", cure: "check the program that reads it" }],
]

const faultOf = (error: unknown): Fault => {
  const cause = error instanceof PlatformError.PlatformError ? error.reason.cause ?? error : error
  return faults.find(([codes]) => codes.includes(codeOf(cause)))?.[1] ?? { problem: messageOf(cause) }
}

/** Explains an error about a file, from `FileSystem` or from Node. */
export const problemOf = (error: unknown): string => faultOf(error).problem

/** A file cannot be written. */
export class NotWritten extends Schema.TaggedError<NotWritten>()("NotWritten", {
  file: Schema.String,
  problem: Schema.String,
  cure: Schema.optionalKey(Schema.String),
}) {
  override get message(): string {
    return `cannot write ${this.file}: ${this.problem}; ${this.cure ?? "choose another path"}`
  }
}

/** Explains why this file cannot be written. */
export const notWritten = (file: string) => (error: unknown): NotWritten => new NotWritten({ file, ...faultOf(error) })

/** Runs a function that writes this file or directory. */
export const writing = <A>(file: string, run: (file: string) => A): Effect.Effect<A, NotWritten> =>
  Effect.try({ try: () => run(file), catch: notWritten(file) })

/** The mode of files that may contain the clients' data: only the owner can use them. */
export const fileMode = 0o600

/**
 * Makes a directory for the data of nodes, which only its owner can use. An existing one keeps its mode. If the
 * directory contains nothing but data, a `.gitignore` keeps it out of a git repository.
 */
export const makeDataDirectory = (
  directory: string,
  isData: (name: string) => boolean,
): Effect.Effect<void, NotWritten> =>
  writing(directory, () => {
    makeDirectory(directory)
    if (readdirSync(directory).every(isData)) writeFileSync(`${directory}/.gitignore`, "*\n")
  })
