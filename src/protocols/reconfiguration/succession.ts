/**
 * Runs the replica of a view until it decides a seal, and then starts the replica of the next view.
 *
 * A node enters a view in the same step, and so in the same sync, in which it gets the last slot before that view. So
 * every vote in a view comes from a node that holds all earlier slots on its disk.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { become, cancelTimer, emit, randomInt, reply, send, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import { ignore, type Stimulus } from "../../role/Role.ts"
import { nested, type Outcome, release } from "../../role/runStep.ts"
import type { Output, StepContext } from "../../role/Step.ts"
import { type Replaceable, votesAtOnce } from "../log/Engine.ts"
import { Decided, Leaderless, Snapshotted, VoteLost, VoteRegained } from "../log/events.ts"
import { answers } from "../log/handlers.ts"
import {
  Compact,
  Handover,
  Heartbeat,
  ProposalsDecided,
  ProposalsUnresolved,
  Propose,
  ReadAt,
  ReadIndex,
  Resign,
  Withdraw,
} from "../log/messages.ts"
import { reportSnapshot } from "../log/snapshots.ts"
import type { Asker, LogState } from "../log/state.ts"
import { restarted } from "../log/transfer.ts"
import { takesNoneBack } from "./claims.ts"
import { announce, gossip, sendTo } from "./gossip.ts"
import * as Seal from "./seal.ts"
import type { Setup, Stage } from "./Setup.ts"
import { type Action, Entered, Greeting, type InView, Sidelined, Standby, type State } from "./state.ts"

/** A handler that spreads its state keeps the fields that it does not know. That saves a slow merge in every step. */
const hasOwnFields = (state: Replaceable): state is State => "current" in state

/** Gives a stimulus to the replica of the current view. */
export function* run(state: State, stimulus: Stimulus, context: StepContext, setup: Setup): Action {
  const stage = setup.stageOf(state)
  const { from, self } = context
  const outcome = yield* nested(stage.engine.role, state, stimulus, { self, from, members: stage.members })
  const next = Seal.successorOf(stage.view, outcome.state, state.chosen)
  if (next !== undefined) return yield* leave(state, outcome, next, context, setup)
  if (outcome.outputs.length > 0) yield* release(translateOutputs(outcome, stage))
  return hasOwnFields(outcome.state) ? outcome.state : { ...state, ...outcome.state }
}

/** Gives the replica a message of its own view. A quorum counts every node that answers, so only members may. */
export const deliver = (state: State, message: Message.Any, context: StepContext, setup: Setup): Action =>
  state.mode._tag === "Standby" || !setup.stageOf(state).members.includes(context.from.node)
    ? ignore(state)
    : run(state, { _tag: "Message", message }, context, setup)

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
  context: StepContext,
  setup: Setup,
): Action {
  const stage = setup.stageOf(old)
  const state: State = { ...old, ...outcome.state }
  // A last heartbeat saves the followers the round trip of a fetch. The seal stays decided if this node crashes.
  const message = Heartbeat({ ballot: stage.engine.ballotOf(state, context), chosen: next.start })
  const lastHeartbeats = state.mode._tag !== "Leader" ? [] : stage.members
    .filter((node) => node !== context.self.node)
    .map((node): Output => ({
      _tag: "Send",
      to: { ...context.self, node },
      message,
      beforeSync: true,
      whenQuiet: false,
    }))
  const outputs = [...outputsBefore(next.start, outcome.outputs), ...lastHeartbeats]
  yield* release(translateOutputs({ state, outputs }, stage))
  const pending = Log.fromIterable([...voidedProposals(next.start, outcome), ...state.pending])
  return yield* enter({ ...sealed(state, next), pending }, next, context, setup)
}

/** Draws the number of a disk that is not the first of a founder. */
function* drawDisk({ nonces }: Setup): Action<number> {
  return 1 + (yield* randomInt(nonces))
}

