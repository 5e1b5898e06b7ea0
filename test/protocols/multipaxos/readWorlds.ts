/** The worlds in which the explorer checks reads of Multi-Paxos, and what must be possible in each. */
import type { Readings, ReadWorld } from "../../../src/testing/worlds/multiPaxosReads.ts"

/** Whether a read returned this slot, if `decidedBefore` slots were decided when it began. */
const told = (request: number, slot: number, decidedBefore: number) => ({ reads }: Readings) =>
  reads[request]?.decidedBefore === decidedBefore && reads[request].answers.includes(slot)

/** A read at a leader while another takes over and decides. A node may crash. */
export const deposed: ReadWorld = {
  commands: { b: ["y"] },
  readers: { a: 1 },
  reaches: { "a read is confirmed before anything is decided": told(0, 0, 0) },
}

/** Two reads at the same leader. Both may be confirmed. */
export const askedTwice: ReadWorld = {
  commands: { b: ["y"] },
  readers: { a: 2 },
  faults: {},
  reaches: { "both reads are answered": (readings) => told(0, 0, 0)(readings) && told(1, 0, 0)(readings) },
}

/** A read at a leader that has taken over from another. */
export const takenOver: ReadWorld = {
  commands: { a: ["x"] },
  readers: { b: 1 },
  faults: {},
  reaches: {
    "the read is confirmed before anything is decided": told(0, 0, 0),
    "the read covers what the predecessor decided": told(0, 1, 1),
    "the read covers what may be decided, and waits until it is": told(0, 1, 0),
  },
}

/** All must promise. The leader alone can choose and confirm. */
export const dictator: ReadWorld = { ...takenOver, quorums: { phase1: 3, phase2: 1 } }

/** The leader's own promise is enough. All must choose and confirm. */
export const upstart: ReadWorld = { ...takenOver, quorums: { phase1: 1, phase2: 3 } }
