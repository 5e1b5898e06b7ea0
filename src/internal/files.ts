/**
 * Writes files for commands, and explains what is wrong with files.
 *
 * @module
 */
import { Effect, FileSystem, type PlatformError, Schema } from "effect"

const problems: { readonly [reason: string]: string } = {
  AlreadyExists: "a file with this name already exists",
  NotFound: "there is no such file or directory",
  BadResource: "it is a directory, or its path leads through a file",
  PermissionDenied: "this user has no permission for it",
}

/** Explains an error about a file. */
export const problemOf = ({ message, reason }: PlatformError.PlatformError): string => problems[reason._tag] ?? message

/** A file cannot be written. */
export class NotWritten extends Schema.TaggedError<NotWritten>()("NotWritten", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot write ${this.file}: ${this.problem}; choose another path`
  }
}

/** The modes of files that may contain the clients' data: only the owner can use them. */
export const fileMode = 0o600
const directoryMode = 0o700

/** Writes a file. Only its owner can read it, unless it existed before. */
export const write = Effect.fnUntraced(function* (file: string, text: string) {
  const { writeFileString } = yield* FileSystem.FileSystem
  yield* Effect.mapError(
    writeFileString(file, text, { mode: fileMode }),
    (error) => new NotWritten({ file, problem: problemOf(error) }),
  )
})

/**
 * Makes a directory for the data of nodes, which only its owner can use. An existing one keeps its mode. If the
 * directory contains nothing but data, a `.gitignore` keeps it out of a git repository.
 */
export const makeDataDirectory = Effect.fnUntraced(function* (directory: string, isData: (name: string) => boolean) {
  const files = yield* FileSystem.FileSystem
  yield* files.makeDirectory(directory, { recursive: true, mode: directoryMode })
  if ((yield* files.readDirectory(directory)).every(isData)) {
    yield* files.writeFileString(`${directory}/.gitignore`, "*\n")
  }
})
