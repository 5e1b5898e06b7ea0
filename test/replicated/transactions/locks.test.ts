import { describe, expect, it } from "@effect/vitest"
import { Effect, Metric, type Schema } from "effect"
import { KeyValue } from "../../../src/mod.ts"
import * as Gauges from "../../../src/replicated/replica/gauges.ts"
import { uncommitted } from "../../../src/services/keyvalue/model.ts"
import { elsewhere, RequestQueue } from "./Desk.ts"
import { Bank, Till } from "./services.ts"

type Step = readonly [name: string, payload?: Schema.Json]

const add = (name: string, amount: number): Step => ["Bank.Add", { name, amount }]
const balance = (name: string): Step => ["Bank.Balance", { name }]

/** Ada has 10, and Cy has 50. */
const open = () => {
  const desk = new RequestQueue(Bank, Till, KeyValue)
  desk.call(undefined, ...add("ada", 10))
  desk.call(undefined, ...add("cy", 50))
  desk.bench.changes.length = 0
  return desk
}

describe("a transaction", () => {
  it("sees its own changes, and shows them to nobody before it commits", () => {
    const desk = open()
    const one = desk.begin()
    desk.call(one, ...add("ada", 1))
    expect(desk.call(one, "Till.Charge", { name: "ada", amount: 4 })).toBe(4)
    expect([desk.call(one, ...balance("ada")), desk.peek(...balance("ada")), desk.bench.changes]).toEqual([7, 10, []])
    expect(desk.commit(one)).toEqual(["open"])
    expect([desk.peek(...balance("ada")), desk.bench.changes]).toEqual([7, [["Bank", 3, ["ada 11", "ada 7"]]]])
    expect(desk.transactions.image).toBeUndefined()
  })

  it("installs its rows beside those that others have written meanwhile", () => {
    const desk = open()
    const one = desk.begin()
    desk.call(one, ...add("ada", 1))
    expect(desk.call(undefined, ...add("cy", 1))).toBe(51)
    desk.commit(one)
    expect([desk.peek(...balance("ada")), desk.peek(...balance("cy"))]).toEqual([11, 51])
  })

  it("can let two rows trade their keys in a unique index", () => {
    const desk = open()
    const issue = (name: string, card: string | null): Step => ["Bank.Issue", { name, card }]
    for (const step of [issue("ada", "1"), issue("cy", "2")]) desk.call(undefined, ...step)
    const one = desk.begin()
    for (const step of [issue("ada", null), issue("cy", "1"), issue("ada", "2")]) {
      expect(desk.call(one, ...step)).toBe(true)
    }
    desk.commit(one)
    expect(desk.peek("Bank.All")).toMatchObject([{ card: "2" }, { card: "1" }])
  })

  it("gives each call the index that its handler has seen", () => {
    const desk = open()
    const one = desk.begin()
    expect([desk.call(one, "Bank.Number"), desk.call(one, "Bank.Number")]).toEqual([3, 4])
    desk.commit(one)
    expect(desk.bench.changes).toEqual([["Bank", 3, ["number 3"]], ["Bank", 4, ["number 4"]]])
  })

  it("gives its keys the revision at which it commits", () => {
    const desk = open()
    const put = (key: string): Step => ["KeyValue.Put", { key, value: "v" }]
    desk.call(undefined, ...put("old"))
    const one = desk.begin()
    expect([desk.call(one, ...put("old")), desk.call(one, ...put("new"))]).toEqual([
      { revision: uncommitted },
      { revision: uncommitted + 1 },
    ])
    expect(desk.call(undefined, ...put("other"))).toEqual({ revision: 2 })
    desk.restart()
    desk.commit(one)
    const entries = [{ key: "old", createRevision: 1, modRevision: 3 }, {
      key: "new",
      createRevision: 3,
      modRevision: 3,
    }]
    expect(entries.map(({ key }) => desk.peek("KeyValue.Get", { key }))).toMatchObject(entries)
    expect(desk.bench.changes).toMatchObject([["KeyValue", 3, entries.map((entry) => ({ entry }))]])
  })

  it.each<readonly [string, (at: number) => Step]>([
    ["makes more than 256 calls", () => balance("ada")],
    ["changes more than 4194304 characters", (at) => add(`${at}`.repeat(300_000), 1)],
  ])("is refused if it %s", (excess, step) => {
    const desk = open()
    const one = desk.begin()
    const refusal = Array.from({ length: 300 }).keys().map((at) => desk.call(one, ...step(at))).find((it) =>
      typeof it === "string"
    )
    expect(refusal).toContain(excess)
  })
})

