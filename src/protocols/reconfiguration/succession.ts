/**
 * Runs the replica of a view until it decides a seal, and then starts the replica of the next view.
 *
 * A node enters a view in the same step, and so in the same sync, in which it gets the last slot before that view. So
 * every vote in a view comes from a node that holds all earlier slots on its disk.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { become, cancelTimer, emit, randomInt, send } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import * as Message from "../../role/Message.ts"
import { nested, type Outcome, release } from "../../role/nested.ts"
import { ignore, type Stimulus } from "../../role/Role.ts"
import type { Output, Situation } from "../../role/Step.ts"
import { tellOfSnapshot } from "../log/compacting.ts"
import { Decided, Leaderless, Snapshotted, VoteRegained } from "../log/events.ts"
import { Handover, Heartbeat, ProposalsUnresolved } from "../log/messages.ts"
import type { Replaceable } from "../log/restore.ts"
import { holdBack } from "./emptyDisk.ts"
import { announce, gossip } from "./gossip.ts"
import { Entered } from "./messages.ts"
import * as Outputs from "./outputs.ts"
import * as Seal from "./seal.ts"
import type { Setup } from "./Setup.ts"
import { type Action, Standby, type State } from "./state.ts"

/** A handler that spreads its state keeps the fields that it does not know. That saves a slow merge in every step. */
const hasOwnFields = (state: Replaceable): state is State => "current" in state

/** Gives a stimulus to the replica of the current view. */
export function* run(state: State, stimulus: Stimulus, situation: Situation, setup: Setup): Action {
  const stage = setup.stageOf(state)
  const { from, self } = situation
  const outcome = yield* nested(stage.engine.role, state, stimulus, { self, from, members: stage.members })
  const next = Seal.successorOf(stage.view, outcome.state, state.chosen)
  if (next !== undefined) return yield* leave(state, outcome, next, situation, setup)
  if (outcome.outputs.length > 0) yield* release(Outputs.translate(outcome, stage))
  return hasOwnFields(outcome.state) ? outcome.state : { ...state, ...outcome.state }
}

/** Gives the replica a message of its own view. A quorum counts every node that answers, so only members may. */
export const deliver = (state: State, message: Message.Any, situation: Situation, setup: Setup): Action =>
  state.mode._tag === "Standby" || !setup.stageOf(state).members.includes(situation.from.node)
    ? ignore(state)
    : run(state, { _tag: "Message", message }, situation, setup)

/**
 * Every view starts as if a leader had decided the seal in this ballot, and had then handed over to the candidate.
 * Where members lead in turns, the next round is the candidate's.
 */
const firstBallot = ({ candidate, members, number }: View.View): Ballot.Ballot => {
  const turn = members.findIndex(({ node }) => node === candidate)
  invariant(candidate !== null && turn !== -1, `the candidate of view ${number} is not one of its members`)
  return { round: 2 * members.length + turn - 1, node: candidate }
}

/** Drops the void slots. The seal gets the same ballot on every node, because elections compare the last entries. */
const sealed = (state: State, next: View.View): State => {
  const slot = next.start - 1
  const seal = { ballot: firstBallot(next), commands: Seal.commandsAt(state, slot) }
  return { ...state, chosen: next.start, log: Log.append(Log.truncateFrom(state.log, slot), seal), copy: null }
}

/** The replica has decided a seal. Proposals in void slots go into the next log. */
function* leave(
  old: State,
  outcome: Outcome<Replaceable>,
  next: View.View,
  situation: Situation,
  setup: Setup,
): Action {
  const stage = setup.stageOf(old)
  const state: State = { ...old, ...outcome.state }
  // A last heartbeat saves the followers the round trip of a fetch. The seal stays decided if this node crashes.
  const message = Heartbeat({ ballot: stage.engine.ballotOf(state, situation), chosen: next.start })
  const farewell = state.mode._tag !== "Leader" ? [] : stage.members
    .filter((node) => node !== situation.self.node)
    .map((node): Output => ({
      _tag: "Send",
      to: { ...situation.self, node },
      message,
      beforeSync: true,
      whenQuiet: false,
    }))
  const outputs = [...Outputs.before(next.start, outcome.outputs), ...farewell]
  yield* release(Outputs.translate({ state, outputs }, stage))
  const pending = Log.fromIterable([...Outputs.voided(next.start, outcome), ...state.pending])
  return yield* enter({ ...sealed(state, next), pending }, next, situation, setup)
}

