/**
 * Rule 3: a server revokes the slots of a suspected owner, with both phases of Paxos for a whole block of them.
 *
 * @module
 */
import { LogParts } from "../../protocols/mod.ts"
import { Ballot, broadcastToPeers, type NodeId, reply, setTimer, Slot } from "../../role/mod.ts"
import { Ack, Learn, Prepare, type Range, Reject, Revoke, Revoked, type Vote } from "./messages.ts"
import { pack, unpack } from "./runs.ts"
import * as S from "./state.ts"
import type { Action, Options, Revocation, State } from "./state.ts"
import { learn, skipTo, withVote } from "./turns.ts"

const revocationOf = (state: State, owner: NodeId.NodeId): Revocation | null =>
  S.itemOf(state, state.revocations, owner)

const withRevocation = (state: State, owner: NodeId.NodeId, revocation: Revocation | null): State => ({
  ...state,
  revocations: state.revocations.with(state.owners.indexOf(owner), revocation),
})

// ---------------------------------------------------------------------------------------------------------------------
// The acceptor.

/** Makes a promise, and gives up a revocation in a lower ballot. An owner that is alive skips the rest of the block. */
export function* promise(state: State, { ballot, end, owner }: Omit<Reject, "_tag">, options: Options): Action {
  const old = S.promiseFor(state, owner)
  const isHigher = Ballot.isGreaterThan(ballot, old.ballot)
  if (!isHigher && end <= old.end || end > S.reachOf(state, options)) return state
  const promised = { ballot: Ballot.max(ballot, old.ballot), end: S.max(end, old.end) }
  const promises = state.promises.with(state.owners.indexOf(owner), promised)
  const next = { ...isHigher ? withRevocation(state, owner, null) : state, promises }
  return owner === state.self ? yield* skipTo(next, end) : next
}

/** The state of a server that takes part in this ballot, or `null`. Of two servers, one may have to catch up first. */
function* join(state: State, { ballot, end, first }: Prepare | Revoke, options: Options): Action<State | null> {
  const owner = S.ownerOf(state, first)
  const promised = S.promiseFor(state, owner)
  if (Ballot.isLessThan(ballot, promised.ballot)) {
    yield* reply(Reject({ owner, ...promised }))
    return null
  }
  if (first < state.chosen || end > S.reachOf(state, options)) return null
  // A new revoker gets time to finish.
  if (first === state.chosen && !Ballot.equals(ballot, promised.ballot)) {
    yield* setTimer("Suspicion", options.electionTimeout)
  }
  return yield* promise(state, { owner, ballot, end }, options)
}

const ackOf = (state: State, { ballot, end, first }: Prepare, options: Options): Ack => {
  const entries = S.slotsIn(state, { first, end }).map((slot) => ({ slot, ...S.entryOf(state, slot) }))
  const { cut = end, runs } = pack(state, entries.filter((vote) => vote.ballot.round > 0), options)
  return Ack({ ballot, first, end: cut, votes: runs })
}

/** Phase 1b. */
export function* acknowledge(state: State, prepare: Prepare, options: Options): Action {
  const joined = yield* join(state, prepare, options)
  if (joined === null) return state
  const isOver = Ballot.equals(S.entryOf(joined, prepare.first).ballot, prepare.ballot)
  if (!isOver) yield* reply(ackOf(joined, prepare, options))
  return joined
}

/** The state with these values accepted, or `null` if another value is chosen. The ballot is then outdated. */
const withAccepted = (state: State, { ballot, values: runs }: Revoke): State | null => {
  const values = unpack(state, runs)
  const learned = values.filter(({ slot }) => S.isLearned(state, slot))
  if (learned.some((value) => S.isNoOp(S.entryOf(state, value.slot)) !== S.isNoOp(value))) return null
  return values.reduce((next, value) => withVote(next, { ...value, ballot }), state)
}

/** Phase 2b. */
export function* accept(state: State, revoke: Revoke, options: Options): Action {
  const joined = yield* join(state, revoke, options)
  const accepted = joined && withAccepted(joined, revoke)
  if (accepted !== null) yield* reply(Revoked({ ballot: revoke.ballot, first: revoke.first }))
  return accepted ?? joined ?? state
}

// ---------------------------------------------------------------------------------------------------------------------
// The revoker.

/** Where the next block ends. Optimization 3: that of a suspect reaches 2β slots ahead. */
const endOfBlock = (state: State, isSuspected: boolean, options: Options): Slot.Slot => {
  const beta = S.betaOf(state, options)
  return Slot.advance(S.min(state.horizon, Slot.advance(state.chosen, beta)), isSuspected ? 2 * beta : 0)
}

/** Phase 1a, from the first slot of `owner` that is not learned. It finishes the blocks that others have begun. */
function* prepare(state: State, owner: NodeId.NodeId, isSuspected: boolean, options: Options): Action {
  const promised = S.promiseFor(state, owner)
  const end = S.min(S.max(promised.end, endOfBlock(state, isSuspected, options)), S.reachOf(state, options))
  const undecided: Range = { first: S.nextOf(state, owner, state.chosen), end }
  const first = S.slotsIn(state, undecided).find((slot) => !S.isLearned(state, slot))
  const idle = { phase: S.Done({ end }), by: [], votes: [], isSuspected }
  if (first === undefined) return withRevocation(state, owner, isSuspected ? idle : null)
  const ballot = Ballot.above(Ballot.max(promised.ballot, S.firstBallot(owner)), state.self)
  const phase = Prepare({ ballot, first, end })
  yield* broadcastToPeers(S.role, phase)
  const next = withRevocation(yield* promise(state, { owner, ballot, end }, options), owner, { ...idle, phase })
  return yield* countAck(next, ackOf(next, phase, options), state.self, options)
}

