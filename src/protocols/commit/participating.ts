/**
 * The state and the steps that every participant has: it asks its resource, records its vote, and records the outcome.
 * A protocol adds where a yes goes, and what to do when no outcome arrives.
 *
 * @module
 */
import { type Duration, Schema } from "effect"
import { Address } from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { cancelTimer, reply, send, setTimer } from "../../role/Command.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import { participantsOf } from "./coordinating.ts"
import { type Abort, Aborted, type BeginCommit, type Commit, Decided, Part, Prepare, type Vote } from "./messages.ts"

const Transaction = Schema.Struct({
  participants: Schema.Array(NodeId),
  /** Empty, except at the initiator. */
  parts: Schema.Array(Part),
})
/** What a participant knows about its transaction. */
export type Transaction = typeof Transaction.Type

/** The state of a participant. `status` and `transaction` are its log on disk. */
export const State = Schema.Struct({
  /** A prepared participant is in doubt: it has given up the right to decide alone. */
  status: Schema.Literals(["working", "prepared", "committed", "aborted"]),
  transaction: Transaction,
  /** The request that the resource is voting on. */
  asked: Schema.NullOr(Schema.Struct({ by: Address, transaction: Transaction })),
})
export type State = typeof State.Type

/** The Schemas of the state. */
export const fields: typeof State.fields = State.fields

/** A participant that has not heard of the transaction. */
export const initial: State = { status: "working", transaction: { participants: [], parts: [] }, asked: null }

/** Whether this participant began the transaction. */
export const isInitiator = ({ transaction }: State): boolean => transaction.parts.length > 0

/** Whether a participant with this status knows the outcome. */
export const isOutcome = (status: State["status"]): status is Decided["outcome"] =>
  status === "committed" || status === "aborted"

/** Tells the node the outcome, if there is one. */
function* report<S extends State>(state: S, self: Address): Program<S, Decided> {
  const { status, transaction: { parts } } = state
  if (isOutcome(status)) yield* send({ ...self, role: "Resource" }, Decided({ outcome: status, parts }))
  return state
}

const recording = <S extends State>(state: S, status: State["status"]): S => ({
  ...state,
  status,
  transaction: (state.asked ?? state).transaction,
  asked: null,
})

/** Records the outcome. The first outcome is final. */
export function* decide<S extends State>(
  state: S,
  outcome: Decided["outcome"],
  self: Address,
): Program<S, Decided, "InDoubt"> {
  if (isOutcome(state.status)) return state
  yield* cancelTimer("InDoubt")
  return yield* report(recording(state, outcome), self)
}

function* askResource<S extends State>(
  state: S,
  transaction: Transaction,
  work: Schema.Json,
  { from, self }: StepContext,
): Program<S, Prepare> {
  if (state.asked !== null) return state
  yield* send({ ...self, role: "Resource" }, Prepare({ participants: transaction.participants, work }))
  return { ...state, asked: { by: from, transaction } }
}

/** The messages that every participant handles. */
export type Receives = BeginCommit | Prepare | Vote | Commit | Abort

/** The handlers that every participant has. */
export interface Handlers<S, M> {
  readonly onStart: (state: S) => Program<S, never, "InDoubt">
  readonly on: {
    readonly [R in Receives as R["_tag"]]: (
      state: S,
      message: R,
      context: StepContext,
    ) => Program<S, M | Prepare | Aborted | Decided, "InDoubt">
  }
}

/** The handlers of a participant. `sayYes` runs once it is prepared, and again whenever it is asked again. */
export const handlers = <S extends State, M>(
  timeout: Duration.Input,
  sayYes: (state: S, context: StepContext) => Program<S, M, "InDoubt">,
): Handlers<S, M> => ({
  *onStart(state) {
    if (state.status === "prepared") yield* setTimer("InDoubt", timeout)
    return state
  },
  on: {
    *BeginCommit(state, { parts }, context) {
      const [own] = parts
      if (state.status !== "working" || own === undefined) return yield* report(state, context.self)
      return yield* askResource(state, { participants: participantsOf(parts), parts }, own.work, context)
    },

    *Prepare(state, { participants, work }, context) {
      if (state.status === "working") return yield* askResource(state, { participants, parts: [] }, work, context)
      if (state.status === "prepared") return yield* sayYes(state, context)
      if (state.status === "aborted") yield* reply(Aborted({}))
      return state
    },

    // Until its yes is on disk, a participant may abort alone. It does so too if a crash made it forget the request.
    *Vote(state, { vote }, context) {
      const { asked, status } = state
      if (status !== "working") return yield* report(state, context.self)
      if (vote === "yes" && asked !== null) {
        yield* setTimer("InDoubt", timeout)
        return yield* sayYes(recording(state, "prepared"), context)
      }
      const aborted = yield* decide(state, "aborted", context.self)
      if (asked !== null && !isInitiator(aborted)) yield* send(asked.by, Aborted({}))
      return aborted
    },

    Commit: (state, _, { self }) => decide(state, "committed", self),
    Abort: (state, _, { self }) => decide(state, "aborted", self),
  },
})
