import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore, Report } from "@synod/synod/testing"
import { type Pinned, pinned } from "../../support/pinned.ts"
import { owns, type Rules } from "./Partition.ts"
import { arrives, inOrder, kept, oneOwner, type Options, world } from "./worlds.ts"

const holds = (name: string, options: Options, states: Pinned) =>
  it.effect(name, () =>
    Effect.gen(function* () {
      const report = yield* Explore.check(world(options))
      expect(report.verdict, Report.format(report)).toBe("holds")
      expect(report.warnings).toEqual([])
      states.expect(report.states)
    }))

/** Bucket 0 stays, bucket 1 moves, and bucket 2 is elsewhere. */
const once = { a: { owns: [0, 2], gives: { from: 1, to: 2, target: "b" } }, b: {}, c: { owns: [2, 3] } } as const
const twice = {
  a: { owns: [0, 3], gives: { from: 1, to: 3, target: "b" } },
  b: { gives: { from: 2, to: 3, target: "c" } },
  c: {},
} as const

describe("Two messages take effect once and in order across a cut, also after a freeze has run out", () => {
  holds("staying to staying", { sender: 0, receiver: 0, plans: once, thaws: 1 }, pinned(240))
  holds("staying to moving", { sender: 0, receiver: 1, plans: once, thaws: 1 }, pinned(556))
  holds("staying to other", { sender: 0, receiver: 2, plans: once, thaws: 1 }, pinned(1_080))
  holds("moving to staying", { sender: 1, receiver: 0, plans: once, thaws: 1 }, pinned(1_198))
  holds("moving to moving", { sender: 1, receiver: 1, plans: once, thaws: 1 }, pinned(784))
  holds("moving to other", { sender: 1, receiver: 2, plans: once, thaws: 1 }, pinned(14_150))
  holds("other to staying", { sender: 2, receiver: 0, plans: once, thaws: 1 }, pinned(1_080))
  holds("other to moving", { sender: 2, receiver: 1, plans: once, thaws: 1 }, pinned(2_012))
})

describe("They do so if the new partition splits again", () => {
  holds("from bucket 0 to 2", { sender: 0, receiver: 2, plans: twice }, pinned(528))
  holds("from bucket 2 to 0", { sender: 2, receiver: 0, plans: twice }, pinned(3_488))
  holds("from bucket 1 to 2", { sender: 1, receiver: 2, plans: twice }, pinned(454))
  holds("from bucket 2 to 1", { sender: 2, receiver: 1, plans: twice }, pinned(513))
})

describe("A partition that stops for good holds up only its own actors", () => {
  holds("as receivers", { sender: 2, receiver: 1, plans: once, faults: { stops: 1 } }, pinned(1_480))
  holds("as senders", { sender: 1, receiver: 2, plans: once, faults: { stops: 1 } }, pinned(4_944))
})

describe("The explorer finds a planted bug", () => {
  const [outward, inward] = [{ sender: 1, receiver: 2 }, { sender: 2, receiver: 1 }]
  const finds = (bug: string, breaks: string, actors: typeof inward, planted: Partial<Rules>) =>
    it.effect(bug, () =>
      Effect.gen(function* () {
        const model = world({ ...actors, plans: once, thaws: 1 }, planted)
        const properties = model.properties.filter(({ name }) => name === breaks)
        const { counterexamples } = yield* Explore.check({ ...model, properties })
        expect(counterexamples.map(({ property }) => property)).toEqual([breaks])
      }))

  finds("a frozen bucket takes calls", kept, outward, { mayWrite: owns })
  finds("a frozen partition takes letters", kept, inward, { mayDeliver: () => true })
  finds("a receiver skips a number", inOrder, inward, { isNext: (number, received) => number > received })
  finds("the receiver's counter stays behind", inOrder, inward, {
    copy: (rows) => ({ ...rows, receiver: { ...rows.receiver, received: 0 } }),
  })
  finds("the sender's channel stays behind", arrives, outward, {
    copy: (rows) => ({ ...rows, sender: { ...rows.sender, sent: 0, letters: [] } }),
  })
  finds("the sender's lane stays behind", arrives, outward, {
    copy: (rows) => ({ ...rows, sender: { ...rows.sender, lane: [] } }),
  })
  finds("a former leader's page counts", kept, outward, { takesPage: ({ phase }) => phase === "spare" })
  finds("the cut follows a freeze that has run out", kept, outward, { mayCut: (state, epoch) => state.epoch === epoch })
  finds("the cut follows the copy of an earlier freeze", kept, outward, { mayCut: ({ phase }) => phase === "frozen" })
  finds("an undo follows the cut", oneOwner, outward, { mayUndo: ({ phase }) => phase === "cut" })
})
