/**
 * Linearizable reads at any server, without a slot. The paper has none.
 *
 * A quorum has accepted each decided command. So a server asks a quorum for their horizons, and answers once it has decided
 * the slots below the highest.
 *
 * @module
 */
import { LogParts } from "../../protocols/mod.ts"
import { Address, broadcastToPeers, Log, reply, send, setTimer, type StepContext } from "../../role/mod.ts"
import { AskHorizon, Horizon } from "./messages.ts"
import * as S from "./state.ts"
import type { Action, Options, Round, State } from "./state.ts"

const isConfirmed = ({ by }: Round, { quorums }: Options): boolean => by.length >= quorums.phase1

/** A read waits for the next round. A node repeats its reads, which makes up for lost questions. */
export function* read(state: State, asked: LogParts.ReadIndex, options: Options): Action {
  if (Log.length(state.reads) < options.maxPending) return { ...state, reads: Log.append(state.reads, asked) }
  yield* send(asked.client, LogParts.ReadRefused({ request: asked.request }))
  return state
}

/** Asks for the last round. While the window is full, no new round can follow, so a timer repeats the question. */
export function* ask(state: State, options: Options): Action {
  const last = state.rounds.at(-1)
  if (last === undefined || isConfirmed(last, options)) return state
  yield* broadcastToPeers(S.role, AskHorizon({ name: last.name }))
  if (state.rounds.length >= options.window) yield* setTimer("Reads", options.heartbeatMs)
  return state
}

export function* onAskHorizon(state: State, { name }: AskHorizon): Action {
  yield* reply(Horizon({ name, horizon: state.horizon }))
  return state
}

/** An answer counts for its round and for all earlier ones. */
export function* count(state: State, { horizon, name }: Horizon, { from }: StepContext, options: Options): Action {
  const last = state.rounds.findIndex((round) =>
    round.name.request === name.request && Address.equals(round.name.client, name.client)
  )
  if (last < 0) return state
  const rounds = state.rounds.map((round, index) =>
    index > last || isConfirmed(round, options)
      ? round
      : { ...round, by: LogParts.include(state.owners, round.by, from.node), horizon: S.max(round.horizon, horizon) }
  )
  return { ...S.withHorizon(state, horizon), rounds }
}

/** Answers the rounds that are ready, and opens one for the reads that wait. */
export function* serve(state: State, options: Options): Action {
  const { chosen, horizon, reads, self } = state
  let { rounds } = state
  while (rounds[0] !== undefined && isConfirmed(rounds[0], options) && rounds[0].horizon <= chosen) {
    for (const { client, requests } of rounds[0].askers) {
      yield* send(client, LogParts.ReadAt({ slot: chosen, requests: requests.map(({ request }) => request) }))
    }
    rounds = rounds.slice(1)
  }
  const last = Log.last(reads)
  if (last === undefined || rounds.length >= options.window) {
    return rounds === state.rounds ? state : { ...state, rounds }
  }
  const name = { client: last.client, request: last.request }
  const round = { name, askers: LogParts.askersOf([...reads]), by: [self], horizon }
  return yield* serve(yield* ask({ ...state, reads: Log.empty(), rounds: [...rounds, round] }, options), options)
}
