/**
 * One test per sentence of Figure 2 in "In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout 2014),
 * in the figure's order. `src/protocols/raft/README.md` translates its names.
 */
import { describe, expect, it } from "vitest"
import { Decided } from "../../../src/protocols/log/events.ts"
import { Confirm, Heartbeat } from "../../../src/protocols/log/messages.ts"
import { Append, Appended } from "../../../src/protocols/log/ordered/state.ts"
import {
  type Internal,
  makeReplica,
  Outdated,
  type RaftState,
  RequestVote,
  Vote,
} from "../../../src/protocols/raft/mod.ts"
import { among, ballot, Replicas, slot, to } from "../log/Replicas.ts"

type Cluster = Replicas<RaftState, Internal>

const start = (names = "abc"): Cluster => new Replicas<RaftState, Internal>(makeReplica, names)

/** `a` leads in term 1. */
const led = (names?: string): Cluster => {
  const cluster = start(names)
  cluster.elect("a")
  return cluster
}

/** `a` stands in term 1, and nobody has heard of it yet. */
const standing = (names?: string): Cluster => {
  const cluster = start(names)
  cluster.stand("a")
  return cluster
}

/** AppendEntries from `b`. Entries are written `term:command`. */
const append = (term: number, entries: ReadonlyArray<string>, { commit = 0, first = 0, previousTerm = 0 } = {}) =>
  Append({
    ballot: ballot(term, "b"),
    first: slot(first),
    round: previousTerm,
    entries: entries.map((entry) => ({ ballot: ballot(parseInt(entry), "b"), commands: [entry.slice(2)] })),
    chosen: slot(commit),
  })

/** `a` follows `b` in term 2, and holds these entries. */
const holding = (...entries: ReadonlyArray<string>): Cluster => {
  const cluster = start()
  cluster.receive("a", "b", append(2, entries))
  cluster.lose(() => true)
  cluster.forget()
  return cluster
}

const requestVote = (term: number, lastTerm = 0, end = 0) => RequestVote({ term, lastTerm, end: slot(end), nonce: 0 })

const vote = (term: number) => Vote({ term, nonce: 0 })

const appended = (term: number, end: number) => Appended({ ballot: ballot(term, "a"), end: slot(end) })

/** What `a` answers to a message. */
const answer = (cluster: Cluster, from: string, message: Internal) => {
  cluster.lose(() => true)
  cluster.receive("a", from, message)
  return cluster.flying.map(({ message }) => message)
}

/** Whether `a` starts its election timer again for a message. */
const resetsTimer = (cluster: Cluster, from: string, message: Internal) => {
  cluster.forget()
  cluster.receive("a", from, message)
  return cluster.outputs("a").some((output) => output._tag === "SetTimer" && output.name === "Election")
}

const toOthers = (message: object) => [{ to: "b", message }, { to: "c", message }]

describe("State", () => {
  it("term, vote and log are on disk before a replica answers", () => {
    const cluster = start()
    cluster.receive("a", "b", requestVote(2), append(2, ["2:x"]))
    const sent = cluster.outputs("a").filter((output) => output._tag === "Send")
    expect(sent.map(({ message }) => message._tag)).toEqual(["Vote", "Appended"])
    expect(sent).not.toContainEqual(expect.objectContaining({ beforeSync: true }))
    expect(cluster.role.durable).toEqual(expect.arrayContaining(["term", "votedFor", "log"]))
  })

  it("the term starts at 0 and never decreases", () => {
    const cluster = start()
    expect(cluster.state("a").term).toBe(0)
    cluster.receive("a", "b", requestVote(3))
    cluster.crash("a")
    cluster.receive("a", "b", requestVote(2), append(1, []), Outdated({ term: 1 }))
    expect(cluster.state("a").term).toBe(3)
  })

  it("the vote belongs to the current term", () => {
    const cluster = start()
    cluster.receive("a", "c", requestVote(1))
    cluster.receive("a", "b", append(1, []))
    expect(cluster.state("a").votedFor).toBe("c")
    cluster.receive("a", "b", append(2, []))
    expect(cluster.state("a").votedFor).toBeNull()
  })

  it("an entry keeps the term in which a leader received its command", () => {
    const cluster = holding("1:x")
    cluster.elect("a")
    cluster.propose("a", "y")
    cluster.deliver()
    expect(cluster.log("c")).toEqual(["1:x", "3:", "3:y"])
  })

  it("the commit index starts at 0 and never decreases", () => {
    const cluster = holding("1:x", "1:y")
    expect(cluster.state("a").chosen).toBe(0)
    cluster.receive("a", "b", append(2, [], { commit: 2 }), append(3, [], { commit: 1 }))
    expect(cluster.state("a").chosen).toBe(2)
  })

  it("a match index never decreases, and starts at 0 after each election", () => {
    const cluster = led()
    cluster.propose("a", "x")
    cluster.propose("a", "y")
    cluster.receive("a", "b", appended(1, 2), appended(1, 1))
    expect(cluster.state("a").mode).toMatchObject({ ends: [0, 2, 0] })
    cluster.receive("a", "b", Outdated({ term: 2 }))
    cluster.stand("a")
    cluster.receive("a", "b", vote(3), appended(1, 2))
    expect(cluster.state("a").mode).toMatchObject({ ends: [0, 0, 0] })
  })
})

