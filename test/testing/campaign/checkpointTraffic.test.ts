import { Effect } from "effect"
import { expect, it } from "vitest"
import { Address, NodeId, Slot } from "../../../src/model/mod.ts"
import type { TraceEvent } from "../../../src/model/Trace.ts"
import { Snapshotted } from "../../../src/protocols/log/events.ts"
import { Traffic } from "../../../src/testing/campaign/log/Traffic.ts"

const [from, to] = [Address.make(NodeId.NodeId.make("a"), "Replica"), Address.make(NodeId.NodeId.make("b"), "Replica")]

it.each([[1, false], [5, true]])(
  "the rows of a checkpoint are sent %d times. That is too often: %s",
  (times, isTooOften) => {
    const traffic = new Traffic()
    const { send } = traffic.counted({ send: () => {}, attach: () => Effect.void })
    const offer = { name: "9-a", format: "memory", bytes: 200_000 }
    const message = { _tag: "InView", inView: 1, message: { offer, parts: ["x".repeat(offer.bytes)] } }
    traffic.begin()
    for (let sent = 0; sent < times; sent++) {
      send({ from, to, message })
      traffic.observe({ _tag: "Sent", from, to, message } as TraceEvent)
    }
    expect(traffic.excessOfData(2) !== undefined, "before they are installed").toBe(isTooOften)
    const end = Slot.Slot.make(9)
    traffic.observe({ _tag: "Emitted", self: to, event: Snapshotted({ first: end, end, parts: [] }) } as TraceEvent)
    expect(traffic.excessOfData(2) !== undefined).toBe(isTooOften)
  },
)
