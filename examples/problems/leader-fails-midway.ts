/**
 * A leader fails while it sends its accepts. Which acceptors got one? The new leader need not know. It asks a majority, and
 * proposes whatever value they report ("Paxos Made Simple", Lamport 2001, section 2.2, P2c). Run it with
 * `deno run examples/problems/leader-fails-midway.ts`.
 *
 * The explorer refutes three false claims, each by its shortest run. In the first, some acceptors had accepted x, and it
 * lives on. In the second, none had, and x is gone. In the third, one had, but the new leader did not ask it. All three runs
 * are safe: a leader may forget only a value that no majority can have accepted. A leader that ignores the answers chooses a
 * second value.
 *
 * @module
 */
import { Effect } from "effect"
import { Paxos } from "@synod/synod/protocols"
import { type Counterexample, type Model, PaxosWorlds, Property } from "@synod/synod/testing"
import { explore, inBrief, main, say } from "./tell.ts"

/** p1 wants x, p2 wants y; p1 may fail for good at any moment, in the middle of a step too. */
const world: PaxosWorlds.World = { faults: { stops: { times: 1, nodes: ["p1"] } } }

export const safe = PaxosWorlds.duel("A leader that fails at any moment", world)

/** The values accepted so far, and the current leader: `p2` only if it began after p1 had failed. */
interface Reign {
  readonly accepted: Paxos.Invariants.Acceptances
  readonly leads: "p1" | "p2" | "both"
}

const reign: Model.History<Reign> = {
  initial: { accepted: {}, leads: "p1" },
  record: ({ accepted, leads }, event) => ({
    accepted: PaxosWorlds.acceptances.record(accepted, event),
    leads: leads !== "p1"
      ? leads
      : event._tag === "Stopped"
      ? "p2"
      : event._tag === "Handled" && event.self.node === "p2"
      ? "both"
      : "p1",
  }),
}

/** A claim about the value that p2 gets chosen after p1 failed, given how many acceptors (a minority) had accepted x. */
const claim = (name: string, isRefuted: (haveAccepted: number, chosen: string) => boolean): Model.Model<Reign> => ({
  ...safe,
  name: `Paxos: ${name}`,
  history: reign,
  properties: [
    Property.always(name, ({ history: { accepted, leads }, messages }) => {
      const hasSent = messages.some(({ from, message }) => from.node === "p1" && message._tag === "Accept")
      const haveAccepted = Object.values(accepted).filter((ballots) => "1.p1" in ballots).length
      const [chosen] = Paxos.Invariants.chosen(accepted, Paxos.Invariants.atLeast(2))
      return leads !== "p2" || !hasSent || haveAccepted > 1 || chosen === undefined ||
        !isRefuted(haveAccepted, String(chosen))
    }),
  ],
})

export const carriedOn = claim("a value that is not chosen dies with its leader", (_, chosen) => chosen === "x")
export const gone = claim("once its accepts are on their way a value is chosen", (haveAccepted) => haveAccepted === 0)
export const missed = claim(
  "a value that one has accepted is chosen",
  (haveAccepted, chosen) => haveAccepted === 1 && chosen === "y",
)

/** A new leader that asks, and then proceeds as if no acceptor had accepted anything. */
const heedless: typeof Paxos.makeProposer = (...options) => {
  const proposer = Paxos.makeProposer(...options)
  return {
    ...proposer,
    handle: (state, stimulus, context) =>
      proposer.handle(
        state,
        stimulus._tag === "Message" && stimulus.message._tag === "Promise"
          ? { ...stimulus, message: Paxos.Promise({ ...stimulus.message, accepted: null }) }
          : stimulus,
        context,
      ),
  }
}

export const unsafe = PaxosWorlds.duel("A new leader that asks and ignores the answers", {
  ...world,
  proposer: heedless,
})

const refuted = (run: Counterexample): string => `"${run.property}"? No:\n\n${inBrief(run)}\n`

if (import.meta.main) {
  await main(
    [carriedOn, gone, missed, safe, unsafe],
    Effect.all([
      say(
        "Paxos with three acceptors. p1 leads and wants x, but fails while it sends its accepts. Then p2 wants y.",
        "Is it true that",
      ),
      explore(carriedOn, refuted),
      explore(gone, refuted),
      explore(missed, refuted),
      say("p2 cannot know whether x was chosen, and cannot distinguish the last two runs. It does not need to:"),
      explore(safe),
      say("But it must use the answers:"),
      explore(unsafe, (run) => `${run.model}: "${run.property}" is violated\n\n${inBrief(run)}\n`),
    ]),
  )
}
