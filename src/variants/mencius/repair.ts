/**
 * What the paper leaves to TCP and to recovery: lost messages, and servers that lag.
 *
 * A server whose log stands still probes the others. Time cannot tell a lost message from a slow one, but order can: if a
 * member answers a probe and not the message before it, that message is sent again.
 *
 * @module
 */
import { LogParts } from "../../protocols/mod.ts"
import { Ballot, broadcastToPeers, emit, Log, reply, send, setTimer, Slot, type StepContext } from "../../role/mod.ts"
import { Learn, Missing, Parts, Probe, Probed, type Range, Slots, Suggest, type Value } from "./messages.ts"
import { pack, type Packed } from "./runs.ts"
import * as S from "./state.ts"
import type { Action, Options, State } from "./state.ts"
import { decide, learn, passed, withoutDecided } from "./turns.ts"

/** Asks the others how far they are. */
export function* probe(state: State, { heartbeatMs, nonces }: Options): Action {
  yield* setTimer("Heartbeat", heartbeatMs)
  yield* broadcastToPeers(S.role, Probe({ beat: state.beat, horizon: state.horizon }))
  return { ...state, beat: Math.min(state.beat + 1, nonces - 1) }
}

/** A probe also makes a server skip, in case it has missed a suggestion. */
export function* answerProbe(state: State, { beat, horizon }: Probe): Action {
  yield* reply(Probed({ beat, horizon, chosen: state.chosen }))
  return S.withHorizon(state, horizon)
}

/** Makes up for the messages lost to and from a member, and catches up from it if it is ahead. */
export function* repair(state: State, probed: Probed, context: StepContext, options: Options): Action {
  const { node } = context.from
  if (probed.beat >= S.itemOf(state, state.repeated, node)) {
    yield* repeat(state, probed, context)
    yield* askForGaps(state, probed, context, options)
    state = { ...state, repeated: state.repeated.with(state.owners.indexOf(node), state.beat) }
  }
  const next = S.withHorizon(state, probed.chosen)
  const { chosen, incoming, source } = next
  if (probed.chosen <= chosen) return next
  // Another source may have another snapshot, so a transfer that has begun gets more time.
  const patience = (incoming === null ? 1 : 4) * options.electionTimeout.minMs / options.heartbeatMs
  const due = source === null ? 0 : source.beat + (source.node === node ? 0 : patience)
  return probed.beat >= Math.min(due, options.nonces - 1) ? yield* fetch(next, context) : next
}

/** Repeats the requests that the sender has not answered. */
function* repeat(state: State, { chosen, horizon }: Probed, { from }: StepContext): Action<void> {
  const first = S.nextOf(state, state.self, S.max(chosen, state.chosen))
  for (const slot of S.slotsIn(state, { first, end: S.min(horizon, S.indexOf(state)) })) {
    const { commands } = S.entryOf(state, slot)
    const isUnanswered = Log.get(state.turns, S.turnOf(state, slot))?.by.includes(from.node) === false
    if (isUnanswered && commands.length > 0 && !S.isLearned(state, slot)) yield* reply(Suggest({ slot, commands }))
  }
  for (const { by, phase } of state.revocations.filter((revocation) => revocation !== null)) {
    if (phase._tag !== "Done" && !by.includes(from.node)) yield* reply(phase)
  }
}

/** The stretches of a range that are not learned. */
function* gapsIn(state: State, range: Range): Generator<Range> {
  let first: Slot.Slot | undefined
  for (const slot of S.slotsIn(state, range)) {
    if (!S.isLearned(state, slot)) first ??= slot
    else if (first !== undefined) {
      yield { first, end: slot }
      first = undefined
    }
  }
  if (first !== undefined) yield { first, end: range.end }
}

/**
 * Asks for all gaps at once, or each would stop the log until the next probe. A member is asked for its own slots. Since an
 * owner may be down, the members also take turns at being asked for everybody's.
 */
function* askForGaps(state: State, probed: Probed, { from }: StepContext, options: Options): Action<void> {
  const { chosen, owners } = state
  const end = S.min(probed.horizon, S.reachOf(state, options))
  for (const owner of owners[probed.beat % owners.length] === from.node ? owners : [from.node]) {
    const first = S.nextOf(state, owner, S.max(chosen, probed.chosen))
    for (const gap of gapsIn(state, { first, end })) yield* reply(Missing(gap))
  }
}

