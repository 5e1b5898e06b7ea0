/**
 * What a bad neighbour costs a healthy actor.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { WebSocketClient } from "@synod/synod"
import { start } from "../../src/internal/Process.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import { slackMs } from "../../src/testing/builtin/neighbours/bound.ts"
import { noToll, tollOf } from "../../src/testing/builtin/neighbours/Neighbour.ts"
import { type Cell, median, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { leader } from "../live/standing.ts"
import { type Place, place } from "../live/SynodCluster.ts"
import { pauseMs, type Wait } from "../live/waits.ts"
import { type Case, casesAt } from "../neighbours/cases.ts"
import { keepsBound, waitsDuring } from "../neighbours/waits.ts"

/** The calls before this are not measured, since the code is still cold. */
const warmUp = "3 seconds"

/** The longest that a neighbour may take to do its part, and how long its work may go on after that. */
const maxPart = "5 minutes"
const aftermath = "2 seconds"

/** Keeps a node running, as a supervisor does. */
const supervise = Effect.fnUntraced(function* (site: Place, member: NodeId, onEnd: () => void) {
  for (let disk: "new" | "existing" = "new";; disk = "existing") {
    yield* Effect.scoped(Effect.flatMap(site.serve(member, disk), ({ ended }) => Effect.ignore(ended)))
    onEnd()
    yield* Effect.sleep("1 second")
  }
})

const longestAndMedian = (waits: ReadonlyArray<Wait>): ReadonlyArray<Cell> => {
  const all = waits.map(({ ms }) => ms)
  return all.length === 0 ? [null, null] : [Math.max(...all), median(all)]
}

/** Measures one case on a new cluster. */
const rowOf = Effect.fnUntraced(function* ({ forMs, name, neighbour }: Case) {
  yield* progress(name)
  const site = yield* place({ program: ["bench/neighbours/program.ts", "serve", "--log-level", "warn"] })
  let endedNodes = 0
  for (const member of site.members) yield* Effect.forkScoped(supervise(site, member, () => endedNodes++))
  const args = ["run", "--quiet", "-A", "bench/neighbours/neighbourMain.ts", yield* Effort, name, ...site.urls]
  const waits = yield* Effect.gen(function* () {
    yield* Effect.timeout(leader, "2 minutes")
    const { hear, say } = yield* start({ command: Deno.execPath(), args })
    yield* hear(Schema.Literal("is ready"))
    yield* waitsDuring(Effect.sleep(warmUp))
    const part = Effect.andThen(Effect.timeoutOption(hear(Schema.Literal("is done")), maxPart), Effect.sleep(aftermath))
    return yield* waitsDuring(Effect.all([say("begin"), part, Effect.sleep(forMs)], { concurrency: "unbounded" }))
  }).pipe(Effect.provide(WebSocketClient.layer({ urls: site.urls })))
  const toll = neighbour === undefined ? noToll : tollOf(neighbour)
  return [
    name,
    Math.max(toll.runMs, toll.onceMs),
    waits.failed,
    ...longestAndMedian(waits.caller),
    ...longestAndMedian(waits.reader),
    endedNodes,
    keepsBound(waits, toll) ? "holds" : "BROKEN",
  ]
}, Effect.scoped)

const sectionOf = (rows: ReadonlyArray<ReadonlyArray<Cell>>): Section => ({
  title: "A healthy actor beside a bad neighbour",
  measured:
    `Three new nodes for each neighbour. One caller writes to a healthy actor, with ${pauseMs} ms between its calls, ` +
    "and one live reader follows it. The reader's wait runs from the answer to a call until the reader has its effect. " +
    "The neighbour has the same type and the same procedures.",
  table: {
    columns: [
      { title: "neighbour" },
      { title: "its run", unit: "ms", digits: 0 },
      { title: "failed calls" },
      ...["caller", "reader"].flatMap((who) => [
        { title: `${who}, longest`, unit: "ms", digits: 0 },
        { title: `${who}, median`, unit: "ms", digits: 1 },
      ]),
      { title: "nodes that ended" },
      { title: "the bound" },
    ],
    rows,
  },
  notes: [
    `The bound holds if no call fails, and no wait is longer than one run of the neighbour plus ${slackMs} ms. An endless ` +
    "run lasts until its time limit. It may cause one such stall, after a first attempt of 250 ms. Its retries may cause none.",
  ],
})

const run = Effect.gen(function* () {
  return { sections: [sectionOf(yield* Effect.forEach(casesAt(yield* Effort), rowOf))] }
})

/** Isolation, on real nodes. */
export const neighbours: Suite = {
  name: "neighbours",
  title: "Bad neighbours",
  description: "The waits of a healthy actor beside one that is slow, endless or flooding",
  run: run.pipe(Effect.orDie, Effect.provide(platform)),
}
