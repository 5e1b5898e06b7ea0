/**
 * Raft with one thing wrong: the explorer or a campaign has to find every one.
 */
import { Log, Slot } from "../../../src/model/mod.ts"
import { LogProtocol, PreVote, ReadAt } from "../../../src/protocols/log/mod.ts"
import { extentOf } from "../../../src/protocols/log/ordered/mod.ts"
import { typed } from "../../../src/protocols/raft/layer.ts"
import { makeReplica, raft, type RaftState } from "../../../src/protocols/raft/mod.ts"
import { broadcastToPeers, Role, send } from "../../../src/role/mod.ts"
import { reads, snapshots, stage, takeover, type World } from "../../../src/testing/builtin/worlds/raft.ts"
import { ofProtocol } from "../../../src/testing/campaign/mod.ts"
import { Model, Property } from "../../../src/testing/explore/mod.ts"
import { isHeartbeat } from "../../../src/testing/worlds/log.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { campaigning } from "../../catalogue/campaigning.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { handoversInACircle, onLog } from "../../catalogue/witnesses/logs.ts"
import { meddling } from "../log/meddle.ts"
import { ballot } from "../log/Replicas.ts"
import * as worlds from "./worlds.ts"

const meddle = meddling(makeReplica)

/** Forgets its vote whenever it steps down or finds a leader, although the term goes on. */
const forgetful = meddle(function* (handle, state, stimulus, context) {
  const next = yield* handle(state, stimulus, context) ?? Role.ignore(state)
  const becomesFollower = next.mode._tag === "Follower" && next.mode !== state.mode
  return becomesFollower && next.term === state.term ? { ...next, votedFor: null } : next
})

/** Votes for a candidate whose log lacks entries. */
const generous = meddle((handle, state, stimulus, context) => {
  if (stimulus._tag !== "Message" || stimulus.message._tag !== "RequestVote") return handle(state, stimulus, context)
  return handle(state, { _tag: "Message", message: { ...stimulus.message, lastTerm: 100 } }, context)
})

/** Decides an entry of an earlier term as soon as a quorum holds it. */
export const counting = meddle((handle, state, stimulus, context) => {
  const { mode } = state
  const leading = mode._tag === "Leader" ? { ...state, mode: { ...mode, from: Slot.Slot.make(0) } } : state
  return handle(leading, stimulus, context)
})

/** Each leads twice, in turn. Of the first two leaders nobody hears more than that they are elected. */
const figure8: World = {
  faults: {},
  elections: 4,
  maxTransfer: 1,
  mayStand: { a: ({ term }) => term === 0 || term === 2, b: ({ term }) => term === 1 || term === 3 },
  isLost: (message) =>
    isHeartbeat(message) || message._tag === "Outdated" || message._tag === "CatchUp" ||
    message._tag === "Append" && message.ballot.round <= 2,
}

/** Answers reads from its own commit index, and ignores entries that earlier leaders may have committed. */
const ignorant = meddle(function* (handle, state, stimulus, context) {
  const next = yield* handle(state, stimulus, context) ?? Role.ignore(state)
  if (next.mode._tag !== "Leader") return next
  const rounds = Array.from(next.mode.rounds, (round) => ({ ...round, slot: next.chosen }))
  return { ...next, mode: { ...next.mode, rounds: Log.fromIterable(rounds, Log.firstIndex(next.mode.rounds)) } }
})

/** Once a quorum has confirmed one read, answers later ones without asking again. */
const reusing = meddle(function* (handle, state, stimulus, context) {
  const isConfirmed = state.mode._tag === "Leader" && state.mode.confirmed > 0
  if (!isConfirmed || stimulus._tag !== "Message" || stimulus.message._tag !== "ReadIndex") {
    return yield* handle(state, stimulus, context) ?? Role.ignore(state)
  }
  yield* send(stimulus.message.client, ReadAt({ slot: state.chosen, requests: [stimulus.message.request] }))
  return state
})

/** Without its disk, helps whoever asks, as if they were the only two members. */
const paired = meddle((handle, state, stimulus, context) => {
  const isAsked = !state.whole && stimulus._tag === "Message" && stimulus.message._tag === "RequestVote"
  return handle(
    state,
    stimulus,
    isAsked ? { ...context, members: [context.self.node, context.from.node] } : context,
  )
})

/** Compares only the entries that are still in its log when it votes. */
const shortSighted = meddle(function* (handle, state, stimulus, context) {
  const isAsked = stimulus._tag === "Message" && stimulus.message._tag === "RequestVote"
  if (!isAsked || !Log.isEmpty(state.log)) return yield* handle(state, stimulus, context) ?? Role.ignore(state)
  return { ...yield* handle({ ...state, log: Log.empty() }, stimulus, context) ?? Role.ignore(state), log: state.log }
})

/** Takes no commands during a leadership transfer, and never notes that the transfer is over. */
const transferring: typeof makeReplica = (options) => {
  let isTransferring = false
  return meddle((handle, state, stimulus, context) => {
    const asked = state.mode._tag === "Leader" && stimulus._tag === "Message" ? stimulus.message._tag : undefined
    isTransferring ||= asked === "Resign"
    return isTransferring && asked === "Propose" ? undefined : handle(state, stimulus, context)
  })(options)
}

