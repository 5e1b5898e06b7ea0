/**
 * Viewstamped Replication with one thing wrong: the explorer has to find every one.
 */
import { Log } from "../../../src/model/mod.ts"
import { Follower } from "../../../src/protocols/log/state.ts"
import { makeReplica } from "../../../src/protocols/viewstamped/mod.ts"
import { Role } from "../../../src/role/mod.ts"
import { reads, snapshots, takeover, type World } from "../../../src/testing/builtin/worlds/viewstamped.ts"
import { Model } from "../../../src/testing/explore/mod.ts"
import { isHeartbeat } from "../../../src/testing/worlds/log.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { meddling } from "../log/meddle.ts"
import * as worlds from "./worlds.ts"

const meddle = meddling(makeReplica)

/** Takes part in view changes although it has lost its disk. */
const early = meddle((handle, state, stimulus, context) => {
  const joins = state.mode._tag === "Rejoining" && stimulus._tag === "Message" &&
    stimulus.message._tag === "StartViewChange"
  return handle(joins ? { ...state, whole: true, mode: Follower({ leader: null }) } : state, stimulus, context)
})

/** Recovers the log of the others, but not the view to which it had agreed before it lost its memory. */
const diskless = meddle((handle, state, stimulus, context) => {
  if (stimulus._tag !== "Message" || stimulus.message._tag !== "Rejoined") return handle(state, stimulus, context)
  return handle(state, { _tag: "Message", message: { ...stimulus.message, latest: state.view } }, context)
})

/** Drops all that it does not know to be decided before it asks for what is missing. */
const dropping = meddle(function* (handle, state, stimulus, context) {
  const next = yield* handle(state, stimulus, context) ?? Role.ignore(state)
  return next.asked && !state.asked ? { ...next, log: Log.truncateFrom(next.log, next.chosen) } : next
})

/** Takes every round of reads for confirmed as soon as it has asked. */
const presumptuous = meddle(function* (handle, state, stimulus, context) {
  const next = yield* handle(state, stimulus, context) ?? Role.ignore(state)
  return next.mode._tag === "Leader"
    ? { ...next, mode: { ...next.mode, confirmed: Log.endIndex(next.mode.rounds) } }
    : next
})

/** Reports an empty log to a new primary if all its entries are in its snapshot. */
const shortSighted = meddle(function* (handle, state, stimulus, context) {
  const isAsked = stimulus._tag === "Message" && stimulus.message._tag === "StartViewChange"
  if (!isAsked || !Log.isEmpty(state.log)) return yield* handle(state, stimulus, context) ?? Role.ignore(state)
  return { ...yield* handle({ ...state, log: Log.empty() }, stimulus, context) ?? Role.ignore(state), log: state.log }
})

/** `b` is the primary of the first view, and `a` ends it whenever it likes. */
const succeeded: World = {
  commands: { b: ["x"], c: ["y"] },
  faults: {},
  mayStand: { a: ({ view }) => view < 2 },
}

const mutant = exploring(takeover, /^agreement|^a decided command is held/)

/** A network that keeps all messages has fewer states, since it does not count the ones that are lost. */
const onSet = exploring(
  (name: string, world: World) => Model.make({ ...takeover(name, world), network: "set" }),
  /^agreement|^a decided command is held/,
)

export const mutants: ReadonlyArray<Bug> = [
  mutant("a view is not on disk before the replica takes part in it", {
    source: "Viewstamped Replication Revisited, 4.2",
    states: 100_000,
    world: { commands: { b: ["x"], c: ["y"] } },
    wrong: {
      replica: (options) => {
        const { durable, lazy, ...replica } = makeReplica(options)
        return { ...replica, durable: durable.filter((field) => field !== "view"), lazy: [...lazy, "view"] }
      },
    },
  }),
  mutant("a replica that has lost its disk joins a view change at once", {
    source: "Viewstamped Replication Revisited, 4.3",
    states: 300_000,
    world: { ...succeeded, wiped: "c" },
    wrong: { replica: early },
  }),
  onSet("a replica recovers without a disk into a view that it had left", {
    source: "Michael, Ports, Sharma and Szekeres 2017",
    states: 300_000,
    world: {
      commands: { b: ["x"], c: ["y"] },
      faults: {},
      wiped: "a",
      mayStand: { b: ({ view }) => view === 0, c: ({ view }) => view === 1 },
      isLost: (message) =>
        ["Heartbeat", "CatchUp", "GetState"].includes(message._tag) ||
        message._tag === "StartViewChange" && message.nonce === null,
    },
    wrong: { replica: diskless },
  }),
  mutant("a replica that lags drops its log before it has a better one", {
    source: "Viewstamped Replication Revisited, 5.2",
    states: 300_000,
    world: {
      ...succeeded,
      commands: { b: ["x", "y", "z"], c: ["w"] },
      isLost: (message) => isHeartbeat(message) || message._tag === "CatchUp",
    },
    wrong: { replica: dropping },
  }),
  exploring(reads, /^a read covers all/)("a primary answers reads without asking whether its view goes on", {
    source: "Viewstamped Replication Revisited",
    states: 20_000,
    world: worlds.deposed,
    wrong: { replica: presumptuous },
  }),
  exploring(snapshots, /^agreement|^a decided command is held/)("a report leaves out what a snapshot has replaced", {
    source: "Viewstamped Replication Revisited",
    states: 50_000,
    world: worlds.rival,
    wrong: { replica: shortSighted },
  }),
]
