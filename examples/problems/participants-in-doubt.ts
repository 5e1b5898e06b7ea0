/**
 * What can a participant do that has voted yes and hears nothing more? In two-phase commit it waits, perhaps for ever. In
 * three-phase commit it goes on, and may be wrong. In Paxos Commit it asks a majority. The explorer runs the same roles
 * as the nodes do. Run it with `deno run examples/problems/participants-in-doubt.ts`.
 *
 * @module
 */
import { Effect } from "effect"
import { CommitWorlds } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const { paxos, threePhase, twoPhase } = CommitWorlds

const mustEnd = { unanimous: true, live: true }
const coordinator = { times: 1, nodes: ["c1"] }

export const blocked = twoPhase("Two-phase commit, and the coordinator stays down", {
  ...mustEnd,
  faults: { stops: coordinator },
})
export const unblocked = twoPhase("Two-phase commit, and the coordinator restarts", {
  ...mustEnd,
  faults: { restarts: coordinator },
})
export const goesOn = threePhase("Three-phase commit, and any node stays down", {
  ...mustEnd,
  network: "timely",
  faults: { stops: 1 },
})
export const split = threePhase("Three-phase commit, and the network is cut", { unanimous: true, network: "lossy" })
export const takenOver = paxos("Paxos Commit, and the first coordinator stays down", {
  ...mustEnd,
  network: "timely",
  faults: { stops: coordinator },
})
export const united = paxos("Paxos Commit, and the network is cut", {
  unanimous: true,
  timers: { InDoubt: 1, NoAnswer: 0 },
})

if (import.meta.main) {
  await main(
    [blocked, unblocked, goesOn, split, takenOver, united],
    Effect.all([
      say("p1 and p2 both want to commit. With two-phase commit, they depend on their coordinator c1:"),
      explore(blocked),
      say(
        "p1 cannot abort, since for all it knows c1 has decided to commit. The return of c1, with its disk, unblocks it:",
      ),
      explore(unblocked),
      say("Three-phase commit takes silence for a crash, and goes on. Here p1 coordinates:"),
      explore(goesOn),
      explore(split),
      say("Paxos Commit keeps the votes at three coordinators, and any two of them can decide:"),
      explore(takenOver),
      explore(united),
    ]),
  )
}
