import { describe, expect, it } from "@effect/vitest"
import { Effect, Metric, type Schema } from "effect"
import { KeyValue } from "../../../src/mod.ts"
import * as Gauges from "../../../src/replicated/replica/reports/gauges.ts"
import { Hooks } from "../../../src/replicated/replica/turns/Hooks.ts"
import { uncommitted } from "../../../src/services/keyvalue/model.ts"
import { elsewhere, TransactionBench } from "./TransactionBench.ts"
import { Bank, Till } from "./services.ts"

type Step = readonly [name: string, payload?: Schema.Json]

const add = (name: string, amount: number): Step => ["Bank.Add", { name, amount }]
const balance = (name: string): Step => ["Bank.Balance", { name }]

/** Ada has 10, and Cy has 50. */
const open = () => {
  const bench = new TransactionBench(Bank, Till, KeyValue)
  bench.call(undefined, ...add("ada", 10))
  bench.call(undefined, ...add("cy", 50))
  bench.bench.changes.length = 0
  return bench
}

describe("a transaction", () => {
  it("sees its own changes, and shows them to nobody before it commits", () => {
    const bench = open()
    const one = bench.begin()
    bench.call(one, ...add("ada", 1))
    expect(bench.call(one, "Till.Charge", { name: "ada", amount: 4 })).toBe(4)
    expect([bench.call(one, ...balance("ada")), bench.peek(...balance("ada")), bench.bench.changes]).toEqual([
      7,
      10,
      [],
    ])
    expect(bench.commit(one)).toEqual(["open"])
    expect([bench.peek(...balance("ada")), bench.bench.changes]).toEqual([7, [["Bank", 3, ["ada 11", "ada 7"]]]])
    expect(bench.transactions.image).toBeUndefined()
  })

  it("installs its rows beside those that others have written meanwhile", () => {
    const bench = open()
    const one = bench.begin()
    bench.call(one, ...add("ada", 1))
    expect(bench.call(undefined, ...add("cy", 1))).toBe(51)
    bench.commit(one)
    expect([bench.peek(...balance("ada")), bench.peek(...balance("cy"))]).toEqual([11, 51])
  })

  it("can let two rows trade their keys in a unique index", () => {
    const bench = open()
    const issue = (name: string, card: string | null): Step => ["Bank.Issue", { name, card }]
    for (const step of [issue("ada", "1"), issue("cy", "2")]) bench.call(undefined, ...step)
    const one = bench.begin()
    for (const step of [issue("ada", null), issue("cy", "1"), issue("ada", "2")]) {
      expect(bench.call(one, ...step)).toBe(true)
    }
    bench.commit(one)
    expect(bench.peek("Bank.All")).toMatchObject([{ card: "2" }, { card: "1" }])
  })

  it("gives each call the index that its handler has seen", () => {
    const bench = open()
    const one = bench.begin()
    expect([bench.call(one, "Bank.Number"), bench.call(one, "Bank.Number")]).toEqual([3, 4])
    bench.commit(one)
    expect(bench.bench.changes).toEqual([["Bank", 3, ["number 3"]], ["Bank", 4, ["number 4"]]])
  })

  it("gives its keys the revision at which it commits", () => {
    const bench = open()
    const put = (key: string): Step => ["KeyValue.Put", { key, value: "v" }]
    bench.call(undefined, ...put("old"))
    const one = bench.begin()
    expect([bench.call(one, ...put("old")), bench.call(one, ...put("new"))]).toEqual([
      { revision: uncommitted },
      { revision: uncommitted + 1 },
    ])
    expect(bench.call(undefined, ...put("other"))).toEqual({ revision: 2 })
    bench.restart()
    bench.commit(one)
    const entries = [{ key: "old", createRevision: 1, modRevision: 3 }, {
      key: "new",
      createRevision: 3,
      modRevision: 3,
    }]
    expect(entries.map(({ key }) => bench.peek("KeyValue.Get", { key }))).toMatchObject(entries)
    expect(bench.bench.changes).toMatchObject([["KeyValue", 3, entries.map((entry) => ({ entry }))]])
  })

  it.each<readonly [string, (at: number) => Step]>([
    ["makes more than 256 calls", () => balance("ada")],
    ["changes more than 4194304 characters", (at) => add(`${at}`.repeat(300_000), 1)],
  ])("is refused if it %s", (excess, step) => {
    const bench = open()
    const one = bench.begin()
    const refusal = Array.from({ length: 300 }).keys().map((at) => bench.call(one, ...step(at))).find((it) =>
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
      const bench = open()
      const [older, younger] = [bench.begin(), bench.begin()]
      bench.call(older, ...held)
      bench.restart()
      const asked = bench.ask(younger, ...wanted)
      expect(asked.result === "waits").toBe(conflicts)
      bench.commit(older)
      expect([asked.result, bench.bench.defects]).toEqual([expect.not.stringMatching(/waits|aborted/), []])
    }
  })

  it("cover the whole service if a handler has seen its index", () => {
    const bench = open()
    bench.call(bench.begin(), "Bank.Number")
    expect(bench.call(undefined, ...add("bob", 1))).toBe("waits")
  })
})