/** The past protocols of a node that leaves its view. */
const pastOf = (state: State, setup: Setup): State["pastProtocols"] => {
  const { pastProtocols } = state
  const { name } = setup.stageOf(state).protocol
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
  context: StepContext,
  setup: Setup,
  decidedBy: Ballot.Ballot = Ballot.zero,
): Action {
  const { chosen, log, parts, pending, snapshot } = old
  const { self } = context
  const left = setup.stageOf(old)
  const { engine, members } = setup.stageOf({ current: view })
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
  yield* announce(state, View.namesOf(View.nodesOf(left.view)).filter((node) => !View.lists(view, node)), context)
  state = yield* begin(state, context, setup)
  state = yield* deliver(state, Handover({ ballot, to: ballot.node }), { ...context, from: self }, setup)
  for (const { from, message: { inView, message } } of old.early) {
    if (inView === state.current?.number) state = yield* deliver(state, message, { ...context, from }, setup)
  }
  // A single member leads at once, and no message may come that would make it look at its proposals.
  return state.mode._tag === "Leader" ? yield* run(state, { _tag: "Drained" }, context, setup) : state
}

/** Starts the replica of the current view if this node is a member, copies no more, and may vote on its disk. */
function* begin(state: State, context: StepContext, setup: Setup): Action {
  const { members, view } = setup.stageOf(state)
  const isMember = members.includes(context.self.node)
  const isWaiting = isMember && state.copy !== null
  if (!isWaiting) {
    yield* emit(Entered({ view }))
    yield* gossip(state, view.candidate === context.self.node, context, setup)
  }
  const idle: State = { ...state, pending: Log.empty() }
  const standBy = !isMember || isWaiting ? become(idle, Standby({})) : holdBack(idle, context, setup)
  if (standBy === undefined) return yield* startReplica(state, context, setup)
  yield* emit(Leaderless({}))
  for (const { client, request } of state.pending) yield* send(client, ProposalsUnresolved({ requests: [request] }))
  return yield* standBy
}

/** Starts the replica of the current view. It may lead at once, and so add entries and decide them. */
export function* startReplica(state: State, context: StepContext, setup: Setup): Action {
  const stage = setup.stageOf(state)
  const { engine, members, view } = stage
  const { chosen, log } = state
  const start = { self: context.self, members }
  const mode = state.mode._tag === "Standby" ? engine.role.initial(start).mode : state.mode
  // A replica that starts reports its whole log. Readers know that already, so it sees only the last decided entry.
  const short = { ...state, mode, log: Log.dropBefore(log, Math.max(chosen - 1, Log.firstIndex(log))) }
  const started = yield* nested(engine.role, short, { _tag: "Start" }, { ...context, members })
  const isKnown = (event: Message.Any) =>
    Message.is(Snapshotted, event) || (Message.is(Decided, event) && event.slot < chosen)
  const outputs = started.outputs.filter((output) => output._tag !== "Emit" || !isKnown(output.event))
  const { log: after } = started.state
  const whole = after === short.log
    ? log
    : Log.appendAll(Log.truncateFrom(log, chosen), Log.slice(after, chosen, Log.endIndex(after)))
  const outcome = { state: { ...state, ...started.state, log: whole }, outputs }
  const next = Seal.successorOf(view, outcome.state, chosen)
  if (next !== undefined) return yield* leave(state, outcome, next, context, setup)
  yield* release(translateOutputs(outcome, stage))
  return outcome.state
}

/** Reports the decided slots from one on. */
export function* reportDecided(state: State, from: number): Action<void> {
  for (let slot = Slot.Slot.make(from); slot < state.chosen; slot = Slot.advance(slot)) {
    yield* emit(Decided({ slot, commands: Seal.hide(Seal.commandsAt(state, slot)) }))
  }
}

/** The protocol of view 1 on a disk; `undefined` if the disk is empty. Programs without views did not record theirs. */
const protocolOn = (state: State, context: StepContext, setup: Setup): string | undefined => {
  if (state.firstProtocol !== "") return state.firstProtocol
  const [defaultProtocol] = setup.protocols
  return defaultProtocol.engineOf(setup).ballotOf(state, context).round > 0 ? defaultProtocol.name : undefined
}

