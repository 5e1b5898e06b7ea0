/** The worlds in which the explorer checks reads of Multi-Paxos, and what must be possible in each. */
import type { ReadWorld } from "../../../src/testing/builtin/worlds/multiPaxosReads.ts"
import { readWorlds } from "../log/worlds.ts"

export const { askedTwice, deposed, takenOver } = readWorlds({ first: "a", second: "b", third: "c" }, 0)

/** All must promise. The leader alone can choose and confirm. */
export const dictator: ReadWorld = { ...takenOver, quorums: { phase1: 3, phase2: 1 } }

/** The leader's own promise is enough. All must choose and confirm. */
export const upstart: ReadWorld = { ...takenOver, quorums: { phase1: 1, phase2: 3 } }
