/**
 * The state of a replica of EPaxos.
 *
 * @module
 */
import { Schema } from "effect"
import type { GenericProtocol } from "../../protocols/mod.ts"
import { Ballot, Log, Message, NodeId, type Program, violated } from "../../role/mod.ts"
import * as Deps from "./Deps.ts"
import { Id } from "./Deps.ts"
import { type Between, type Event, nop, Proposal, Rival, Vote } from "./messages.ts"
import type { EPaxosRules } from "./rules.ts"

/** `promised` is the paper's `bal`. */
const Instance = Schema.Struct({ promised: Ballot.Ballot, ...Vote.fields })
export type Instance = typeof Instance.Type

export const blank: Instance = {
  promised: Ballot.zero,
  phase: "initial",
  accepted: Ballot.zero,
  value: nop,
  proposal: null,
}

const byNode = <S extends Schema.Top>(answer: S) => Schema.Record(Schema.String, answer)

export const PreAccepting = Message.make("PreAccepting", {
  id: Id,
  delegate: Schema.NullOr(NodeId.NodeId),
  answers: byNode(Deps.Deps),
})
export const Accepting = Message.make("Accepting", { id: Id, answers: byNode(Schema.Literal(true)) })
export const Recovering = Message.make("Recovering", { id: Id, answers: byNode(Vote) })
export const Validating = Message.make("Validating", {
  id: Id,
  proposal: Proposal,
  /** The replicas whose votes the recovery has counted, and how many of them agreed with the proposal: Q and |R|. */
  quorum: Schema.Array(Schema.String),
  supporters: Schema.Natural,
  answers: byNode(Schema.Array(Rival)),
})
export const Blocked = Message.make("Blocked", { id: Id, proposal: Proposal, rivals: Schema.Array(Id) })

/** This replica's work on an instance, in the ballot that it has promised. A higher promise or a commit ends it. */
const Attempt = Message.union([PreAccepting, Accepting, Recovering, Validating, Blocked])
export type Attempt = typeof Attempt.Type

/** Only `instances` is durable, and only it grows with history. The arrays are in ascending order of ids. */
export const fields = {
  instances: Log.schema(Schema.NullOr(Instance)),
  /** The instances that exist, as far as this replica has heard. */
  known: Deps.Deps,
  uncommitted: Schema.Array(Id),
  /** Committed instances, each with an uncommitted one that keeps it from running. */
  unexecuted: Schema.Array(Schema.Struct({ id: Id, awaits: Schema.NullOr(Id) })),
  attempts: Schema.Array(Attempt),
  /** The uncommitted instances that have not changed since the timer `Recover` was set. */
  stalled: Schema.Array(Id),
  /** Whether none of its attempts has been answered by a majority or a commit since that timer last fired. */
  isCutOff: Schema.Boolean,
  /** The uncommitted instances that a `Waiting` has named. */
  favoured: Schema.Array(Id),
  /** The peer that has been the first to answer, if the replica delegates. */
  nearest: Schema.NullOr(NodeId.NodeId),
}
const State = Schema.Struct(fields)
/** The state of a replica. */
export type State = typeof State.Type

export const initial = (): State => ({
  instances: Log.empty(),
  known: [],
  uncommitted: [],
  unexecuted: [],
  attempts: [],
  stalled: [],
  isCutOff: false,
  favoured: [],
  nearest: null,
})

/** The settings of a replica, and who takes part in a step. */
export interface Context extends Pick<GenericProtocol.RoleOptions, "size" | "conflicts" | "patience"> {
  readonly rules: EPaxosRules
  readonly majority: number
  /** In the same order at every replica. */
  readonly members: ReadonlyArray<NodeId.NodeId>
  readonly self: NodeId.NodeId
  readonly from: NodeId.NodeId
}

export const timers = ["Recover", "SlowPath", "Poll"] as const

/** The program of a handler. A variant may have a larger state, and messages of its own. */
export type Action<S = State, Own = never> = Program<S, Between | Own, "Recover" | "SlowPath" | "Poll", Event>

/** The paper's initial coordinator. */
export const ownerOf = (id: Id, { members, size }: Context): NodeId.NodeId =>
  members[id % size] ?? violated(`instance ${id} belongs to no member`)

export const instanceAt = (state: State, id: Id): Instance => Log.get(state.instances, id) ?? blank

/** The command that was submitted in an instance, if this replica has seen it. The instance may still end as a no-op. */
export const commandOf = ({ proposal, value }: Instance): GenericProtocol.Command | null =>
  proposal?.command ?? value.command

/** Each member's instances up to its first one that is not committed here. */
export const committedOf = ({ known, uncommitted }: State, { size }: Context): Deps.Deps =>
  Deps.before(known, uncommitted, size)

export const without = (ids: ReadonlyArray<Id>, id: Id): ReadonlyArray<Id> => {
  const at = ids.indexOf(id)
  return at < 0 ? ids : ids.toSpliced(at, 1)
}

export const insert = <A extends { readonly id: Id }>(sorted: ReadonlyArray<A>, item: A): ReadonlyArray<A> =>
  sorted.toSpliced(sorted.findLastIndex(({ id }) => id < item.id) + 1, 0, item)

/** Notes that these instances exist, and so do the earlier ones of their owners. */
export const hearOf = (state: State, ids: ReadonlyArray<Id>, { size }: Context): State => {
  if (ids.every((id) => Deps.has(state.known, id, size))) return state
  const known = Deps.of([...state.known, ...ids], size)
  const uncommitted = state.uncommitted.concat(Deps.difference(known, state.known, size)).sort(Deps.ascending)
  return { ...state, known, uncommitted }
}

export const update = (state: State, id: Id, change: Partial<Instance>, context: Context): State => {
  const instance = { ...instanceAt(state, id), ...change }
  const gap = Array.from({ length: id + 1 - Log.endIndex(state.instances) }, () => null)
  const instances = Log.set(Log.appendAll(state.instances, gap), id, instance)
  return hearOf({ ...state, instances, stalled: without(state.stalled, id) }, [id, ...instance.value.deps], context)
}

/** The attempt to which an answer in this ballot belongs, if it still goes on. */
export const attemptAt = (state: State, id: Id, ballot: Ballot.Ballot): Attempt | undefined =>
  Ballot.equals(ballot, instanceAt(state, id).promised) ? state.attempts.find((one) => one.id === id) : undefined

export const endAttempt = (state: State, id: Id): State => ({
  ...state,
  attempts: state.attempts.filter((one) => one.id !== id),
})

export const setAttempt = (state: State, attempt: Attempt): State => ({
  ...state,
  attempts: insert(endAttempt(state, attempt.id).attempts, attempt),
})