/** Tells the values that this server has learned in a gap. */
export function* fill(state: State, { end, first }: Missing, options: Options): Action {
  let next: Slot.Slot | undefined = first
  while (next !== undefined) {
    const { cut, runs }: Packed<Value> = pack(state, learnedOf(state, S.slotsIn(state, { first: next, end })), options)
    if (runs.length > 0) yield* reply(Learn({ values: runs }))
    next = cut
  }
  return state
}

/** Asks the sender for the next slots, or the next parts of its snapshot. */
function* fetch(state: State, { from }: StepContext): Action {
  yield* reply(LogParts.CatchUp({ first: state.chosen, received: LogParts.receivedParts(state) }))
  return { ...state, source: { node: from.node, beat: state.beat } }
}

function* between(first: Slot.Slot, end: number): Generator<Slot.Slot> {
  for (let slot = first; slot < end; slot = Slot.advance(slot)) yield slot
}

/** The values of those slots that are learned, and not compacted. */
function* learnedOf(state: State, slots: Iterable<Slot.Slot>): Generator<Value> {
  for (const slot of slots) {
    const isKnown = slot >= Log.firstIndex(state.log) && S.isLearned(state, slot)
    if (isKnown) yield { slot, commands: S.entryOf(state, slot).commands }
  }
}

/** Answers a server that lags. */
export function* serve(state: State, request: LogParts.CatchUp, context: StepContext, options: Options): Action {
  const { first } = request
  const { chosen, log } = state
  if (first < Log.firstIndex(log)) {
    // One message carries them all, and a part has at most 2^16 characters.
    const maxParts = Math.min(options.maxParts, Math.max(1, Math.floor(options.maxMessageLength / 2 ** 16)))
    yield* reply(Parts(yield* LogParts.serveParts(state, request, context, { ...options, maxParts })))
    return state
  }
  const end = Slot.advance(first, S.spanOf(state, options))
  const slots = between(first, Math.min(end, Log.endIndex(state.learned)))
  const { cut = end, runs } = pack(state, learnedOf(state, slots), options)
  yield* reply(Slots({ values: runs, chosen }))
  yield* emit(LogParts.Served({ node: context.from.node, first, received: null, isLast: cut >= chosen }))
  return state
}

/** Learns the slots, and asks for more if the source has more. */
export function* takeSlots(state: State, { chosen, values }: Slots, context: StepContext, options: Options): Action {
  const next = S.withHorizon(yield* decide(yield* learn(state, values, options)), chosen)
  if (next.source?.node !== context.from.node) return next
  if (next.chosen >= chosen) return { ...next, source: null, incoming: null }
  return next.chosen > state.chosen ? yield* fetch(next, context) : next
}

/** Stores parts of a snapshot, installs it once it is complete, and asks for what follows. */
export function* takeParts(state: State, parts: Parts, context: StepContext, options: Options): Action {
  const { image, index } = parts
  const { chosen, incoming, source } = state
  if (source === null || image.end <= chosen) return state
  // An earlier source may only have been slow. Its parts count, but only the present source can replace a snapshot.
  const mayBegin = incoming === null || source.node === context.from.node
  const isNew = mayBegin && index === 0 && !LogParts.expectsSnapshot(state, image)
  const ready = isNew ? LogParts.beginSnapshot(state, image, Ballot.zero) : state
  const taken = yield* LogParts.takeParts(ready, parts, Ballot.zero)
  if (taken === ready || taken.incoming === null) return taken
  yield* setTimer("Suspicion", options.electionTimeout)
  return yield* fetch(LogParts.completeSnapshot(taken) === null ? taken : yield* install(taken, image), context)
}

/** A snapshot does not say whether this server's suggestions have won their slots. So rule 4 must leave them alone. */
function* install(state: State, image: LogParts.Image.Image): Action {
  const installed = yield* LogParts.installSnapshot(state, image)
  for (const { client, requests } of passed(installed).flatMap(LogParts.askersOf)) {
    yield* send(client, LogParts.ProposalsUnresolved({ requests: requests.map(({ request }) => request) }))
  }
  return withoutDecided(installed)
}
