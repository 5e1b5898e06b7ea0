/**
 * The cost of a put while many clients watch.
 *
 * @module
 */
import { Effect } from "effect"
import { Replica } from "../../src/replicated/mod.ts"
import * as messages from "../../src/replicated/wire/messages.ts"
import type { Topics } from "../../src/replicated/wire/watches.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { measureEffect } from "../harness/measure.ts"
import { progress } from "../harness/Progress.ts"
import { type Cost, costTable } from "./costs.ts"
import { asking, keyAt, keys, withReplica } from "./replica.ts"

const atOnce = 64

/** The cost of a put while these watches are open, all on one connection. */
const putsWith = (name: string, count: number, topicsOf: (watch: number) => Topics | undefined) =>
  withReplica(Effect.gen(function* () {
    const { puts } = yield* asking
    const { connect } = yield* Replica
    const watcher = connect(() => {})
    for (let id = 0; id < count; id++) {
      watcher.request(messages.Watch({ id, service: "Register", from: null, topics: topicsOf(id) }))
    }
    return [name, yield* measureEffect(puts(atOnce), { operationsPerCall: atOnce })] satisfies Cost
  }))

/** Measures how the cost of a put grows with the watches that it matches. */
export const watchesSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("watches")
  const costs = yield* Effect.all([
    putsWith("no watch", 0, () => undefined),
    putsWith("1 watch of a key", 1, keyAt),
    putsWith("100 watches of one key each", 100, keyAt),
    putsWith(`${keys} watches of one key each`, keys, keyAt),
    putsWith(`${keys} watches of other keys`, keys, (watch) => `other${watch}`),
    putsWith(`${keys} watches of other prefixes`, keys, (watch) => ({ prefix: `other${watch}/` })),
    putsWith("100 watches of all keys", 100, () => undefined),
  ]).pipe(Effect.orDie)
  return {
    title: "Watches",
    measured:
      `Real time of a put while watches are open. The log of the leader is in memory, ${atOnce} puts arrive at once, and they go ` +
      `through ${keys} keys in turns.`,
    table: costTable("watches", costs),
  }
})
