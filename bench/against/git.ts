/**
 * Copies of a commit and of the working tree. Git is only read from, so the clone stays as it is.
 *
 * @module
 */
import { dirname } from "node:path"
import { Effect, FileSystem, type PlatformError, Schema } from "effect"
import { output, type ProcessFailed, type Spawner } from "../../src/internal/Process.ts"

/** The argument names no commit. */
export class NoCommit extends Schema.TaggedError<NoCommit>()("NoCommit", { given: Schema.String }) {
  override get message(): string {
    const problem = this.given === "" ? "no commit is given" : `"${this.given}" looks like a flag, not like a commit`
    return `${problem}: name one, as in \`deno task bench against HEAD\``
  }
}

/** The directory is not the root of a git clone, or git does not run. */
export class NotAClone extends Schema.TaggedError<NotAClone>()("NotAClone", { problem: Schema.String }) {
  override get message(): string {
    return `a comparison needs git and a git clone of Synod (${this.problem}): install git, and run it in a clone`
  }
}

/** The clone has no such commit. */
export class UnknownCommit extends Schema.TaggedError<UnknownCommit>()("UnknownCommit", { given: Schema.String }) {
  override get message(): string {
    return `this clone has no commit "${this.given}": choose one from \`git log --oneline\`, or fetch it first`
  }
}

const git = (clone: string, ...args: ReadonlyArray<string>) => output({ command: "git", args: ["-C", clone, ...args] })

/** The short hash of the commit that a branch, a tag, a hash or any other revision names. */
export const resolve: (
  clone: string,
  given: string,
) => Effect.Effect<string, NoCommit | NotAClone | UnknownCommit, Spawner> = Effect.fnUntraced(function* (clone, given) {
  if (given === "" || given.startsWith("-")) return yield* new NoCommit({ given })
  const prefix = yield* Effect.mapError(
    git(clone, "rev-parse", "--show-prefix"),
    ({ problem }) => new NotAClone({ problem: problem.trim() }),
  )
  if (prefix.trim() !== "") return yield* new NotAClone({ problem: "this is only a folder in another repository" })
  const hashOf = (revision: string) =>
    Effect.matchEffect(git(clone, "rev-parse", "--quiet", "--verify", "--short", revision), {
      onFailure: () => new UnknownCommit({ given }),
      onSuccess: (printed) => {
        const hash = /^[\da-f]+$/m.exec(printed)?.[0]
        return hash === undefined ? new UnknownCommit({ given }) : Effect.succeed(hash)
      },
    })
  // In two steps, since a revision such as `:/words` would take the suffix for more words.
  return yield* hashOf(`${yield* hashOf(given)}^{commit}`)
})

/** The short hash of `HEAD`, with `-dirty` if `src` has changes. `undefined` outside a git clone. */
export const checkedOut = (clone: string): Effect.Effect<string | undefined, never, Spawner> =>
  Effect.gen(function* () {
    const hash = yield* resolve(clone, "HEAD")
    const changes = yield* git(clone, "--no-optional-locks", "status", "--porcelain", "--", "src")
    return changes.trim() === "" ? hash : `${hash}-dirty`
  }).pipe(Effect.orElseSucceed(() => undefined))

/** Writes the files of a commit into a directory, which is given by its absolute path. */
export const copyCommit: (
  clone: string,
  hash: string,
  directory: string,
) => Effect.Effect<void, ProcessFailed | PlatformError.PlatformError, Spawner | FileSystem.FileSystem> = Effect
  .fnUntraced(function* (clone, hash, directory) {
    const files = yield* FileSystem.FileSystem
    const archive = `${directory}.tar`
    yield* files.makeDirectory(directory)
    yield* git(clone, "archive", `--output=${archive}`, hash)
    yield* output({ command: "tar", args: ["-xf", archive, "-C", directory] })
  })

/** Copies the working tree as it is, with changes and new files, but without the files that git ignores. */
export const copyTree: (
  clone: string,
  directory: string,
) => Effect.Effect<void, ProcessFailed | PlatformError.PlatformError, Spawner | FileSystem.FileSystem> = Effect
  .fnUntraced(function* (clone, directory) {
    const files = yield* FileSystem.FileSystem
    const listed = yield* git(clone, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    for (const path of listed.split("\0").filter((path) => path !== "")) {
      const [from, to] = [`${clone}/${path}`, `${directory}/${path}`]
      // Git also lists files that were deleted, other repositories, and links to directories.
      if (!(yield* files.exists(from)) || (yield* files.stat(from)).type !== "File") continue
      yield* files.makeDirectory(dirname(to), { recursive: true })
      yield* files.copyFile(from, to)
    }
  })
