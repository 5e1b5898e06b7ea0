/** Parts of several snapshots that cross each other on their way to a follower, step by step. */
import { expect, it } from "vitest"
import { knobs } from "../../../src/internal/knobs.ts"
import * as Text from "../../../src/model/Text.ts"
import * as Image from "../../../src/protocols/log/Image.ts"
import { CatchUp, Compact, Part } from "../../../src/protocols/log/messages.ts"
import { Learn } from "../../../src/protocols/multipaxos/messages.ts"
import * as Raft from "../../../src/protocols/raft/mod.ts"
import { ballot, Cluster, slot, withoutC } from "../multipaxos/Cluster.ts"
import { among, Replicas, to } from "./Replicas.ts"

const leadership = ballot(1, "a")

/** One of the parts of a snapshot that ends at `end`. */
const part = (end: number, parts: ReadonlyArray<string>, index: number): Part =>
  Part({ ballot: leadership, image: Image.of(slot(end), parts), index, part: parts[index] ?? "" })

/** Replica c has the first of two parts of a snapshot that ends at slot 3, and has since learned this many slots. */
const receiving = (learned: number): Cluster => {
  const cluster = new Cluster("abc")
  const slots = Array.from({ length: learned }, (_, command) => [command])
  cluster.receive("c", "a", part(3, ["p", "q"], 0))
  cluster.receive("c", "a", Learn({ ballot: leadership, first: slot(0), slots, chosen: slot(learned) }))
  return cluster
}

it("images differ if their snapshots end at other slots, are cut into other parts, or hold other text", () => {
  const image = Image.of(slot(3), ["p", "q"])
  const others = [Image.of(slot(4), ["p", "q"]), Image.of(slot(3), ["pq"]), Image.of(slot(3), ["p", "r"])]
  expect(others.map((other) => Image.equals(image, other))).toEqual([false, false, false])
  expect(Image.equals(image, Image.of(slot(3), ["p", "q"]))).toBe(true)
})

for (const [learned, which] of [[0, "lacks"], [2, "has learned"]] as const) {
  it(`a late part of an earlier snapshot, whose slots the follower ${which}, does not disturb the transfer`, () => {
    const cluster = receiving(learned)
    cluster.receive("c", "a", part(2, ["n", "o"], 1), part(3, ["p", "q"], 1))
    expect(cluster.events("c").at(-1)).toEqual({ _tag: "Snapshotted", first: 3, end: 3, parts: ["p", "q"] })
  })
}

it("a follower drops an incoming snapshot once it has learned exactly the slots that it covers", () => {
  const cluster = receiving(3)
  cluster.receive("c", "a", part(3, ["p", "q"], 1))
  expect(cluster.state("c")).toMatchObject({ chosen: 3, incoming: null, snapshot: Image.none })
})

it("a leader sends its snapshot from the first part to a follower that has parts of another", () => {
  const cluster = withoutC(["x", "y", "z"])
  cluster.ask("a", Compact({ end: slot(3), parts: ["xyz"] }))
  const received = { image: Image.of(slot(2), ["x", "y"]), length: 1 }
  cluster.receive("a", "c", CatchUp({ first: slot(0), received }))
  expect(cluster.flying.map(({ message }) => message)).toEqual([part(3, ["xyz"], 0)])
})

it("a replica that restarts knows the slots of its snapshot to be chosen, even if its disk names fewer", () => {
  const cluster = withoutC(["x", "y", "z"])
  cluster.ask("b", Compact({ end: slot(2), parts: ["xy"] }))
  cluster.crash("b", slot(1))
  expect(cluster.state("b").chosen).toBe(2)
})

it("Raft: a deposed leader that gets a snapshot drops its own entries behind it, which follow another log", () => {
  const cluster = new Replicas<Raft.RaftState, Raft.Internal>(Raft.makeReplica, "abc", { maxBatch: 1 })
  cluster.elect("a")
  cluster.propose("a", "lost", "lost too")
  cluster.lose(() => true)
  cluster.stand("b")
  cluster.deliver(among("b", "c"))
  cluster.propose("b", "won")
  cluster.deliver(among("b", "c"))
  cluster.lose(() => true)
  cluster.ask("b", Compact({ end: slot(1), parts: ["won"] }))
  cluster.fire("b", "Heartbeat")
  cluster.deliver()
  expect(cluster.state("a").snapshot.end).toBe(1)
  expect(cluster.log("a")).toEqual([])
})

