import { expect, it } from "vitest"
import { ChangeHistory, noTopics } from "../../../src/replicated/machine/Changes.ts"
import { type Watcher, Watches } from "../../../src/replicated/replica/reads/Watches.ts"

/** How many timers a watch of one topic leaves behind. They tell it of progress. */
const timersAfter = (respond: (end: () => void) => void) => {
  let timers = 0
  const watches = new Watches(() => (timers++, () => timers--))
  const watch: Watcher = {
    id: 1,
    service: "S",
    topics: "t",
    respond: () => respond(() => watches.end(watch)),
    onEnd: () => {},
  }
  watches.begin(watch, null, new ChangeHistory(noTopics))
  return timers
}

it("a watch that its client ends while it gets a response hears of no further progress", () => {
  expect(timersAfter(() => {})).toBe(1)
  expect(timersAfter((end) => end())).toBe(0)
})
