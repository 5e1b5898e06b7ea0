/** What a replica of PBFT does when others lie, section by section. */
import type { Schema } from "effect"
import { describe, expect, it } from "vitest"
import { Log, Text } from "../../../src/model/mod.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { maxLiars } from "../../../src/protocols/Claims.ts"
import { Following, Snapshotted } from "../../../src/protocols/log/events.ts"
import { Compact, ProposalsDecided, ReadAt, ReadIndex } from "../../../src/protocols/log/messages.ts"
import type { Between } from "../../../src/protocols/pbft/Action.ts"
import * as P from "../../../src/protocols/pbft/mod.ts"
import { quorum } from "../../../src/protocols/pbft/replica.ts"
import { among, batchOf, client, digestOf, id, type Letter, placed, prePrepare, Replicas, signed } from "./Replicas.ts"

const [x, y] = [batchOf("x"), batchOf("y")]
const zero = Slot.make(0)
const wishing = (wish: number) =>
  P.Status({ begun: 0, wish, suspects: wish, chosen: zero, stable: zero, snapshot: zero })
const butCommits = ({ message }: Letter) => message._tag !== "Commit"
const isTransfer = ({ _tag }: Between) => _tag === "Status" || _tag === "Slots"
const nest = (levels: number): Schema.Json => levels === 0 ? 0 : [nest(levels - 1)]

/** A vote that `a` has signed in the name of another. */
const forged = <A extends P.Accepted | P.Prepared | P.Reached>(name: string, statement: A) => ({
  ...signed("a", statement),
  signer: id(name),
})

it("any two quorums share a correct member, and the correct members make one", () => {
  for (let members = 4; members <= 40; members++) {
    expect(2 * quorum(members) - members).toBeGreaterThan(maxLiars(members))
    expect(quorum(members)).toBeLessThanOrEqual(members - maxLiars(members))
  }
})

