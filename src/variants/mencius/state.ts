/**
 * The state of a server, and who owns which slot. The paper calls a slot an instance, and its owner the coordinator.
 *
 * @module
 */
import { Schema, Struct } from "effect"
import { LogParts } from "../../protocols/mod.ts"
import { Ballot, Log, Message, NodeId, type Program, type Role, Slot, violated } from "../../role/mod.ts"
import { type betweenServers, Prepare, type Range, Revoke, RoundName, type Value, Vote } from "./messages.ts"

const Nodes = Schema.Array(NodeId.NodeId)

/** A promise to accept no lower ballot in the slots of one owner below `end`. */
const Promised = Schema.Struct({ ballot: Ballot.Ballot, end: Slot.Slot })
export type Promised = typeof Promised.Type

/** The proposals in a slot of this server, and the members that have accepted them. A restart forgets the proposals. */
const Suggestion = Schema.Struct({ proposals: Schema.Array(LogParts.Propose.schema), by: Nodes })

/** A revocation has finished the slots below `end`. */
export const Done = Message.make("Done", { end: Slot.Slot })

const Revocation = Schema.Struct({
  /** The request that waits for a quorum, if any. */
  phase: Schema.Union([Prepare.schema, Revoke.schema, Done.schema]),
  /** The members that have answered it. */
  by: Nodes,
  /** In phase 1: the highest vote that they have reported for each slot. */
  votes: Schema.Array(Vote),
  /** Whether further blocks should follow. */
  isSuspected: Schema.Boolean,
})
export type Revocation = typeof Revocation.Type

/** Reads that share a question, the members that have answered, and their highest horizon. */
const Round = Schema.Struct({ name: RoundName, askers: Schema.Array(LogParts.Asker), by: Nodes, horizon: Slot.Slot })
export type Round = typeof Round.Type

const common = ["log", "snapshot", "incoming", "parts", "chosen", "pending", "reads"] as const

/** The Schema of each field. `log` holds the accepted values, and `chosen` is the first slot that is not decided. */
export const fields = {
  ...Struct.pick(LogParts.commonFields, common),
  /** The members, in the order in which they take turns. */
  owners: Nodes,
  self: NodeId.NodeId,
  /** In the order of the owners. */
  promises: Schema.Array(Promised),
  /** For the slots from `chosen` on: whether the log is known to hold the chosen value. */
  learned: Log.schema(Schema.Boolean),
  /** The end of the slots that are known to be used. The server waits for all below it. */
  horizon: Slot.Slot,
  /** This server's undecided slots below its index, by turn. A skipped one is `null`. */
  turns: Log.schema(Schema.NullOr(Suggestion)),
  /** How many of them hold a suggestion. */
  inFlight: Schema.Natural,
  /** The revocations that this server leads, in the order of the owners. */
  revocations: Schema.Array(Schema.NullOr(Revocation)),
  rounds: Schema.Array(Round),
  /** The slot for which the timers run, or `null` while the server is idle. */
  awaited: Schema.NullOr(Slot.Slot),
  /** The number of the next probe. */
  beat: Schema.Natural,
  /** In the order of the owners: the first probe that left after the last repeated messages. */
  repeated: Schema.Array(Schema.Natural),
  /** The member from which this server catches up, and the first probe that left after the last request. */
  source: Schema.NullOr(Schema.Struct({ node: NodeId.NodeId, beat: Schema.Natural })),
}

export type State = Role.StateOf<typeof fields>

export type Options = LogParts.ReplicaOptions

export const events = [LogParts.Decided, LogParts.Snapshotted, LogParts.SnapshotRefused, LogParts.Served] as const

export type Action<Next = State> = Program<
  Next,
  Message.Of<typeof betweenServers> | LogParts.Answer,
  "Heartbeat" | "Suspicion" | "Reads",
  Message.Of<typeof events>
>

/** The name of the role, and of its disk. */
export const role = "Mencius"

const zero = Slot.Slot.make(0)