describe("The receiver of AppendEntries", () => {
  it("1. refuses an earlier term", () => {
    const cluster = holding()
    expect(answer(cluster, "b", append(1, ["1:x"]))).toEqual([Outdated({ term: 2 })])
    expect(cluster.log("a")).toEqual([])
  })

  it("2. refuses if the previous entry is missing, or is of another term", () => {
    for (const previous of [{ first: 2, previousTerm: 1 }, { first: 1, previousTerm: 3 }]) {
      const cluster = holding("1:x")
      expect(answer(cluster, "b", append(3, ["3:z"], previous))).toMatchObject([{ _tag: "CatchUp" }])
      expect(cluster.log("a")).toEqual(["1:x"])
    }
  })

  it("3. deletes a conflicting entry and all behind it", () => {
    const cluster = holding("1:x", "2:y", "2:z")
    cluster.receive("a", "b", append(3, ["3:w"], { first: 1, previousTerm: 1 }))
    expect(cluster.log("a")).toEqual(["1:x", "3:w"])
  })

  it("4. appends only the entries that it lacks", () => {
    const cluster = holding("1:x", "2:y")
    cluster.receive("a", "b", append(2, ["1:x", "2:y", "2:z"]), append(2, ["1:x"]))
    expect(cluster.log("a")).toEqual(["1:x", "2:y", "2:z"])
  })

  it("5. commits up to the leader's commit index, but not beyond the last new entry", () => {
    const cluster = holding("1:x", "1:y", "2:z")
    cluster.receive("a", "b", append(3, ["1:x", "1:y"], { commit: 1 }))
    expect(cluster.state("a").chosen).toBe(1)
    cluster.receive("a", "b", append(3, ["1:x", "1:y"], { commit: 3 }))
    expect(cluster.state("a").chosen).toBe(2)
  })
})

describe("The receiver of RequestVote", () => {
  it("1. refuses an earlier term", () => {
    expect(answer(holding(), "c", requestVote(1))).toEqual([Outdated({ term: 2 })])
  })

  it("2. votes for one candidate per term, as often as that one asks", () => {
    const cluster = start()
    expect(answer(cluster, "b", requestVote(1))).toEqual([vote(1)])
    cluster.crash("a")
    expect(answer(cluster, "c", requestVote(1))).toEqual([])
    expect(answer(cluster, "b", requestVote(1))).toEqual([vote(1)])
  })

  it("2. votes only for a log that is at least as up-to-date: by the last term first, then by length", () => {
    const votes = (lastTerm: number, end: number) =>
      answer(holding("1:x", "2:y"), "c", requestVote(4, lastTerm, end)).length > 0
    expect([votes(1, 9), votes(2, 1)]).toEqual([false, false])
    expect([votes(2, 2), votes(2, 3), votes(3, 1)]).toEqual([true, true, true])
  })
})

describe("Every server", () => {
  it("applies committed entries in order, each once", () => {
    const cluster = holding("1:x", "1:y", "2:z")
    for (const commit of [1, 1, 2]) cluster.receive("a", "b", append(2, [], { commit }))
    expect(cluster.events("a")).toEqual(["x", "y"].map((one, at) => Decided({ slot: slot(at), commands: [one] })))
  })

  it("adopts a later term from any request or response, and becomes a follower", () => {
    const beat = { ballot: ballot(5, "b"), chosen: slot(0) }
    const later = [
      requestVote(5),
      append(5, []),
      Heartbeat(beat),
      Confirm({ ...beat, round: 0 }),
      Outdated({ term: 5 }),
    ]
    for (const message of later) {
      for (const cluster of [holding("1:x"), standing(), led()]) {
        cluster.receive("a", "b", message)
        expect(cluster.state("a"), message._tag).toMatchObject({ term: 5, mode: { _tag: "Follower" } })
        expect(cluster.timers("a")).toEqual(["Election"])
      }
    }
  })
})

