/**
 * Lets a command cover all partitions. For a cluster that has never split, its one partition is `undefined`.
 *
 * @module
 */
import { Effect } from "effect"
import { buckets, type Partition, type Range } from "../model/Partition.ts"
import * as Each from "../partitions/client/each.ts"
import { whyIdle } from "../partitions/names.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { PartitionRefused } from "../partitions/contract.ts"

/** Empty if there is only one. A restored partition still lists those of its source, which must be left alone. */
export const allPartitions = Effect.gen(function* () {
  const report = yield* ReplicatedClient.use(Each.reportOf)
  if (report === undefined) return []
  if (report.mode === "serving" || report.mode === "spare") return yield* Each.directory
  const problem = `partition ${report.number} ${whyIdle[report.mode]}`
  return yield* new PartitionRefused({ problem })
})

/** One item per cluster. */
export const allClusters = Effect.map(
  allPartitions,
  (all): ReadonlyArray<Partition | undefined> => all.length === 0 ? [undefined] : all,
)

export const partitionNumbered = Effect.fnUntraced(function* (number: number) {
  const all = yield* allPartitions
  const found = all.find((partition) => partition.number === number)
  if (found !== undefined || (number === 0 && all.length === 0)) return found
  return yield* new PartitionRefused({ problem: `there is no partition ${number}: see synod partitions` })
})

/** Runs an effect with a client of only this partition. */
export const atPartition = <A, E, R>(partition: Partition | undefined, effect: Effect.Effect<A, E, R>) =>
  ReplicatedClient.use(({ partitions }): Effect.Effect<A, E, R> =>
    partition && partitions ? Effect.provideServiceEffect(effect, ReplicatedClient, partitions.at(partition)) : effect
  )

/** Whether the backups with these ranges lack some buckets. */
export const isPartial = (ranges: ReadonlyArray<Range | undefined>): boolean =>
  ranges.reduce((sum, range) => sum + (range === undefined ? buckets : range.to - range.from), 0) < buckets

export const onlyOne = "Warning: this backup holds only one partition, and lacks the actors of the others"
export const hasSplit = "a partition has split meanwhile: run the command again"
