/** Many leases that end at once, under the latest rules and under those before. */
import { describe, expect, it } from "vitest"
import { KeyValue, LockServer } from "../../src/mod.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import { Bench, exitOf } from "../replicated/Bench.ts"

describe.each([
  ["KeyValue.Grant", () => ({ timeToLiveMs: 100 })],
  ["LockServer.Acquire", (at: number) => ({ name: `lock ${at}`, timeToLiveMs: 100 })],
])("600 leases from %s", (procedure, payloadOf) => {
  const entriesNeeded = (...rules: ReadonlyArray<number>) => {
    const bench = new Bench(KeyValue, LockServer)
    bench.rules = 1
    const session = bench.open()
    for (let at = 0; at < 600; at++) bench.call(session, procedure, payloadOf(at))
    bench.nowMs = 100
    let entries = 0
    while (bench.machine.serviceDue < Infinity) {
      bench.rules = rules[entries++] ?? rules.at(-1)
      bench.apply()
      bench.restore(Image.decode(bench.image))
    }
    expect(bench.defects).toEqual([])
    return [entries, bench.machine.adoptedRules]
  }

  it("end in portions under rules 2, which snapshots remember", () => expect(entriesNeeded(2)).toEqual([3, 2]))
  it("end at once under rules 1", () => expect(entriesNeeded(1)).toEqual([1, undefined]))
  it("follow the rules of each entry, if the log has a late one", () => expect(entriesNeeded(2, 1)).toEqual([2, 2]))
})

it("a lock passes over a waiter whose lease has ended with the holder's", () => {
  const bench = new Bench(LockServer)
  const session = bench.open()
  for (const [claim, timeToLiveMs] of [["first", 100], ["dead", 150], ["alive", 1000]] as const) {
    expect(exitOf(bench.call(session, "LockServer.Acquire", { name: "door", claim, timeToLiveMs }))?._tag).toBe(
      "Success",
    )
  }
  bench.nowMs = 200
  bench.apply()
  expect(bench.changes.flatMap(([, , changes]) => changes))
    .toMatchObject([{ holder: { claim: "first" } }, { holder: { claim: "alive", token: 2 } }])
})
