import { Buffer } from "node:buffer"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import type { Decided } from "../../../src/protocols/log/Engine.ts"
import { encode, type Origin } from "../../../src/serve/backup/format.ts"

export const origin: Origin = {
  cluster: { name: "payments", id: "7e57", ancestors: [] },
  node: NodeId.make("b"),
  protocol: "raft",
  program: "0.1.0",
  time: "2031-05-04T03:00:00.000Z",
}

/** A snapshot of seven slots, cut within a character, and three slots after it. */
export const decided: Decided = {
  snapshot: { end: Slot.make(7), parts: ['{"a":"é\n\uD83D', '\uDE00"}'] },
  slots: [[{ put: "x" }, 2], [], ["\u2028"]],
}

export const fileOf = (contents: Decided = decided, from: Partial<Origin> = {}): Buffer =>
  Buffer.concat([...encode({ ...origin, ...from }, contents)])
