/**
 * Partitions of one process each: what their work costs, their rates, and a split under load.
 *
 * @module
 */
import { Array as Arr, Context, Duration, Effect, Layer } from "effect"
import { ReplicatedClient, WebSocketClient } from "@synod/synod"
import { contractOf } from "../../src/actors/admin.ts"
import { bucketOf, buckets } from "../../src/model/Partition.ts"
import { each } from "../../src/partitions/client/each.ts"
import * as Letters from "../../src/partitions/letters.ts"
import { awaitSplit, beginSplit } from "../../src/partitions/operator/splits.ts"
import { at } from "../../src/testing/compare/at.ts"
import { startNodes } from "../live/Nodes.ts"
import { leader, statuses, waitFor } from "../live/standing.ts"
import { place } from "../live/SynodCluster.ts"
import { usages } from "../live/Usage.ts"
import { Account, callersPerPartition, type Load, loads, makeCalls, ratesOf } from "./program.ts"
import type { Costs } from "./simulated.ts"

const startPartition = Effect.fnUntraced(function* (number: number) {
  const site = yield* place({
    size: 1,
    program: ["bench/partitions/program.ts", "serve", "--log-level", "warn"],
    settings: { cluster: `partition-${number}`, partition: `${number}` },
  })
  const context = yield* Layer.build(WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" }))
  const nodes = yield* Effect.provideContext(Effect.tap(startNodes(site, statuses), leader), context)
  return { client: Context.get(context, ReplicatedClient), pid: nodes.pidOf(at(site.members, 0)) }
})

/** Starts a partition and a spare one. `use` gets the effect that splits, and the process of the first. */
const withSpare = <A, E, R>(use: (split: Effect.Effect<void>, pid: number) => Effect.Effect<A, E, R>) =>
  Effect.scoped(Effect.gen(function* () {
    const [{ client, pid }, spare] = [yield* startPartition(0), yield* startPartition(1)]
    const split = Effect.flatMap(beginSplit(client, spare.client), (target) => awaitSplit(client, target))
    return yield* Effect.provideService(use(Effect.orDie(split), pid), ReplicatedClient, client)
  }))

const hasMessages = Effect.gen(function* () {
  const [{ _messages }, letters] = [yield* contractOf("Account").client, yield* Letters.contractOf("Account").client]
  const { rows } = yield* _messages({ limit: 1, onlyFaulty: false })
  const waiting = yield* letters["~letters.Waiting"]({ range: { from: 0, to: buckets }, after: null, limit: 1 })
  return rows.length + waiting.length > 0
})

const drained = waitFor(Effect.map(each(() => hasMessages), (all) => !all.includes(true)))

const status = Effect.map(statuses, (all) => at(all, 0))

/** One caller makes a batch per call, and many make few. That tells the two costs apart. */
const costsOf = Effect.fnUntraced(function* (pid: number, calls: number) {
  const used = Effect.zipWith(usages([pid]), status, (all, { decided }) => ({ ...at(all, 0), decided }))
  const perCall = Effect.fnUntraced(function* (load: Load, calls: number, callers: number) {
    const before = yield* used
    const { cpuSeconds, decided } = yield* Effect.andThen(
      Effect.andThen(makeCalls(load, calls, callers), drained),
      used,
    )
    return { ms: 1000 * (cpuSeconds - before.cpuSeconds) / calls, batches: (decided - before.decided) / calls }
  })
  const alone = yield* perCall(loads["uniform keys"], calls / 10, 1)
  const together = yield* perCall(loads["uniform keys"], calls, callersPerPartition)
  const telling = yield* perCall({ hot: 0, telling: 1 }, calls, callersPerPartition)
  const batchMs = (alone.ms - together.ms) / (alone.batches - together.batches)
  const callMs = together.ms - together.batches * batchMs
  const costs: Costs = { batchMs, callMs, messageMs: telling.ms - callMs - telling.batches * batchMs }
  if (Object.values(costs).every((ms) => ms > 0)) return costs
  return yield* Effect.die(new Error(`the machine is too busy to measure the costs: ${JSON.stringify(costs)}`))
})

/** The costs of a node, and the rates of one partition and of two. */
export const measureCalls = (calls: number) =>
  withSpare(Effect.fnUntraced(function* (split, pid) {
    const [ofOne, costs] = [yield* ratesOf(1, calls, drained), yield* costsOf(pid, calls)]
    return { costs, rates: [[1, ...ofOne], [2, ...yield* Effect.andThen(split, ratesOf(2, calls, drained))]] }
  }))

const rowsPerActor = 500

/** The pause between two writes to one half. */
export const writeEveryMs = 5

/** How long an effect takes under writes, the longest write to the moving half and to the other, and the disk afterwards. */
const underWrites = Effect.fnUntraced(function* (keys: ReadonlyArray<number>, effect: Effect.Effect<void>) {
  const account = yield* Account.client
  let isOver = false
  const longestOf = Effect.fnUntraced(function* (moves: boolean) {
    const own = keys.filter((key) => bucketOf(`${key}`) >= buckets / 2 === moves)
    let longestMs = 0
    for (let turn = 0; !isOver; turn++) {
      const [time] = yield* Effect.delay(
        Effect.timed(account(at(own, turn % own.length)).Add({ tell: [] })),
        writeEveryMs,
      )
      longestMs = Math.max(longestMs, Duration.toMillis(time))
    }
    return longestMs
  })
  const timed = Effect.timed(Effect.map(effect, () => isOver = true))
  const [[time], ...longest] = yield* Effect.all([timed, longestOf(true), longestOf(false)], { concurrency: 3 })
  return [Duration.toSeconds(time), ...longest, (yield* status).diskBytes / 2 ** 20]
})

/** Splits a partition with so many rows. The same writes go on for `calmMs` before and after. */
export const measureSplit = (rows: number, calmMs: number) =>
  withSpare(Effect.fnUntraced(function* (split) {
    const [account, keys] = [yield* Account.client, Arr.range(1, rows / rowsPerActor)]
    yield* Effect.forEach(keys, (key) => account(key).Fill({ rows: rowsPerActor }), { concurrency: 2, discard: true })
    // The node still stores what it was filled with.
    yield* underWrites(keys, Effect.sleep(calmMs / 4))
    return [
      ["before", ...yield* underWrites(keys, Effect.sleep(calmMs))],
      ["during the split", ...yield* underWrites(keys, split)],
      ["after", ...yield* underWrites(keys, Effect.sleep(calmMs))],
    ]
  }))
