import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../src/model/Table.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { Bench } from "../Bench.ts"
import { scriptedOn, world } from "../fixture.ts"

const Alarm = Schema.Struct({ name: Schema.String, atMs: Schema.NullOr(Schema.Int) })
const Alarms = Table.schema(Alarm, { key: ({ name }) => name, due: ({ atMs }) => atMs })

class Kitchen extends Schema.Class<Kitchen>("Kitchen")({ timers: Alarms }) {}

/** Alarms ring once. The name of an alarm can make its handler misbehave. Timers ring every 10 ms up to the time 30. */
const House = ReplicatedService.make("House", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: { alarms: Schema.Array(Alarm) } }),
    Rpc.make("Time", { payload: Alarm }),
    Rpc.make("Count", { success: Schema.Int }),
  ),
  state: Schema.Struct({ alarms: Alarms, kitchen: Kitchen }),
  initial: { alarms: Table.empty(Alarms), kitchen: new Kitchen({ timers: Table.empty(Alarms) }) },
  changes: Schema.String,
  handlers: {
    *Set(state, { alarms }) {
      return [{ ...state, alarms: Table.setMany(state.alarms, alarms) }, undefined]
    },
    *Time(state, timer) {
      return [{ ...state, kitchen: new Kitchen({ timers: Table.set(state.kitchen.timers, timer) }) }, undefined]
    },
    *Count(state) {
      return [state, Table.size(state.alarms)]
    },
  },
  onDue: {
    kitchen: {
      *timers(state, { atMs, name }) {
        const timers = Table.set(state.kitchen.timers, { name, atMs: atMs === null || atMs >= 30 ? null : atMs + 10 })
        return [{ ...state, kitchen: new Kitchen({ timers }) }, [`${name} ${atMs}`]]
      },
    },
    *alarms(state, { name }) {
      if (name === "throws") throw new Error("broken bell")
      if (name === "state") return state as never
      if (name === "table") return state.alarms as never
      if (name === "nothing") return undefined as never
      return [{ ...state, alarms: name === "stays" ? state.alarms : Table.remove(state.alarms, name) }, [name]]
    },
  },
})

const start = (alarms: ReadonlyArray<typeof Alarm.Type>) => {
  const bench = new Bench(House)
  const session = bench.open()
  bench.call(session, "House.Set", { alarms })
  /** Lets the time pass in one entry, and returns what rang. */
  const ringAt = (nowMs: number) => {
    bench.nowMs = nowMs
    bench.apply()
    return bench.changes.splice(0).flatMap(([, , changes]) => changes)
  }
  return { bench, session, ringAt }
}

const many = (count: number, atMs: number) => Array.from({ length: count }, (_, at) => ({ name: `a${at}`, atMs }))

describe("Due rows", () => {
  it("are handled when their time has come: by time, then by table, then by key", () => {
    const { bench, ringAt, session } = start([
      { name: "c", atMs: 5 },
      { name: "b", atMs: 20 },
      { name: "a", atMs: 20 },
      { name: "never", atMs: null },
    ])
    bench.call(session, "House.Time", { name: "egg", atMs: 10 })
    expect([bench.machine.serviceDue, ringAt(4)]).toEqual([5, []])
    expect(ringAt(29)).toEqual(["c", "egg 10", "a", "b", "egg 20"])
    expect([bench.machine.serviceDue, ringAt(1000), bench.machine.serviceDue]).toEqual([30, ["egg 30"], Infinity])
    expect(bench.defects).toEqual([])
  })

  it("are handled 256 per entry, before its calls", () => {
    const { bench, ringAt, session } = start(many(600, 10))
    expect(ringAt(10)).toHaveLength(256)
    expect(bench.call(session, "House.Count")).toMatchObject({ exit: { value: 88 } })
    expect([bench.machine.serviceDue, ringAt(10).length, bench.machine.serviceDue]).toEqual([10, 344, Infinity])
  })

  it.each(["state", "table", "nothing"])("say what a handler must return in place of a bare %s", (name) => {
    const { bench, ringAt } = start([{ name, atMs: 10 }])
    ringAt(10)
    expect(bench.defects.splice(0).join()).toContain(
      `"${name}": it returned no array; return [state] or [state, changes]`,
    )
  })

  it("go on behind a row whose handler fails, which is tried again ten seconds later", () => {
    const { bench, ringAt, session } = start(["stays", "throws", "works"].map((name) => ({ name, atMs: 10 })))
    expect(ringAt(10)).toEqual(["works"])
    expect(bench.defects.splice(0).map(([where, defect]) => `${where} ${defect}`)).toEqual([
      expect.stringMatching(/^House.onDue.alarms Error: for the row "stays": it left its row due at the same time/),
      `House.onDue.alarms Error: for the row "throws": broken bell`,
    ])
    bench.call(session, "House.Set", { alarms: [{ name: "later", atMs: 20 }, { name: "past", atMs: 0 }] })
    expect([ringAt(20), bench.defects.length, bench.machine.serviceDue]).toEqual([["later"], 0, 10_010])
    expect([ringAt(10_010), bench.defects.length]).toEqual([["past"], 2])
  })

  it("are not held up for ever by a stream of defects", () => {
    const { bench, ringAt, session } = start([{ name: "throws", atMs: 10 }])
    ringAt(10)
    bench.call(session, "House.Set", { alarms: [{ name: "past", atMs: 0 }, { name: "stays", atMs: 5000 }] })
    expect([ringAt(5000), ringAt(10_010)]).toEqual([[], ["past"]])
  })

  it("are the same on a replica that starts from a snapshot, in the middle of the work and after a defect", () => {
    const { bench, ringAt } = start([{ name: "throws", atMs: 5 }, ...many(600, 10)])
    ringAt(10)
    const other = new Bench(House)
    other.restore(Image.decode(bench.image))
    for (const nowMs of [11, 12, 10_010]) {
      ringAt(other.nowMs = nowMs)
      other.apply()
      expect([other.machine.serviceDue, other.image]).toEqual([bench.machine.serviceDue, bench.image])
    }
  })

  it("need a handler, and a handler needs them", () => {
    const { onDue, ...without } = House
    expect(() => new Bench(without))
      .toThrow(`service "House": nothing handles the due rows of state.alarms; add the handler onDue.alarms`)
    expect(() => new Bench({ ...House, onDue: { ...onDue, kitchen: onDue?.alarms } }))
      .toThrow(`onDue.kitchen has no rows to handle; make state.kitchen a table with the option "due"`)
  })
})

world(
  "Due rows: the leader adds entries until all are handled, although nobody calls",
  (log) =>
    Effect.gen(function* () {
      const scripted = yield* scriptedOn(log, { services: [House] })
      const session = yield* scripted.open
      yield* scripted.call(session, 0, "House.Set", { alarms: many(3000, 0) })
      yield* Effect.sleep("200 millis")
      expect(yield* scripted.call(session, 1, "House.Count")).toMatchObject({ exit: { value: 0 } })
    }),
)

it("deadlines that rows have replaced are still in the snapshot, and run again under older rules", () => {
  const bench = Bench.ofCommands(KeyValue)
  const session = bench.open()
  for (const timeToLiveMs of [900, 500]) bench.call(session, "KeyValue.Grant", { timeToLiveMs })
  expect(bench.contents.services).toMatchObject([{ due: 500 }])

  bench.call(session, "KeyValue.Grant", { timeToLiveMs: 300 })
  bench.rules = 1
  bench.apply()
  expect(bench.machine.serviceDue).toBe(300)
})
