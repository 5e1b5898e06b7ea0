/** The parts of the page that need no browser. */
import { expect, it } from "vitest"
import { TrafficMeter } from "../../../src/replicated/replica/reports/TrafficMeter.ts"
import { Answered, type Response, Unavailable, Unwatch } from "../../../src/replicated/wire/messages.ts"
import { respond } from "../../../src/serve/console/html.ts"
import { sampleBetween } from "../../../src/serve/console/page/Plots.ts"
import { jsonOf, parseExactly } from "../../../src/serve/console/page/text.ts"
import { globalsOf } from "../../tidiness/globals.ts"

it("the script declares all that it uses, except the browser's globals", async () => {
  const [, text = ""] = /<script type="module">(.*)<\/script>/s.exec(await respond("v1/").text()) ?? []
  const names = new Set(globalsOf({ path: "console.ts", text }).map(({ name }) => name))
  expect([...names].filter((name) => !(name in globalThis)).sort()).toEqual(["document", "window"])
})

it("the editor's JSON shows every hidden character, and reads back as the same value", () => {
  const all = Array.from({ length: 0x10000 }, (_, code) => `\\${String.fromCharCode(code)}`).join("") + "\u{e0041}"
  const row = { [all]: [all, 2 ** 64, 1e21, 0.1] }
  expect(jsonOf(row).replaceAll("\n", "")).not.toMatch(/[\p{Cc}\p{Cf}\p{Cs}\u2028\u2029]/u)
  expect(parseExactly(jsonOf(row))).toEqual(row)
  expect(jsonOf("שלום 👩‍🔬")).toBe('"שלום 👩‍🔬"')
})

it.each(["9007199254740993", "-1e999"])("the editor refuses to round %s", (number) => {
  expect(() => parseExactly(`{"n":[${number}]}`)).toThrow(`the number ${number} would become`)
})

const metered = (origin: string) => {
  const clock = { nowMs: 0, looks: 0 }
  const meter = new TrafficMeter(origin, () => (clock.looks++, clock.nowMs))
  const timer = meter.timer(() => 1)
  const call = (
    ms: number,
    response: Response = Answered({ id: 1, exit: { _tag: "Success", value: null }, ageMs: 0 }),
  ) => {
    timer.start(Unwatch({ id: 1 }))
    clock.nowMs += ms
    timer.stop(response)
  }
  return { call, clock, meter }
}

it("a sample covers the calls that all nodes have answered between two readings", () => {
  const [a, b, restarted] = [metered("a"), metered("b"), metered("c")]
  a.meter.read()
  a.call(1000)
  const before = [a.meter.read(), b.meter.read()]
  for (let n = 0; n < 50; n++) a.call(2)
  b.call(64)
  b.call(936, Unavailable({ id: 1, why: "no leader" }))
  expect(sampleBetween(before, [a.meter.read(), b.meter.read()])).toEqual({ perSecond: 501, medianMs: 2, p99Ms: 64 })
  expect(sampleBetween(before, [restarted.meter.read()])).toEqual({})
})

it("a node times its calls only while somebody reads the figures", () => {
  const { call, clock, meter } = metered("a")
  call(1)
  expect(clock.looks).toBe(0)
  const { measurement } = meter.read()
  call(30_001)
  clock.looks = 0
  call(1)
  expect(clock.looks).toBe(0)
  expect(meter.read().measurement).not.toBe(measurement)
})
