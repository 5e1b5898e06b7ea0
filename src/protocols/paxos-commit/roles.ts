/**
 * The messages and roles of Paxos Commit (Gray and Lamport 2006). Each participant's vote is an instance of Paxos. One
 * message between a leader and an acceptor serves all instances of a transaction.
 *
 * @module
 */
import { Duration, Equal, Schema } from "effect"
import { invariant } from "../../internal/invariant.ts"
import type { Address } from "../../model/Address.ts"
import * as Ballot from "../../model/Ballot.ts"
import { NodeId } from "../../model/NodeId.ts"
import { majority, type Quorums } from "../../model/Quorum.ts"
import { become, between, cancelTimer, reply, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import type { Delay, Program, StepContext } from "../../role/Step.ts"
import { askForVotes, participantsOf, tell, without } from "../commit/coordinating.ts"
import { Abort, Aborted, announcing, BeginCommit, Commit, Decided, Prepare, Vote } from "../commit/messages.ts"
import { fields, handlers, initial, isInitiator, type Receives, type State } from "../commit/participating.ts"

/** Values under one ballot, by the participant whose instance they are for. Only ballot 0 may leave instances out. */
export const Proposal = Schema.Struct({
  ballot: Ballot.Ballot,
  values: Schema.Record(Schema.String, Schema.Literals(["prepared", "aborted"])),
})
export type Proposal = typeof Proposal.Type

/** Phase 2a of ballot 0: a participant proposes "prepared" in its own instance. */
export const Voted = Message.make("Voted", { participant: NodeId, participants: Schema.Array(NodeId) })
export type Voted = typeof Voted.Type

/** A participant in doubt asks a leader for the outcome. */
export const Inquire = Message.make("Inquire", { participants: Schema.Array(NodeId) })
export type Inquire = typeof Inquire.Type

/** A leader asks an acceptor to reject every lower ballot. */
export const Phase1a = Message.make("Phase1a", { ballot: Ballot.Ballot })
export type Phase1a = typeof Phase1a.Type

/** An acceptor promises that, and reports what it accepted last. */
export const Phase1b = Message.make("Phase1b", { ballot: Ballot.Ballot, accepted: Proposal })
export type Phase1b = typeof Phase1b.Type

/** A leader asks an acceptor to accept a value in every instance. */
export const Phase2a = Message.make("Phase2a", { proposal: Proposal })
export type Phase2a = typeof Phase2a.Type

/** An acceptor has accepted a value in every instance. */
export const Phase2b = Message.make("Phase2b", { proposal: Proposal })
export type Phase2b = typeof Phase2b.Type

/** An acceptor rejects a ballot, and reports the higher one that it has promised. */
export const Nack = Message.make("Nack", { promised: Ballot.Ballot })
export type Nack = typeof Nack.Type

// ---------------------------------------------------------------------------------------------------------------------
// The participant of Paxos Commit, which the paper calls a resource manager. Its yes goes straight to the acceptors.

/** The state of a participant. */
export interface ParticipantState extends State {
  /** The place among the coordinators of the leader that it relies on. */
  readonly leader: number
}

/** A participant that turns to the next coordinator whenever it has been in doubt for another `timeout`. */
export const makeParticipant = (
  coordinators: ReadonlyArray<NodeId>,
  timeout: Duration.Input,
): Role.Role<ParticipantState, Receives> => {
  const quorum = coordinators.slice(0, majority(coordinators.length).phase2)

  function* askLeader(
    state: ParticipantState,
    { self }: StepContext,
  ): Program<ParticipantState, BeginCommit | Inquire> {
    const { leader, transaction: { participants, parts } } = state
    const request = isInitiator(state) ? BeginCommit({ parts }) : Inquire({ participants })
    yield* tell(self, "Leader", coordinators.slice(leader, leader + 1), request)
    return state
  }

  /** RMPrepare: phase 2a of ballot 0, to F + 1 acceptors. The first of them gets the initiator's through its leader. */
  function* sayYes(
    state: ParticipantState,
    context: StepContext,
  ): Program<ParticipantState, Voted | BeginCommit | Inquire> {
    const { self } = context
    const vote = Voted({ participant: self.node, participants: state.transaction.participants })
    yield* tell(self, "Acceptor", isInitiator(state) ? quorum.slice(1) : quorum, vote)
    return isInitiator(state) ? yield* askLeader(state, context) : state
  }

  return Role.make("Participant", {
    receives: [BeginCommit, Prepare, Vote, Commit, Abort],
    sends: [BeginCommit, Prepare, Voted, Aborted, Inquire, Decided],
    timers: ["InDoubt"],
    state: { ...fields, leader: Schema.Natural },
    durable: ["status", "transaction"],
    initial: () => ({ ...initial, leader: 0 }),
    ...handlers(timeout, sayYes),
    onTimer: {
      *InDoubt(state, context) {
        yield* setTimer("InDoubt", timeout)
        return yield* askLeader({ ...state, leader: (state.leader + 1) % coordinators.length }, context)
      },
    },
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// The acceptor of Paxos Commit. Together the acceptors replace the disk of two-phase commit's coordinator.

/** The state of an acceptor, for all instances of one transaction. */
export interface AcceptorState {
  readonly promised: Ballot.Ballot
  readonly accepted: Proposal
  /** The participants whose votes have arrived but are not yet accepted. They wait so that one sync serves all. */
  readonly voted: ReadonlyArray<NodeId>
}

const acceptVotes = (state: AcceptorState): AcceptorState => {
  if (state.voted.length === 0) return state
  const values = Object.fromEntries(state.voted.map((node) => [node, "prepared"] as const))
  return { ...state, accepted: { ballot: Ballot.zero, values }, voted: [] }
}

/** An acceptor. It reports ballot 0 to the first coordinator. */
export const makeAcceptor = (
  coordinators: ReadonlyArray<NodeId>,
): Role.Role<AcceptorState, Voted | Phase1a | Phase2a> =>
  Role.make("Acceptor", {
    receives: [Voted, Phase1a, Phase2a],
    sends: [Phase1b, Phase2b, Nack],
    state: { promised: Ballot.Ballot, accepted: Proposal, voted: Schema.Array(NodeId) },
    durable: ["promised", "accepted"],
    initial: () => ({ promised: Ballot.zero, accepted: { ballot: Ballot.zero, values: {} }, voted: [] }),
    on: {
      // Phase2b, in ballot 0.
      *Voted(state, { participant, participants }, { self }) {
        if (state.promised.round > 0 || Object.hasOwn(state.accepted.values, participant)) return state
        const voted = participants.filter((node) => node === participant || state.voted.includes(node))
        if (voted.length < participants.length) return { ...state, voted }
        const next = acceptVotes({ ...state, voted })
        yield* tell(self, "Leader", coordinators.slice(0, 1), Phase2b({ proposal: next.accepted }))
        return next
      },

      // Phase1b. The votes that wait came first, so they are accepted first.
      *Phase1a(state, { ballot }) {
        if (Ballot.isLessThan(ballot, state.promised)) {
          yield* reply(Nack({ promised: state.promised }))
          return state
        }
        const next = acceptVotes(state)
        yield* reply(Phase1b({ ballot, accepted: next.accepted }))
        return { ...next, promised: ballot }
      },

      // Phase2b, in a leader's ballot.
      *Phase2a(state, { proposal }) {
        if (Ballot.isLessThan(proposal.ballot, state.promised)) {
          yield* reply(Nack({ promised: state.promised }))
          return state
        }
        invariant(
          !Ballot.equals(state.accepted.ballot, proposal.ballot) ||
            Equal.equals(state.accepted.values, proposal.values),
          () => `ballot ${Ballot.format(proposal.ballot)} proposes two different outcomes`,
        )
        yield* reply(Phase2b({ proposal }))
        return { promised: proposal.ballot, accepted: proposal, voted: [] }
      },
    },
  })

// ---------------------------------------------------------------------------------------------------------------------
// The leader of Paxos Commit. It finds out which votes are chosen, and gets "aborted" chosen for those that are missing.
// Any number of leaders may work on a transaction at once.

const LeaderState = Schema.Struct({
  /** The highest round that it has used or heard of. It is durable, so no ballot is used twice. */
  round: Schema.Natural,
  participants: Schema.Array(NodeId),
  mode: Schema.TaggedUnion({
    Idle: {},
    Phase1: { ballot: Ballot.Ballot, promises: Schema.Record(Schema.String, Proposal) },
    Phase2: { ballot: Ballot.Ballot, missing: Schema.Array(NodeId) },
    Done: { outcome: Schema.Literals(["committed", "aborted"]) },
  }),
})
/** The state of a leader, for one transaction. */
export type LeaderState = typeof LeaderState.Type

interface LeaderSettings {
  readonly coordinators: ReadonlyArray<NodeId>
  readonly quorums: Quorums
  readonly timeout: Duration.Input
}

type InMode<Tag> = LeaderState & { readonly mode: Extract<LeaderState["mode"], { readonly _tag: Tag }> }

type LeaderStep = Program<LeaderState, Phase1a | Phase2a | Commit | Abort, "NoAnswer">

/** For each instance, the value that was accepted in the highest ballot, or else "aborted". */
const valuesFor = (participants: ReadonlyArray<NodeId>, accepted: ReadonlyArray<Proposal>): Proposal["values"] =>
  accepted.toSorted((a, b) => Ballot.compare(a.ballot, b.ballot)).reduce<Proposal["values"]>(
    (earlier, { values }) => ({ ...earlier, ...values }),
    Object.fromEntries(participants.map((node) => [node, "aborted"])),
  )

function* announce(state: LeaderState, outcome: Decided["outcome"], self: Address): LeaderStep {
  yield* tell(self, "Participant", state.participants, announcing(outcome))
  yield* cancelTimer("NoAnswer")
  return yield* become(state, { _tag: "Done", outcome } as const)
}

function* repeatOutcome(state: LeaderState): LeaderStep {
  if (state.mode._tag === "Done") yield* reply(announcing(state.mode.outcome))
  return state
}

/**
 * How long a phase may take. The random part ends duels between leaders. It doubles in the first four rounds, or slow
 * nodes would abandon every ballot, and add to their own load.
 */
const phaseTimeout = (timeout: Duration.Input, { round }: Ballot.Ballot): Delay => {
  const ms = Duration.toMillis(timeout) * 2 ** Math.min(round, 4)
  return between(ms, 2 * ms)
}

/** Starts a ballot above all that the leader knows. */
function* phase1a(state: LeaderState, { self }: StepContext, { coordinators, timeout }: LeaderSettings): LeaderStep {
  const ballot = { round: state.round + 1, node: self.node }
  yield* tell(self, "Acceptor", coordinators, Phase1a({ ballot }))
  yield* setTimer("NoAnswer", phaseTimeout(timeout, ballot))
  return yield* become({ ...state, round: ballot.round }, { _tag: "Phase1", ballot, promises: {} } as const)
}

/** With the promises of a quorum, proposes a value in every instance. */
function* phase2a(
  state: InMode<"Phase1">,
  { accepted, ballot }: Phase1b,
  { from, self }: StepContext,
  { coordinators, quorums, timeout }: LeaderSettings,
): LeaderStep {
  if (!Ballot.equals(ballot, state.mode.ballot)) return state
  const promises = { ...state.mode.promises, [from.node]: accepted }
  if (Object.keys(promises).length < quorums.phase1) return { ...state, mode: { ...state.mode, promises } }
  const values = valuesFor(state.participants, Object.values(promises))
  yield* tell(self, "Acceptor", coordinators, Phase2a({ proposal: { ballot, values } }))
  yield* setTimer("NoAnswer", phaseTimeout(timeout, ballot))
  return yield* become(state, { _tag: "Phase2", ballot, missing: coordinators } as const)
}

/** Commits if and only if every instance has chosen "prepared". */
function* decide(
  state: InMode<"Phase2">,
  { proposal: { ballot, values } }: Phase2b,
  { from, self }: StepContext,
  { coordinators, quorums }: LeaderSettings,
): LeaderStep {
  if (!Ballot.equals(ballot, state.mode.ballot)) return state
  const missing = without(state.mode.missing, from)
  if (coordinators.length - missing.length < quorums.phase2) return { ...state, mode: { ...state.mode, missing } }
  const isPrepared = state.participants.every((node) => values[node] === "prepared")
  return yield* announce(state, isPrepared ? "committed" : "aborted", self)
}

/** A leader that waits at least `timeout` before it starts another ballot. */
export const makeLeader = (
  coordinators: ReadonlyArray<NodeId>,
  timeout: Duration.Input,
): Role.Role<LeaderState, BeginCommit | Inquire | Aborted | Phase1b | Phase2b | Nack> => {
  const settings = { coordinators, quorums: majority(coordinators.length), timeout }
  return Role.make("Leader", {
    receives: [BeginCommit, Inquire, Aborted, Phase1b, Phase2b, Nack],
    sends: [Prepare, Voted, Phase1a, Phase2a, Commit, Abort],
    timers: ["NoAnswer"],
    state: LeaderState.fields,
    durable: ["round"],
    initial: (): LeaderState => ({ round: 0, participants: [], mode: { _tag: "Idle" } }),
    on: {
      BeginCommit: repeatOutcome,
      Inquire: repeatOutcome,
      // Only a participant can propose "prepared" first. So its abort needs no ballot.
      Aborted: (state, _, { self }) => announce(state, "aborted", self),
      Phase1b: Role.ignore,
      Phase2b: Role.ignore,
      *Nack(state, { promised }) {
        return { ...state, round: Math.max(state.round, promised.round) }
      },
    },
    onTimer: { NoAnswer: (state, context) => phase1a(state, context, settings) },
    modes: {
      Idle: {
        on: {
          // Ballot 0 belongs to the participants, and needs no phase 1.
          *BeginCommit(state, { parts }, { from, self }) {
            const participants = participantsOf(parts)
            yield* tell(self, "Acceptor", [self.node], Voted({ participant: from.node, participants }))
            yield* askForVotes(self, parts)
            yield* setTimer("NoAnswer", phaseTimeout(timeout, Ballot.zero))
            return yield* become(
              { ...state, participants },
              { _tag: "Phase2", ballot: Ballot.zero, missing: coordinators } as const,
            )
          },
          Inquire: (state, { participants }, context) => phase1a({ ...state, participants }, context, settings),
        },
      },
      Phase1: { on: { Phase1b: (state, message, context) => phase2a(state, message, context, settings) } },
      Phase2: { on: { Phase2b: (state, message, context) => decide(state, message, context, settings) } },
      Done: { on: { Aborted: Role.ignore, Nack: Role.ignore } },
    },
  })
}