describe("A follower", () => {
  it("answers candidates and leaders", () => {
    expect(answer(start(), "b", requestVote(1))).toEqual([vote(1)])
    expect(answer(start(), "b", append(1, ["1:x"]))).toMatchObject([{ _tag: "Appended", end: 1 }])
  })

  it("becomes a candidate when its election timeout ends, after a pre-vote", () => {
    const cluster = start()
    cluster.fire("a", "Election")
    expect(cluster.state("a").term).toBe(0)
    cluster.deliver(({ message }) => message._tag !== "RequestVote")
    expect(cluster.state("a").mode._tag).toBe("Candidate")
  })

  it("resets that timeout when it hears the current leader, and no other", () => {
    expect(resetsTimer(holding(), "b", append(2, []))).toBe(true)
    expect(resetsTimer(holding(), "b", append(1, []))).toBe(false)
  })

  it("resets that timeout when it grants a vote, and not when it refuses one", () => {
    expect(resetsTimer(holding("1:x"), "c", requestVote(3, 1, 1))).toBe(true)
    const cluster = holding("1:x")
    expect(resetsTimer(cluster, "c", requestVote(3))).toBe(false)
    expect(resetsTimer(cluster, "b", requestVote(3, 1, 1))).toBe(true)
  })
})

describe("A candidate", () => {
  it("increments its term", () => {
    const cluster = holding()
    cluster.stand("a")
    expect(cluster.state("a").term).toBe(3)
  })

  it("votes for itself", () => {
    expect(standing().state("a")).toMatchObject({ votedFor: "a", mode: { votes: ["a"] } })
  })

  it("resets its election timer", () => {
    const cluster = start()
    cluster.fire("a", "Election")
    expect(resetsTimer(cluster, "b", { _tag: "PreVoted", nonce: 0 })).toBe(true)
  })

  it("asks all other servers for their votes", () => {
    const cluster = holding("1:x", "1:y")
    cluster.stand("a")
    expect(cluster.flying).toMatchObject(toOthers(requestVote(3, 1, 2)))
  })

  it("becomes the leader with the votes of a majority in its term", () => {
    const cluster = standing("abcde")
    cluster.stand("a")
    cluster.receive("a", "b", vote(2), vote(2))
    cluster.receive("a", "c", vote(1))
    expect(cluster.state("a").mode._tag).toBe("Candidate")
    cluster.receive("a", "c", vote(2))
    expect(cluster.state("a").mode._tag).toBe("Leader")
  })

  it("follows a new leader that sends AppendEntries", () => {
    const cluster = standing()
    cluster.receive("a", "b", append(1, []))
    expect(cluster.state("a")).toMatchObject({ votedFor: "a", mode: { _tag: "Follower", leader: "b" } })
  })

  it("starts a new election when its timeout ends", () => {
    const cluster = standing()
    cluster.lose(() => true)
    cluster.stand("a")
    expect(cluster.flying).toMatchObject(toOthers(requestVote(2)))
  })
})

describe("A leader", () => {
  it("sends a heartbeat to every server when it is elected", () => {
    const cluster = standing()
    answer(cluster, "b", vote(1))
    expect(cluster.flying).toMatchObject(toOthers({ _tag: "Heartbeat" }))
  })

  it("repeats heartbeats while it is idle", () => {
    const cluster = led()
    for (let beat = 0; beat < 3; beat++) {
      cluster.fire("a", "Heartbeat")
      expect(cluster.flying).toMatchObject(toOthers({ _tag: "Confirm" }))
      cluster.deliver()
    }
  })

  it("appends a client's command, and answers once it is committed", () => {
    const cluster = led()
    cluster.propose("a", "x")
    expect([cluster.log("a"), cluster.answers]).toEqual([["1:x"], []])
    cluster.deliver()
    expect(cluster.answers).toMatchObject([{ message: { _tag: "ProposalsDecided", slot: 0 } }])
  })

  it("sends followers the entries that it has not sent yet", () => {
    const cluster = led()
    cluster.propose("a", "x")
    cluster.deliver()
    cluster.propose("a", "y")
    expect(cluster.flying).toMatchObject(toOthers({ first: 1, round: 1, entries: [{ commands: ["y"] }] }))
  })

  it("updates the match index of a follower that has appended", () => {
    const cluster = led()
    cluster.propose("a", "x")
    cluster.deliver(among("a", "c"))
    expect(cluster.state("a").mode).toMatchObject({ ends: [0, 0, 1] })
  })

  it("retries from an earlier entry when a follower's log does not match", () => {
    const cluster = led()
    cluster.propose("a", "x")
    cluster.lose(to("c"))
    cluster.propose("a", "y")
    cluster.deliver()
    expect(cluster.log("c")).toEqual(["1:x", "1:y"])
  })

  it("commits an entry that a majority holds", () => {
    const cluster = led("abcde")
    cluster.propose("a", "x")
    cluster.deliver(among("a", "b"))
    expect(cluster.state("a").chosen).toBe(0)
    cluster.deliver(among("a", "c"))
    expect(cluster.state("a").chosen).toBe(1)
  })

  it("commits an entry of an earlier term only together with one of its own", () => {
    const cluster = holding("1:x")
    cluster.stand("a")
    for (const other of "bc") cluster.receive("a", other, vote(3), appended(3, 1))
    expect(cluster.state("a").chosen).toBe(0)
    cluster.receive("a", "b", appended(3, 2))
    expect(cluster.state("a").chosen).toBe(2)
  })
})