/** Draws the number of a disk that is not the first of a founder. */
function* drawDisk({ nonces }: Setup): Action<number> {
  return 1 + (yield* randomInt(nonces))
}

/** The past protocols of a node that leaves its view. */
const pastOf = (state: State, setup: Setup): State["pastProtocols"] => {
  const [{ pastProtocols }, { name }] = [state, setup.stageOf(state).protocol]
  const isCommon = setup.common?.includes(name) ?? true
  return isCommon || pastProtocols.includes(name) ? pastProtocols : [...pastProtocols, name]
}

/**
 * Enters a later view. The log must reach the start of that view, and hold only decided slots. If some are of that view, the
 * node refuses leaders before `decidedBy`: they may hold other entries there. A member that goes on copying stays on standby, and
 * enters the view again when the copy ends.
 */
export function* enter(
  old: State,
  view: View.View,
  situation: Situation,
  setup: Setup,
  decidedBy: Ballot.Ballot = Ballot.zero,
): Action {
  const { chosen, log, parts, pending, snapshot } = old
  const { self } = situation
  const [left, { engine, members }] = [setup.stageOf(old), setup.stageOf({ current: view })]
  const isAgain = view.number === left.view.number && old.mode._tag === "Standby"
  invariant(view.number > left.view.number || isAgain, `view ${view.number} does not follow view ${left.view.number}`)
  invariant(chosen >= view.start, `view ${view.number} starts at slot ${view.start}, but slot ${chosen} is not decided`)
  invariant(Log.endIndex(log) === chosen, `the log does not end at slot ${chosen} as view ${view.number} is entered`)
  for (const timer of [...left.engine.role.timers, "Fetch"]) yield* cancelTimer(timer)
  // A founder that never got its vote cannot know that this is its first disk.
  const disk = old.whole || old.disk !== 0 ? old.disk : yield* drawDisk(setup)
  const whole = (View.find(view.members, self.node)?.disk ?? disk) === disk
  if (whole && !old.whole) yield* emit(VoteRegained({}))
  const ballot = firstBallot(view)
  const latest = Log.last(log)?.ballot ?? { round: snapshot.round ?? 0, node: ballot.node }
  const fresh = engine.enter(engine.role.initial({ self, members }), Ballot.max(ballot, Ballot.max(latest, decidedBy)))
  const kept = { chosen, log, snapshot, parts, pastProtocols: pastOf(old, setup) }
  let state: State = { ...old, ...fresh, ...kept, pending, whole, disk, current: view, early: [] }
  yield* announce(state, View.namesOf(View.nodesOf(left.view)).filter((node) => !View.lists(view, node)), situation)
  state = yield* begin(state, situation, setup)
  state = yield* deliver(state, Handover({ ballot, to: ballot.node }), { ...situation, from: self }, setup)
  for (const { from, message: { inView, message } } of old.early) {
    if (inView === state.current?.number) state = yield* deliver(state, message, { ...situation, from }, setup)
  }
  // A single member leads at once, and no message may come that would make it look at its proposals.
  return state.mode._tag === "Leader" ? yield* run(state, { _tag: "Drained" }, situation, setup) : state
}

