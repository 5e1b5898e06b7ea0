/**
 * The worlds in which Raft is explored, and what must be possible in each.
 */
import { Log } from "../../../src/model/mod.ts"
import type { RaftState } from "../../../src/protocols/raft/mod.ts"
import type { World } from "../../../src/testing/builtin/worlds/raft.ts"
import { isHeartbeat, type Reach } from "../../../src/testing/worlds/log.ts"
import { readWorlds, snapshotWorlds } from "../log/worlds.ts"

const decides = (slot: number, command: string): Reach<RaftState> => (_, decisions) =>
  decisions[slot]?.some((decided) => String(decided) === command) ?? false

/** Two leaders, one after the other or at once, each with a command of its own, and a crash anywhere. */
export const takeover: World = {
  reaches: {
    "slot 0 is decided with x": decides(0, "x"),
    "slot 0 is decided with y": decides(0, "y"),
    "the second leader decides x, which the first has proposed": (replicas, decisions) =>
      decides(0, "x")(replicas, decisions) && replicas.some(({ log }) => Log.get(log, 1)?.ballot.node === "b"),
  },
}

/** A leader that crashes and leads again. */
export const again: World = {
  commands: { a: ["x"] },
  mayStand: { a: () => true },
  reaches: { "it decides x again": (replicas) => replicas.some(({ chosen, term }) => term === 2 && chosen > 0) },
}

/** Followers that miss their leader ask the others, and stand if a quorum agrees. */
export const preVotes: World = {
  commands: { a: ["x"] },
  elections: 3,
  faults: {},
  preVotes: true,
  reaches: {
    "one asks while another leads": ([a, b]) => a?.mode._tag === "Leader" && b?.mode._tag === "PreCandidate",
  },
}

/** A leader hands over, at any moment, to a successor that stands without a timer. */
export const handover: World = {
  commands: { a: ["x"] },
  requests: { b: ["y"] },
  elections: 1,
  faults: {},
  mayStand: { a: ({ term }) => term === 0 },
  resigns: "a",
  reaches: {
    "the second leader decides what the first has proposed": ([, b]) =>
      b?.mode._tag === "Leader" && b.chosen > 0 && Log.get(b.log, 0)?.commands[0] === "x",
  },
}

/** A follower loses its disk, and rejoins while two would lead. */
export const wiped: World = {
  faults: {},
  wiped: "c",
  commands: { a: ["x"] },
  isLost: (message) => isHeartbeat(message) || message._tag === "Outdated",
  reaches: {
    "it votes again": ([, , c]) => c?.whole === true && c.mode._tag === "Follower" && c.term > 0,
  },
}

const cast = { first: "a", second: "b", third: "c" }

export const { askedTwice, deposed, takenOver } = readWorlds(cast, 1)

export const { behind, loser, rival } = snapshotWorlds(cast)
