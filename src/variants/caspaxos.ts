/**
 * CASPaxos ("CASPaxos: Replicated State Machines without logs", Rystsov 2018). Each key is a register of its own.
 *
 * @module
 */
import { Duration, Equal, Schema } from "effect"
import { RegisterProtocol } from "../protocols/mod.ts"
import {
  Address,
  Ballot,
  become,
  between,
  broadcast,
  cancelTimer,
  invariant,
  Message,
  type Program,
  type Quorum,
  reply,
  Role,
  send,
  setTimer,
} from "../role/mod.ts"

/** The state of a register. */
const Contents = Schema.Struct({
  value: Schema.Json,
  /** For each node, the round in which it made its last change. A retry finds here whether its change was adopted. */
  changedIn: Schema.Record(Schema.String, Schema.Natural),
})
type Contents = typeof Contents.Type

/** The state of a register, proposed under a ballot. */
const Proposal = Schema.Struct({ ballot: Ballot.Ballot, contents: Contents })
type Proposal = typeof Proposal.Type

/** What every acceptor holds at first: an empty register, under a ballot that no proposer uses. */
const empty: Proposal = { ballot: Ballot.zero, contents: { value: null, changedIn: {} } }

/** A proposer asks an acceptor to reject every ballot below this one. */
const Prepare = Message.make("Prepare", { ballot: Ballot.Ballot })

/** An acceptor confirms a `Prepare`, with the last proposal that it has accepted. */
export const Promise = Message.make("Promise", { ballot: Ballot.Ballot, accepted: Proposal })

/** A proposer asks an acceptor to accept the register's new state. */
const Accept = Message.make("Accept", { proposal: Proposal })

/** An acceptor confirms an `Accept`. */
const Accepted = Message.make("Accepted", { ballot: Ballot.Ballot })

/** An acceptor rejects a ballot, and reports the round of the higher one that it has seen. */
const Conflict = Message.make("Conflict", { ballot: Ballot.Ballot, round: Schema.Natural })

// ---------------------------------------------------------------------------------------------------------------------
// The acceptor of CASPaxos. It stores one state of the register, and no log.

