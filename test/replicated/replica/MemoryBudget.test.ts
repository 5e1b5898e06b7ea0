import { describe, expect, it } from "@effect/vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import { bytesIn, MemoryBudget } from "../../../src/replicated/replica/space/MemoryBudget.ts"

const node = NodeId.make("a")
const other = NodeId.make("b")

/** A `MemoryBudget` for 1,000 bytes, and its clock. */
const make = () => {
  const clock = { nowMs: 0 }
  return { clock, budget: new MemoryBudget(node, 1000, () => clock.nowMs) }
}

describe("MemoryBudget", () => {
  it("takes a command to need a byte per character, and two in a text with a Chinese one", () => {
    const command = (value: string) => ({ entries: [{ request: 12345678, payload: { value } }] })
    expect(bytesIn(command("x".repeat(1000)))).toBeCloseTo(JSON.stringify(command("x".repeat(1000))).length, -1)
    expect(bytesIn(command("\u4e2d".repeat(1000))) - bytesIn(command("x".repeat(1000)))).toBe(1000)
  })

  it("counts a snapshot instead of the commands that it replaces", () => {
    const { budget } = make()
    budget.applied(1002, 1)
    expect(budget.full).toEqual({ node, keptBytes: 1002, mostBytes: 1000 })
    budget.compacted(500)
    expect(budget.own.keptBytes).toBe(500)
    expect(budget.full).toBeUndefined()
  })

  it("still counts the commands that came while a snapshot was written", () => {
    const { budget } = make()
    budget.applied(500, 1)
    const { mark } = budget
    budget.applied(100, 1)
    budget.compacted(300, mark)
    expect(budget.own.keptBytes).toBe(400)
  })

  it("asks for a snapshot at once if the log is at least a quarter of the last one, and after a pause otherwise", () => {
    const { clock, budget } = make()
    budget.compacted(950)
    budget.applied(100, 1)
    expect(budget.isUncertain).toBe(false)
    clock.nowMs = 15_001
    expect(budget.isUncertain).toBe(true)
    budget.compacted(500)
    budget.applied(500, 1)
    expect(budget.isUncertain).toBe(true)
  })

  it("asks for a snapshot when the log has taken half of the room that is left, unless it is short", () => {
    const isTight = (snapshotBytes: number, logBytes: number) => {
      const { budget } = make()
      budget.compacted(snapshotBytes)
      budget.applied(logBytes, 1)
      return budget.isTight
    }
    expect([isTight(400, 299), isTight(400, 300), isTight(960, 119), isTight(960, 120)]).toEqual([
      false,
      true,
      false,
      true,
    ])
  })

  it("asks for no snapshot if no call was applied since the last one", () => {
    const { clock, budget } = make()
    budget.compacted(2000)
    budget.applied(12, 0)
    clock.nowMs = 1_000_000
    expect(budget.isUncertain).toBe(false)
  })

  it("is as large as the room of the smallest node, even while that node is silent", () => {
    const { budget } = make()
    budget.applied(500, 1)
    budget.hear([{ node: other, mostBytes: 500 }])
    expect(budget.full).toEqual({ node: other, keptBytes: 500, mostBytes: 500 })
    budget.hear([])
    expect(budget.full).toMatchObject({ node: other })
    budget.hear([{ node: other, mostBytes: 501 }])
    expect(budget.full).toBeUndefined()
  })

  it("ignores nodes of older versions, which do not report their size", () => {
    const { budget } = make()
    budget.hear([{ node: other, mostBytes: 0 }])
    expect(budget.full).toBeUndefined()
  })
})
