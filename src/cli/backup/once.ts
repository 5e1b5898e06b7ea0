/**
 * `synod backup PATH`: a file for one cluster, or a directory for several partitions.
 *
 * @module
 */
import { existsSync, mkdirSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import { Effect } from "effect"
import { NotWritten, writing } from "../../internal/files.ts"
import type { Directory } from "../../model/Partition.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { copyFromAny, copyTo, cure, NoBackup, notBackedUp, reportOf, targetOf } from "../backup.ts"
import { type ClusterAccess, readAuthority } from "../cluster.ts"
import { allPartitions, hasSplit, partitionNumbered } from "../deployment.ts"
import { print } from "../output.ts"
import { isStandardOutput, openPipe } from "../pipes.ts"
import * as BackupSet from "./BackupSet.ts"
import { atOneCut } from "./cut.ts"

const isVacant = (file: string) => writing(file, () => !isStandardOutput(file) && BackupSet.isVacant(file))

/** The files to replace. Refuses anything but an earlier backup of these partitions. */
const earlierAt = Effect.fnUntraced(function* (file: string, partitions: Directory) {
  const refuse = (problem: string) => new NotWritten({ file, problem })
  if (!isStandardOutput(file) && (!existsSync(file) || (yield* isVacant(file)))) return []
  if (!BackupSet.isSet(file)) return yield* refuse("the backup of several partitions needs a new directory of its own")
  const members = yield* Effect.mapError(BackupSet.membersOf(file), refuse)
  const isOwn = members.every(({ clusterId }) => partitions.some(({ id }) => id === clusterId))
  return isOwn ? members : yield* refuse("it holds a backup of other clusters")
})

const backUpAll = Effect.fnUntraced(function* (file: string, access: ClusterAccess, partitions: Directory) {
  const old = yield* earlierAt(file, partitions)
  const draft = join(existsSync(file) ? file : dirname(file), `synod-${crypto.randomUUID().slice(0, 8)}.partial`)
  yield* Effect.acquireRelease(
    writing(file, () => mkdirSync(draft, { mode: 0o700 })),
    () => Effect.sync(() => rmSync(draft, { recursive: true, force: true })),
  )
  const members = yield* atOneCut(access, (source, options, { id, number }) =>
    Effect.map(
      copyTo(join(draft, `${number}`), source, options),
      (summary) => ({ ...summary, partition: number, clusterId: id }),
    )).pipe(Effect.mapError(({ message }) => notBackedUp(file, message)))
  yield* writing(file, () => BackupSet.commit(draft, members, file, old))
  for (const { partition, ...summary } of members) {
    const { facts, line } = reportOf(file, summary, `Partition ${partition} of ${file}`)
    yield* print({ ...facts, partition }, [line])
  }
}, Effect.scoped)

/** Fails for good if the cluster has split before its node took hold of the backup. */
const stillWhole = allPartitions.pipe(
  Effect.mapError(({ message }) => new NoBackup({ problem: message })),
  Effect.filterOrFail(({ length }) => length === 0, () => new NoBackup({ status: 403, problem: hasSplit })),
)

/** Writes a backup of everything, or of only one partition, and prints what is in it. */
export const backup = Effect.fnUntraced(function* (file: string, access: ClusterAccess, only: number | undefined) {
  // A bad path is refused before any node is asked.
  const isForSet = BackupSet.isSet(file) || (yield* isVacant(file))
  const target = isForSet ? undefined : (yield* openPipe(file)) ?? (yield* targetOf(file))
  const unavailable = ({ message }: Error) =>
    notBackedUp(typeof target === "object" ? target : file, `${message}. ${cure}`)
  const partitions = yield* Effect.catchTag(allPartitions, "Unavailable", unavailable)
  if (only === undefined && partitions.length > 0) return yield* backUpAll(file, access, partitions)
  if (BackupSet.isSet(file)) return yield* new NotWritten({ file, problem: "it holds a backup of several partitions" })
  const partition = only === undefined ? undefined : yield* partitionNumbered(only)
  const onBegun = partition ? Effect.void : Effect.provideService(stillWhole, ReplicatedClient, yield* ReplicatedClient)
  const options = { ...access, authority: yield* readAuthority(access.authority), onBegun }
  const summary = yield* copyFromAny(target ?? (yield* targetOf(file)), { ...access, partition }, options)
  const { facts, line } = reportOf(file, summary, isStandardOutput(file) ? "The output" : file)
  yield* print(facts, [line])
}, Effect.scoped)
