/**
 * Fills one actor's table on a new cluster, reads it, and restarts a node.
 *
 * @module
 */
import { Array as Arr, Effect, Fiber } from "effect"
import { WebSocketClient } from "@synod/synod"
import { at } from "../../src/testing/compare/at.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { startNodes } from "../live/Nodes.ts"
import { leader, statuses } from "../live/standing.ts"
import { type Place, place } from "../live/SynodCluster.ts"
import { usages } from "../live/Usage.ts"
import { pauseMs } from "../live/waits.ts"
import { type Figures, rangesPerSecond, secondsOf, type Size } from "./Figures.ts"
import { orderOf, rowsPerCall, Shop } from "./program.ts"

/** The calls before the fill are not measured, since the code is still cold. */
const warmUpCalls = 200

/** Fills one shop, while a caller visits another. */
const fill = Effect.fnUntraced(function* (rows: number) {
  const shop = yield* Shop.client
  const visit = shop("other").Visit()
  const latency = Latency.make()
  yield* Effect.replicateEffect(visit, warmUpCalls, { discard: true })
  const calls = Arr.makeBy(Math.ceil(rows / rowsPerCall), (call) => shop("large").Fill({ from: call * rowsPerCall }))
  const filling = yield* Effect.forkChild(secondsOf(Effect.all(calls, { discard: true })))
  while (filling.pollUnsafe() === undefined) latency.record(1e9 * (yield* Effect.delay(secondsOf(visit), pauseMs)))
  const { maxMicros, p99Micros } = latency.summary()
  return { fillSeconds: yield* Fiber.join(filling), waitsMs: { longest: maxMicros / 1e3, p99: p99Micros / 1e3 } }
})

const measure = Effect.fnUntraced(function* (site: Place, size: Size) {
  const nodes = yield* startNodes(site, statuses)
  const { ByCustomer, ById } = (yield* Shop.client)("large")
  yield* leader
  const used = usages(site.members.map(nodes.pidOf))
  const before = yield* used
  const filled = yield* fill(size.rows)
  const cpuSeconds = Math.max(...(yield* used).map(({ cpuSeconds }, node) => cpuSeconds - at(before, node).cpuSeconds))
  const rangesById = yield* rangesPerSecond(size, (id) => ById({ gte: id }))
  const rangesByCustomer = yield* rangesPerSecond(size, (id) => ByCustomer({ gte: orderOf(id).customer }))
  const killed = site.members.length === 1 ? yield* leader : yield* nodes.follower
  yield* nodes.kill(killed)
  const restartSeconds = yield* secondsOf(Effect.andThen(nodes.revive(killed), ById({ gte: 0 })))
  return { ...filled, cpuSeconds, rangesById, rangesByCustomer, restartSeconds } satisfies Figures
}, Effect.scoped)

/** The figures of a cluster with so many nodes. */
export const onNodes = Effect.fnUntraced(function* (count: number, size: Size) {
  const site = yield* place({ size: count, program: ["bench/tables/program.ts", "serve", "--log-level", "warn"] })
  return yield* Effect.provide(measure(site, size), WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" }))
}, Effect.scoped)