/** The vote with the highest ballot for each slot. */
const highest = (votes: ReadonlyArray<Vote>): ReadonlyMap<Slot.Slot, Vote> =>
  new Map(votes.toSorted((a, b) => a.slot - b.slot || Ballot.compare(a.ballot, b.ballot)).map((v) => [v.slot, v]))

/** Phase 2a: once a quorum has promised, the revoker proposes the highest vote of each slot, or else a no-op. */
export function* countAck(state: State, ack: Ack, member: NodeId.NodeId, options: Options): Action {
  const { ballot, first } = ack
  const owner = S.ownerOf(state, first)
  const revocation = revocationOf(state, owner)
  const phase = revocation?.phase
  if (!revocation || phase?._tag !== "Prepare" || !Ballot.equals(phase.ballot, ballot) || first < state.chosen) {
    return state
  }
  const by = LogParts.include(state.owners, revocation.by, member)
  const end = S.min(phase.end, ack.end)
  const votes = highest([...revocation.votes, ...unpack(state, ack.votes)])
  if (by.length < options.quorums.phase1) {
    return withRevocation(state, owner, { ...revocation, phase: { ...phase, end }, by, votes: [...votes.values()] })
  }
  const all = S.slotsIn(state, { first, end }).map((slot) => ({
    slot,
    commands: (votes.get(slot) ?? S.blank).commands,
  }))
  const { cut = end, runs } = pack(state, all, options)
  const revoke = Revoke({ ballot, first, end: cut, values: runs })
  const accepted = withAccepted(state, revoke)
  if (accepted === null) return withRevocation(state, owner, null)
  yield* broadcastToPeers(S.role, revoke)
  const next = withRevocation(accepted, owner, { ...revocation, phase: revoke, by: [], votes: [] })
  return yield* countRevoked(next, Revoked({ ballot, first }), state.self, options)
}

/** Once a quorum has accepted the values, the revoker tells all. */
export function* countRevoked(
  state: State,
  { ballot, first }: Revoked,
  member: NodeId.NodeId,
  options: Options,
): Action {
  const owner = S.ownerOf(state, first)
  const revocation = revocationOf(state, owner)
  const phase = revocation?.phase
  if (!revocation || phase?._tag !== "Revoke" || !Ballot.equals(phase.ballot, ballot)) return state
  const by = LogParts.include(state.owners, revocation.by, member)
  if (by.length < options.quorums.phase2) return withRevocation(state, owner, { ...revocation, by })
  const { end, values } = phase
  yield* broadcastToPeers(S.role, Learn({ values }))
  return yield* learn(withRevocation(state, owner, { ...revocation, phase: S.Done({ end }), by: [] }), values, options)
}

/** Whether a revocation needs another ballot. */
const isDue = (state: State, owner: NodeId.NodeId, { isSuspected, phase }: Revocation, options: Options): boolean => {
  const { chosen, horizon } = state
  // Acceptors ignore a block whose first slot is decided. Their promises may still hold up a later slot.
  if (phase._tag !== "Done") return phase.first < chosen && chosen < horizon && S.ownerOf(state, chosen) === owner
  const wasCutShort = phase.end < S.promiseFor(state, owner).end
  return wasCutShort || isSuspected && phase.end + S.betaOf(state, options) < endOfBlock(state, true, options)
}

/** Begins the next block when fewer than β slots are left, and forgets the revocations that nobody needs. */
export function* continueRevocations(state: State, options: Options): Action {
  for (const owner of state.owners) {
    const revocation = revocationOf(state, owner)
    if (revocation === null) continue
    const { isSuspected, phase } = revocation
    if (phase._tag !== "Done" && phase.end <= state.chosen) state = withRevocation(state, owner, null)
    else if (isDue(state, owner, revocation, options)) state = yield* prepare(state, owner, isSuspected, options)
    else if (phase._tag === "Done" && !isSuspected) state = withRevocation(state, owner, null)
  }
  return state
}

// ---------------------------------------------------------------------------------------------------------------------
// Suspicion. It may be wrong at any time.

function* suspect(state: State, owner: NodeId.NodeId, options: Options): Action {
  const revocation = revocationOf(state, owner)
  const isUnderWay = revocation !== null && revocation.phase._tag !== "Done"
  return isUnderWay ? state : yield* prepare(state, owner, owner !== state.self, options)
}

/** The log has stood still for an election timeout. The server revokes the owners that hold up the next turn. */
export function* onElectionTimeout(state: State, options: Options): Action {
  const { chosen, horizon, owners } = state
  for (const owner of owners) {
    const slot = S.nextOf(state, owner, chosen)
    // Its own slot is stuck if a revoker has failed halfway.
    const mayRevoke = owner !== state.self || slot === chosen
    if (slot < horizon && !S.isLearned(state, slot) && mayRevoke) state = yield* suspect(state, owner, options)
  }
  return state
}

/** A failure detector alerts all members at about the same time. Only the first that is not suspected revokes. */
export function* onSuspect(state: State, { nodes }: LogParts.Suspect, options: Options): Action {
  if (state.owners.find((owner) => !nodes.includes(owner)) !== state.self) return state
  for (const owner of state.owners) if (nodes.includes(owner)) state = yield* suspect(state, owner, options)
  return state
}

/** The owner has just used this slot. If it has kept up with the revocation, it is back, and no further block follows. */
export const withoutSuspicion = (state: State, slot: Slot.Slot): State => {
  const owner = S.ownerOf(state, slot)
  const revocation = revocationOf(state, owner)
  if (revocation === null) return state
  const isBack = slot + state.owners.length >= revocation.phase.end
  return isBack ? withRevocation(state, owner, { ...revocation, isSuspected: false }) : state
}