const stuckInTransfer = LogProtocol.make({ ...typed, makeReplica: transferring })

/** Refuses a pre-vote for a term that is not above its own, and does not say why. The nonce carries that term. */
const secretive = meddle(function* (handle, state, stimulus, context) {
  if (stimulus._tag === "Message" && stimulus.message._tag === "PreVote" && stimulus.message.nonce <= state.term) {
    return state
  }
  const next = yield* handle(state, stimulus, context) ?? Role.ignore(state)
  if (stimulus._tag !== "Timer" || next.mode._tag !== "PreCandidate") return next
  const [nonce, { end, round }] = [next.term + 1, extentOf(next)]
  yield* broadcastToPeers(context.self.role, PreVote({ nonce, first: end, round }))
  return { ...next, mode: { ...next.mode, nonce } }
})

/** `a` has the longest log, `b` has the highest term, and `c` is gone. No message is lost, and no timeout is too short. */
const divided = (name: string, { replica = makeReplica }: World) => {
  const disks: Record<string, Partial<RaftState>> = {
    a: { term: 1, log: Log.fromIterable([{ ballot: ballot(1, "a"), commands: ["x"] }]) },
    b: { term: 3 },
  }
  const waits = ({ mode, term }: RaftState) => mode._tag === "Follower" && term <= 3
  const { role, world } = stage({
    commands: {},
    faults: {},
    preVotes: true,
    mayStand: { a: waits, b: waits },
    replica: (options) => {
      const role = replica(options)
      return {
        ...role,
        initial: (start) => ({ ...role.initial(start), ...disks[start.self.node] }),
        handle: (state, stimulus, context) =>
          context.self.node === "c" ? undefined : role.handle(state, stimulus, context),
      }
    },
  })
  const elects = Property.eventually(
    "a leader is elected",
    ({ states }) => states(role).some(({ mode }) => mode._tag === "Leader"),
  )
  return Model.make({ ...world, name, network: "multiset", timers: { Heartbeat: 0 }, properties: [elects] })
}

const readMutant = exploring(reads, /^a read covers all/)

const snapshotMutant = exploring(snapshots, /^agreement|^a decided command is held|^a log continues/)

const mutant = exploring(takeover, /^agreement|^a decided command is held|^at most one leader/)

export const mutants: ReadonlyArray<Bug> = [
  mutant("a term is on disk before the vote in it", {
    source: "Raft, Figure 2",
    states: 100_000,
    world: {},
    wrong: {
      replica: (options) => {
        const { durable, lazy, ...replica } = makeReplica(options)
        return { ...replica, durable: durable.filter((field) => field !== "votedFor"), lazy: [...lazy, "votedFor"] }
      },
    },
  }),
  mutant("a replica forgets its vote when it steps down or finds a leader within a term", {
    source: "Raft, 5.2",
    states: 100_000,
    world: { ...worlds.takeover, commands: { b: ["y"] }, faults: {}, isLost: () => false, reaches: {} },
    wrong: { replica: forgetful },
  }),
  mutant("a replica votes for a candidate whose log lacks entries", {
    source: "Raft, 5.4.1",
    states: 100_000,
    world: {},
    wrong: { replica: generous },
  }),
  mutant("an entry of an earlier term is committed by counting replicas", {
    source: "Raft, 5.4.2 and Figure 8",
    states: 300_000,
    world: figure8,
    wrong: { replica: counting },
  }),
  readMutant("a new leader answers reads before an entry of its own term is committed", {
    source: "Raft, 8",
    states: 100_000,
    world: { commands: { a: ["x"] }, faults: {}, readers: { b: 1 } },
    wrong: { replica: ignorant },
  }),
  readMutant("a leader reuses a read index that was confirmed before the read began", {
    source: "Ongaro 2014, 6.4",
    states: 100_000,
    world: { commands: { b: ["y"] }, faults: {}, readers: { a: 2 } },
    wrong: { replica: reusing },
  }),
  snapshotMutant("a replica whose whole log is in its snapshot votes as if it had none", {
    source: "Raft, 5.4.1",
    states: 20_000,
    world: worlds.rival,
    wrong: { replica: shortSighted },
  }),
  mutant("one of three members votes while it recovers from a lost disk", {
    source: "Viewstamped Replication Revisited, 4.3",
    states: 200_000,
    world: { faults: {}, wiped: "c" },
    wrong: { replica: paired },
  }),
  exploring(divided, /^a leader is elected/)("a refused pre-vote does not teach the higher term", {
    source: "openraft#1796",
    states: 10_000,
    world: {},
    wrong: { replica: secretive },
  }),
  campaigning("the flag of a leadership transfer outlives its term", {
    source: "hashicorp/raft#696",
    seeds: 20,
    violation: /within 10000 ms/,
    right: ofProtocol(raft),
    wrong: ofProtocol(stuckInTransfer),
    witness: { right: onLog(raft, handoversInACircle), wrong: onLog(stuckInTransfer, handoversInACircle) },
  }),
]
