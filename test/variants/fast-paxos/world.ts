/** A world for the recovery of Fast Paxos. It needs four acceptors: with three, a fast quorum is all of them. */
import { Equal } from "effect"
import { majority } from "../../../src/model/Quorum.ts"
import { Paxos } from "../../../src/protocols/mod.ts"
import { Ballot } from "../../../src/role/mod.ts"
import { acceptances } from "../../../src/testing/builtin/worlds/paxos.ts"
import { Model, Property } from "../../../src/testing/explore/mod.ts"
import { fastRound, quorumsOf } from "../../../src/variants/fastPaxos.ts"
import { fastPaxos } from "../../../src/variants/mod.ts"
import type { MakeRoles } from "../planting.ts"

type Votes = Paxos.Invariants.Acceptances

export interface World {
  readonly acceptors: number
  /** What resolves a collision: `p1` at once, as soon as its learner sees it, or `p2` after a timeout. */
  readonly recovery: "coordinated" | "classic"
  readonly faults?: Model.Faults
  readonly makeRoles?: MakeRoles
}

/** Two proposers offer different values. The acceptors' votes may choose only one. */
export const collision = (
  name: string,
  { acceptors: size, faults = {}, makeRoles = fastPaxos.makeRoles, recovery }: World,
): Model.Model<Votes> => {
  const quorums = quorumsOf(size, majority(size))
  const [acceptor, proposer, learner] = makeRoles({ size, quorums, patience: Paxos.patience })
  if (acceptor === undefined || proposer === undefined || learner === undefined) throw new Error("a role is missing")
  const acceptors = Array.from({ length: size }, (_, index) => `q${index + 1}`)
  const chosenIn = (history: Votes, round: "fast" | "classic") => {
    const isMeant = ([ballot]: [string, unknown]) => (ballot === Ballot.format(fastRound)) === (round === "fast")
    const votes = Object.entries(history).map((
      [node, own],
    ) => [node, Object.fromEntries(Object.entries(own).filter(isMeant))])
    const needed = round === "fast" ? quorums.fast : quorums.phase2
    return Paxos.Invariants.chosen(Object.fromEntries(votes), Paxos.Invariants.atLeast(needed))
  }
  const chosen = (history: Votes) => [...chosenIn(history, "fast"), ...chosenIn(history, "classic")]
  return Model.make({
    name,
    nodes: {
      p1: recovery === "coordinated" ? [proposer, learner] : [proposer],
      p2: [proposer],
      ...Model.everywhere(acceptors, acceptor),
    },
    network: "set",
    faults,
    timers: recovery === "classic" ? { Retry: { p2: 1 } } : { Retry: 0, Poll: 0 },
    clients: [["p1", "x"] as const, ["p2", "y"] as const].map(([node, value]) =>
      Model.client(value, { node, role: proposer, message: Paxos.Propose({ value }) })
    ),
    urgent: ({ from, to }) => from.node === to.node,
    history: acceptances,
    properties: [
      Property.always<Votes>(
        "agreement: only one value is chosen",
        ({ history }) => chosen(history).every((value, _, [first]) => Equal.equals(value, first)),
      ),
      Property.sometimes<Votes>(
        "a classic round repeats the choice of the fast one",
        ({ history }) => chosenIn(history, "fast").length > 0 && chosenIn(history, "classic").length > 0,
      ),
    ],
  })
}
