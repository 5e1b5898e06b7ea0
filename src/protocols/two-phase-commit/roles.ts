/**
 * The roles of two-phase commit (Gray 1978), with presumed abort.
 *
 * @module
 */
import { type Duration, Schema } from "effect"
import type { Address } from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { become, cancelTimer, reply, setTimer } from "../../role/Command.ts"
import * as Role from "../../role/Role.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import { askForVotes, participantsOf, tell, without } from "../commit/coordinating.ts"
import { Abort, Aborted, Ack, BeginCommit, Commit, Decided, Prepare, Prepared, Vote } from "../commit/messages.ts"
import { decide, fields, handlers, initial, isInitiator, type Receives, type State } from "../commit/participating.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The participant. After it has said yes, only the coordinator can release it.

/** A participant that repeats its yes every `timeout`, until the coordinator answers. */
export const makeParticipant = (coordinator: NodeId, timeout: Duration.Input): Role.Role<State, Receives> => {
  function* sayYes(state: State, { self }: StepContext): Program<State, BeginCommit | Prepared> {
    const yes = isInitiator(state) ? BeginCommit({ parts: state.transaction.parts }) : Prepared({})
    yield* tell(self, "Coordinator", [coordinator], yes)
    return state
  }
  const { on, onStart } = handlers(timeout, sayYes)

  return Role.make("Participant", {
    receives: [BeginCommit, Prepare, Vote, Commit, Abort],
    sends: [BeginCommit, Prepare, Prepared, Aborted, Ack, Decided],
    timers: ["InDoubt"],
    state: fields,
    durable: ["status", "transaction"],
    initial: () => initial,
    onStart,
    on: {
      ...on,
      // Presumed abort: only a commit is acknowledged.
      *Commit(state, _, { self }) {
        yield* reply(Ack({}))
        return yield* decide(state, "committed", self)
      },
    },
    onTimer: {
      // The coordinator may have decided either way, so the participant can only ask again. Here the protocol blocks.
      *InDoubt(state, context) {
        yield* setTimer("InDoubt", timeout)
        return yield* sayYes(state, context)
      },
    },
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// The coordinator. A transaction commits when the decision reaches its disk.

const Nodes = Schema.Array(NodeId)

const CoordinatorState = Schema.Struct({
  /** The coordinator's log on disk. It is empty before the decision, and again once all participants have committed. */
  decision: Schema.Union([Schema.Struct({ commit: Nodes }), Schema.Literal("abort"), Schema.Null]),
  /** `missing` lists the participants whose answers it waits for. */
  mode: Schema.TaggedUnion({
    Idle: {},
    Voting: { participants: Nodes, missing: Nodes },
    Committing: { missing: Nodes },
    Aborting: {},
  }),
})
/** The state of a coordinator, for one transaction. */
export type CoordinatorState = typeof CoordinatorState.Type

type CoordinatorStep = Program<CoordinatorState, Commit | Abort, "NoAnswer">

/** Phase 2 of an abort. A participant that misses the message will ask. */
function* abort(state: CoordinatorState, participants: ReadonlyArray<NodeId>, self: Address): CoordinatorStep {
  yield* tell(self, "Participant", participants, Abort({}))
  yield* cancelTimer("NoAnswer")
  return yield* become(state, { _tag: "Aborting" } as const)
}

function* repeatAbort(state: CoordinatorState): CoordinatorStep {
  yield* reply(Abort({}))
  return state
}

/** Phase 2 of a commit. */
function* commit(
  state: CoordinatorState,
  missing: ReadonlyArray<NodeId>,
  self: Address,
  timeout: Duration.Input,
): CoordinatorStep {
  yield* tell(self, "Participant", missing, Commit({}))
  yield* setTimer("NoAnswer", timeout)
  return yield* become(state, { _tag: "Committing", missing } as const)
}

/** Commits once no vote is missing. */
function* count(
  state: CoordinatorState,
  participants: ReadonlyArray<NodeId>,
  missing: ReadonlyArray<NodeId>,
  self: Address,
  timeout: Duration.Input,
): CoordinatorStep {
  if (missing.length > 0) return { ...state, mode: { _tag: "Voting", participants, missing } }
  return yield* commit({ ...state, decision: { commit: participants } }, participants, self, timeout)
}

/** A coordinator that waits `timeout` for votes before it aborts, and for acknowledgements before it repeats itself. */
export const makeCoordinator = (
  timeout: Duration.Input,
): Role.Role<CoordinatorState, BeginCommit | Prepared | Aborted | Ack> =>
  Role.make("Coordinator", {
    receives: [BeginCommit, Prepared, Aborted, Ack],
    sends: [Prepare, Commit, Abort],
    timers: ["NoAnswer"],
    state: CoordinatorState.fields,
    durable: ["decision"],
    initial: (): CoordinatorState => ({ decision: null, mode: { _tag: "Idle" } }),
    *onStart(state, { self }) {
      if (state.decision === null) return state
      return yield* state.decision === "abort"
        ? abort(state, [], self)
        : commit(state, state.decision.commit, self, timeout)
    },
    on: { BeginCommit: Role.ignore, Prepared: Role.ignore, Aborted: Role.ignore, Ack: Role.ignore },
    onTimer: { NoAnswer: Role.ignore },
    modes: {
      Idle: {
        on: {
          // Phase 1. The request is the initiator's yes.
          *BeginCommit(state, { parts }, { from, self }) {
            const participants = participantsOf(parts)
            yield* askForVotes(self, parts)
            yield* setTimer("NoAnswer", timeout)
            return yield* count(state, participants, without(participants, from), self, timeout)
          },
          // No record means abort. That is recorded before it is told, or late copies of the votes could still commit.
          Prepared: (state, _, { from, self }) => abort({ ...state, decision: "abort" }, [from.node], self),
        },
      },
      Voting: {
        on: {
          Prepared: (state, _, { from, self }) =>
            count(state, state.mode.participants, without(state.mode.missing, from), self, timeout),
          // This abort needs no record: the participant's disk holds it.
          Aborted: (state, _, { from, self }) => abort(state, without(state.mode.participants, from), self),
        },
        onTimer: {
          NoAnswer: (state, { self }) => abort({ ...state, decision: "abort" }, state.mode.participants, self),
        },
      },
      Committing: {
        on: {
          // Forget the decision only when no participant can be in doubt any more.
          *Ack(state, _, { from }): CoordinatorStep {
            const missing = without(state.mode.missing, from)
            if (missing.length > 0) return { ...state, mode: { ...state.mode, missing } }
            yield* cancelTimer("NoAnswer")
            return yield* become({ ...state, decision: null }, { _tag: "Idle" } as const)
          },
        },
        onTimer: { NoAnswer: (state, { self }) => commit(state, state.mode.missing, self, timeout) },
      },
      Aborting: { on: { BeginCommit: repeatAbort, Prepared: repeatAbort } },
    },
  })
