/**
 * What an actor costs beside a row of a Table and beside a Durable Object, and how fast messages and timers go.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { WebSocketClient } from "@synod/synod"
import { counted } from "../../src/internal/counted.ts"
import { at } from "../../src/testing/compare/at.ts"
import { type Cell, median, type Section } from "../../src/testing/compare/report/Report.ts"
import { besideWorkerd } from "../actors/besideWorkerd.ts"
import { type Call, counters, inSpans, manyCallers, secondsOf, sendTo, timersOf } from "../actors/loads.ts"
import { Counter, Counters } from "../actors/program.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { connectionsTo } from "../ladder/http/connections.ts"
import { type Nodes, startNodes } from "../live/Nodes.ts"
import { leader, statuses } from "../live/standing.ts"
import { type Place, place } from "../live/SynodCluster.ts"
import { usages } from "../live/Usage.ts"

const efforts = {
  full: { calls: 20_000, rounds: 5, many: 100_000, idle: 1_000_000 },
  quick: { calls: 2000, rounds: 1, many: 5000, idle: 20_000 },
} as const satisfies Record<Effort, unknown>
type Sizes = typeof efforts[Effort]

const inCluster = <A, E, R>(
  size: number,
  use: (site: Place, nodes: Pick<Nodes<never>, "pidOf">) => Effect.Effect<A, E, R>,
) =>
  Effect.scoped(Effect.gen(function* () {
    const site = yield* place({ size, program: ["bench/actors/program.ts", "serve", "--log-level", "warn"] })
    const work = Effect.flatMap(startNodes(site, statuses), (nodes) => Effect.andThen(leader, use(site, nodes)))
    return yield* Effect.provide(Effect.scoped(work), WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" }))
  }))

const anyKey = Effect.map(Random.nextIntBetween(1, counters), String)

/** The rates of calls to actors and to rows, which take turns after a round to warm up, and their ratio. */
const compare = Effect.fnUntraced(function* ({ calls, rounds }: Sizes, ...both: ReadonlyArray<(key: string) => Call>) {
  const rateOf = (call: (key: string) => Call) =>
    secondsOf(Effect.replicateEffect(Effect.flatMap(anyKey, call), calls, { concurrency: manyCallers, discard: true }))
      .pipe(Effect.map((seconds) => calls / seconds))
  const rates = (yield* Effect.replicateEffect(Effect.forEach(both, rateOf), rounds + 1)).slice(1)
  return [0, 1].map((side) => median(rates.map((pair) => at(pair, side))))
    .concat(median(rates.map((pair) => at(pair, 0) / at(pair, 1))))
})

const byClient = Effect.fnUntraced(function* (sizes: Sizes) {
  const [actor, { Add }] = [yield* Counter.client, yield* Counters.client]
  return yield* compare(sizes, (key) => actor(key).Add({ by: 1 }), (key) => Add({ key, by: 1 }))
})

const byHttp = Effect.fnUntraced(function* (sizes: Sizes, url: string) {
  const { close, post } = connectionsTo(url)
  yield* Effect.addFinalizer(() => close)
  return yield* compare(
    sizes,
    (key) => post(`/v1/actors/Counter/${key}/Add`, '{"by":1}'),
    (key) => post("/v1/services/Counters/Add", `{"key":"${key}","by":1}`),
  )
})

/** The memory of a single node, soon after it was filled. */
const memoryOf = (fill: Call) =>
  inCluster(1, (site, nodes) =>
    Effect.gen(function* () {
      yield* Effect.andThen(fill, Effect.sleep("5 seconds"))
      return at(yield* usages([nodes.pidOf(at(site.members, 0))]), 0).memoryMiB
    }))

const sectionsOf = ({ idle, many }: Sizes, calls: Array<Array<Cell>>, others: Array<Cell>): Array<Section> => [{
  title: "Calls to actors",
  measured: `${manyCallers} callers add to ${counted(counters, "counter")}: actors, or the rows of a service's Table.`,
  table: {
    columns: [
      { title: "by" },
      ...["actors", "rows"].map((title) => ({ title, unit: "calls/s", digits: 0 })),
      { title: "ratio", digits: 2 },
    ],
    rows: calls,
  },
}, {
  title: "Messages, timers and idle actors",
  measured:
    `On three nodes, ${counted(many, "message")} are sent and handled, and as many timers are due at one moment ` +
    `while a caller goes on. Memory is that of one node, soon after ${counted(idle, "counter")} were made.`,
  table: {
    columns: [
      { title: "messages per second", digits: 0 },
      { title: "all timers", unit: "s", digits: 1 },
      { title: "longest call", unit: "ms", digits: 0 },
      ...["actors", "rows"].map((title) => ({ title, unit: "MiB", digits: 0 })),
    ],
    rows: [others],
  },
}]

const run = Effect.gen(function* () {
  const sizes = efforts[yield* Effort]
  const { idle, many } = sizes
  yield* progress("beside workerd")
  const ofWorkerd = yield* inCluster(
    1,
    ({ members, urls }, nodes) => besideWorkerd({ pid: nodes.pidOf(at(members, 0)), url: at(urls, 0) }),
  )
  yield* progress("calls")
  const overHttp = yield* inCluster(1, ({ urls }) => byHttp(sizes, at(urls, 0)))
  const { calls, messages, timers } = yield* inCluster(3, () =>
    Effect.all({
      calls: byClient(sizes),
      messages: Effect.andThen(progress("messages"), secondsOf(sendTo(many, counters))),
      timers: Effect.andThen(progress("timers"), timersOf(many)),
    }))
  yield* progress("memory")
  const ofActors = yield* memoryOf(sendTo(idle, idle))
  const ofRows = yield* memoryOf(Effect.flatMap(Counters.client, ({ Fill }) => inSpans(idle, Fill)))
  const rates = [["client, three nodes", ...calls], ["HTTP, one node", ...overHttp]]
  const others = [many / messages, timers.seconds, timers.longestCallMs, ofActors, ofRows]
  return { sections: [...sectionsOf(sizes, rates, others), ofWorkerd] }
})

/** Actors beside a service that does the same. */
export const actors: Suite = {
  name: "actors",
  title: "Actors",
  description: "Calls beside a Table and workerd, messages, timers, and idle actors. Downloads workerd",
  run: run.pipe(Effect.orDie, Effect.provide(platform)),
}