/** Starts or restarts the node, in the view that its disk records. */
export function* start(stored: State, context: StepContext, setup: Setup): Action {
  const { members, view } = setup.stageOf(stored)
  const isMember = members.includes(context.self.node)
  const recorded = protocolOn(stored, context, setup)
  const disk = recorded === undefined && (setup.rejoin || !isMember) ? yield* drawDisk(setup) : stored.disk
  // `chosen` is written lazily, so the rest of the disk may show more.
  const chosen = Math.max(stored.chosen, stored.snapshot.end, isMember ? view.start : Log.endIndex(stored.log))
  const firstProtocol = recorded ?? view.protocol
  if (view.number === 1 && firstProtocol !== view.protocol) {
    throw new Error(`the disk is in view 1 of ${firstProtocol}: start the node with that protocol`)
  }
  const state: State = { ...restarted(stored), disk, firstProtocol, chosen: Slot.Slot.make(chosen) }
  // A program without views may have gone on beyond a seal. A new node may have copied the seals of any views.
  const next = isMember ? Seal.successorOf(view, state, 0) : undefined
  const valid = next === undefined ? state : sealed(state, next)
  yield* reportDecided(yield* reportSnapshot(valid), Log.firstIndex(valid.log))
  return yield* next === undefined ? begin(valid, context, setup) : enter(valid, next, context, setup)
}

// ---------------------------------------------------------------------------------------------------------------------
// Translates the outputs of a view's replica into those of the node.

const ofClients = new Set<string>([Propose, Withdraw, ReadIndex, Compact, Resign, ...answers].map(({ tag }) => tag))

/** Whether a message comes from a client or goes to one. Clients know no views, so any view may take it. */
export const isOfClient = ({ _tag }: Message.Any): boolean => ofClients.has(_tag)

const stamp = (message: Message.Any, { omitsViewNumber, view }: Stage): Message.Any | InView =>
  omitsViewNumber || isOfClient(message)
    ? message
    : { _tag: message._tag, inView: view.number, protocol: view.protocol, message }

/** Readers do not see seals, so the commands behind one in the same slot move up. */
const renumber = (answer: ProposalsDecided, state: LogState): ProposalsDecided => {
  const { requests, slot } = answer
  const commands = Seal.commandsAt(state, slot)
  if (!commands.some(Seal.is)) return answer
  return ProposalsDecided({
    slot,
    requests: requests.map(({ index, request }) => ({ request, index: Seal.hide(commands.slice(0, index)).length })),
  })
}

/** Stamps messages with their view, sends broadcasts to its members, and hides seals. */
const translateOutputs = ({ outputs, state }: Outcome<LogState>, stage: Stage): ReadonlyArray<Output> =>
  outputs.map((output) => {
    switch (output._tag) {
      case "Send": {
        const sent = output.message
        const message = Message.is(ProposalsDecided, sent) ? renumber(sent, state) : stamp(sent, stage)
        return message === sent ? output : { ...output, message }
      }
      case "Broadcast":
        return { ...output, message: stamp(output.message, stage), among: stage.members }
      case "Emit": {
        const { event } = output
        if (!Message.is(Decided, event) || !event.commands.some(Seal.is)) return output
        return { _tag: "Emit", event: Decided({ slot: event.slot, commands: Seal.hide(event.commands) }) }
      }
      default:
        return output
    }
  })

/**
 * The outputs that still hold if the step has decided a seal, and the next view starts at `end`: decisions below it,
 * and their answers. No read index does, because the next view may have decided more already.
 */
export const outputsBefore = (end: Slot.Slot, outputs: ReadonlyArray<Output>): ReadonlyArray<Output> =>
  outputs.filter((output) => {
    if (output._tag === "Emit") return !Message.is(Decided, output.event) || output.event.slot < end
    if (output._tag !== "Send") return false
    const { message } = output
    return Message.is(ProposalsDecided, message)
      ? message.slot < end
      : isOfClient(message) && !Message.is(ReadAt, message)
  })

