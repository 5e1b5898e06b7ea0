import { expect, it } from "vitest"
import type { ProcessGroup } from "../../../../src/mod.ts"
import { type Message, type ProcessHistory, violations } from "../../../../src/testing/builtin/multicast.ts"

/** A process that has read one message in each of these groups, in this order. Each comes from a sender of the group's name. */
const reading = (name: string, ...groups: ReadonlyArray<string>): ProcessHistory => ({
  name,
  members: new Map(),
  events: groups.map((group): ProcessGroup.Event<Message> => ({
    _tag: "Delivery",
    group,
    from: { id: 1, name: group, answers: false, coordinates: false, hasState: false },
    message: { sender: group, count: 1 },
  })),
})

it("finds a cycle of three processes, although every two of them agree", () => {
  const [p, q, r] = [reading("p", "x", "a", "b"), reading("q", "b", "c", "y"), reading("r", "c", "a")]
  for (const pair of [[p, q], [q, r], [r, p]]) expect(violations(pair)).toEqual([])
  expect(violations([p, q, r])).toEqual(["cycle: a#1 before b#1 before c#1 before a#1"])
})
