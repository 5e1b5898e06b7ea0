/**
 * Mencius while nobody is suspected: servers suggest, skip, accept and learn (rules 1, 2 and 4).
 *
 * Each slot is an instance of simple consensus: only its owner may propose commands, and it does so at most once. So two
 * values of one slot are the same unless exactly one is a no-op.
 *
 * @module
 */
import { LogParts } from "../../protocols/mod.ts"
import { broadcastToPeers, emit, Log, type NodeId, reply, send, Slot } from "../../role/mod.ts"
import { Accept, Chosen, Learn, Reject, Skip, Suggest, type Value, type Vote } from "./messages.ts"
import { unpack } from "./runs.ts"
import * as S from "./state.ts"
import type { Action, Options, State } from "./state.ts"

/** A proposal waits for this server's next slot. */
export function* propose(state: State, proposal: LogParts.Propose, { maxPending }: Options): Action {
  if (Log.length(state.pending) < maxPending) return { ...state, pending: Log.append(state.pending, proposal) }
  yield* send(proposal.client, LogParts.ProposalRefused({ request: proposal.request, reason: "Overloaded" }))
  return state
}

/** Writes a vote to the log. */
export const withVote = (state: State, { ballot, commands, slot }: Vote): State => {
  const voted = { ...state, log: S.put(state.log, slot, { ballot, commands }, S.blank) }
  return commands.length === 0 ? voted : S.withHorizon(voted, Slot.advance(slot))
}

/** Whether this server has a proposal, and room for it. */
export const canSuggest = (state: State, options: Options): boolean =>
  !Log.isEmpty(state.pending) && state.inFlight < options.window &&
  S.indexOf(state) < state.chosen + S.spanOf(state, options)

/** Rule 1: a server suggests waiting proposals for the slot at its index, and moves the index to its next slot. */
export function* suggest(state: State, options: Options): Action {
  const { pending, proposals } = LogParts.nextBatch(state, options)
  const value = { slot: S.indexOf(state), commands: proposals.map(({ command }) => command) }
  yield* broadcastToPeers(S.role, Suggest(value))
  const turns = Log.append(state.turns, { proposals, by: [] })
  const voted = withVote(state, { ...value, ballot: S.firstBallot(state.self) })
  return yield* count({ ...voted, pending, turns, inFlight: state.inFlight + 1 }, value.slot, state.self, options)
}

/** Rule 2: a server skips its unused slots below `end`. The skip is a vote on its disk, so a restart cannot undo it. */
export function* skipTo(state: State, end: Slot.Slot): Action {
  const first = S.indexOf(state)
  if (first >= end) return state
  let last = first
  for (last of S.slotsIn(state, { first, end })) {
    const vote = { slot: last, ballot: S.firstBallot(state.self), commands: [] }
    state = withLearned({ ...withVote(state, vote), turns: Log.append(state.turns, null) }, vote)
  }
  yield* broadcastToPeers(S.role, Skip({ first, end: Slot.advance(last) }))
  return state
}

/** A server accepts a suggestion unless the slot is revoked. */
export function* accept(before: State, { commands, slot }: Suggest, options: Options): Action {
  const state = S.withHorizon(before, Slot.advance(slot))
  if (slot < Log.firstIndex(state.log) || slot >= S.reachOf(state, options)) return state
  const owner = S.ownerOf(state, slot)
  const promise = S.promiseFor(state, owner)
  const isNew = S.isNoOp(S.entryOf(state, slot))
  const isLost = isNew && S.isLearned(state, slot)
  if (slot < promise.end) yield* reply(Reject({ owner, ...promise }))
  if (isLost) yield* reply(Learn({ values: [{ value: { slot, commands: [] }, turns: 1 }] }))
  if (slot < promise.end || isLost) return state
  yield* reply(Accept({ slot }))
  return isNew ? withVote(state, { slot, ballot: S.firstBallot(owner), commands }) : state
}

/** The owner counts the members that have accepted its suggestion, and tells all when they are a quorum. */
export function* count(state: State, slot: Slot.Slot, member: NodeId.NodeId, { quorums }: Options): Action {
  const turn = S.turnOf(state, slot)
  const suggestion = Log.get(state.turns, turn)
  // A revoker's no-op may have replaced the commands. That revocation then settles the slot.
  if (!suggestion || S.isLearned(state, slot) || S.isNoOp(S.entryOf(state, slot))) return state
  const by = LogParts.include(state.owners, suggestion.by, member)
  if (by.length < quorums.phase2) return { ...state, turns: Log.set(state.turns, turn, { ...suggestion, by }) }
  yield* broadcastToPeers(S.role, Chosen({ slot }))
  return yield* learnSuggestion(state, { slot })
}

