/**
 * Faults for bugs that random faults rarely reveal. Some of them exceed what a protocol claims to tolerate. Next to
 * these are the same faults within its limits.
 */
import type { Fault, Schedule } from "../../src/testing/faults/mod.ts"
import { NodeId } from "../../src/model/NodeId.ts"

/** The faults for the program with the bug, and for the one without it. */
export interface Schedules {
  readonly wrong: Schedule.Schedule
  readonly right: Schedule.Schedule
}

/** Strikes nodes a, b and c in turn, three times each. Every cluster has these nodes. */
const inTurn = (everyMs: number, strikes: (node: NodeId, atMs: number) => ReadonlyArray<Schedule.Strike>) => ({
  faulty: [],
  strikes: [..."abcabcabc"].flatMap((name, turn) => strikes(NodeId.make(name), 1000 + turn * everyMs)),
})

/** Runs a node's clock at this rate, and cuts the node off meanwhile. */
const cutOff = (rate: number): Schedule.Schedule =>
  inTurn(4000, (node, atMs) => {
    const cut = { atMs: atMs + 1000, forMs: 2000 }
    const drift: Fault.Fault = { _tag: "Drift", node, rate }
    return [
      ...(rate === 1 ? [] : [{ atMs, forMs: 3000, fault: drift }]),
      { ...cut, fault: { _tag: "OmitSends", node, likelihood: 1 } },
      { ...cut, fault: { _tag: "OmitReceives", node, likelihood: 1 } },
    ]
  })

/** Cuts leaders off. */
export const isolating: Schedules = { wrong: cutOff(1), right: cutOff(1) }

/** Cuts leaders off while their clocks run at 0.3 times the rate of time. */
export const drifting: Schedules = { wrong: cutOff(0.3), right: cutOff(1) }

const crashing = (disk: "kept" | "lost"): Schedule.Schedule =>
  inTurn(500, (node, atMs) => [{ atMs, forMs: 100, fault: { _tag: "Crash", node, disk } }])

/** Makes acceptors lose their disks. */
export const wiping: Schedules = { wrong: crashing("lost"), right: crashing("kept") }