describe("locks", () => {
  const cases: ReadonlyArray<readonly [what: string, first: Step, second: Step, conflicts: boolean]> = [
    ["two reads of a row", balance("ada"), balance("ada"), false],
    ["writes of two rows", add("ada", 1), add("cy", 1), false],
    ["a read and a write of a row", balance("ada"), add("ada", 1), true],
    ["a read of a missing row, and its insertion", balance("bob"), add("bob", 1), true],
    ["a call that fails, and a write of its row", add("ada", -99), add("ada", 99), true],
    ["a write that changes nothing, and one that does", ["Bank.Set", { name: "ada", amount: 10 }], add("ada", 1), true],
    ["a range, and a row that enters it", ["Bank.Above", { amount: 20 }], add("ada", 20), true],
    ["a range, and a row that leaves it", ["Bank.Above", { amount: 20 }], add("cy", -40), true],
    ["a range, and a row outside it", ["Bank.Above", { amount: 20 }], add("ada", 1), false],
    ["the first row, and a row before it", ["Bank.First"], add("abe", 1), true],
    ["the first row, and a row after it", ["Bank.First"], add("bob", 1), false],
    ["the size, and a new row", ["Bank.Size"], add("bob", 1), true],
    ["a table in an answer, and a new row", ["Bank.All"], add("bob", 1), true],
    ["one unique key in two rows", ["Bank.Issue", { name: "ada", card: "1" }], ["Bank.Issue", {
      name: "cy",
      card: "1",
    }], true],
    ["two unique keys", ["Bank.Issue", { name: "ada", card: "1" }], ["Bank.Issue", { name: "cy", card: "2" }], false],
    ["a new table, and a new row", ["Bank.Clear"], add("bob", 1), true],
    ["a change beside the table, and any read", ["Bank.Rename", { name: "x" }], balance("bob"), true],
    [
      "a call through another service, and a read of its row",
      ["Till.Charge", { name: "ada", amount: 1 }],
      balance("ada"),
      true,
    ],
    ["puts of two keys", ["KeyValue.Put", { key: "a", value: "" }], ["KeyValue.Put", { key: "b", value: "" }], false],
    ["a range of keys, and a put within it", ["KeyValue.Range", { prefix: "a" }], ["KeyValue.Put", {
      key: "ab",
      value: "",
    }], true],
  ]

  it.each(cases)("of %s", (_, first, second, conflicts) => {
    for (const [held, wanted] of [[first, second], [second, first]] as const) {
      const desk = open()
      const [older, younger] = [desk.begin(), desk.begin()]
      desk.call(older, ...held)
      desk.restart()
      const asked = desk.ask(younger, ...wanted)
      expect(asked.result === "waits").toBe(conflicts)
      desk.commit(older)
      expect([asked.result, desk.bench.defects]).toEqual([expect.not.stringMatching(/waits|aborted/), []])
    }
  })

  it("cover the whole service if a handler has seen its index", () => {
    const desk = open()
    desk.call(desk.begin(), "Bank.Number")
    expect(desk.call(undefined, ...add("bob", 1))).toBe("waits")
  })
})

describe("wound-wait", () => {
  it("ends a deadlock by aborting the younger transaction", () => {
    const desk = open()
    const [older, younger] = [desk.begin(), desk.begin()]
    desk.call(older, ...add("ada", 1))
    desk.call(younger, ...add("cy", 5))
    const waiting = desk.ask(younger, ...add("ada", 5))
    expect(desk.call(older, ...add("cy", 1))).toBe(51)
    expect([waiting.result, desk.call(younger, ...balance("cy")), desk.commit(younger)]).toEqual([
      "aborted",
      "aborted",
      ["aborted"],
    ])
  })

  it("leaves a transaction of another home its locks, until that home has spoken", () => {
    const desk = open()
    const [older, younger] = [desk.begin(), desk.begin(elsewhere)]
    desk.call(younger, ...add("ada", 5))
    const waiting = desk.ask(older, ...balance("ada"))
    desk.restart()
    expect([waiting.result, Array.from(desk.transactions.wounded, ({ name }) => name)]).toEqual(["waits", ["t2.1"]])
    desk.commit(younger)
    expect(waiting.result).toBe(15)
  })

  it("keeps younger readers from passing a writer that waits", () => {
    const desk = open()
    const [reader, writer, latecomer] = [desk.begin(), desk.begin(), desk.begin()]
    desk.call(reader, ...balance("ada"))
    const [write, read] = [desk.ask(writer, ...add("ada", 1)), desk.ask(latecomer, ...balance("ada"))]
    desk.commit(reader)
    expect([write.result, read.result]).toEqual([11, "waits"])
    desk.commit(writer)
    expect(read.result).toBe(11)
  })

  it("lets a retry pass what its earlier attempt has left behind, without counting it", () => {
    const desk = open()
    const first = desk.begin()
    desk.call(first, ...add("ada", 1))
    expect(desk.call({ ...first, number: 2 }, ...add("ada", 1))).toBe(11)
  })
})

