/** Remembered answers, and the sessions of guests. */
import { describe, expect, it } from "vitest"
import { Configure, Open } from "../../../src/replicated/machine/Batch.ts"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"
import type { Key } from "../../../src/replicated/machine/sessions/IdempotencyCache.ts"
import { rememberedMs, standard } from "../../../src/replicated/machine/limits.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { Bench, success } from "../Bench.ts"
import { Till } from "../gate/till.ts"

/** Guests have room for four sessions. */
const make = () => {
  const bench = new Bench(Till)
  bench.apply(Configure({ limits: { ...standard, answersLength: 4 * 4 * 1024 + 1000 } }))
  return bench
}

const enter = (bench: Bench, guest: string): string => {
  const [answer] = bench.apply(Open({ nonce: "n", guest }))
  return answer?._tag === "Opened" ? answer.session : expect.fail(JSON.stringify(answer))
}

const pay = (bench: Bench, key: Key) => {
  const session = bench.open()
  const answer = bench.call(session, "Till.PayBill", { bill: "", amount: 1 }, { keys: [key] })
  bench.close(session)
  return answer
}

describe("a key", () => {
  it("is remembered for an hour", () => {
    const bench = make()
    expect(pay(bench, { name: "k" })).toEqual(success(1))
    expect(bench.machine.due).toBe(rememberedMs)
    bench.nowMs = rememberedMs - 1
    expect(pay(bench, { name: "k" })).toEqual(success(1))
    bench.nowMs = rememberedMs
    expect(pay(bench, { name: "k" })).toEqual(success(2))
  })

  it("is refused when there is no room, and no other is forgotten; a guest fills only its own share", () => {
    const bench = make()
    const fill = (guest?: string) => {
      let count = 0
      while (pay(bench, { name: `${guest} ${count}`, ...guest && { guest } })?._tag === "Answered") count++
      return count
    }
    const [first, second, members] = [fill("x"), fill("y"), fill()]
    expect(second).toBeGreaterThan(first / 3)
    expect(members).toBeGreaterThan(7 * first)
    expect(pay(bench, { name: "x 0", guest: "x" })).toEqual(success(1))
    bench.nowMs = rememberedMs
    expect(fill("x")).toBeGreaterThanOrEqual(first - 1)
  })
})

it("a full room of guests ends the oldest session of the address that has most", () => {
  const bench = make()
  const [member, modest] = [bench.open(), enter(bench, "modest")]
  const greedy = Array.from({ length: 10 }, () => enter(bench, "greedy"))
  const isOpen = (session: string) => bench.keepAlive(session)?._tag === "Answered"
  expect([member, modest, ...greedy].filter(isOpen)).toEqual([member, modest, ...greedy.slice(-3)])
})

it("a machine that starts from a snapshot treats keys and guests like one that never stopped", () => {
  const chance = new SeededRandom()
  chance.reseed(1, 0)
  const draw = (count: number) => Math.floor(chance.nextDouble() * count)
  const [steady, restored] = [make(), make()]
  const sessions = ["none"]
  for (let step = 0; step < 300; step++) {
    const [guest, kind, session = ""] = [`${draw(3)}`, draw(4), sessions.at(-1 - draw(Math.min(6, sessions.length)))]
    const key = { name: `${draw(20)}`, payload: `${draw(2)}`, guest }
    const laterMs = draw(30) === 0 ? rememberedMs / 2 : draw(2)
    const [one, two] = [steady, restored].map((bench) => {
      bench.nowMs += laterMs
      return kind === 0
        ? enter(bench, guest)
        : bench.call(session, "Till.Pay", { amount: 1 }, { keys: [key], provided: { Caller: guest } })
    })
    expect(two).toEqual(one)
    if (typeof one === "string") sessions.push(one)
    restored.restore(Image.decode(restored.image))
  }
  expect(restored.image).toEqual(steady.image)
})
