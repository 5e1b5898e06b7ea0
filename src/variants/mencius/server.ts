/**
 * A server of Mencius ("Mencius: Building Efficient Replicated State Machines for WANs", Mao, Junqueira and Marzullo 2008).
 *
 * @module
 */
import { LogParts, LogProtocol } from "../../protocols/mod.ts"
import { broadcastToPeers, cancelTimer, Role, setTimer, Slot } from "../../role/mod.ts"
import { betweenServers, Idle } from "./messages.ts"
import * as Reads from "./reads.ts"
import * as Repair from "./repair.ts"
import * as Revocation from "./revocation.ts"
import * as S from "./state.ts"
import type { Action, Options, State } from "./state.ts"
import * as Turns from "./turns.ts"

/** Applies the rules to all that has arrived. A server skips only the slots for which it has no proposals. */
function* applyRules(state: State, options: Options): Action {
  let before: State | undefined
  while (state !== before) {
    before = state
    while (Turns.canSuggest(state, options)) state = yield* Turns.suggest(state, options)
    state = yield* Turns.skipTo(state, S.min(state.horizon, S.reachOf(state, options)))
    state = yield* Turns.decide(state)
  }
  return yield* restartTimers(
    yield* Reads.serve(yield* Revocation.continueRevocations(state, options), options),
    options,
  )
}

/** Restarts the timers whenever the server begins to wait for another slot. So they fire only if its log stands still. */
function* restartTimers(state: State, { electionTimeout, heartbeatMs }: Options): Action {
  const awaited = state.chosen < state.horizon ? state.chosen : null
  if (awaited === state.awaited) return state
  yield* setTimer("Heartbeat", heartbeatMs)
  yield* awaited === null ? cancelTimer("Suspicion") : setTimer("Suspicion", electionTimeout)
  return { ...state, awaited }
}

/** A server that waits probes the others. An idle one tells them now and then where the log ends. */
function* onHeartbeatTimeout(state: State, options: Options): Action {
  if (state.awaited !== null) return yield* Repair.probe(state, options)
  yield* setTimer("Heartbeat", options.electionTimeout.minMs)
  if (state.chosen > 0) yield* broadcastToPeers(S.role, Idle({ chosen: state.chosen }))
  return state
}

const { Compact, Propose, ReadIndex, Suspect, Withdraw } = LogParts

/** The role of a server: owner, acceptor, learner and revoker. */
export const makeServer = (options: Options): Role.Role<State> =>
  Role.make(S.role, {
    receives: [Propose, Withdraw, ReadIndex, Compact, Suspect, ...betweenServers],
    sends: [...betweenServers, ...LogParts.answers],
    emits: S.events,
    timers: ["Heartbeat", "Suspicion", "Reads"],
    state: S.fields,
    durable: ["log", "promises", "snapshot", "incoming", "parts"],
    lazy: ["chosen"],
    unchecked: true,
    initial: S.initial,
    *onStart(state) {
      yield* setTimer("Heartbeat", options.heartbeatMs)
      return yield* applyRules(Turns.recover(yield* LogParts.reportLog(state)), options)
    },
    on: {
      Propose: (state, proposal) => Turns.propose(state, proposal, options),
      Withdraw: LogParts.withdraw,
      Suggest: (state, suggest) => Turns.accept(Revocation.withoutSuspicion(state, suggest.slot), suggest, options),
      Accept: (state, { slot }, { from }) => Turns.count(state, slot, from.node, options),
      Chosen: Turns.learnSuggestion,
      Skip: (state, skip) =>
        Turns.learnSkip(Revocation.withoutSuspicion(state, Slot.advance(skip.end, -1)), skip, options),
      Learn: (state, { values }) => Turns.learn(state, values, options),

      Suspect: (state, suspect) => Revocation.onSuspect(state, suspect, options),
      Prepare: (state, prepare) => Revocation.acknowledge(state, prepare, options),
      Ack: (state, ack, { from }) => Revocation.countAck(state, ack, from.node, options),
      Revoke: (state, revoke) => Revocation.accept(state, revoke, options),
      Revoked: (state, revoked, { from }) => Revocation.countRevoked(state, revoked, from.node, options),
      Reject: (state, reject) => Revocation.promise(state, reject, options),

      Probe: Repair.answerProbe,
      Probed: (state, probed, context) => Repair.repair(state, probed, context, options),
      Missing: (state, missing) => Repair.fill(state, missing, options),
      Idle: (state, { chosen }) => Role.ignore(S.withHorizon(state, chosen)),
      CatchUp: (state, request, context) => Repair.serve(state, request, context, options),
      Slots: (state, slots, context) => Repair.takeSlots(state, slots, context, options),
      Parts: (state, parts, context) => Repair.takeParts(state, parts, context, options),
      Compact: (state, compact, context) => LogParts.compact(state, compact, context, options),

      ReadIndex: (state, read) => Reads.read(state, read, options),
      AskHorizon: Reads.onAskHorizon,
      Horizon: (state, horizon, context) => Reads.count(state, horizon, context, options),
    },
    onTimer: {
      Heartbeat: (state) => onHeartbeatTimeout(state, options),
      Reads: (state) => Reads.ask(state, options),
      *Suspicion(state) {
        if (state.awaited !== null) yield* setTimer("Suspicion", options.electionTimeout)
        return yield* Revocation.onElectionTimeout(state, options)
      },
    },
    onDrained: (state) => applyRules(state, options),
  })

/** Mencius (Mao, Junqueira and Marzullo 2008): a log without a leader, whose members own its slots in turn. */
export const mencius: LogProtocol.LogProtocol = LogProtocol.make({
  name: "mencius",
  proposers: "all",
  makeReplica: makeServer,
})
