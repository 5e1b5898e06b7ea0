import { expect, it } from "vitest"
import { SharedRoom } from "../../../src/replicated/replica/space/SharedRoom.ts"
import { ReadingPace } from "../../../src/replicated/server/ReadingPace.ts"
import { HandClock } from "./HandClock.ts"

it("ReadingPace: the lag grows until a client has read half of what waited", () => {
  const clock = new HandClock()
  const pace = new ReadingPace(clock.nowMs)
  const lags = [100, 200, 101, 100, 0, 50].map((bytes) => {
    pace.note(bytes)
    clock.pass(2000)
    return pace.lagSeconds
  })
  expect(lags).toEqual([3, 5, 7, 3, 1, 3])
  clock.pass(3_600_000)
  expect(pace.lagSeconds).toBe(60)
})

it.each([["one address", () => "proxy"], ["their own addresses", (name: string) => name]])(
  "slow readers give way before a quick one with a longer answer, at %s",
  (_, addressOf) => {
    const room = new SharedRoom(100)
    const evicted: Array<string> = []
    const take = (name: string, length: number, weight: number) =>
      room.take({ address: addressOf(name), weigh: () => weight }, length, () => evicted.push(name))
    take("slow", 22, 5)
    take("slowest", 22, 9)
    take("quick", 50, 1.5)
    take("new", 22, 1)
    take("newer", 22, 1)
    expect(evicted).toEqual(["slowest", "slow"])
  },
)
