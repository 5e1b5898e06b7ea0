/** The worlds in which views are explored. */
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import type { World } from "../../../src/testing/builtin/worlds/views.ts"

const protocols = [multiPaxos, raft, viewstamped] as const
const [toA, toAb] = [{ view: 2, members: "a" }, { view: 2, members: "ab", protocol: "viewstamped" }]

export const twice: World = {
  protocols,
  founders: "a",
  commands: { a: ["x", toAb, toAb] },
  stands: { a: 1 },
  faults: { restarts: 1 },
  lost: ["Heartbeat", "Propose"],
}

export const twoAtOnce: World = {
  protocols,
  founders: "abc",
  commands: { a: [toA, "x"], b: [{ view: 2, members: "b" }, "y"] },
  stands: { a: 1, b: 1 },
  lost: ["Heartbeat", "Propose", "Announce", "Nack"],
}

export const lostLeader: World = {
  protocols,
  founders: "abc",
  commands: { a: [{ view: 2, members: "bc", protocol: "raft" }], b: ["y"] },
  stands: { a: 1, b: 1 },
  faults: { stops: { times: 1, nodes: ["a"] } },
  lost: ["Heartbeat", "Propose", "Nack"],
}

export const reusedName: World = {
  protocols,
  founders: "a",
  commands: { a: [{ view: 2, members: "abc" }, "x"], c: ["y"] },
  stands: { a: 1, c: 2 },
  wiped: "a",
  faults: { loss: 1 },
  lost: ["Heartbeat", "Propose", "Nack"],
}

export const away: World = {
  protocols,
  founders: "abc",
  commands: { a: [toA, { view: 3, members: "ac" }, "x"] },
  stands: { a: 1 },
  lost: ["Heartbeat"],
  isLive: true,
}
