/** A member of an ordered log that has no vote, step by step. */
import { describe, expect, it } from "vitest"
import { CatchUp, Confirm, PreVote } from "../../../../src/protocols/log/messages.ts"
import { Blank, Rejoin, Rejoined } from "../../../../src/protocols/log/ordered/rejoin.ts"
import { Append } from "../../../../src/protocols/log/ordered/state.ts"
import type { ReplicaOptions } from "../../../../src/protocols/log/settings.ts"
import { type Internal, makeReplica, type RaftState, RequestVote } from "../../../../src/protocols/raft/mod.ts"
import { ballot, Replicas, slot } from "../Replicas.ts"

type Cluster = Replicas<RaftState, Internal>

/** `c` starts on an empty disk, and its first questions are lost. */
const start = (settings: Partial<ReplicaOptions> = { rejoin: true }): Cluster => {
  const cluster = new Replicas<RaftState, Internal>(makeReplica, "abc", settings)
  cluster.lose(() => true)
  return cluster
}

const votes = (cluster: Cluster): boolean => cluster.state("c").whole

const sent = (cluster: Cluster): ReadonlyArray<string> => cluster.flying.splice(0).map(({ message }) => message._tag)

const events = (cluster: Cluster): ReadonlyArray<string> => cluster.events("c").map(({ _tag }) => _tag)

/** The answer of a member in round `latest`, whose log has so many entries of round 1. */
const answer = (latest: number, entries = 0) =>
  Rejoined({ nonce: 0, latest, extent: { round: Math.min(entries, 1), end: slot(entries) } })

const blank = Blank({ nonce: 0 })

/** From `a`, which leads in round 1. */
const heartbeat = (chosen = 0) => Confirm({ ballot: ballot(1, "a"), chosen: slot(chosen), round: -1 })

/** The first entry of that leader. */
const entry = Append({
  ballot: ballot(1, "a"),
  first: slot(0),
  round: 0,
  entries: [{ ballot: ballot(1, "a"), commands: ["x"] }],
  chosen: slot(0),
})

describe("at its start, a replica", () => {
  it("has no vote on an empty disk, and says so", () => {
    const cluster = start()
    cluster.crash("c")
    expect(votes(cluster)).toBe(false)
    expect(events(cluster)).toContain("VoteLost")
  })

  it("keeps the vote on a disk that has taken part in a round, even if it is told to rejoin", () => {
    const cluster = start()
    cluster.found({ ...cluster.state("c"), whole: true, term: 1 })
    expect(votes(cluster)).toBe(true)
    expect(events(cluster)).not.toContain("VoteLost")
  })
})

describe("a replica without a vote", () => {
  it("takes entries, but acknowledges none and confirms no leader", () => {
    const cluster = start()
    cluster.receive("c", "a", entry, heartbeat())
    expect(cluster.log("c")).toEqual(["1:x"])
    expect(sent(cluster)).toEqual([])
  })

  it("gives no vote and no pre-vote", () => {
    const cluster = start()
    cluster.receive("c", "a", PreVote({ nonce: 0, first: slot(0), round: 0 }))
    cluster.receive("c", "a", RequestVote({ term: 1, lastTerm: 0, end: slot(0), nonce: 0 }))
    expect(sent(cluster)).toEqual([])
  })

  it("gives up a silent leader", () => {
    const cluster = start()
    cluster.receive("c", "a", heartbeat())
    cluster.fire("c", "Election")
    expect(events(cluster)).toEqual(["Following", "Leaderless"])
  })

  it("asks for missing entries once per heartbeat, whether they are chosen or not", () => {
    const cluster = start()
    cluster.receive("c", "b", answer(1, 1))
    cluster.receive("c", "a", heartbeat(0), heartbeat(1))
    const question = CatchUp({ first: slot(0), received: null })
    expect(cluster.flying.map(({ message }) => message)).toEqual([question, question])
  })

  it("counts no answer to an earlier life", () => {
    const cluster = start()
    cluster.receive("c", "a", answer(1))
    cluster.receive("c", "b", Rejoined({ ...answer(1), nonce: 1 }))
    expect(votes(cluster)).toBe(false)
  })

  it.each([[1, 0], [0, 1]])("waits for the longer of two logs, with %i and %i entries", (ofA, ofB) => {
    const cluster = start()
    cluster.receive("c", "a", answer(1, ofA))
    cluster.receive("c", "b", answer(1, ofB))
    expect(votes(cluster)).toBe(false)
    cluster.receive("c", "a", entry, heartbeat())
    expect(votes(cluster)).toBe(true)
  })

  it("does not wait for entries that were written after a member's first answer", () => {
    const cluster = start()
    cluster.receive("c", "a", entry, answer(1, 1), answer(1, 2))
    cluster.receive("c", "b", answer(1, 1))
    expect(votes(cluster)).toBe(true)
  })
})

describe("a replica that gets its vote back", () => {
  /** `c` follows `a` in round 1, and gets both answers from this round. */
  const rejoined = (latest: number): Cluster => {
    const cluster = start()
    cluster.receive("c", "a", heartbeat())
    cluster.forget()
    for (const member of "ab") cluster.receive("c", member, answer(latest))
    return cluster
  }

  it("gives up its leader if another member is in a later round, and enters that", () => {
    const cluster = rejoined(2)
    expect(cluster.state("c")).toMatchObject({ term: 2, mode: { _tag: "Follower", leader: null } })
    expect(events(cluster)).toEqual(["VoteRegained", "Leaderless"])
  })

  it("keeps its leader and its round if the answers are older", () => {
    const cluster = rejoined(0)
    expect(cluster.state("c")).toMatchObject({ term: 1, mode: { _tag: "Follower", leader: "a" } })
    expect(events(cluster)).toEqual(["VoteRegained"])
  })
})

describe("a founder", () => {
  const founds = { founds: true }

  it("says that its disk is empty only until it hears of a leader", () => {
    const cluster = start(founds)
    cluster.receive("c", "b", Rejoin({ nonce: 0 }))
    expect(sent(cluster)).toEqual(["Blank"])
    cluster.receive("c", "a", heartbeat(), Rejoin({ nonce: 0 }))
    expect(sent(cluster)).toEqual([])
  })

  it("gets no vote beside an empty disk if another member has voted, but does once that disk has a vote", () => {
    const cluster = start(founds)
    cluster.receive("c", "a", answer(1))
    cluster.receive("c", "b", blank)
    expect(votes(cluster)).toBe(false)
    cluster.receive("c", "b", answer(1))
    expect(votes(cluster)).toBe(true)
  })

  it("gets no vote beside an empty disk if it has heard of a leader", () => {
    const cluster = start(founds)
    cluster.receive("c", "a", answer(0), heartbeat())
    cluster.receive("c", "b", blank)
    expect(votes(cluster)).toBe(false)
  })
})

it("a replica that has lost its disk neither says that it is empty, nor counts others that say so", () => {
  const cluster = start()
  for (const member of "ab") cluster.receive("c", member, blank, Rejoin({ nonce: 0 }))
  expect(sent(cluster)).toEqual([])
  expect(votes(cluster)).toBe(false)
})