/** The acceptor. It rejects every ballot below `promised`. */
const Acceptor = Role.make("Acceptor", {
  receives: [Prepare, Accept],
  sends: [Promise, Accepted, Conflict],
  state: { promised: Ballot.Ballot, accepted: Proposal },
  durable: ["promised", "accepted"],
  initial: () => ({ promised: Ballot.zero, accepted: empty }),
  on: {
    // Return a conflict, or persist the ballot as a promise and confirm with the accepted state.
    *Prepare(state, { ballot }) {
      // A proposer asks once per ballot, so this is a copy that the network has made.
      if (Ballot.equals(ballot, state.promised)) return state
      if (Ballot.isLessThan(ballot, state.promised)) {
        yield* reply(Conflict({ ballot, round: state.promised.round }))
        return state
      }
      yield* reply(Promise({ ballot, accepted: state.accepted }))
      return { ...state, promised: ballot }
    },

    // Return a conflict, or mark the state as accepted and confirm.
    *Accept(state, { proposal }) {
      const { ballot } = proposal
      if (Ballot.isLessThan(ballot, state.promised)) {
        yield* reply(Conflict({ ballot, round: state.promised.round }))
        return state
      }
      invariant(
        !Ballot.equals(ballot, state.accepted.ballot) || Equal.equals(proposal, state.accepted),
        () => `ballot ${Ballot.format(ballot)} proposes two different states`,
      )
      yield* reply(Accepted({ ballot }))
      return { promised: ballot, accepted: proposal }
    },
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// The change function of CASPaxos: some requests of one node, which take effect together and at most once.

/** A client's `Change`, and where to send the answer. */
const Request = Schema.Struct({
  client: Address.Address,
  request: Schema.Natural,
  operation: RegisterProtocol.Operation,
})
type Request = typeof Request.Type

/** Requests, and the attempts to get them accepted. */
const Batch = Schema.Struct({
  requests: Schema.Array(Request),
  /** How many ballots the proposer has tried for them. */
  attempts: Schema.Natural,
  /** For each round in which it applied them, the value that they found. */
  found: Schema.Record(Schema.String, Schema.Json),
})
type Batch = typeof Batch.Type

/** Requests that have not been tried yet. */
export const makeBatch = (requests: ReadonlyArray<Request>): Batch => ({ requests, attempts: 0, found: {} })

/** A batch that has been applied. */
interface Applied {
  readonly batch: Batch
  /** The value that its first request found. */
  readonly found: Schema.Json
  /** The state to propose. */
  readonly contents: Contents
}

/**
 * Applies the batch to the register's current state. An earlier attempt may be part of that state, even if it met a
 * conflict: another proposer may have adopted it. Then the state stays as it is.
 */
const applyBatch = (batch: Batch, current: Contents, { node, round }: Ballot.Ballot): Applied => {
  const last = current.changedIn[node]
  const earlier = last === undefined ? undefined : batch.found[last]
  if (earlier !== undefined) return { batch, found: earlier, contents: current }
  const found = current.value
  const value = batch.requests.reduce((value, { operation }) => RegisterProtocol.apply(operation, value), found)
  return {
    batch: { ...batch, found: { ...batch.found, [round]: found } },
    found,
    contents: { value, changedIn: { ...current.changedIn, [node]: round } },
  }
}

/** The answer to each request, if the first one found this value. */
export function* answersOf(batch: Batch, found: Schema.Json): Generator<[Address.Address, RegisterProtocol.Changed]> {
  let before = found
  for (const { client, operation, request } of batch.requests) {
    yield [client, RegisterProtocol.Changed({ request, before })]
    before = RegisterProtocol.apply(operation, before)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The proposer of CASPaxos. It reads the register from a quorum, changes it, and writes it to a quorum.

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

const proposerFields = {
  /** The round of its last ballot. It is durable, so no ballot is used twice. */
  round: Schema.Natural,
  /** The round of the highest conflict with that ballot; 0 if it has met none. */
  outbid: Schema.Natural,
  /** The requests that it is working on, and those that wait for the next batch. */
  batch: Batch,
  waiting: Schema.Array(Request),
  mode: Message.union([Idle, Preparing, Accepting]),
}
type State = Role.StateOf<typeof proposerFields>

const receives = [Change, Promise, Accepted, Conflict] as const

const isCurrent = (ballot: Ballot.Ballot, { round }: State): boolean => ballot.round === round

type Action = Program<State, typeof Prepare.Type, "Retry">

/** Generate a ballot above all known ones, and send it to the acceptors. */
function* prepare(state: State, { node }: Address.Address, { timeout }: RegisterProtocol.Timeouts): Action {
  const round = Math.max(state.round, state.outbid) + 1
  const batch = { ...state.batch, attempts: state.batch.attempts + 1 }
  yield* broadcast("Acceptor", Prepare({ ballot: { round, node } }))
  yield* setTimer("Retry", timeout)
  return yield* become({ ...state, round, outbid: 0, batch }, Preparing({ promises: {} }))
}

/** Begin with the requests that wait, if there are any. */
function* next(old: State, self: Address.Address, timeouts: RegisterProtocol.Timeouts): Action {
  const state = { ...old, batch: makeBatch(old.waiting), waiting: [] }
  if (old.waiting.length > 0) return yield* prepare(state, self, timeouts)
  yield* cancelTimer("Retry")
  return yield* become({ ...state, outbid: 0 }, Idle({}))
}

/**
 * A rejected `Prepare` is repeated at once: after a wait, a busy rival would be ahead again. After a rejected `Accept`,
 * the proposer lets its rival finish. The limit of that wait doubles with every attempt, up to the timeout.
 */
const pauseMs = ({ batch, mode }: State, { backoff, timeout }: RegisterProtocol.Timeouts): number =>
  mode._tag === "Preparing" ? 0 : Math.min(Duration.toMillis(backoff) * 2 ** batch.attempts, Duration.toMillis(timeout))

/** A proposer for these quorums. */
export const makeProposer = (
  quorums: Quorum.Quorums,
  timeouts: RegisterProtocol.Timeouts,
): Role.Role<State, Message.Of<typeof receives>> =>
  Role.make("Proposer", {
    receives,
    sends: [Prepare, Accept, Changed, Abandoned],
    timers: ["Retry"],
    state: proposerFields,
    durable: ["round"],
    initial: () => ({ round: 0, outbid: 0, batch: makeBatch([]), waiting: [], mode: Idle({}) }),
    on: {
      *Change(old, { operation, request }, { from, self }) {
        const state = { ...old, waiting: [...old.waiting, { client: from, request, operation }] }
        return state.mode._tag === "Idle" ? yield* next(state, self, timeouts) : state
      },
      Promise: Role.ignore,
      Accepted: Role.ignore,

      // Try again soon, with a ballot above the conflict. Until then, the other acceptors may still make a quorum.
      *Conflict(state, { ballot, round }) {
        if (!isCurrent(ballot, state)) return state
        yield* setTimer("Retry", between(0, pauseMs(state, timeouts)))
        return { ...state, outbid: Math.max(state.outbid, round) }
      },
    },
    onTimer: {
      *Retry(state, { self }) {
        if (state.batch.attempts < maxAttempts) return yield* prepare(state, self, timeouts)
        for (const { client, request } of state.batch.requests) yield* send(client, Abandoned({ request }))
        return yield* next(state, self, timeouts)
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
            const { batch, contents, found } = applyBatch(state.batch, current.contents, ballot)
            yield* broadcast("Acceptor", Accept({ proposal: { ballot, contents } }))
            yield* setTimer("Retry", timeouts.timeout)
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
            for (const [client, changed] of answersOf(state.batch, mode.found)) yield* send(client, changed)
            return yield* next(state, self, timeouts)
          },
        },
      },
    },
  })

/** CASPaxos (Rystsov 2018): registers without a log or a leader. An operation takes two round trips from any node. */
export const casPaxos: RegisterProtocol.RegisterProtocol = RegisterProtocol.make({
  name: "caspaxos",
  makeRoles: ({ patience, quorums }) => [Acceptor, makeProposer(quorums, patience)],
})
