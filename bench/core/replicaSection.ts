/**
 * The cost of a replica without network, disk and protocol, and its pause for an image of its state.
 *
 * @module
 */
import { Effect } from "effect"
import { standard } from "../../src/replicated/machine/limits.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { measure, measureEffect } from "../harness/measure.ts"
import { progress } from "../harness/Progress.ts"
import { type Cost, costTable } from "./costs.ts"
import { asking, withReplica } from "./replica.ts"

/** An image with about ten megabytes of state. */
const image = {
  nowMs: 0,
  batches: 0,
  origin: "",
  since: 0,
  ordinal: 0,
  limits: standard,
  sessions: [],
  services: [{
    name: "KeyValue",
    state: Object.fromEntries(
      Array.from({ length: 33_000 }, (_, key) => [`key${key}`, { value: "v".repeat(256), revision: key }]),
    ),
    due: null,
    changes: { first: 1, kept: [] },
  }],
}

/** Measures calls and queries at a replica, and its images. */
export const replicaSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("a replica")
  const costs = yield* withReplica(Effect.gen(function* () {
    const { puts, queries } = yield* asking
    const costs: Array<Cost> = []
    for (const atOnce of [1, 16, 64, 256]) {
      costs.push([`a put, ${atOnce} at once`, yield* measureEffect(puts(atOnce), { operationsPerCall: atOnce })])
    }
    for (const atOnce of [1, 64]) {
      costs.push([`a query, ${atOnce} at once`, yield* measureEffect(queries(atOnce), { operationsPerCall: atOnce })])
    }
    return costs
  })).pipe(Effect.orDie)
  const parts = Image.encode(image)
  const megabytes = parts.reduce((sum, { length }) => sum + length, 0) / 1e6
  const perMegabyte = { operationsPerCall: megabytes }
  costs.push(["making an image, per megabyte", yield* measure(() => Image.encode(image), perMegabyte)])
  costs.push(["reading an image, per megabyte", yield* measure(() => Image.decode(parts), perMegabyte)])
  return {
    title: "A replica",
    measured:
      "Real time at a leader whose log is in memory, from the request to its answer. A put has an 8-byte key and a 256-byte " +
      "value, and queries are linearizable. All requests that are sent at once arrive in one turn of the event loop. An " +
      "image holds the whole state as text. A running node makes and reads it in slices.",
    table: costTable("operation", costs),
  }
})