/** The proposals that a leader has put into the void slots from `end` on, in order. */
const voidedProposals = (end: Slot.Slot, { outputs, state }: Outcome<LogState>): ReadonlyArray<Propose> => {
  const proposalsOf = (slot: number, { client, requests }: Asker): ReadonlyArray<Propose> =>
    slot < end ? [] : requests.map(({ index, request }) => {
      const command = Seal.commandsAt(state, slot)[index]
      invariant(command !== undefined, () => `slot ${slot} lacks the command of request ${request}`)
      return Propose({ client, request, command })
    })
  const decided = outputs.flatMap((output) =>
    output._tag === "Send" && Message.is(ProposalsDecided, output.message)
      ? proposalsOf(output.message.slot, { client: output.to, requests: output.message.requests })
      : []
  )
  const { inFlight = Log.empty() } = state.mode
  const undecided = Array.from(inFlight).flatMap(({ askers }, offset) =>
    askers.flatMap((asker) => proposalsOf(Log.firstIndex(inFlight) + offset, asker))
  )
  return [...decided, ...undecided]
}

// ---------------------------------------------------------------------------------------------------------------------
// Holds back a replica that would vote on an empty disk, if its protocol has no rules of its own for that.
//
// A founder waits until it has met all others. A deployed node records the disk of each peer that it meets, and from then
// on refuses a peer that claims to be new. A member that has lost its disk waits for the next view, in which nobody has voted.

/** Whether the protocol of the view gives a member its vote back after a lost disk. */
const recovers = (state: State, { self }: StepContext, setup: Setup): boolean => {
  const { members, options, protocol } = setup.stageOf(state)
  if (takesNoneBack(protocol, members.length)) return false
  return !votesAtOnce(protocol.engineOf({ ...options, founds: false, rejoin: true }), members, self.node)
}

/** The action that holds a member back; `undefined` if its replica may start. */
const holdBack = (state: State, context: StepContext, setup: Setup): Action | undefined => {
  const { engine, members, view } = setup.stageOf(state)
  const { node } = context.self
  const isEmpty = view.number === 1 && !state.hasRejoined && engine.ballotOf(state, context).round === 0
  const isLost = view.number === 1 ? isEmpty && (setup.rejoin || state.disk !== 0) : !state.whole
  if (isLost) return recovers(state, context, setup) ? undefined : sideline(state)
  const others = members.filter((member) => member !== node)
  const waits = isEmpty && setup.founds && others.length > 0 && votesAtOnce(engine, members, node)
  return waits ? awaitFounders(state, others, context, setup) : undefined
}

function* sideline(state: State): Action {
  yield* emit(Sidelined({}))
  return yield* become({ ...state, whole: false }, Standby({}))
}

function* awaitFounders(state: State, unmet: ReadonlyArray<NodeId>, context: StepContext, setup: Setup): Action {
  yield* emit(VoteLost({}))
  return yield* greetFounders(yield* become({ ...state, whole: false }, Standby({ unmet })), context, setup)
}

const isStandby = (mode: State["mode"]): mode is Standby => mode._tag === "Standby"

/** The founders that this node still waits for. */
export const unmetBy = ({ mode }: State): ReadonlyArray<NodeId> => isStandby(mode) && mode.unmet || []

/** Greets them, and does so again after a heartbeat. */
export function* greetFounders(state: State, context: StepContext, setup: Setup): Action {
  yield* setTimer("Gossip", setup.heartbeatMs)
  for (const node of unmetBy(state)) yield* sendTo(node, Greeting({ isAnswer: false }), context)
  return state
}

/** Meets a founder. After the last one, it calls `start`, unless the node has heard of a later view. */
export function* meetFounder(
  state: State,
  { isAnswer }: Greeting,
  context: StepContext,
  start: (state: State) => Action,
): Action {
  const { node } = context.from
  if (state.current !== null) return yield* announce(state, [node], context)
  if (!isAnswer) yield* reply(Greeting({ isAnswer: true }))
  if (!unmetBy(state).includes(node) || state.copy !== null) return state
  const unmet = unmetBy(state).filter((other) => other !== node)
  if (unmet.length > 0) return { ...state, mode: Standby({ unmet }) }
  yield* emit(VoteRegained({}))
  return yield* start({ ...state, whole: true, hasRejoined: true })
}
