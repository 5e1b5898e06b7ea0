/**
 * The cost of checking the new state of a service before it replaces the old one.
 *
 * @module
 */
import { Effect, HashMap, Schema } from "effect"
import * as Storable from "../../src/model/storable/Storable.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { measure } from "../harness/measure.ts"
import { progress } from "../harness/Progress.ts"
import { type Cost, costTable } from "./costs.ts"

const Item = Schema.Struct({ revision: Schema.Int })
type Item = typeof Item.Type

const itemsOf = (count: number): ReadonlyArray<readonly [string, Item]> =>
  Array.from({ length: count }, (_, index) => [`key${index}`, { revision: index }])

/** Replaces one item after another, each time in the previous state, which `keep` has checked. */
const chain = <State>(
  count: number,
  first: State,
  change: (state: State, key: string, item: Item) => State,
  keep: (now: State, before?: State) => State,
): () => State => {
  let [state, step] = [keep(first), 0]
  return () => state = keep(change(state, `key${step % count}`, { revision: step++ }), state)
}

const records = Storable.make(Schema.Record(Schema.String, Item), { bareRecords: true })
const hashMaps = Storable.make(Schema.HashMap(Schema.String, Item))

const replace = (state: { readonly [key: string]: Item }, key: string, item: Item) => ({ ...state, [key]: item })

const set = (state: HashMap.HashMap<string, Item>, key: string, item: Item) => HashMap.set(state, key, item)

/** Measures changes to states of several sizes, with and without the check. */
export const stateSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("a service's state")
  const costs: Array<Cost> = []
  for (const count of [10, 1000, 100_000]) {
    const items = itemsOf(count)
    // One copy of the largest record takes longer than a round.
    const rounds = { rounds: count > 1000 ? 5 : 15 }
    const record = () => Object.fromEntries(items)
    const map = HashMap.fromIterable(items)
    costs.push(
      [`a record of ${count} keys, copied`, yield* measure(chain(count, record(), replace, (now) => now), rounds)],
      ["… and checked", yield* measure(chain(count, record(), replace, records), rounds)],
      [`a HashMap of ${count} keys, changed`, yield* measure(chain(count, map, set, (now) => now), rounds)],
      ["… and checked", yield* measure(chain(count, map, set, hashMaps), rounds)],
    )
  }
  return {
    title: "A service's state",
    measured:
      "Real time to replace one item of a state, without and with a check of the new part: its Schema must be able to store " +
      "all of it.",
    table: costTable("operation", costs),
  }
})