describe("work outside transactions", () => {
  it("waits for a lock, and wounds nobody whose clock is ahead", () => {
    const desk = open()
    const one = { ...desk.begin(), beganMs: 1e12 }
    desk.call(one, ...add("ada", 1))
    const plain = desk.ask(undefined, ...add("ada", 2))
    expect([plain.result, desk.commit(one), plain.result]).toEqual(["waits", ["open"], 13])
  })

  it("leaves the queue after three seconds, and has then not been done", () => {
    const desk = open()
    const one = desk.begin(elsewhere)
    desk.call(one, ...add("ada", 1))
    const plain = desk.ask(undefined, ...add("ada", 2))
    desk.pass(3000)
    desk.commit(one)
    expect([plain.result, desk.peek(...balance("ada"))]).toEqual(["must ask again", 11])
  })

  it("puts off a due row that is locked, but no other, and handles it before a younger transaction sees it", () => {
    const desk = open()
    for (const name of ["ada", "cy"]) desk.call(undefined, "Bank.CloseIn", { name, ms: 100 })
    const one = desk.begin()
    desk.call(one, ...add("ada", 1))
    desk.pass(200)
    expect(desk.bench.machine.serviceDue).toBeGreaterThan(desk.bench.nowMs)
    const later = desk.ask({ ...desk.begin(), beganMs: 300 }, ...balance("ada"))
    desk.commit(one)
    expect(desk.bench.changes.flatMap(([, , changes]) => changes)).toEqual(["cy closed", "ada 11", "ada closed"])
    expect([later.result, desk.bench.defects]).toEqual([0, []])
  })
})

describe("a home", () => {
  const ask = (desk: RequestQueue, attempt: ReturnType<RequestQueue["begin"]>) =>
    desk.order({ _tag: "Ask", attempts: [{ attempt, aborts: false }] })

  it("frees the locks of a silent client at its deadline, and keeps no record", () => {
    const desk = open()
    const one = desk.begin()
    desk.call(one, ...add("ada", 1))
    expect(desk.bench.machine.due).toBe(5000)
    desk.pass(5000)
    expect([desk.call(undefined, ...add("ada", 2)), desk.commit(one)]).toEqual([12, ["aborted"]])
    expect(desk.transactions.image).toBeUndefined()
  })

  it("refuses a first call that its abort has overtaken, also once it has forgotten that", () => {
    const desk = open()
    const one = desk.begin()
    desk.abort(one)
    desk.restart()
    expect(desk.call(one, ...add("ada", 1))).toBe("aborted")
    desk.pass(5000)
    expect([desk.transactions.image, desk.call(one, ...add("ada", 1))]).toEqual([undefined, "aborted"])
  })

  it("remembers a commit beyond its deadline, until every other cluster has finished it", () => {
    const desk = open()
    const one = desk.begin()
    desk.commit(one, [elsewhere, { name: "far", id: "f" }])
    desk.order({ _tag: "Forget", cluster: "e", names: ["t1.1"] })
    desk.pass(20_000)
    desk.restart()
    expect([ask(desk, one), desk.abort(one)]).toEqual([["committed"], ["committed"]])
    desk.order({ _tag: "Forget", cluster: "f", names: ["t1.1"] })
    expect(desk.transactions.image).toBeUndefined()
  })

  it.effect("shows how many transactions it has, and the age of the oldest", () =>
    Effect.gen(function* () {
      const desk = open()
      desk.commit(desk.begin(), [elsewhere])
      desk.pass(2000)
      desk.call(desk.begin(), ...add("ada", 1))
      yield* Gauges.make(desk.bench.machine, () => ({ nowMs: 3000, dateMs: 3000 }), () => {})
      expect(yield* Metric.snapshot).toMatchObject([
        { id: "synod_transactions", state: { value: 2 } },
        { id: "synod_oldest_transaction_seconds", state: { value: 3 } },
      ])
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))

  it("is the only cluster that aborts by the clock", () => {
    const desk = open()
    const one = desk.begin(elsewhere)
    desk.call(one, ...add("ada", 1))
    desk.pass(50_000)
    desk.commit(one)
    expect(desk.peek(...balance("ada"))).toBe(11)
  })
})