describe("the normal case", () => {
  it.each<[string, string, P.PrePrepare]>([
    ["that a backup has signed", "c", prePrepare("c", x)],
    ["with a forged signature", "a", { ...prePrepare("a", x), vote: { ...prePrepare("c", x).vote, signer: id("a") } }],
    ["whose batch has another digest", "a", { ...prePrepare("a", x), batch: y }],
    ["with -0, which has the digest of 0", "a", { ...prePrepare("a", batchOf(0)), batch: batchOf(-0) }],
    ["with 1e999, which has the digest of null", "a", { ...prePrepare("a", batchOf(null)), batch: batchOf(Infinity) }],
    ["that nests too deep", "a", prePrepare("a", batchOf(nest(201)))],
    ["that is too long", "a", prePrepare("a", batchOf("x".repeat(100)))],
    ["above the high watermark", "a", prePrepare("a", x, 64)],
    ["of a later view", "a", prePrepare("a", x, 0, 4)],
  ])("a backup votes for no pre-prepare %s", (name, from, message) => {
    const replicas = new Replicas("b", name === "that is too long" ? { maxMessageLength: 100 } : {})
    replicas.tell("b", from, message)
    expect(replicas.said("b", P.Prepare)).toEqual([])
  })

  it("a backup votes for one batch per slot, also after a restart", () => {
    const replicas = new Replicas("b")
    replicas.tell("b", "a", prePrepare("a", x))
    replicas.restart("b")
    replicas.tell("b", "a", prePrepare("a", y))
    replicas.beat(2)
    // One broadcast, and then one repeat for each peer.
    expect(replicas.said("b", P.Prepare).map(({ vote }) => vote.statement.digest)).toEqual(Array(4).fill(digestOf(x)))
  })

  it("a restarted primary fills the next slot, and sends the open one again", () => {
    const replicas = new Replicas()
    replicas.propose("a", "x")
    replicas.run(() => false)
    replicas.restart("a")
    replicas.propose("a", "y")
    replicas.beat(2)
    expect(replicas.decided("d")).toEqual([["x"], ["y"]])
  })

  it("a replica that is cut off stops repeating its votes and batches, until it hears the others again", () => {
    const replicas = new Replicas()
    const repeats = () => [replicas.said("a", P.Prepare).length, replicas.said("a", P.PrePrepare).length]
    replicas.propose("a", "x")
    replicas.beat(10, among("bcd"))
    const before = repeats()
    replicas.beat(12, among("bcd"))
    expect(repeats()).toEqual(before)
    replicas.beat(2)
    expect(replicas.decided("d")).toEqual([["x"]])
  })

  it("repeated and forged votes make no quorum", () => {
    const replicas = new Replicas("b")
    replicas.tell("b", "a", prePrepare("a", x))
    replicas.tell("bbb", "a", P.Prepare({ vote: signed("a", P.Accepted(placed(x))) }))
    replicas.tell("b", "c", P.Prepare({ vote: forged("c", P.Accepted(placed(x))) }))
    expect(replicas.said("b", P.Commit)).toEqual([])
    replicas.tell("b", "d", P.Prepare({ vote: signed("d", P.Accepted(placed(x))) }))
    expect(replicas.said("b", P.Commit)).toHaveLength(1)
  })

  it("a node answers no request that the primary has changed, and no read that it has ordered in advance", () => {
    const replicas = new Replicas("bcd")
    replicas.propose("b", "x")
    replicas.tell("b", "client", ReadIndex({ client, request: 1, askedMs: 0 }))
    const [{ ticket } = { ticket: "" }] = replicas.said("b", P.Request).map(({ bundle }) => bundle)
    const guess = signed("a", P.Asked({ proposal: null, read: 1 })).signature
    replicas.tell("bcd", "a", prePrepare("a", [{ ticket, commands: ["y"] }, { ticket: guess, commands: [] }]))
    replicas.run()
    expect(replicas.decided("b")).toEqual([["y"]])
    expect([...replicas.said("b", ProposalsDecided), ...replicas.said("b", ReadAt)]).toEqual([])
  })

  it("a lost request is repeated, and ordered once", () => {
    const replicas = new Replicas()
    replicas.propose("d", "x")
    replicas.run(() => false)
    replicas.beat(12, ({ message, to }) => to !== "d" || message._tag === "Request")
    replicas.beat(2)
    expect([replicas.decided("d"), replicas.said("d", ProposalsDecided).length]).toEqual([[["x"]], 1])
  })

  it.each([
    ["that node", "d", 0, [["x"]]],
    ["all that pass it on", "bcd", 1, []],
  ])("a request gets through, or the primary goes, if it ignores %s", (_, ignored, view, decided) => {
    const replicas = new Replicas()
    replicas.propose("d", "x")
    replicas.beat(31, ({ from, message, to }) => message._tag !== "Request" || to !== "a" || !ignored.includes(from))
    expect([replicas.state("d").view, replicas.decided("d")]).toEqual([view, decided])
  })

  it("a busy node that the primary ignores gets all its requests through in two timeouts", () => {
    const replicas = new Replicas()
    for (let command = 0; command < 20; command++) replicas.propose("d", command)
    replicas.beat(20, ({ from, message, to }) => message._tag !== "Request" || to !== "a" || from !== "d")
    expect(replicas.decided("d").flat()).toHaveLength(20)
  })

  it("a node that the primary ignores and leaves behind asks the backups at its first repeat", () => {
    const replicas = new Replicas()
    const ignored = ({ from, message, to }: Letter) =>
      (from !== "d" || to !== "a") && (to !== "d" || isTransfer(message))
    replicas.propose("d", "x")
    for (const command of [1, 2, 3]) {
      replicas.propose("a", command)
      replicas.run(ignored)
      replicas.beat(1, ignored)
    }
    expect(replicas.decided("b").flat()).toContain("x")
  })

  it("a peer cannot act as the node's own client or service", () => {
    const replicas = new Replicas("b")
    const before = replicas.state("b")
    replicas.tell("b", "a", P.Distrust({ reason: "" }))
    replicas.tell("b", "a", ReadIndex({ client, request: 1, askedMs: 0 }))
    expect(replicas.state("b")).toBe(before)
  })

  it("a flood leaves a bounded state, and gets a bounded answer", () => {
    const replicas = new Replicas("abc")
    replicas.propose("a", "x".repeat(100_000))
    replicas.run()
    for (let n = 1; n < 400; n++) {
      const reached = P.Reached({ end: Slot.make(n), history: "", weight: 0, image: null })
      const flood: ReadonlyArray<Between> = [
        P.Prepare({ vote: signed("d", P.Accepted(placed(x, n, n % 3))) }),
        P.Commit({ vote: signed("d", P.Prepared(placed(x, n, n % 3))) }),
        P.Checkpoint({ vote: signed("d", reached) }),
        P.ViewChange({ change: signed("d", P.Left({ view: 4 * n, stable: null, prepared: [] })) }),
        P.Request({ view: 0, since: zero, bundle: { ticket: `${n}`, commands: [] } }),
        P.Fetch({ first: zero, receiving: null }),
        wishing(n),
      ]
      for (const message of flood) replicas.tell("a", "d", message)
    }
    const { changes, checkpoints, commits, prepares, queue, wish } = replicas.state("a")
    expect([prepares, commits].map((votes) => votes.filter(({ signer }) => signer === "d").length)).toEqual([42, 42])
    expect([checkpoints.length, changes.length, queue.length, wish]).toEqual([4, 0, 16, 0])
    expect(replicas.said("a", P.Slots)).toHaveLength(20)
  })
})