/** Starts the replica of the current view if this node is a member, copies no more, and may vote on its disk. */
function* begin(state: State, situation: Situation, setup: Setup): Action {
  const { members, view } = setup.stageOf(state)
  const isMember = members.includes(situation.self.node)
  const isWaiting = isMember && state.copy !== null
  if (!isWaiting) {
    yield* emit(Entered({ view }))
    yield* gossip(state, view.candidate === situation.self.node, situation, setup)
  }
  const idle: State = { ...state, pending: Log.empty() }
  const standBy = !isMember || isWaiting ? become(idle, Standby({})) : holdBack(idle, situation, setup)
  if (standBy === undefined) return yield* startReplica(state, situation, setup)
  yield* emit(Leaderless({}))
  for (const { client, request } of state.pending) yield* send(client, ProposalsUnresolved({ requests: [request] }))
  return yield* standBy
}

/** Starts the replica of the current view. It may lead at once, and so add entries and decide them. */
export function* startReplica(state: State, situation: Situation, setup: Setup): Action {
  const stage = setup.stageOf(state)
  const { engine, members, view } = stage
  const { chosen, log } = state
  const start = { self: situation.self, members }
  const mode = state.mode._tag === "Standby" ? engine.role.initial(start).mode : state.mode
  // A replica that starts reports its whole log. Readers know that already, so it sees only the last decided entry.
  const short = { ...state, mode, log: Log.dropBefore(log, Math.max(chosen - 1, Log.firstIndex(log))) }
  const started = yield* nested(engine.role, short, { _tag: "Start" }, { ...situation, members })
  const isKnown = (event: Message.Any) =>
    Message.is(Snapshotted, event) || (Message.is(Decided, event) && event.slot < chosen)
  const outputs = started.outputs.filter((output) => output._tag !== "Emit" || !isKnown(output.event))
  const { log: after } = started.state
  const whole = after === short.log
    ? log
    : Log.appendAll(Log.truncateFrom(log, chosen), Log.slice(after, chosen, Log.endIndex(after)))
  const outcome = { state: { ...state, ...started.state, log: whole }, outputs }
  const next = Seal.successorOf(view, outcome.state, chosen)
  if (next !== undefined) return yield* leave(state, outcome, next, situation, setup)
  yield* release(Outputs.translate(outcome, stage))
  return outcome.state
}

/** Reports the decided slots from one on. */
export function* tell(state: State, from: number): Action<void> {
  for (let slot = Slot.Slot.make(from); slot < state.chosen; slot = Slot.advance(slot)) {
    yield* emit(Decided({ slot, commands: Seal.hide(Seal.commandsAt(state, slot)) }))
  }
}

/** The protocol of view 1 on a disk; `undefined` if the disk is empty. Programs without views did not record theirs. */
const protocolOn = (state: State, situation: Situation, setup: Setup): string | undefined => {
  if (state.firstProtocol !== "") return state.firstProtocol
  const [defaultProtocol] = setup.protocols
  return defaultProtocol.engineOf(setup).ballotOf(state, situation).round > 0 ? defaultProtocol.name : undefined
}

/** Starts or restarts the node, in the view that its disk records. */
export function* start(stored: State, situation: Situation, setup: Setup): Action {
  const { members, view } = setup.stageOf(stored)
  const isMember = members.includes(situation.self.node)
  const recorded = protocolOn(stored, situation, setup)
  const disk = recorded === undefined && (setup.rejoin || !isMember) ? yield* drawDisk(setup) : stored.disk
  // `chosen` is written lazily, so the rest of the disk may show more.
  const chosen = Math.max(stored.chosen, stored.snapshot.end, isMember ? view.start : Log.endIndex(stored.log))
  const firstProtocol = recorded ?? view.protocol
  if (view.number === 1 && firstProtocol !== view.protocol) {
    throw new Error(`the disk is in view 1 of ${firstProtocol}: start the node with that protocol`)
  }
  const state: State = { ...stored, disk, firstProtocol, chosen: Slot.Slot.make(chosen) }
  // A program without views may have gone on beyond a seal. A new node may have copied the seals of any views.
  const next = isMember ? Seal.successorOf(view, state, 0) : undefined
  const valid = next === undefined ? state : sealed(state, next)
  yield* tell(yield* tellOfSnapshot(valid), Log.firstIndex(valid.log))
  return yield* next === undefined ? begin(valid, situation, setup) : enter(valid, next, situation, setup)
}
