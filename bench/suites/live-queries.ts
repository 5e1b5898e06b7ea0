/**
 * How soon a write reaches its live queries, and what idle ones cost.
 *
 * @module
 */
import { Array as Arr, Duration, Effect, Random, Schedule } from "effect"
import { Live, WebSocketClient } from "@synod/synod"
import { counted } from "../../src/internal/counted.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { type Cell, median, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { Chat, shown } from "../live-queries/Chat.ts"
import { clients, connect, open, until } from "../live-queries/Pages.ts"
import { startNodes } from "../live/Nodes.ts"
import { leader, statuses } from "../live/standing.ts"
import { place } from "../live/SynodCluster.ts"

const efforts = {
  full: { many: 10_000, posts: 1000, rounds: 5, writes: 50_000 },
  quick: { many: 1000, posts: 200, rounds: 1, writes: 2000 },
} as const satisfies Record<Effort, unknown>

type Clients = Effect.Success<ReturnType<typeof connect>>

const post = (room: number, count = 1) => Effect.flatMap(Chat.client, ({ Post }) => Effect.orDie(Post({ room, count })))

const roomsUpTo = (count: number) => Arr.range(0, count - 1)

/** The median and the p99 of the time from a post's answer to its arrival, after as many posts to warm up. */
const delaysOf = Effect.fnUntraced(function* (readers: Clients, rooms: number, posts: number) {
  const { arrivals } = yield* open(readers, roomsUpTo(rooms))
  const answered: Array<readonly [number: number, atMs: number]> = []
  const one = Effect.flatMap(
    Random.nextIntBetween(0, rooms - 1),
    (room) => Effect.map(post(room), (number) => answered.push([number, performance.now()])),
  )
  yield* Effect.repeat(Effect.forkScoped(one), { times: 2 * posts - 1, schedule: Schedule.fixed("10 millis") })
  yield* until(() => answered.length === 2 * posts && answered.every(([number]) => arrivals.has(number)))
  const latency = Latency.make()
  for (const [number, atMs] of answered.slice(posts)) {
    latency.record(Math.max(0, Number(arrivals.get(number)) - atMs) * 1e6)
  }
  const { p50Micros, p99Micros } = latency.summary()
  return [p50Micros / 1e3, p99Micros / 1e3]
}, Effect.scoped)

/** The milliseconds from a post's answer until the last reader of its room has it. */
const fanOutOf = Effect.fnUntraced(function* (readers: Clients, count: number) {
  const { arrivals, latest } = yield* open(readers, Arr.replicate(0, count))
  const once = Effect.gen(function* () {
    const [number, atMs] = [yield* post(0), performance.now()]
    yield* until(() => latest.every((one) => one === number))
    return Number(arrivals.get(number)) - atMs
  })
  return median(yield* Effect.replicateEffect(Effect.delay(once, "300 millis"), 5))
}, Effect.scoped)

const secondsOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toSeconds(time))

/** The table must not grow meanwhile, or it would move to the disk between two measurements. */
const put = Effect.flatten(Effect.zipWith(
  Chat.client,
  Random.nextIntBetween(1, 1000),
  ({ Put }, number) => Put({ room: -1, number, text: "Shall we meet at the usual place at nine?" }),
))

/** The rate of puts to a room that nobody reads beside idle pages, divided by that without them. */
const costOf = Effect.fnUntraced(function* (readers: Clients, rooms: number, writes: number) {
  const write = secondsOf(Effect.replicateEffect(Effect.orDie(put), writes, { concurrency: 64, discard: true }))
  const beside = yield* Effect.scoped(Effect.andThen(open(readers, roomsUpTo(rooms)), Effect.delay(write, "1 second")))
  return (yield* Effect.delay(write, "1 second")) / beside
})

const sectionsOf = (
  delays: ReadonlyArray<ReadonlyArray<Cell>>,
  many: number,
  others: ReadonlyArray<Cell>,
): Array<Section> => [{
  title: "From a post to its reader",
  measured:
    `Three nodes, and 100 posts per second to random rooms. Each room has one live query of its latest ${shown} ` +
    `messages. Those are spread over ${clients} clients, which share a process with the writer. The time runs from the ` +
    "answer to a post until its reader has it. A client that makes calls has its queries at the leader.",
  table: {
    columns: [
      { title: "readers at" },
      { title: "rooms" },
      ...["p50", "p99"].map((title) => ({ title, unit: "ms", digits: 1 })),
    ],
    rows: delays,
  },
}, {
  title: "Many readers",
  measured:
    `${counted(many, "reader")}: of one room, until the last has a post; idle, while 64 callers write to another ` +
    "room; and all at one follower, from its kill until they are current again.",
  table: {
    columns: [
      { title: "one room", unit: "ms", digits: 0 },
      { title: "rate of puts, divided by that without readers", digits: 2 },
      { title: "after a kill", unit: "s", digits: 1 },
    ],
    rows: [others],
  },
}]

const run = Effect.gen(function* () {
  const { many, posts, rounds, writes } = efforts[yield* Effort]
  const site = yield* place({ program: ["bench/live-queries/Chat.ts", "serve", "--log-level", "warn"] })
  const urlOf = (node: string) => site.urls.filter((_, at) => site.members[at] === node)
  return yield* Effect.gen(function* () {
    const nodes = yield* startNodes(site, statuses)
    yield* Effect.forEach(roomsUpTo(many), (room) => post(room, shown), { concurrency: 32, discard: true })
    const [atLeader, anywhere] = [yield* connect(site.urls, urlOf(yield* leader)), yield* connect(site.urls, site.urls)]
    const delays: Array<ReadonlyArray<Cell>> = []
    for (const [where, readers] of [["the leader", atLeader], ["all nodes", anywhere]] as const) {
      for (const rooms of [100, many]) {
        yield* progress(`${rooms} rooms, readers at ${where}`)
        delays.push([where, rooms, ...yield* delaysOf(readers, rooms, posts)])
      }
    }
    yield* progress("many readers")
    const fanOut = yield* fanOutOf(anywhere, many)
    const cost = median((yield* Effect.replicateEffect(costOf(anywhere, many, writes), rounds + 1)).slice(1))
    const follower = yield* nodes.follower
    const atFollower = yield* connect(site.urls, urlOf(follower))
    yield* open(atFollower, roomsUpTo(many))
    const areCurrent = Effect.forEach(atFollower, (one) => Effect.provide(Live.caughtUp, one), { concurrency: clients })
    const recovery = yield* secondsOf(Effect.andThen(nodes.kill(follower), areCurrent))
    return { sections: sectionsOf(delays, many, [fanOut, cost, recovery]) }
  }).pipe(Effect.scoped, Effect.provide(WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" })))
})

/** A chat with many open pages. */
export const liveQueries: Suite = {
  name: "live-queries",
  title: "Live queries",
  description: "Time from a write to its live queries, and the cost of 10,000 of them",
  run: run.pipe(Effect.scoped, Effect.provide(platform)),
}
