import { expect, it } from "vitest"
import { hashUpdater } from "../../src/trace/page/main.ts"

/** The fragment after the reader has chosen step 2, and the page's timer has fired. */
const hashAfter = (meanwhile: (location: { hash: string }) => void): string => {
  const [location, timers] = [{ hash: "#1" }, new Array<() => void>()]
  const history = { replaceState: (_: unknown, __: string, hash: string) => location.hash = hash }
  const window = { location, history, clearTimeout: () => {}, setTimeout: (fire: () => void) => timers.push(fire) }
  hashUpdater(window as unknown as Parameters<typeof hashUpdater>[0], () => "#2")()
  meanwhile(location)
  for (const fire of timers) fire()
  return location.hash
}

it("the URL gets the step at which the reader has stopped", () => {
  expect(hashAfter(() => {})).toBe("#2")
})

it("a link that the reader has opened meanwhile stays, although the page has not heard of it yet", () => {
  expect(hashAfter((location) => location.hash = "#7")).toBe("#7")
})
