import { describe, expect, it } from "@effect/vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Room } from "../../../src/replicated/replica/MemoryBudget.ts"

const node = NodeId.make("a")
const other = NodeId.make("b")

/** A `Room` for 1,000 bytes, and its clock. */
const make = () => {
  const clock = { nowMs: 0 }
  return { clock, room: new Room(node, 1000, () => clock.nowMs) }
}

describe("Room", () => {
  it("counts commands as they are written: six bytes per control character, two per Chinese character", () => {
    const { room } = make()
    room.applied("\x01".repeat(10), 1)
    expect(room.own.keptBytes).toBe(62)
    room.applied("\u4e2d".repeat(10), 1)
    expect(room.own.keptBytes).toBe(62 + 24)
  })

  it("counts a snapshot instead of the commands that it replaces", () => {
    const { room } = make()
    room.applied("x".repeat(1000), 1)
    expect(room.full).toEqual({ node, keptBytes: 1002, mostBytes: 1000 })
    room.compacted(["x".repeat(300), "\u4e2d".repeat(100)])
    expect(room.own.keptBytes).toBe(500)
    expect(room.full).toBeUndefined()
  })

  it("asks for a snapshot at once if the log is at least a quarter of the last one, and after a pause otherwise", () => {
    const { clock, room } = make()
    room.compacted(["x".repeat(950)])
    room.applied("x".repeat(98), 1)
    expect(room.isUncertain).toBe(false)
    clock.nowMs = 15_001
    expect(room.isUncertain).toBe(true)
    room.compacted(["x".repeat(500)])
    room.applied("x".repeat(498), 1)
    expect(room.isUncertain).toBe(true)
  })

  it("asks for no snapshot if no call was applied since the last one", () => {
    const { clock, room } = make()
    room.compacted(["x".repeat(2000)])
    room.applied("keep alive", 0)
    clock.nowMs = 1_000_000
    expect(room.isUncertain).toBe(false)
  })

  it("is as large as the room of the smallest node, even while that node is silent", () => {
    const { room } = make()
    room.applied("x".repeat(498), 1)
    room.hear([{ node: other, mostBytes: 500 }])
    expect(room.full).toEqual({ node: other, keptBytes: 500, mostBytes: 500 })
    room.hear([])
    expect(room.full).toMatchObject({ node: other })
    room.hear([{ node: other, mostBytes: 501 }])
    expect(room.full).toBeUndefined()
  })

  it("ignores nodes of older versions, which do not report their size", () => {
    const { room } = make()
    room.hear([{ node: other, mostBytes: 0 }])
    expect(room.full).toBeUndefined()
  })
})
