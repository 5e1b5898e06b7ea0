import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Address from "../../../src/model/Address.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Snapshotted } from "../../../src/protocols/log/events.ts"
import { Traffic } from "../../../src/testing/campaign/log/Traffic.ts"
import { a, b } from "../faults/fixture.ts"

const [to, from, part] = [Address.make(a, "replica"), Address.make(b, "replica"), "x".repeat(60_000)]

/** A node that knew 410 slots restarts with a disk that knows so many, and is sent a snapshot of 410. */
const excess = (onDisk: number, copies: number) => {
  const traffic = new Traffic()
  const has = (end: number) =>
    traffic.observe({
      _tag: "Emitted",
      self: to,
      event: Snapshotted({ first: Slot.make(end), end: Slot.make(end), parts: [part] }),
    })
  has(410)
  traffic.begin()
  traffic.observe({ _tag: "Started", node: a })
  has(onDisk)
  for (let copy = 0; copy < copies; copy++) {
    traffic.counted({ attach: () => Effect.void, send: () => {} }).send({ from, to, message: { part } })
    traffic.observe({ _tag: "Received", from, to, message: { part } })
  }
  has(410)
  return traffic.excessOfData(2)
}

it("a node may be sent again what its crash has made it forget", () => {
  expect(excess(400, 1)).toBeUndefined()
})

it("it may not be sent that many times, nor what its disk still has", () => {
  expect([excess(400, 5), excess(410, 1)]).toEqual([
    expect.stringMatching(/learn 60004$/),
    expect.stringMatching(/learn 0$/),
  ])
})
