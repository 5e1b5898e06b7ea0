/** Fast Paxos with one mistake each. */
import { ConsensusProtocol } from "../../../src/protocols/mod.ts"
import type { Role } from "../../../src/role/mod.ts"
import {
  Acceptor,
  Collision,
  fastRound,
  makeLearner,
  makeProposer,
  Offer,
  Promise,
} from "../../../src/variants/fastPaxos.ts"
import { fastPaxos } from "../../../src/variants/mod.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { changing, forgetting, type MakeRoles, seeing, standard } from "../planting.ts"
import { collision } from "./world.ts"

const withRoles = (makeRoles: MakeRoles) => ConsensusProtocol.make({ ...fastPaxos, makeRoles })

const wrong = (name: string, change: (role: Role.Role) => Role.Role) => ({
  makeRoles: changing(fastPaxos.makeRoles, name, change),
})

const inCollision = exploring(collision, /^agreement/)
const inDuel = exploring(
  (_, { makeRoles }: { readonly makeRoles: MakeRoles }) => standard(withRoles(makeRoles), "duel"),
  /^agreement/,
)

/** Roles for which a majority of votes in the fast round chooses a value. */
export const smallFastQuorum: MakeRoles = ({ patience, quorums: classic }) => {
  const quorums = { ...classic, fast: classic.phase2 }
  return [Acceptor, makeProposer(quorums, patience), makeLearner(quorums, patience.poll)]
}

/** A role that takes its own node for the one with the lowest name. */
const presumptuous = (role: Role.Role): Role.Role => ({
  ...role,
  handle: (state, stimulus, { from, self }) => role.handle(state, stimulus, { from, self, members: [self.node] }),
})

export const mutants: ReadonlyArray<Bug> = [
  inDuel("a fast quorum is only a majority", {
    source: "Fast Paxos, the Quorum Requirement",
    states: 5_000,
    world: fastPaxos,
    wrong: { makeRoles: smallFastQuorum },
  }),
  inDuel("every node recovers from a collision without phase 1", {
    source: "Fast Paxos, 3.2",
    states: 20_000,
    world: fastPaxos,
    wrong: { makeRoles: (options) => fastPaxos.makeRoles(options).map(presumptuous) },
  }),
  inCollision("a recovery picks any value of the collision", {
    source: "Fast Paxos, O4",
    states: 20_000,
    world: { acceptors: 4, recovery: "coordinated" },
    wrong: wrong("Proposer", seeing(Collision, () => ({ message: { value: "x" } }))),
  }),
  inCollision("a classic round takes the first vote of the fast round, as Paxos would", {
    source: "Fast Paxos, O4",
    states: 100_000,
    world: { acceptors: 4, recovery: "classic" },
    wrong: wrong(
      "Proposer",
      seeing(Promise, (_, { mode }: { readonly mode?: { readonly promises?: object } }) => ({
        message: Object.values(mode?.promises ?? {}).some((vote) => vote !== null) ? { accepted: null } : {},
      })),
    ),
  }),
  inCollision("an acceptor votes in the fast round after a promise", {
    source: "Fast Paxos, phase 2b",
    states: 50_000,
    world: { acceptors: 3, recovery: "classic" },
    wrong: wrong("Acceptor", seeing(Offer, () => ({ state: { promised: fastRound } }))),
  }),
  inCollision("an acceptor of Fast Paxos forgets its vote when it restarts", {
    source: "Fast Paxos, stable storage",
    states: 50_000,
    world: { acceptors: 3, recovery: "coordinated", faults: { restarts: { times: 1, nodes: ["q1", "q2", "q3"] } } },
    wrong: wrong("Acceptor", forgetting("accepted")),
  }),
  inCollision("a coordinator recovers a second time after a restart", {
    source: "Fast Paxos, stable storage",
    states: 50_000,
    world: { acceptors: 3, recovery: "coordinated", faults: { restarts: { times: 1, nodes: ["p1"] } } },
    wrong: wrong("Proposer", forgetting("round")),
  }),
]
