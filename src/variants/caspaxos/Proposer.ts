/**
 * The proposer of CASPaxos. It reads the register from a quorum, changes it, and writes it to a quorum.
 *
 * @module
 */
import { Duration, Schema } from "effect"
import { RegisterProtocol } from "../../protocols/mod.ts"
import {
  type Address,
  Ballot,
  become,
  between,
  broadcast,
  cancelTimer,
  Message,
  type Program,
  type Quorum,
  Role,
  send,
  setTimer,
} from "../../role/mod.ts"
import * as Batch from "./Batch.ts"
import { Accept, Accepted, Conflict, Prepare, Promise, Proposal } from "./messages.ts"

const { Abandoned, Change, Changed } = RegisterProtocol

/** After this many ballots, a proposer gives up a batch. So requests do not pile up while no quorum answers. */
export const maxAttempts = 20

/** The proposer has no request. */
const Idle = Message.make("Idle", {})
/** The acceptors that have promised, each with the last proposal that it had accepted. */
const Preparing = Message.make("Preparing", { promises: Schema.Record(Schema.String, Proposal) })
/** The acceptors that have accepted the new state, and the value that the batch found. */
const Accepting = Message.make("Accepting", {
  confirmed: Schema.Record(Schema.String, Schema.Literal(true)),
  found: Schema.Json,
})

const state = {
  /** The round of its last ballot. It is durable, so no ballot is used twice. */
  round: Schema.Natural,
  /** The round of the highest conflict with that ballot; 0 if it has met none. */
  outbid: Schema.Natural,
  /** The requests that it is working on, and those that wait for the next batch. */
  batch: Batch.Batch,
  waiting: Schema.Array(Batch.Request),
  mode: Message.union([Idle, Preparing, Accepting]),
}
type State = Role.StateOf<typeof state>

const receives = [Change, Promise, Accepted, Conflict] as const

const isCurrent = (ballot: Ballot.Ballot, { round }: State): boolean => ballot.round === round

/** A proposer for these quorums. */
export const makeProposer = (
  quorums: Quorum.Quorums,
  { backoff, timeout }: RegisterProtocol.Patience,
): Role.Role<State, Message.Of<typeof receives>> => {
  /** Generate a ballot above all known ones, and send it to the acceptors. */
  function* prepare(state: State, { node }: Address.Address): Program<State, typeof Prepare.Type, "Retry"> {
    const round = Math.max(state.round, state.outbid) + 1
    const batch = { ...state.batch, attempts: state.batch.attempts + 1 }
    yield* broadcast("Acceptor", Prepare({ ballot: { round, node } }))
    yield* setTimer("Retry", timeout)
    return yield* become({ ...state, round, outbid: 0, batch }, Preparing({ promises: {} }))
  }

  /** Begin with the requests that wait, if there are any. */
  function* next(old: State, self: Address.Address): Program<State, typeof Prepare.Type, "Retry"> {
    const state = { ...old, batch: Batch.make(old.waiting), waiting: [] }
    if (old.waiting.length > 0) return yield* prepare(state, self)
    yield* cancelTimer("Retry")
    return yield* become({ ...state, outbid: 0 }, Idle({}))
  }

  /**
   * A rejected `Prepare` is repeated at once: after a wait, a busy rival would be ahead again. After a rejected `Accept`,
   * the proposer lets its rival finish. The limit of that wait doubles with every attempt, up to the timeout.
   */
  const pauseMs = ({ batch, mode }: State): number =>
    mode._tag === "Preparing"
      ? 0
      : Math.min(Duration.toMillis(backoff) * 2 ** batch.attempts, Duration.toMillis(timeout))

  return Role.make("Proposer", {
    receives,
    sends: [Prepare, Accept, Changed, Abandoned],
    timers: ["Retry"],
    state,
    durable: ["round"],
    initial: () => ({ round: 0, outbid: 0, batch: Batch.make([]), waiting: [], mode: Idle({}) }),
    on: {
      *Change(old, { operation, request }, { from, self }) {
        const state = { ...old, waiting: [...old.waiting, { client: from, request, operation }] }
        return state.mode._tag === "Idle" ? yield* next(state, self) : state
      },
      Promise: Role.ignore,
      Accepted: Role.ignore,

      // Try again soon, with a ballot above the conflict. Until then, the other acceptors may still make a quorum.
      *Conflict(state, { ballot, round }) {
        if (!isCurrent(ballot, state)) return state
        yield* setTimer("Retry", between(0, pauseMs(state)))
        return { ...state, outbid: Math.max(state.outbid, round) }
      },
    },
    onTimer: {
      *Retry(state, { self }) {
        if (state.batch.attempts < maxAttempts) return yield* prepare(state, self)
        for (const { client, request } of state.batch.requests) yield* send(client, Abandoned({ request }))
        return yield* next(state, self)
      },
    },
    modes: {
      Idle: { on: { Conflict: Role.ignore } },
      Preparing: {
        on: {
          // With a quorum, take the state with the highest ballot, change it, and send it to the acceptors. A read does
          // so too: the state that it found may be at one acceptor only, and be lost later.
          *Promise(state, { accepted, ballot }, { from }) {
            if (!isCurrent(ballot, state)) return state
            const promises = { ...state.mode.promises, [from.node]: accepted }
            if (Object.keys(promises).length < quorums.phase1) return { ...state, mode: Preparing({ promises }) }
            const current = Object.values(promises).reduce((a, b) => Ballot.isLessThan(a.ballot, b.ballot) ? b : a)
            const { batch, contents, found } = Batch.apply(state.batch, current.contents, ballot)
            yield* broadcast("Acceptor", Accept({ proposal: { ballot, contents } }))
            yield* setTimer("Retry", timeout)
            return yield* become({ ...state, batch }, Accepting({ confirmed: {}, found }))
          },
        },
      },
      Accepting: {
        on: {
          // With a quorum, the change has taken effect: answer the clients.
          *Accepted(state, { ballot }, { from, self }) {
            if (!isCurrent(ballot, state)) return state
            const mode = Accepting({ ...state.mode, confirmed: { ...state.mode.confirmed, [from.node]: true } })
            if (Object.keys(mode.confirmed).length < quorums.phase2) return { ...state, mode }
            for (const [client, changed] of Batch.answers(state.batch, mode.found)) yield* send(client, changed)
            return yield* next(state, self)
          },
        },
      },
    },
  })
}