/** The state on an empty disk. */
export const initial = ({ members, self }: Role.Start): State => ({
  ...Struct.pick(LogParts.nothing, common),
  owners: members.toSorted(),
  self: self.node,
  promises: members.map(() => ({ ballot: Ballot.zero, end: zero })),
  learned: Log.empty(),
  horizon: zero,
  turns: Log.empty(),
  inFlight: 0,
  revocations: members.map(() => null),
  rounds: [],
  awaited: null,
  beat: 0,
  repeated: members.map(() => 0),
  source: null,
})

export const min = (one: Slot.Slot, other: Slot.Slot): Slot.Slot => one < other ? one : other

export const max = (one: Slot.Slot, other: Slot.Slot): Slot.Slot => one > other ? one : other

/** Of n members, member p owns the slots cn + p. We call c the turn. */
export const ownerOf = ({ owners }: State, slot: Slot.Slot): NodeId.NodeId =>
  owners[slot % owners.length] ?? violated("a cluster has no members")

export const turnOf = ({ owners }: State, slot: Slot.Slot): number => Math.floor(slot / owners.length)

/** The first slot of `owner` from `from` on. */
export const nextOf = ({ owners }: State, owner: NodeId.NodeId, from: Slot.Slot): Slot.Slot =>
  Slot.advance(from, (owners.indexOf(owner) - from % owners.length + owners.length) % owners.length)

/** The paper's index: the first slot that this server has neither suggested for nor skipped. */
export const indexOf = (state: State): Slot.Slot =>
  nextOf(state, state.self, Slot.advance(zero, Log.endIndex(state.turns) * state.owners.length))

export function* slotsIn({ owners }: State, { end, first }: Range): Generator<Slot.Slot> {
  for (let slot = first; slot < end; slot = Slot.advance(slot, owners.length)) yield slot
}

/** A member's item in a list that is in the order of the owners. */
export const itemOf = <A>({ owners }: State, list: ReadonlyArray<A>, member: NodeId.NodeId): A => {
  const item = list[owners.indexOf(member)]
  return item === undefined ? violated(`${member} is no member`) : item
}

export const promiseFor = (state: State, owner: NodeId.NodeId): Promised => itemOf(state, state.promises, owner)

/** Every slot begins as if all had promised this ballot to its owner. */
export const firstBallot = (node: NodeId.NodeId): Ballot.Ballot => ({ round: 1, node })

/** The entry of a slot without a vote. Once that slot is learned, it is a no-op. */
export const blank: LogParts.Entry = { ballot: Ballot.zero, commands: [] }

/** The entry of a slot that is not compacted. */
export const entryOf = ({ log }: State, slot: Slot.Slot): LogParts.Entry =>
  slot < Log.endIndex(log) ? LogParts.entryAt(log, slot) : blank

export const isNoOp = ({ commands }: Pick<Value, "commands">): boolean => commands.length === 0

export const isLearned = ({ chosen, learned }: State, slot: Slot.Slot): boolean =>
  slot < chosen || Log.get(learned, slot) === true

/** Sets an entry, and fills any gap before it. */
export const put = <A>(log: Log.Log<A>, index: number, value: A, filler: A): Log.Log<A> => {
  if (index < Log.endIndex(log)) return Log.set(log, index, value)
  while (Log.endIndex(log) < index) log = Log.append(log, filler)
  return Log.append(log, value)
}

/** Notes that the slots below `end` are used. */
export const withHorizon = (state: State, end: Slot.Slot): State =>
  end > state.horizon ? { ...state, horizon: end } : state

/**
 * The paper's β, in slots. A revocation takes two round trips, in which a server can use two windows of turns. The limit
 * keeps a step short.
 */
export const betaOf = ({ owners }: State, { window }: Options): number => Math.min(2 * window, 1024) * owners.length

/** How far beyond `chosen` a server suggests: over a revoked block, and then a window of turns. */
export const spanOf = (state: State, options: Options): number =>
  3 * betaOf(state, options) + options.window * state.owners.length

/** A server catches up before it takes part in slots from this one on. So no step fills a long gap in its log. */
export const reachOf = (state: State, options: Options): Slot.Slot =>
  Slot.advance(state.chosen, 2 * spanOf(state, options))
