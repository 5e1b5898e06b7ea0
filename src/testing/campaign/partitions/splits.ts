/**
 * An operator who gives buckets to spare clusters, several at once, and now and then thinks better of it, or begins a backup meanwhile.
 *
 * @module
 */
import { Effect, Fiber, Schedule } from "effect"
import { bucketOf, rangeAt } from "../../../model/Partition.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../../replicated/client/ReplicatedClientService.ts"
import { Partitions } from "../../../partitions/contract.ts"
import { awaitSplit, beginSplit, reportOf } from "../../../partitions/operator/splits.ts"
import { between, oneOf, pick, sleepAbout } from "../chance.ts"
import type { Canaries } from "./canaries.ts"

const insist = Effect.retry(Schedule.spaced("200 millis"))

/** Holds a partition as a backup does. Some backups are killed before they release it. */
const hold = Effect.fnUntraced(function* (source: Client) {
  const { Hold, Release, Seal } = yield* Effect.provideService(Partitions.client, ReplicatedClient, source)
  yield* sleepAbout(yield* oneOf(30, 300, 1000))
  const epoch = yield* Hold({ backup: "simulated", forMs: 1000 })
  yield* Effect.andThen(sleepAbout(30), Seal({ epoch, forMs: 500 }))
  if (yield* oneOf(true, true, false)) yield* Effect.andThen(sleepAbout(100), Release({ epoch }))
})

/** One attempt. Most cut right at the bucket of a canary, or right behind it. */
const split = Effect.fnUntraced(function* (source: Client, spare: Client, number: number, { all }: Canaries) {
  const { directory, from, split } = yield* reportOf(source)
  const { to } = rangeAt(directory, from)
  const begun = [split?.target, ...directory].find((partition) => partition?.number === number)
  if (begun !== undefined) return yield* awaitSplit(source, begun.id)
  if (to - from === 1) return
  const edges = all.map(({ key }) => bucketOf(JSON.stringify(key))).flatMap((bucket) => [bucket, bucket + 1])
  const at = yield* oneOf(yield* between(from + 1, to - 1), ...edges.filter((at) => from < at && at < to))
  const target = yield* beginSplit(source, spare, at)
  yield* Effect.replicateEffect(Effect.ignore(hold(source)), yield* oneOf(0, 0, 1, 3), { discard: true })
  if (yield* oneOf(true, false, false)) {
    const { Undo } = yield* Effect.provideService(Partitions.client, ReplicatedClient, source)
    yield* Effect.andThen(sleepAbout(yield* oneOf(30, 300)), Undo({ target, problem: "its operator gave it up" }))
  }
  yield* awaitSplit(source, target)
})

/**
 * Takes a client of each cluster, by its number, and begins each split within this time. `load` runs until the last has ended.
 * `lacking` says what has yet to end.
 */
export const startSplits = Effect.fnUntraced(
  function* (clients: ReadonlyArray<Client>, canaries: Canaries, withinMs: number, load?: Effect.Effect<void>) {
    const serves = (client: Client) => Effect.filterOrFail(reportOf(client), ({ mode }) => mode === "serving")
    const fill = Effect.fnUntraced(function* (spare: Client, at: number) {
      // After an early split, later ones meet messages between partitions.
      yield* sleepAbout(at === 0 && clients.length > 2 ? 0 : withinMs / 2)
      const source = yield* insist(Effect.tap(pick(clients), serves))
      yield* insist(split(source, spare, at + 1, canaries))
    })
    const fillAll = Effect.forEach(clients.slice(1), fill, { concurrency: "unbounded" })
    const fiber = yield* Effect.forkScoped(Effect.raceFirst(fillAll, load ?? Effect.never))
    const ended = Effect.orDie(Fiber.join(fiber))
    const lacking = () =>
      fiber.pollUnsafe() ? Effect.andThen(ended, canaries.lacking) : Effect.succeed(["a split goes on"])
    return { ended, lacking: Effect.suspend(lacking) }
  },
)
