/**
 * Reads the copy of a node's directory.
 *
 * @module
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Result } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import type { Contents } from "../Storage.ts"
import { isDatabaseLocked, Marker, metaOf, open, ownerOf, type Refuse, tryShare } from "./Directory.ts"
import { cureOfCopy, cureOfDamage, DirectoryRefused, explain, startAgain } from "./failures.ts"
import { closingAfter, copyInto, dataIn, type Files, filesOf, segmentsIn, sizeOf } from "./files.ts"

/** The contents of the copy of a node's directory. */
export interface Backup {
  readonly cluster: string
  readonly node: NodeId
  /** Whether the disk had replaced a lost one, and the node had not recovered yet. */
  readonly isReplaced: boolean
  readonly contents: Contents
}

/** Keeps nodes from starting on the directory while `use` runs. Refuses if one runs already. */
const whileAtRest = <A>(files: Files, refuse: Refuse, use: () => A): A => {
  const inUse = () => refuse("InUse", "a node is running on it; stop the node, copy the directory, and use the copy")
  if (isDatabaseLocked(files)) throw inUse()
  if (sizeOf(files.lock) === undefined) return use()
  const lock = tryShare(files)
  if (lock === undefined) throw inUse()
  return closingAfter(lock, use)
}

const read = (files: Files, refuse: Refuse): Backup => {
  const { cluster, isReplaced, node } = metaOf(files, refuse)
  const owner = { cluster, node: NodeId.make(node) }
  const opened = open({ ...owner, directory: files.directory })
  return { ...owner, isReplaced, contents: closingAfter(opened, ({ records }) => records.load()) }
}

const readCopyOf = (directory: string, refuse: Refuse): Backup => {
  const files = filesOf(directory)
  if (sizeOf(files.database) === undefined) {
    throw refuse("Empty", `it holds no node's data (there is no file "synod.db"); give the copy of a node's directory`)
  }
  const temporary = mkdtempSync(join(tmpdir(), "synod-restore-"))
  try {
    whileAtRest(files, refuse, () => copyInto(temporary, files, dataIn(files)))
    return read(filesOf(temporary), refuse)
  } finally {
    rmSync(temporary, { recursive: true })
  }
}

const toRefusal = (cause: unknown, refuse: Refuse): DirectoryRefused => {
  const { isDamage, problem } = explain(cause)
  return refuse(isDamage ? "Damaged" : "Unusable", problem)
}

/**
 * Reads the copy of a node's directory without changing it, by way of a temporary copy. Fails unless the copy is
 * consistent and holds everything that was acknowledged when it was made.
 */
export const readBackup = (directory: string): Effect.Effect<Backup, DirectoryRefused> =>
  Effect.suspend(() => {
    const refuse: Refuse = (reason, problem) => new DirectoryRefused({ directory, reason, problem })
    try {
      return Effect.succeed(readCopyOf(directory, refuse))
    } catch (cause) {
      const { reason, problem } = cause instanceof DirectoryRefused ? cause : toRefusal(cause, refuse)
      // These cures are for a node's own disk. Other nodes cannot repair a copy.
      const cured = problem.replace(cureOfDamage, cureOfCopy)
      return Effect.fail(refuse(reason, cured.replace(startAgain, "restore it again")))
    }
  })

/**
 * The cluster that the directory of a stopped node belongs to; `undefined` if it cannot be read. The marker's checksum
 * covers the owner, so a right guess spares a pass over the journal.
 */
export const clusterIn = (directory: string, guess: Pick<Backup, "cluster" | "node">): string | undefined => {
  const files = filesOf(directory)
  const refuse: Refuse = (reason, problem) => new DirectoryRefused({ directory, reason, problem })
  return Result.getOrUndefined(Result.try(() => {
    const marker = Marker.open(files.marker, ownerOf(guess), { create: false })
    const isRight = Result.isSuccess(closingAfter(marker, () => Result.try(() => marker.read())))
    return isRight ? guess.cluster : whileAtRest(files, refuse, () => metaOf(files, refuse).cluster)
  }))
}

/**
 * Whether the node did not stop in order before its directory was copied. An orderly stop empties the file that names the
 * process. A copy that lacks this file does not show how the node stopped. In formats without a journal, an orderly stop
 * removes the write-ahead log.
 */
export const wasKilled = (directory: string): boolean => {
  const files = filesOf(directory)
  if (segmentsIn(files).length > 0) return sizeOf(files.user) !== 0
  const leftover = sizeOf(files.writeAheadLog)
  return leftover !== undefined && leftover > 0
}
