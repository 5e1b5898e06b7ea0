/**
 * Downloads backups of all partitions that fit together. src/partitions/README.md says why they do.
 *
 * @module
 */
import { Array as Arr, Effect, Latch, Schedule } from "effect"
import { Entropy } from "../../model/Entropy.ts"
import type { Partition } from "../../model/Partition.ts"
import { each } from "../../partitions/client/each.ts"
import { Partitions } from "../../partitions/contract.ts"
import { abortSlowTransactions } from "../../partitions/operator/transactions.ts"
import { type DownloadOptions, NoBackup, type Source, sourcesOf } from "../backup.ts"
import { type ClusterAccess, readAuthority } from "../cluster.ts"
import { allPartitions, atPartition } from "../deployment.ts"
import { printError } from "../output.ts"

/** Each attempt asks other nodes, and may hold the partitions for twice as long as the last. */
const [attempts, firstHoldMs] = [4, 4000]

const together = { concurrency: "unbounded" } as const

type Download<A, R> = (source: Source, options: DownloadOptions, partition: Partition) => Effect.Effect<A, Error, R>

const newId = Entropy.useSync((random) => `${random.nextIntUnsafe()}/${random.nextIntUnsafe()}`)

const naming = ({ number }: Partition) =>
  Effect.mapError(({ message }: Error) => new NoBackup({ problem: `partition ${number}: ${message}` }))

const tooOld = ({ number }: Partition): string =>
  `Partition ${number} runs an older Synod, so its plain calls go on while the downloads begin. A job may count as done in the ` +
  "backup although its call to another partition is missing. Upgrade its nodes"

/** Holds a partition, at most until the scope closes. Its seal and its release fail if the hold has lapsed. */
const hold = Effect.fnUntraced(function* (partition: Partition, backup: string, forMs: number) {
  const { Hold, Release, Seal } = yield* atPartition(partition, Partitions.client)
  // A hold that cannot be released ends by itself.
  const epoch = yield* Effect.acquireRelease(Hold({ backup, forMs }), (epoch) => Effect.ignore(Release({ epoch })))
  const lapsed = () => new Error("the downloads did not all begin in time")
  const checked = <R>(step: Effect.Effect<boolean, Error, R>) =>
    naming(partition)(Effect.filterOrFail(step, (hasLasted) => hasLasted, lapsed))
  const withoutSeal = () => Effect.as(printError(tooOld(partition)), true)
  // All writes wait for a seal, so it lapses sooner.
  const seal = Effect.catchTag(Seal({ epoch, forMs: forMs / 2 }), "Rejected", withoutSeal)
  return { seal: checked(seal), release: checked(Release({ epoch })) }
}, (effect, partition) => naming(partition)(effect))

/** A transaction that needs another call would outwait the hold. So its home aborts it, and its client tries again. */
const awaitTransactions = (forMs: number) =>
  abortSlowTransactions.pipe(
    Effect.repeat({ until: ({ length }) => length === 0, schedule: Schedule.spaced("10 millis") }),
    Effect.timeoutOrElse({
      duration: forMs,
      orElse: () => new NoBackup({ problem: "a transaction is still open: see synod transactions" }),
    }),
  )

const attempt = Effect.fnUntraced(function* <A, R>(access: ClusterAccess, download: Download<A, R>, round: number) {
  const [forMs, authority] = [firstHoldMs * 2 ** round, yield* readAuthority(access.authority)]
  const prepare = Effect.fnUntraced(function* (partition: Partition) {
    const [source] = Arr.rotate(yield* sourcesOf({ ...access, partition }), -round)
    if (source === undefined) return yield* new NoBackup({ problem: "no node answers" })
    const begun = yield* Latch.make()
    return { begun, run: naming(partition)(download(source, { ...access, authority, onBegun: begun.open }, partition)) }
  }, (effect, partition) => naming(partition)(effect))
  const partitions = yield* allPartitions
  const backup = yield* newId
  const downloads = yield* Effect.forEach(partitions, prepare, together)
  const holds = yield* Effect.forEach(partitions, (partition) => hold(partition, backup, forMs), together)
  const { length } = yield* each(() => awaitTransactions(forMs))
  if (length !== partitions.length) return yield* new NoBackup({ problem: "a partition has just split" })
  yield* Effect.forEach(holds, ({ seal }) => seal, together)
  const releaseAll = Effect.forEach(holds, ({ release }) => release, together)
  // One that went on early could take a letter, which its sender would then drop before its own backup.
  const release = Effect.andThen(Effect.forEach(downloads, ({ begun }) => begun.await), releaseAll)
  const [results] = yield* Effect.all([Effect.forEach(downloads, ({ run }) => run, together), release], together)
  return results
}, Effect.scoped)

/** Runs one download per partition, and returns the results in the order of their buckets. A failure repeats them all. */
export const atOneCut = Effect.fnUntraced(function* <A, R>(access: ClusterAccess, download: Download<A, R>) {
  for (let round = 0;; round++) {
    const result = yield* Effect.result(attempt(access, download, round))
    if (result._tag === "Success" || round === attempts - 1) return yield* Effect.fromResult(result)
    yield* printError(`The backup starts over: ${result.failure.message}`)
    yield* Effect.sleep(250 * 2 ** round)
  }
})
