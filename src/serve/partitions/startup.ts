/**
 * What a node checks against the other partitions before it serves: that no restored cluster has replaced its own, and that
 * its program finds every actor. Its own log can show neither.
 *
 * @module
 */
import { Array as Arr, Effect, Fiber } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { contains, type Directory, merge, ownerOf, type Partition, rangeAt } from "../../model/Partition.ts"
import { compare, type Key } from "../../model/table/Key.ts"
import { anotherKey } from "../../replicated/machine/partitions/Ownership.ts"
import { actorsPath, type Placement } from "../../replicated/machine/partitions/Placement.ts"
import { keysPerPage, PartitionRefused, Partitions } from "../../services/partitions/contract.ts"
import { clientAt, type Duty, persist } from "./duty.ts"

/** A partition that is down must not hold up the others for good. After so long the node serves, and keeps checking. */
const [waitForReport, waitForKeys] = ["2 seconds", "30 seconds"] as const

/** All that the other partitions know of the directory. */
const latestDirectory = Effect.fnUntraced(function* (duty: Duty) {
  const { directory, from } = duty.local.ownership.state
  const ask = (other: Partition) =>
    Effect.flatMap(clientAt(duty, other, Partitions.client), ({ Report }) => Report()).pipe(
      Effect.timeout(waitForReport),
      Effect.option,
    )
  const reports = yield* Effect.forEach(directory.filter((one) => one.from !== from), ask, { concurrency: "unbounded" })
  return Arr.getSomes(reports).reduce((known, report) => merge(known, report.directory), directory)
})

/** The check of one type of actor. `pages` counts the answers so far. */
interface Scan {
  readonly duty: Duty
  readonly service: string
  readonly placement: Placement
  pages: number
}

/** The stored keys from one on, at the owner of a bucket. */
const keysAt = Effect.fnUntraced(function* (scan: Scan, bucket: number, first: Key | undefined, limit: number) {
  const { duty, service } = scan
  const { Keys } = yield* clientAt(duty, ownerOf(duty.partitions.directory, bucket), Partitions.client)
  const page = yield* Keys({ service, first, limit })
  duty.partitions.learn(page.directory)
  scan.pages++
  yield* rest
  return page
}, (effect, { service }) => persist(`check the keys of ${service}`, effect))

/** No version could find both copies of an actor, so a second one only causes a warning. */
const judgeStray = Effect.fnUntraced(function* (scan: Scan, key: Key, bucket: number, { number }: Partition) {
  const { keys: [found] } = yield* keysAt(scan, bucket, key, 1)
  const actor = `the actor ${JSON.stringify(key)} in partition ${number}`
  if (found !== undefined && compare(found, key) === 0) {
    return yield* Effect.logWarning(`another partitionKey of "${scan.service}" has left an unused copy of ${actor}`)
  }
  return yield* new PartitionRefused({ problem: anotherKey(scan.service, `would not find ${actor}`) })
})

/** Checks the actors of a partition, and of those that have split from it since `known`. */
const checkKeys: (scan: Scan, partition: Partition, known: Directory) => Effect.Effect<void, PartitionRefused> = Effect
  .fnUntraced(function* (scan, partition, known) {
    let first: Key | undefined
    do {
      const { keys, range } = yield* keysAt(scan, partition.from, first, keysPerPage + 1)
      for (const key of keys) {
        const bucket = scan.placement.bucketOfRow(actorsPath, key, null)
        if (!contains(range, bucket)) yield* judgeStray(scan, key, bucket, partition)
      }
      first = keys[keysPerPage]
    } while (first !== undefined)
    const [{ directory }, { from, to }] = [scan.duty.partitions, rangeAt(known, partition.from)]
    for (const next of directory) if (from < next.from && next.from < to) yield* checkKeys(scan, next, directory)
  })

/** Refuses a type of actor if this program would look for any of them in the wrong partition. */
const checkType = Effect.fnUntraced(function* (scan: Scan) {
  const { duty: { local, partitions: { directory } }, service } = scan
  const serveIfSilent = Effect.gen(function* () {
    for (let pages = -1; pages < scan.pages; yield* Effect.sleep(waitForKeys)) pages = scan.pages
    yield* Effect.logWarning(`a partition is silent, so this node serves "${service}" before it has checked all keys`)
    local.settle(service)
  })
  const impatience = yield* Effect.forkChild(serveIfSilent)
  yield* Effect.forEach(directory, (one) => checkKeys(scan, one, directory), { concurrency: "unbounded" }).pipe(
    Effect.ensuring(Fiber.interrupt(impatience)),
    Effect.match({
      onSuccess: () => local.settle(service),
      onFailure: ({ problem }) => local.settle(service, problem),
    }),
  )
})

/** Runs once, when the node first knows of other partitions. `id` is that of its cluster. */
export const checkAtStart = Effect.fnUntraced(function* (duty: Duty, id: string | null) {
  const [{ local, own, partitions }, directory] = [duty, yield* latestDirectory(duty)]
  if (ownerOf(directory, local.ownership.state.from).id !== id) {
    return yield* Effect.asVoid(persist("note that it was replaced", own.Learn({ directory })))
  }
  partitions.learn(directory)
  yield* Effect.forEach(
    local.services,
    ({ name: service, placement }) =>
      placement?.usesHelpers
        ? checkType({ duty, service, placement, pages: 0 })
        : Effect.sync(() => local.settle(service)),
    { concurrency: "unbounded" },
  )
})
