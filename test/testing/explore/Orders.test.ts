import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Explore, Model, Property } from "../../../src/testing/explore/mod.ts"
import { Role } from "../../../src/role/mod.ts"
import { makeSource, Ping } from "./roles.ts"

const Poll = Role.make("Receiver", {
  receives: [Ping],
  state: { votes: Schema.Record(Schema.String, Schema.Int), order: Schema.String },
  initial: () => ({ votes: {}, order: "" }),
  on: {
    *Ping(state, { n }) {
      return { ...state, votes: { ...state.votes, [`v${n}`]: n } }
    },
  },
})

const close = Model.action("close", Poll, function* ({ votes }) {
  return { votes, order: Object.keys(votes).join() }
}, { when: ({ votes }) => Object.keys(votes).length === 2 })

const check = (rest: Partial<Model.Model>) =>
  Explore.check({
    name: "m",
    nodes: { r: [Poll], s: [makeSource(2, 1)] },
    network: "multiset",
    properties: [],
    ...rest,
  })

const orders = ["v1,v2", "v2,v1"]
const closed = orders.map((order) => Property.sometimes(order, ({ state }) => state(Poll, "r").order === order))

it.effect("A handler sees the keys in the order in which they were added", () =>
  Effect.gen(function* () {
    expect(yield* check({ network: "ordered", actions: [close], properties: closed }))
      .toMatchObject({ unreached: ["v1,v2"], warnings: [] })
  }))

it.effect("States that differ only in an order that nothing reads count as one, unless the model says otherwise", () =>
  Effect.gen(function* () {
    expect(yield* check({})).toMatchObject({ states: 4, warnings: [] })
    expect(yield* check({ distinctOrders: true })).toMatchObject({ states: 5, warnings: [] })
  }))

it.effect("Every order is explored if a handler or a property depends on it", () =>
  Effect.gen(function* () {
    const explored = { verdict: "holds", warnings: [expect.stringContaining("depends on the order of Receiver.votes")] }
    expect(yield* check({ actions: [close], properties: closed })).toMatchObject({ ...explored, states: 7 })
    const properties = orders.map((order) =>
      Property.sometimes(order, ({ state }) => Object.keys(state(Poll, "r").votes).join() === order)
    )
    expect(yield* check({ properties })).toMatchObject({ ...explored, states: 5 })
    expect(yield* check({ properties, distinctOrders: false })).toMatchObject({ verdict: "violated", states: 4 })
  }))

it.effect("Equal records in a history's Set are one", () =>
  Effect.gen(function* () {
    const history: Model.History<ReadonlySet<object>> = {
      initial: new Set(),
      record: (all, { _tag }) => new Set([...all, { _tag }]),
    }
    const properties = [Property.always("one", ({ history }) => history instanceof Set && history.size === 1)]
    expect(yield* check({ history, properties })).toMatchObject({ verdict: "holds" })
  }))
