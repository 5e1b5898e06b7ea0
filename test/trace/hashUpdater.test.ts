import { expect, it } from "vitest"
import { hashUpdater } from "../../src/trace/page/main.ts"

/** A page at step 1, whose reader has just chosen step 2. */
const afterMove = () => {
  const [location, timers] = [{ hash: "#1" }, new Map<number, () => void>()]
  const window = {
    location,
    history: { replaceState: (_: unknown, __: string, hash: string) => location.hash = hash },
    setTimeout: (fire: () => void) => timers.set(1, fire) && 1,
    clearTimeout: (timer: number) => timers.delete(timer),
  }
  const updater = hashUpdater(window as unknown as Parameters<typeof hashUpdater>[0], () => "#2")
  updater.schedule()
  return { location, updater, wait: () => timers.forEach((fire) => fire()) }
}

it("the URL gets the step at which the reader has stopped", () => {
  const { location, wait } = afterMove()
  expect(location.hash).toBe("#1")
  wait()
  expect(location.hash).toBe("#2")
})

it("a link that the reader has opened meanwhile stays, although the page has not heard of it yet", () => {
  const { location, wait } = afterMove()
  location.hash = "#7"
  wait()
  expect(location.hash).toBe("#7")
})

it("the entry that the page leaves gets its step, and a later entry with the old fragment is left alone", () => {
  const { location, updater, wait } = afterMove()
  updater.flush()
  expect(location.hash).toBe("#2")
  location.hash = "#1"
  wait()
  expect(location.hash).toBe("#1")
})