describe("view changes", () => {
  /** `c` and `d` have prepared x, and `b` has heard nothing. Then all leave view 0, but `b` gets only c's view change. */
  const changing = () => {
    const replicas = new Replicas("bcd")
    replicas.tell("cd", "a", prePrepare("a", x))
    replicas.run((letter) => butCommits(letter) && letter.to !== "b")
    replicas.fire("bcd", "Election")
    replicas.run(({ from, message }) => message._tag !== "ViewChange" || from !== "d")
    return replicas
  }
  const left = (name: string, ...prepared: P.Left["prepared"]) =>
    signed(name, P.Left({ view: 1, stable: null, prepared }))

  it("the new primary fetches a prepared batch, and keeps it in its slot", () => {
    const replicas = changing()
    replicas.propose("b", "z")
    replicas.tell("b", "a", P.ViewChange({ change: left("a") }))
    replicas.run()
    expect(replicas.decided("d")).toEqual([["x"], ["z"]])
  })

  it("a forged certificate does not hide a valid one", () => {
    const replicas = changing()
    const vote = P.Accepted(placed(y))
    replicas.tell(
      "b",
      "a",
      P.ViewChange({ change: left("a", [signed("a", vote), forged("c", vote), forged("d", vote)]) }),
    )
    replicas.beat(1)
    expect(replicas.said("b", P.Caught)).toMatchObject([{ node: "a" }])
    expect(replicas.decided("d")).toEqual([["x"]])
  })

  it("a liar that keeps a prepared batch to itself does not stop the new primary", () => {
    const replicas = changing()
    const vote = P.Accepted(placed(y, 1))
    replicas.tell(
      "b",
      "a",
      P.ViewChange({ change: left("a", [signed("a", vote), signed("c", vote), signed("d", vote)]) }),
    )
    replicas.beat(1)
    expect(replicas.decided("d")).toEqual([["x"]])
  })

  it("a replica that is cut off stops repeating its view change, until it hears the new primary again", () => {
    const replicas = changing()
    replicas.beat(10, among("bc"))
    const before = replicas.said("d", P.ViewChange).length
    replicas.beat(5, among("bc"))
    expect(replicas.said("d", P.ViewChange)).toHaveLength(before)
    replicas.beat(2)
    expect(replicas.decided("d")).toEqual([["x"]])
  })

  const certificate = [
    signed("a", P.Accepted(placed(x))),
    signed("c", P.Accepted(placed(x))),
    signed("d", P.Accepted(placed(x))),
  ] as const
  const quorum = [left("a"), left("b"), left("c", certificate)]
  const begun = (name: string, ...batches: ReadonlyArray<P.Batch>) =>
    signed(name, P.Begun({ view: 1, first: zero, digests: batches.map(digestOf) }))

  it.each<[string, P.NewView, number]>([
    ["follows from its view changes", P.NewView({ plan: begun("b", x), changes: quorum }), 1],
    ["drops a prepared batch", P.NewView({ plan: begun("b"), changes: quorum }), 0],
    ["has too few view changes", P.NewView({ plan: begun("b"), changes: quorum.slice(0, 2) }), 0],
    ["counts a member twice", P.NewView({ plan: begun("b"), changes: [left("a"), left("b"), left("b")] }), 0],
    ["is not its primary's", P.NewView({ plan: begun("a", x), changes: quorum }), 0],
  ])("a backup begins a view only if it is justified: one that %s", (_, newView, view) => {
    const replicas = new Replicas("d")
    replicas.tell("d", "b", newView)
    expect(replicas.said("d", Following).at(-1)?.ballot.round).toBe(view)
  })

  it("a backup holds the primary to its plan", () => {
    const replicas = new Replicas("d")
    replicas.tell("d", "b", P.NewView({ plan: begun("b", x), changes: quorum }))
    replicas.tell("d", "b", prePrepare("b", y, 0, 1))
    expect(replicas.said("d", P.Prepare)).toEqual([])
  })

  it("a replica repeats no vote of a view that it has left", () => {
    const replicas = new Replicas("d")
    replicas.tell("d", "a", prePrepare("a", x))
    replicas.tell("d", "c", P.Prepare({ vote: certificate[1] }))
    replicas.tell("d", "b", P.NewView({ plan: begun("b", x), changes: quorum }))
    replicas.beat(3)
    expect([replicas.said("d", P.Prepare).length, replicas.said("d", P.Commit).length]).toEqual([1, 1])
  })

  it("a replica that suspects alone goes on voting", () => {
    const replicas = new Replicas("abc")
    replicas.fire("c", "Election")
    replicas.propose("c", "x")
    replicas.run()
    expect([replicas.said("c", P.Suspected).length, replicas.decided("c")]).toEqual([1, [["x"]]])
  })

  it("a wish outlasts a restart, so the others follow a replica that a liar has lured out of the view", () => {
    const replicas = new Replicas("abc")
    replicas.fire("c", "Election")
    replicas.tell("bc", "d", wishing(1))
    replicas.run(({ to }) => to === "b")
    expect(replicas.state("b").view).toBe(1)
    replicas.restart("c")
    replicas.beat(2)
    expect(Array.from("abc", (name) => replicas.said(name, P.Status).at(-1)?.begun)).toEqual([1, 1, 1])
  })

  it("of seven, a replica joins three wishes, and leaves its view at five", () => {
    const replicas = new Replicas("g", {}, "abcdefg")
    const after = Array.from("bcde", (from) => {
      replicas.tell("g", from, wishing(1))
      return [replicas.state("g").wish, replicas.state("g").view]
    })
    expect(after).toEqual([[0, 0], [0, 0], [1, 0], [1, 1]])
  })

  it("the timeout doubles with each further view that fails", () => {
    const replicas = new Replicas()
    for (let views = 0; views < 3; views++) {
      replicas.fire("abcd", "Election")
      replicas.run(({ message }) => message._tag === "Status")
    }
    const timers = replicas.outputs.get("a")?.flatMap((one) =>
      one._tag === "SetTimer" && one.name === "Election" ? one : []
    )
    expect(timers?.map(({ delay }) => delay.minMs)).toEqual([500, 1000, 2000])
  })
})

