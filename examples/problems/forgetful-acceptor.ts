/**
 * Why does an acceptor write to its disk before it answers? An acceptor that restarts with its disk was merely slow. One that
 * has forgotten its promises votes twice, and two values are chosen ("Paxos Made Simple", Lamport 2001, section 2.5). "Paxos
 * Made Live" (Chandra and others 2007, section 5.1) reports disks that were really lost. Run it with
 * `deno run examples/problems/forgetful-acceptor.ts`.
 *
 * Look at the acceptor that crashes, and compare its answers before and after. The other two do nothing wrong.
 *
 * @module
 */
import { Effect } from "effect"
import { Paxos } from "@synod/synod/protocols"
import { type Model, PaxosWorlds } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const faults: Model.Faults = { restarts: { times: 1, nodes: ["a1", "a2", "a3"] } }

/** The acceptor of Paxos. It syncs its state before it answers. */
export const remembers = PaxosWorlds.duel("An acceptor comes back with its disk", { faults })

/** A duel in which an acceptor restarts without a disk. */
export const forgets = PaxosWorlds.duel("An acceptor comes back with an empty disk", {
  acceptor: { ...Paxos.Acceptor, durable: [] },
  faults,
})

if (import.meta.main) {
  await main(
    [remembers, forgets],
    Effect.all([
      say("Paxos with two proposers and three acceptors. Any acceptor may crash once, at any moment, and restart:"),
      explore(remembers),
      say("Now with one line changed: the acceptor's state is not durable."),
      explore(forgets),
      say(
        "So an acceptor that lost its disk must not vote, until all others have told it what it may have promised.",
      ),
    ]),
  )
}
