/** What a leader sends again and what it holds back, step by step. Its heartbeats have numbers here. */
import { describe, expect, it } from "vitest"
import * as Image from "../../../src/protocols/log/Image.ts"
import { CatchUp, Compact, Confirmed, type Received } from "../../../src/protocols/log/messages.ts"
import { ballot, type Cluster, slot, tagged, withoutC } from "../multipaxos/Cluster.ts"

/** Replica a has decided four slots, and has sent heartbeat 1. One message holds two slots; two parts go at a time. */
const leading = (): Cluster => {
  const cluster = withoutC(["w", "x", "y", "z"], { nonces: 100, maxTransfer: 2, maxParts: 2 })
  cluster.fire("a", "Heartbeat")
  return cluster
}

/** A follower answers a heartbeat with a request. Returns the first slot or the index of each message that it gets. */
const ask = (cluster: Cluster, from: string, first: number, beat: number, received: Received | null = null) => {
  cluster.lose(() => true)
  cluster.receive("a", from, CatchUp({ first: slot(first), received, beat }))
  return cluster.flying.map(({ message }) =>
    message._tag === "Part" ? `part ${message.index}` : message._tag === "Learn" ? `slot ${message.first}` : message
  )
}

describe("a leader that has sent chosen slots to a follower", () => {
  const sent = (): Cluster => {
    const cluster = leading()
    expect(ask(cluster, "c", 0, 1)).toEqual(["slot 0"])
    return cluster
  }

  it("sends them again only if the follower still lacks them at the next heartbeat, and then once", () => {
    const cluster = sent()
    cluster.fire("a", "Heartbeat")
    expect([1, 2, 2].map((beat) => ask(cluster, "c", 0, beat))).toEqual([[], ["slot 0"], []])
  })

  it("sends the next slots as soon as the follower asks for them", () => {
    expect(ask(sent(), "c", 2, 1)).toEqual(["slot 2"])
  })

  it("serves another follower at once, and remembers what it has sent to each", () => {
    const cluster = sent()
    expect(["b", "c", "b"].map((from) => ask(cluster, from, 0, 1))).toEqual([["slot 0"], [], []])
  })
})

describe("a leader that has sent parts of a snapshot to a follower", () => {
  const parts = ["p", "q", "r"]
  const image = Image.of(slot(3), parts)
  const sent = (): Cluster => {
    const cluster = leading()
    cluster.ask("a", Compact({ end: image.end, parts }))
    expect(ask(cluster, "c", 0, 1)).toEqual(["part 0", "part 1"])
    return cluster
  }

  it("sends the next parts when all of these have arrived, and none before", () => {
    const cluster = sent()
    expect([1, 2].map((length) => ask(cluster, "c", 0, 1, { image, length }))).toEqual([[], ["part 2"]])
  })

  it("does not wait for them once it has a later snapshot", () => {
    const cluster = sent()
    cluster.ask("a", Compact({ end: slot(4), parts: ["all"] }))
    expect(ask(cluster, "c", 0, 1)).toEqual(["part 0"])
  })
})

describe("a slot in flight that nobody has accepted", () => {
  /** The members that get the slot again, if both answer this heartbeat. Heartbeat 2 is the first behind the slot. */
  const resentTo = (beat: number, cCatchesUp?: "before heartbeat 2" | "after heartbeat 2") => {
    const cluster = leading()
    cluster.propose("a", "lost")
    if (cCatchesUp === "before heartbeat 2") ask(cluster, "c", 0, 1)
    cluster.fire("a", "Heartbeat")
    if (cCatchesUp === "after heartbeat 2") ask(cluster, "c", 0, 2)
    for (const from of "bc") cluster.receive("a", from, Confirmed({ ballot: ballot(1, "a"), round: -1, beat }))
    cluster.lose(() => true)
    cluster.fire("a", "Heartbeat")
    return cluster.flying.filter(tagged("Accept")).map(({ to }) => to)
  }

  it("goes again only after answers to a heartbeat that left behind it", () => {
    expect([resentTo(1), resentTo(2)]).toEqual([[], ["b", "c"]])
  })

  it("does not go to a member that still catches up", () => {
    expect(resentTo(2, "after heartbeat 2")).toEqual(["b"])
  })

  it("goes to a member that has asked for nothing since that heartbeat", () => {
    expect(resentTo(2, "before heartbeat 2")).toEqual(["b", "c"])
  })
})