describe("checkpoints and state transfer", () => {
  const parts = ["one", "two", "three"] as const

  /** Twenty slots are decided without `d`, and these replicas make a snapshot of them. */
  const withoutD = (compacting: string) => {
    const replicas = new Replicas("abcd", { maxParts: 2 })
    for (let command = 0; command < 20; command++) {
      replicas.propose("a", command)
      replicas.run(among("abc"))
    }
    replicas.tell(compacting, "client", Compact({ end: Slot.make(20), parts }))
    replicas.run(among("abc"))
    return replicas
  }
  const firsts = (replicas: Replicas) => [replicas.state("a").votes, replicas.state("a").log].map(Log.firstIndex)

  it("votes go at a stable checkpoint, and slots only once a quorum has the same snapshot", () => {
    const replicas = withoutD("ab")
    replicas.tell("c", "client", Compact({ end: Slot.make(20), parts: ["another"] }))
    replicas.run(among("abc"))
    expect(firsts(replicas)).toEqual([16, 0])
    expect(firsts(withoutD("abc"))).toEqual([20, 20])
  })

  it("a replica reports once that a quorum has another snapshot, again after a restart, and when they agree", () => {
    const replicas = withoutD("abc")
    const reports = () => [replicas.said("d", P.Outvoted).length, replicas.said("d", P.Reconciled).length]
    replicas.beat(3)
    const compact = (end: number, own: ReadonlyArray<string>) => {
      replicas.propose("a", end)
      replicas.run()
      replicas.tell("abc", "client", Compact({ end: Slot.make(end), parts }))
      replicas.run()
      replicas.tell("d", "client", Compact({ end: Slot.make(end), parts: own }))
      replicas.beat(3)
    }
    compact(21, ["another"])
    expect(replicas.said("d", P.Outvoted)).toEqual([{ _tag: "Outvoted", end: 21, quorum: ["a", "b", "c"] }])
    replicas.restart("d")
    replicas.beat(2)
    expect(reports()).toEqual([2, 0])
    compact(22, parts)
    expect(reports()).toEqual([2, 1])
  })

  it("a liar cannot make a replica report that a quorum has another snapshot", () => {
    const replicas = withoutD("b")
    const other = P.Reached({ ...replicas.state("b").tentative!.statement, image: { parts: 1, digest: "lie" } })
    replicas.tell("b", "a", P.Checkpoint({ vote: signed("a", other) }))
    replicas.tell("b", "a", P.Stable({ certificate: [signed("a", other), forged("c", other), forged("d", other)] }))
    expect([replicas.said("b", P.Outvoted), replicas.said("b", P.Caught).length]).toEqual([[], 1])
  })

  const tampered = (change: (message: Between) => Between) => (replicas: Replicas) =>
    replicas.beat(2, ({ from, message, to }) => {
      if (to === "d" && from === "a") replicas.tell("d", "a", change(message))
      return to !== "d"
    })

  it.each<[string, string, (message: Between) => Between]>([
    ["a part", "abc", (one) => one._tag === "Parts" ? { ...one, parts: ["lie"] } : one],
    ["the digests", "abc", (one) => one._tag === "Manifest" ? { ...one, digests: [digestOf("lie")] } : one],
    ["a snapshot's signers", "abc", (one) => {
      if (one._tag !== "Manifest") return one
      return { ...one, certificate: [one.certificate[0], one.certificate[0], one.certificate[0]] }
    }],
    [
      "a batch",
      "",
      (one) => one._tag === "Slots" ? { ...one, slots: one.slots.map((s) => ({ ...s, batch: y })) } : one,
    ],
    ["a batch and its own commit", "", (one) => {
      if (one._tag !== "Slots") return one
      const commits = [signed("a", P.Prepared(placed(y))), ...one.slots[0]?.commits.slice(1) ?? []] as const
      return { ...one, slots: [{ batch: y, commits }] }
    }],
  ])("a replica that lags catches a liar that changes %s, and then asks another", (_, compacting, change) => {
    const replicas = withoutD(compacting)
    tampered(change)(replicas)
    expect([replicas.said("d", P.Caught).length, replicas.state("d").chosen]).toEqual([1, 0])
    replicas.beat(2, among("bcd"))
    const snapshot = replicas.said("d", Snapshotted).at(-1)
    expect([replicas.state("d").chosen, snapshot?.parts]).toEqual([20, compacting === "" ? [] : parts])
    expect(Array.from(replicas.state("d").parts, Text.read)).toEqual(snapshot?.parts)
  })
})