/** Notes a chosen value. A vote for it keeps its ballot, which later revokers must see. */
const withLearned = (state: State, value: Value): State => {
  const { commands, slot } = value
  if (S.isLearned(state, slot)) return state
  const next = { ...state, learned: S.put(state.learned, slot, true, false) }
  const entry = S.entryOf(state, slot)
  if (S.isNoOp(entry) === S.isNoOp(value)) return { ...next, log: S.put(state.log, slot, entry, S.blank) }
  return withVote(next, { slot, ballot: S.firstBallot(S.ownerOf(state, slot)), commands })
}

/** Learns that a suggestion is chosen. A server that has missed the commands catches up later. */
export function* learnSuggestion(state: State, { slot }: Pick<Chosen, "slot">): Action {
  if (S.isLearned(state, slot)) return state
  const { commands } = S.entryOf(state, slot)
  return commands.length === 0 ? S.withHorizon(state, Slot.advance(slot)) : withLearned(state, { slot, commands })
}

/** A skip is learned at once, without a quorum. */
export function* learnSkip(state: State, { end, first }: Skip, options: Options): Action {
  return S.slotsIn(state, { first, end: S.min(end, S.reachOf(state, options)) })
    .reduce((next, slot) => withLearned(next, { slot, commands: [] }), state)
}

/** Learns values. If some are in this server's own slots, its index moves beyond them. */
export function* learn(state: State, values: Learn["values"], options: Options): Action {
  const near = unpack(state, values).filter(({ slot }) => slot < S.reachOf(state, options))
  const own = near.findLast(({ slot }) => S.ownerOf(state, slot) === state.self)
  return near.reduce(withLearned, own === undefined ? state : yield* skipTo(state, Slot.advance(own.slot)))
}

/** Decides the learned slots that follow the decided ones. Rule 4: proposals that lost to a no-op are suggested again. */
export function* decide(state: State): Action {
  const lost: Array<ReadonlyArray<LogParts.Propose>> = []
  let slot = state.chosen
  for (; S.isLearned(state, slot); slot = Slot.advance(slot)) {
    const { commands } = S.entryOf(state, slot)
    yield* emit(LogParts.Decided({ slot, commands }))
    const suggestion = S.ownerOf(state, slot) === state.self && Log.get(state.turns, S.turnOf(state, slot))
    if (!suggestion) continue
    if (commands.length === 0) lost.push(suggestion.proposals)
    else yield* answer(suggestion.proposals, slot)
  }
  if (slot === state.chosen) return state
  const pending = lost.length === 0 ? state.pending : Log.fromIterable([...lost.flat(), ...state.pending])
  return withoutDecided({ ...state, chosen: slot, pending })
}

function* answer(proposals: ReadonlyArray<LogParts.Propose>, slot: Slot.Slot): Action<void> {
  for (const { client, requests } of LogParts.askersOf(proposals)) {
    yield* send(client, LogParts.ProposalsDecided({ slot, requests }))
  }
}

const firstOpenTurn = (state: State): number => S.turnOf(state, S.nextOf(state, state.self, state.chosen))

/** The proposals of each suggestion that `chosen` has just passed. */
export const passed = (state: State): ReadonlyArray<ReadonlyArray<LogParts.Propose>> =>
  Log.slice(state.turns, 0, firstOpenTurn(state)).flatMap((turn) => turn === null ? [] : [turn.proposals])

/** Forgets what was kept for the slots below `chosen`. */
export const withoutDecided = (state: State): State => ({
  ...S.withHorizon(state, state.chosen),
  learned: Log.dropBefore(state.learned, state.chosen),
  turns: Log.dropBefore(state.turns, firstOpenTurn(state)),
  inFlight: state.inFlight - passed(state).length,
})

/** After a restart, the log shows which slots this server has used. A no-op in the first ballot is chosen. */
export const recover = (stored: State): State => {
  let state = withoutDecided(stored)
  const end = Slot.Slot.make(Log.endIndex(state.log))
  for (let slot = state.chosen; slot < end; slot = Slot.advance(slot)) {
    const { ballot, commands } = S.entryOf(state, slot)
    const isSuggested = commands.length > 0
    if (isSuggested) state = S.withHorizon(state, Slot.advance(slot))
    else if (ballot.round === 1) state = withLearned(state, { slot, commands })
    if (S.ownerOf(state, slot) !== state.self || ballot.round === 0) continue
    const turn = isSuggested ? { proposals: [], by: [state.self] } : null
    const turns = Log.append(state.turns, turn)
    state = { ...state, turns, inFlight: state.inFlight + Number(isSuggested) }
  }
  return state
}
