/** The worlds in which primary/backup is explored, with and without planted mistakes. */
import type { World } from "../../../src/testing/builtin/worlds/primaryBackup.ts"

/** Without these, servers learn of decisions and views only from other messages. */
const hints = ["Heartbeat", "WrongView"]

export const read: World = { reads: ["a"] }
export const crash: World = { faults: { restarts: 1 } }
export const twice: World = { changes: 2, lost: hints }
export const twoBackups: World = { backups: ["b", "c"], writes: { a: "x" }, lost: hints }
export const wiped: World = { wiped: "b" }

export const recruit: World = {
  idle: ["c"],
  writes: { a: "x" },
  changes: 2,
  lost: [...hints, "StartView to a", "StartView to b", "Append to a", "NewView to a", "CatchUp"],
}

/** `a` and `b` each propose a view without the other. The two phases have different majorities. */
export const duel: World = {
  backups: ["b", "c"],
  suspects: { a: "b", b: "a" },
  writes: {},
  lost: [...hints, "StartView", "Nack", "Accepted to c", "Prepare to a", "Accept to b"],
}

/** `b` and `c` vote `a` out, which goes on writing. */
export const vote: World = {
  backups: ["b", "c"],
  suspects: { b: "a" },
  lost: [...hints, ...["Prepare", "Accept", "Accepted", "StartView", "Append"].map((tag) => `${tag} to a`)],
}