describe("wound-wait", () => {
  it("ends a deadlock by aborting the younger transaction", () => {
    const bench = open()
    const [older, younger] = [bench.begin(), bench.begin()]
    bench.call(older, ...add("ada", 1))
    bench.call(younger, ...add("cy", 5))
    const waiting = bench.ask(younger, ...add("ada", 5))
    expect(bench.call(older, ...add("cy", 1))).toBe(51)
    expect([waiting.result, bench.call(younger, ...balance("cy")), bench.commit(younger)]).toEqual([
      "aborted",
      "aborted",
      ["aborted"],
    ])
  })

  it("leaves a transaction of another home its locks, until that home has spoken", () => {
    const bench = open()
    const [older, younger] = [bench.begin(), bench.begin(elsewhere)]
    bench.call(younger, ...add("ada", 5))
    const waiting = bench.ask(older, ...balance("ada"))
    bench.restart()
    expect([waiting.result, Array.from(bench.transactions.wounded, ({ name }) => name)]).toEqual(["waits", ["t2.1"]])
    bench.commit(younger)
    expect(waiting.result).toBe(15)
  })

  it("keeps younger readers from passing a writer that waits", () => {
    const bench = open()
    const [reader, writer, latecomer] = [bench.begin(), bench.begin(), bench.begin()]
    bench.call(reader, ...balance("ada"))
    const [write, read] = [bench.ask(writer, ...add("ada", 1)), bench.ask(latecomer, ...balance("ada"))]
    bench.commit(reader)
    expect([write.result, read.result]).toEqual([11, "waits"])
    bench.commit(writer)
    expect(read.result).toBe(11)
  })

  it("lets a retry pass what its earlier attempt has left behind, without counting it", () => {
    const bench = open()
    const first = bench.begin()
    bench.call(first, ...add("ada", 1))
    expect(bench.call({ ...first, number: 2 }, ...add("ada", 1))).toBe(11)
  })
})

describe("work outside transactions", () => {
  it("waits for a lock, and wounds nobody whose clock is ahead", () => {
    const bench = open()
    const one = { ...bench.begin(), beganMs: 1e12 }
    bench.call(one, ...add("ada", 1))
    const plain = bench.ask(undefined, ...add("ada", 2))
    expect([plain.result, bench.commit(one), plain.result]).toEqual(["waits", ["open"], 13])
  })

  it("leaves the queue after three seconds, and has then not been done", () => {
    const bench = open()
    const one = bench.begin(elsewhere)
    bench.call(one, ...add("ada", 1))
    const plain = bench.ask(undefined, ...add("ada", 2))
    bench.pass(3000)
    bench.commit(one)
    expect([plain.result, bench.peek(...balance("ada"))]).toEqual(["must ask again", 11])
  })

  it("puts off a due row that is locked, but no other, and handles it before a younger transaction sees it", () => {
    const bench = open()
    for (const name of ["ada", "cy"]) bench.call(undefined, "Bank.CloseIn", { name, ms: 100 })
    const one = bench.begin()
    bench.call(one, ...add("ada", 1))
    bench.pass(200)
    expect(bench.bench.machine.serviceDue).toBeGreaterThan(bench.bench.nowMs)
    const later = bench.ask({ ...bench.begin(), beganMs: 300 }, ...balance("ada"))
    bench.commit(one)
    expect(bench.bench.changes.flatMap(([, , changes]) => changes)).toEqual(["cy closed", "ada 11", "ada closed"])
    expect([later.result, bench.bench.defects]).toEqual([0, []])
  })
})

describe("a home", () => {
  const ask = (bench: TransactionBench, attempt: ReturnType<TransactionBench["begin"]>) =>
    bench.order({ _tag: "Ask", attempts: [{ attempt, aborts: false }] })

  it("frees the locks of a silent client at its deadline, and keeps no record", () => {
    const bench = open()
    const one = bench.begin()
    bench.call(one, ...add("ada", 1))
    expect(bench.bench.machine.due).toBe(5000)
    bench.pass(5000)
    expect([bench.call(undefined, ...add("ada", 2)), bench.commit(one)]).toEqual([12, ["aborted"]])
    expect(bench.transactions.image).toBeUndefined()
  })

  it("refuses a first call that its abort has overtaken, also once it has forgotten that", () => {
    const bench = open()
    const one = bench.begin()
    bench.abort(one)
    bench.restart()
    expect(bench.call(one, ...add("ada", 1))).toBe("aborted")
    bench.pass(5000)
    expect([bench.transactions.image, bench.call(one, ...add("ada", 1))]).toEqual([undefined, "aborted"])
  })

  it("remembers a commit beyond its deadline, until every other cluster has finished it", () => {
    const bench = open()
    const one = bench.begin()
    bench.commit(one, [elsewhere, { name: "far", id: "f" }])
    bench.order({ _tag: "Forget", cluster: "e", names: ["t1.1"] })
    bench.pass(20_000)
    bench.restart()
    expect([ask(bench, one), bench.abort(one)]).toEqual([["committed"], ["committed"]])
    bench.order({ _tag: "Forget", cluster: "f", names: ["t1.1"] })
    expect(bench.transactions.image).toBeUndefined()
  })

  it.effect("shows how many transactions it has, and the age of the oldest", () =>
    Effect.gen(function* () {
      const bench = open()
      bench.commit(bench.begin(), [elsewhere])
      bench.pass(2000)
      bench.call(bench.begin(), ...add("ada", 1))
      const node = { machine: bench.bench.machine, hooks: new Hooks(undefined, () => 0), onDefect: () => {} }
      yield* Gauges.make(node, () => ({ nowMs: 3000, dateMs: 3000 }))
      expect(yield* Metric.snapshot).toMatchObject([
        { id: "synod_transactions", state: { value: 2 } },
        { id: "synod_oldest_transaction_seconds", state: { value: 3 } },
      ])
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))

  it("is the only cluster that aborts by the clock", () => {
    const bench = open()
    const one = bench.begin(elsewhere)
    bench.call(one, ...add("ada", 1))
    bench.pass(50_000)
    bench.commit(one)
    expect(bench.peek(...balance("ada"))).toBe(11)
  })
})
