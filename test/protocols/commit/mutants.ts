/** The commit protocols with one mistake each. */
import { decide } from "../../../src/protocols/commit/participating.ts"
import { makeAcceptor } from "../../../src/protocols/paxos-commit/roles.ts"
import { makeSite } from "../../../src/protocols/three-phase-commit/Site.ts"
import { makeCoordinator, makeParticipant } from "../../../src/protocols/two-phase-commit/roles.ts"
import { type Message, Role } from "../../../src/role/mod.ts"
import { paxos, threePhase, twoPhase } from "../../../src/testing/builtin/worlds/commit.ts"
import { CommitProtocols, ofCommit } from "../../../src/testing/campaign/mod.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { campaigning } from "../../catalogue/campaigning.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { onTwoPhaseCommit, restartInDoubt } from "../../catalogue/witnesses/consensus.ts"
import { losingCell } from "../../support/tampering.ts"

/** Makes roles that take the mistake's step wherever it has one. */
const mistaken = <Args extends ReadonlyArray<unknown>, State extends object, Receives extends Message.Any>(
  make: (...args: Args) => Role.Role<State, Receives>,
  mistake: NoInfer<(role: Role.Role<State, Receives>) => Role.Role<State, Receives>["handle"]>,
) =>
(...args: Args): Role.Role<State, Receives> => {
  const role = make(...args)
  return { ...role, handle: (...step) => mistake(role)(...step) ?? role.handle(...step) }
}

const safety = /^(agreement|validity)/
const ofTwoPhase = exploring(twoPhase, safety)
const ofThreePhase = exploring(threePhase, safety)
const restarting = { unanimous: true, faults: { restarts: 1 } }
const convex = "MartinKalema/horizontal-scaling-convex"

export const mutants: ReadonlyArray<Bug> = [
  ofTwoPhase("a participant keeps its prepared state in memory only", {
    source: `${convex}#101`,
    states: 2_000,
    world: restarting,
    wrong: {
      participant: mistaken(
        makeParticipant,
        (role) => (state, { _tag }, context) =>
          _tag === "Start" && state.status === "prepared" ? Role.ignore(role.initial(context)) : undefined,
      ),
    },
  }),
  exploring(twoPhase, /does not stay in doubt/)("a coordinator never decides a transaction that lacks a vote", {
    source: `${convex}#158`,
    states: 2_000,
    world: { live: true, faults: { stops: { times: 1, nodes: ["p2"] } } },
    wrong: {
      coordinator: mistaken(
        makeCoordinator,
        () => (state, { _tag }) => _tag === "Timer" && state.mode._tag === "Voting" ? Role.ignore(state) : undefined,
      ),
    },
  }),
  ofTwoPhase("a coordinator announces an abort that it has not recorded", {
    source: `${convex}#158`,
    states: 2_000,
    world: restarting,
    wrong: {
      coordinator: mistaken(
        makeCoordinator,
        (role) => (state, { _tag }, context) =>
          _tag === "Start" && state.decision === "abort" ? Role.ignore(role.initial(context)) : undefined,
      ),
    },
  }),
  ofTwoPhase("a coordinator forgets a commit before all participants have applied it", {
    source: `${convex}#151`,
    states: 2_000,
    world: {},
    wrong: {
      coordinator: mistaken(
        makeCoordinator,
        (role) => (state, stimulus, context) =>
          state.mode._tag === "Committing" && stimulus._tag === "Message" && stimulus.message._tag === "Ack"
            ? role.handle({ ...state, mode: { ...state.mode, missing: [] } }, stimulus, context)
            : undefined,
      ),
    },
  }),
  ofTwoPhase("a participant times out alone after it said yes", {
    source: "PaxosCommit.tla, RMChooseToAbort",
    states: 2_000,
    world: {},
    wrong: {
      participant: mistaken(
        makeParticipant,
        () => (state, { _tag }, { self }) => _tag === "Timer" ? decide(state, "aborted", self) : undefined,
      ),
    },
  }),
  ofThreePhase("a site of three-phase commit coordinates after a restart", {
    source: "Skeen 1981",
    states: 20_000,
    world: { network: "timely", unanimous: true, faults: { restarts: 1, stops: 1 } },
    wrong: {
      site: mistaken(
        makeSite,
        (role) => (state, ...rest) =>
          state.phase === "recovered" ? role.handle({ ...state, phase: "waiting" }, ...rest) : undefined,
      ),
    },
  }),
  exploring(paxos, safety)("an acceptor of Paxos Commit forgets the votes when it restarts", {
    source: "PaxosCommit.tla, Phase2b",
    states: 50_000,
    world: { ...restarting, network: "timely" },
    wrong: { acceptor: (...options) => ({ ...makeAcceptor(...options), durable: ["promised"] }) },
  }),
  campaigning("a participant's vote that is not on disk", {
    source: `${convex}#101`,
    seeds: 10,
    violation: /is committed for .+, but aborted|is aborted for .+, but committed/,
    right: ofCommit(CommitProtocols.twoPhase),
    wrong: ofCommit(CommitProtocols.twoPhase, losingCell("Participant.status")),
    witness: {
      right: onTwoPhaseCommit(restartInDoubt),
      wrong: onTwoPhaseCommit(restartInDoubt, losingCell("Participant.status")),
    },
  }),
]