it("Raft: a follower that gets a snapshot keeps the entries behind it, which it may have acknowledged", () => {
  const cluster = new Replicas<Raft.RaftState, Raft.Internal>(Raft.makeReplica, "abc", { maxBatch: 1 })
  cluster.elect("a")
  cluster.propose("a", "x", "y")
  cluster.deliver(to("b"))
  cluster.receive("b", "a", { ...part(1, ["x"], 0), image: { ...Image.of(slot(1), ["x"]), round: 1 } })
  expect(cluster.state("b").snapshot.end).toBe(1)
  expect(cluster.log("b")).toEqual(["1:y"])
})

it("a transfer that starts over changes one stored part per step, and the snapshot keeps none of the old ones", () => {
  const cluster = new Cluster("abc")
  cluster.receive("c", "a", ...[0, 1, 2].map((index) => part(3, ["n", "o", "p", "q"], index)))
  cluster.receive("c", "a", part(4, ["x", "y"], 0))
  expect([...cluster.state("c").parts]).toEqual(["x", "o", "p"])
  cluster.crash("c")
  cluster.receive("c", "a", part(4, ["x", "y"], 1))
  expect([...cluster.state("c").parts]).toEqual(["x", "y"])
})

it("a follower continues a transfer on the disk of an earlier release, which does not count the parts", () => {
  const cluster = receiving(0)
  const incoming = { image: Image.of(slot(3), ["p", "q"]), ballot: leadership, checksum: Image.extend(0, "p") }
  cluster.found({ ...cluster.state("c"), incoming })
  cluster.receive("c", "a", part(3, ["p", "q"], 1))
  expect(Image.partsOf(cluster.state("c"))).toEqual(["p", "q"])
})

it("a follower keeps long parts as texts that can leave its memory", () => {
  const cluster = new Cluster("abc")
  cluster.receive("c", "a", part(3, ["p".repeat(knobs.longTextLength), "q"], 0))
  expect([...cluster.state("c").parts]).toEqual([expect.any(Text.LongText)])
})

it("a follower asks for more parts once, although the last one comes twice", () => {
  const cluster = new Cluster("abc", { maxParts: 1 })
  cluster.receive("c", "a", part(3, ["p", "q"], 0), part(3, ["p", "q"], 0))
  expect(cluster.flying.map(({ message }) => message._tag)).toEqual(["CatchUp"])
})

it.each([[0, false], [1, true]])(
  "a leader that sends two of three slots from %i on reports isLast: %s",
  (first, isLast) => {
    const cluster = withoutC(["x", "y", "z"], { maxTransfer: 2 })
    cluster.receive("a", "c", CatchUp({ first: slot(first), received: null }))
    expect(cluster.events("a").at(-1)).toEqual({ _tag: "Served", node: "c", first, received: null, isLast })
  },
)

it("a follower takes no part from a leader that has been deposed", () => {
  const cluster = new Cluster("abc")
  cluster.receive("c", "b", Learn({ ballot: ballot(2, "b"), first: slot(0), slots: [], chosen: slot(0) }))
  cluster.receive("c", "a", part(3, ["p", "q"], 0))
  expect(cluster.state("c")).toMatchObject({ incoming: null, mode: { leader: "b" } })
})

it("a follower that has installed a snapshot ignores a part of it that comes again", () => {
  const cluster = receiving(0)
  cluster.receive("c", "a", part(3, ["p", "q"], 1), part(3, ["p", "q"], 0))
  expect(cluster.state("c")).toMatchObject({ chosen: 3, incoming: null })
})

it.each([
  { length: knobs.partsPerSync, learned: 2, isKept: false },
  { length: knobs.partsPerSync - 1, learned: 2, isKept: true },
  { length: knobs.partsPerSync, learned: 3, isKept: true },
])(
  "a follower that has $learned of the 3 slots of an incoming snapshot keeps its own of $length parts: $isKept",
  ({ isKept, learned, length }) => {
    const cluster = receiving(learned)
    cluster.ask("c", Compact({ end: slot(2), parts: Array.from({ length }, () => "own") }))
    const { incoming, snapshot } = cluster.state("c")
    expect([snapshot.end === 2, incoming === null]).toEqual([isKept, isKept])
  },
)

it.each([
  { long: 1, kept: 21 },
  { long: 5, kept: 9 },
])(
  "below a snapshot, a replica keeps $kept slots if 20 are short and the last $long have a million characters",
  ({ kept, long }) => {
    const cluster = new Cluster("abc", { keep: 100, maxMessageLength: 10_000_000 })
    const slots = Array.from({ length: 20 + long }, (_, index) => ["x".repeat(index < 20 ? 1 : 1_000_000)])
    const end = slot(slots.length)
    cluster.receive("c", "a", Learn({ ballot: leadership, first: slot(0), slots, chosen: end }))
    cluster.ask("c", Compact({ end, parts: ["own"] }))
    expect(cluster.log("c")).toHaveLength(kept)
  },
)
