/**
 * Begins a split, and waits for it. The partitions do the work, so a caller may leave, and ask again later.
 *
 * @module
 */
import { Array as Arr, Effect, Result, Schedule } from "effect"
import { type Partition, rangeAt } from "../../model/Partition.ts"
import type { Contact, View } from "../../model/View.ts"
import { Unavailable } from "../../replicated/client/errors.ts"
import * as Each from "../client/each.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import type { Report } from "../../replicated/wire/ownership.ts"
import { noPartitions, PartitionRefused, Partitions } from "../contract.ts"

export const contactsOf = ({ members }: View): ReadonlyArray<Contact> =>
  members.map(({ address, node }) => ({ node, address }))

/** What a cluster says about itself as a partition. */
export const reportOf = (client: Client) =>
  Effect.filterOrFail(
    Each.reportOf(client),
    (report) => report !== undefined,
    () => new PartitionRefused({ problem: noPartitions }),
  )

/** What a directory says about a client's cluster. A new one gets its id within moments. */
export const identify = (client: Client): Effect.Effect<Omit<Partition, "from" | "number" | "version">, Unavailable> =>
  client.status.pipe(
    Effect.flatMap((nodes) => {
      const known = nodes.flatMap(({ status }) => {
        const { cluster, view } = { ...Result.getOrUndefined(status) }
        return view === undefined || typeof cluster?.id !== "string"
          ? []
          : [{ name: cluster.name, id: cluster.id, ancestors: cluster.ancestors, view }]
      })
      const [latest] = known.sort((a, b) => b.view.number - a.view.number)
      if (latest !== undefined) {
        const { ancestors, id, name, view } = latest
        return Effect.succeed({ name, id, ...ancestors.length > 0 && { ancestors }, members: contactsOf(view) })
      }
      const [failure] = Arr.getFailures(nodes.map(({ status }) => status))
      return failure ??
        new Unavailable({ problem: `${nodes[0]?.address}: its cluster has no id yet; start all of its nodes` })
    }),
    Effect.retry({ schedule: Schedule.spaced("250 millis"), times: 20 }),
  )

/** A client of only the partition with this number. */
export const clientOf = Effect.fnUntraced(function* (number: number) {
  const [whole, directory] = [yield* ReplicatedClient, yield* Each.directory]
  if (directory.length === 0 && (yield* reportOf(whole)).number === number) return whole.partitions?.home ?? whole
  const found = directory.find((partition) => partition.number === number)
  if (found !== undefined && whole.partitions !== undefined) return yield* whole.partitions.at(found)
  return yield* new PartitionRefused({ problem: `there is no partition ${number}: see synod partitions` })
})

/** Gives a spare cluster the buckets of a partition from `at` on, by default half of them. Returns that cluster's id. */
export const beginSplit = Effect.fnUntraced(function* (source: Client, spare: Client, at?: number) {
  const [{ directory, from, number }, report] = [yield* reportOf(source), yield* reportOf(spare)]
  const middle = Math.floor((from + rangeAt(directory, from).to) / 2)
  const target = { ...yield* identify(spare), number: report.number, from: at ?? middle, version: 0 }
  // A command that was interrupted may run again after the cut.
  if (report.mode !== "spare" && !directory.some(({ id, from: start }) => id === target.id && start > from)) {
    const problem = "the new nodes are not spare: start them on empty disks, with an unused number in --partition"
    return yield* new PartitionRefused({ problem })
  }
  const { Split } = yield* Effect.provideService(Partitions.client, ReplicatedClient, source)
  yield* Split({ source: { ...yield* identify(source), number, from, version: 0 }, target })
  return target.id
})

/** Waits until the split to the cluster with this id has ended. Fails if it was undone. */
export const awaitSplit = Effect.fnUntraced(function* <E = never, R = never>(
  source: Client,
  target: string,
  onProgress: (report: Report) => Effect.Effect<void, E, R> = () => Effect.void,
) {
  const { directory, problem } = yield* Effect.repeat(Effect.tap(reportOf(source), onProgress), {
    while: ({ split }) => split?.target.id === target,
    schedule: Schedule.spaced("100 millis"),
  })
  if (directory.every(({ id }) => id !== target)) {
    return yield* new PartitionRefused({ problem: `the split was undone, and nothing has moved: ${problem}` })
  }
})
