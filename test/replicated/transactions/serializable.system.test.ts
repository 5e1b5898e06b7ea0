import { describe, expect, it } from "@effect/vitest"
import { Effect, Random, type Schema } from "effect"
import type { Ticket } from "../../../src/replicated/wire/transactions.ts"
import { type Asked, elsewhere, TransactionBench } from "./TransactionBench.ts"
import { Bank, Till } from "./services.ts"

type Step = readonly [name: string, payload: Schema.Json]
type Draw = (bound: number) => number

const stepOf = (draw: Draw): Step => {
  const [name, amount] = ["abcde".charAt(draw(5)), draw(7) - 2]
  const rare: ReadonlyArray<Step> = [["Bank.Clear", null], ["Bank.Rename", { name }], ["Bank.All", null], [
    "Bank.Size",
    null,
  ]]
  const steps: ReadonlyArray<Step> = [
    ["Bank.Add", { name, amount }],
    ["Bank.Add", { name, amount }],
    ["Bank.Set", { name, amount: draw(2) }],
    ["Bank.Remove", { name }],
    ["Bank.Issue", { name, card: `${draw(2)}` }],
    ["Till.Charge", { name, amount: 1 }],
    ["Bank.Balance", { name }],
    ["Bank.Above", { amount }],
    ["Bank.First", null],
    ["Bank.Name", null],
    rare[draw(rare.length)]!,
  ]
  return steps[draw(steps.length)]!
}

interface Running {
  readonly ticket: Ticket
  readonly calls: Array<readonly [Step, Asked]>
}

/** Interleaves transactions. Returns the calls of those that commit, in the order of their commits. */
const interleave = (draw: Draw, bench: TransactionBench, between: () => void) => {
  const committed: Running["calls"] = []
  const begin = (): Running => ({ ticket: bench.begin(draw(2) === 0 ? null : elsewhere), calls: [] })
  const running = Array.from({ length: 4 }, begin)
  let waits = 0
  for (let turn = 0; turn < 120; turn++) {
    between()
    const at = draw(running.length)
    const { calls, ticket } = running[at]!
    const last = calls.at(-1)?.[1].result
    if (last === "waits") waits++
    else if (last !== "aborted" && draw(3) > 0) {
      const step = stepOf(draw)
      calls.push([step, bench.ask(ticket, ...step)])
    } else {
      if (last === "aborted" || draw(8) === 0) bench.abort(ticket)
      else if (`${bench.commit(ticket)}` !== "aborted") committed.push(...calls)
      running[at] = begin()
    }
  }
  return { committed, waits }
}

const drawOf = (seed: number): Draw => {
  const random = Effect.runSync(Random.withSeed(Effect.service(Random.Random), seed))
  return (bound) => Math.floor(random.nextDoubleUnsafe() * bound)
}

const seeds = Array.from({ length: 40 }, (_, seed) => seed)

describe("interleaved transactions", () => {
  it("get the answers, and leave the state, that they would one after another", () => {
    let [calls, allWaits] = [0, 0]
    for (const seed of seeds) {
      const [bench, serial] = [new TransactionBench(Bank, Till), new TransactionBench(Bank, Till)]
      const { committed, waits } = interleave(drawOf(seed), bench, () => {})
      const expected = committed.map(([step]) => serial.call(undefined, ...step))
      expect(committed.map(([, { result }]) => result), `seed ${seed}`).toEqual(expected)
      expect([bench.peek("Bank.All"), bench.bench.defects]).toEqual([serial.peek("Bank.All"), []])
      calls += committed.length
      allWaits += waits
    }
    expect(Math.min(calls, allWaits)).toBeGreaterThan(500)
  })

  it("go the same way on a machine that keeps starting from snapshots", () => {
    for (const seed of seeds.slice(0, 4)) {
      const [steady, restarted] = [new TransactionBench(Bank, Till), new TransactionBench(Bank, Till)]
      const images: Array<ReadonlyArray<string>> = []
      interleave(drawOf(seed), steady, () => images.push(steady.bench.image))
      interleave(drawOf(seed), restarted, () => {
        expect(restarted.bench.image, `seed ${seed}`).toEqual(images.shift())
        restarted.restart()
      })
    }
  })
})
