import { Effect, Exit } from "effect"
import { expect, it } from "vitest"
import { Slot } from "../../../../src/model/Slot.ts"
import { OpenReads } from "../../../../src/protocols/log/client/Requests.ts"
import { Hand } from "../../../internal/time/Hand.ts"

const timeoutMs = 1000
const againMs = 100

const opened = () => {
  const watch = new Hand()
  const asked: Array<string> = []
  const ends: Array<string> = []
  const node = { hasRoom: true, isPassedOn: true }
  const reads = new OpenReads(7, {
    stopwatch: watch,
    timeoutMs,
    againMs,
    ask: (request) => {
      asked.push(`${request} at ${watch.nowMs()}`)
      return node.hasRoom
    },
    unanswered: Exit.fail("refused"),
    isPassedOn: () => node.isPassedOn,
  })
  const open = (name: string) =>
    reads.open((outcome) => {
      const exit = Effect.runSyncExit(outcome)
      ends.push(`${name} ${Exit.isSuccess(exit) ? exit.value : "refused"} at ${watch.nowMs()}`)
    })
  return { asked, ends, node, open, reads, watch }
}

const slot = Slot.make(42)

it("the node repeats one request for all waiting reads after one or two periods, and its answer serves all earlier reads", () => {
  const { asked, ends, open, reads, watch } = opened()
  open("p")
  watch.passTo(30)
  open("q")
  watch.passTo(250)
  open("r")
  expect(asked).toEqual(["7 at 0", "8 at 30", "9 at 100", "10 at 200", "11 at 250"])
  reads.answered(slot, [9])
  expect(ends).toEqual(["p 42 at 250", "q 42 at 250"])
  watch.passTo(300)
  expect(asked).toHaveLength(5)
  watch.passTo(400)
  expect(asked.at(-1)).toBe("12 at 400")
})

it("while no read waits, the node asks nothing and sets no timer", () => {
  const { asked, open, reads, watch } = opened()
  open("p")()
  watch.passTo(99)
  reads.askAgain()
  watch.passTo(1000)
  expect(asked).toEqual(["7 at 0"])
  expect(watch.timers).toBe(2)
})

it("a request that waits at the node's own replica is repeated only when the node hears of a leader", () => {
  const { asked, node, open, reads, watch } = opened()
  node.isPassedOn = false
  open("p")
  watch.passTo(500)
  expect(asked).toEqual(["7 at 0"])
  reads.askAgain()
  expect(asked).toEqual(["7 at 0", "8 at 500"])
})

it("an answer to a request from before a restart ends no read", () => {
  const { ends, open, reads } = opened()
  open("p")
  reads.answered(slot, [6, 8, 2 ** 52])
  expect(ends).toEqual([])
  reads.answered(slot, [7])
  expect(ends).toEqual(["p 42 at 0"])
})

it("a read that finds no room ends at once, but a repeated request that finds none ends no read", () => {
  const { ends, node, open, reads } = opened()
  open("p")
  node.hasRoom = false
  open("q")
  reads.askAgain()
  reads.refused(9)
  expect(ends).toEqual(["q refused at 0"])
  reads.refused(7)
  expect(ends).toEqual(["q refused at 0", "p refused at 0"])
})

it("a read that nobody answers times out", () => {
  const { ends, open, watch } = opened()
  open("p")
  watch.passTo(5000)
  expect(ends).toEqual(["p refused at 1000"])
})
