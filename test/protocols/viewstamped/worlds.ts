/**
 * The worlds in which Viewstamped Replication is explored, and what must be possible in each. The first view change makes `b`
 * the primary, and the second makes `c` the primary.
 */
import { Log } from "../../../src/model/mod.ts"
import type { ViewstampedState } from "../../../src/protocols/viewstamped/mod.ts"
import type { World } from "../../../src/testing/builtin/worlds/viewstamped.ts"
import { isHeartbeat, type Reach } from "../../../src/testing/worlds/log.ts"
import { readWorlds, snapshotWorlds } from "../log/worlds.ts"

const decides = (slot: number, command: string): Reach<ViewstampedState> => (_, decisions) =>
  decisions[slot]?.some((decided) => String(decided) === command) ?? false

/** Two primaries, one after the other or at once, each with a command of its own, and a crash anywhere. */
export const takeover: World = {
  commands: { b: ["x"], c: ["y"] },
  reaches: {
    "slot 0 is decided with x": decides(0, "x"),
    "slot 0 is decided with y": decides(0, "y"),
    "the second primary takes x over from another replica, and decides it": (replicas, decisions) =>
      decides(0, "x")(replicas, decisions) && replicas.some(({ log }) => Log.get(log, 1)?.ballot.node === "c"),
  },
}

/** A primary that crashes, while its view goes on or another begins. */
export const crash: World = {
  commands: { b: ["x"] },
  faults: { restarts: { times: 2, nodes: ["b"] } },
  reaches: {
    "x is decided in the second view": (replicas) => replicas.some(({ chosen, view }) => view === 2 && chosen > 0),
  },
}

/** A backup loses its disk at any moment, and rejoins while the first view begins and decides. */
export const wiped: World = {
  faults: {},
  wiped: "c",
  commands: { b: ["x"] },
  elections: 1,
  mayStand: { a: ({ view }) => view === 0 },
  reaches: {
    "it votes again": ([, , c]) => c?.whole === true && c.mode._tag === "Follower" && c.view > 0,
  },
}

const cast = { first: "b", second: "c", third: "a" }

/** Each primary starts its own view change, and only its own `StartViewChange` arrives. That keeps a world small. */
const byPrimaries = (isLost: NonNullable<World["isLost"]> = isHeartbeat): Pick<World, "mayStand" | "isLost"> => ({
  mayStand: { b: ({ view }) => view === 0, c: ({ view }) => view === 1 },
  isLost: (message) => message._tag === "StartViewChange" && message.nonce === null || isLost(message),
})

const reads = readWorlds(cast, 1)

export const deposed = { ...reads.deposed, ...byPrimaries() }
export const askedTwice = { ...reads.askedTwice, ...byPrimaries() }
export const takenOver = { ...reads.takenOver, ...byPrimaries() }

const snapshots = snapshotWorlds(cast)

export const { behind } = snapshots
export const loser = { ...snapshots.loser, ...byPrimaries(snapshots.loser.isLost), commands: { b: ["x"], c: ["y"] } }
export const rival = {
  ...snapshots.rival,
  ...byPrimaries((message) => isHeartbeat(message) || message._tag === "CatchUp"),
}
