import { describe, expect, it } from "vitest"
import * as Membership from "../../src/model/Membership.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { type Pinned, pinned } from "../support/pinned.ts"
import { explore, type Start } from "./membershipWorld.ts"

const id = (name: string) => NodeId.make(name)

/** A node among these members, and what of it is not as at a first start. */
const self = (name: string, members = "abc", changed: Partial<Membership.Self> = {}): Membership.Self => ({
  node: id(name),
  membership: Membership.make(Array.from(members, id), `disk of ${name}`),
  past: "new",
  ...changed,
})

/** Both sides judge each other, as in a handshake. */
const connect = (dialler: Membership.Self, acceptor: Membership.Self) => {
  const accepting = Membership.meet(acceptor, dialler.node, Membership.introduce(dialler, acceptor.node))
  const changed = { ...acceptor, membership: accepting.membership }
  const dialling = Membership.meet(dialler, acceptor.node, Membership.introduce(changed, dialler.node))
  return {
    dialler: { ...dialler, membership: dialling.membership },
    acceptor: changed,
    problems: [dialling.problem, accepting.problem],
  }
}

describe("Two nodes that connect", () => {
  it("talk if they name the same members, in whatever order, and remember each other's disk", () => {
    const { acceptor, dialler, problems } = connect(self("a", "abc"), self("b", "cab"))
    expect(problems).toEqual([undefined, undefined])
    expect(dialler.membership.others).toEqual([{ node: "b", number: 1, id: "disk of b" }])
    expect(acceptor.membership.others).toEqual([{ node: "a", number: 1, id: "disk of a" }])
  })

  it.each([
    ["a cluster of one that is to have three members", "a", "abc"],
    ["a cluster of three that is to have five", "abc", "abcde"],
    ["a member that another is to replace", "abc", "abd"],
    ["a mistyped name", "abc", "abx"],
  ])("refuse each other where the members differ: %s", (_, members, others) => {
    const { problems } = connect(self("b", others), self("a", members, { past: "run" }))
    const cure = `Give all nodes the same "members"; to change those of a cluster, follow docs/members.md`
    expect(problems).toEqual([expect.stringContaining(cure), expect.stringContaining(cure)])
  })

  it("refuse each other if one has run and the other is new to it, and say what to do", () => {
    const { problems } = connect(self("b"), self("a", "abc", { past: "run" }))
    expect(new Set(problems).size).toBe(1)
    expect(problems[0]).toContain("b is new, and a has run before without it")
  })

  it("refuse each other if one is new and the other knows its disk, since two machines may have one name", () => {
    const { acceptor } = connect(self("b"), self("a"))
    const second = self("b", "abc", { membership: Membership.make(Array.from("abc", id), "second") })
    const { problems } = connect(second, { ...acceptor, past: "run" })
    expect(new Set(problems).size).toBe(1)
    expect(problems[0]).toContain(
      "b is new, and a knows another disk of b. If two machines are named b, give one of them",
    )
  })

  it("wait for all members if their disks were made from a backup", () => {
    const restored = (name: string): Membership.Self => {
      const membership = Membership.among(Membership.restored(`disk of ${name}`), Array.from("abc", id))
      return self(name, "abc", { membership, past: Membership.pastOf(membership, true, false) })
    }
    const again = (node: Membership.Self) => ({ ...node, past: Membership.pastOf(node.membership, true, false) })
    const [a, b] = [restored("a"), restored("b")]
    const first = connect(a, b)
    expect(first.problems).toEqual([
      "a was restored from a backup and has not met c: start all members",
      "b was restored from a backup and has not met c: start all members",
    ])
    const second = connect(restored("c"), again(first.acceptor))
    const third = connect(again(second.dialler), again(first.dialler))
    expect(third.problems[1]).toBe("c was restored from a backup and has not met all members: start them all")
    for (
      const [one, other] of [[first.dialler, second.acceptor], [second.acceptor, third.dialler], [
        third.dialler,
        third.acceptor,
      ]] as const
    ) {
      const { problems } = connect(again(one === first.dialler ? third.acceptor : one), again(other))
      expect(problems).toEqual([undefined, undefined])
    }
  })

  it("talk after a lost disk was replaced, and refuse the old one from then on", () => {
    const [old, other] = [self("c", "abc", { past: "run" }), self("a", "abc", { past: "run" })]
    const before = connect(old, other)
    const fresh = self("c", "abc", { past: "replaced", membership: Membership.make(Array.from("abc", id), "second") })
    const first = connect(fresh, before.acceptor)
    expect(first.problems[1]).toBe("c has a new disk, and is asked to connect again. If this lasts, see the log of c")
    const second = connect(first.dialler, first.acceptor)
    expect(second.problems).toEqual([undefined, undefined])
    expect(second.acceptor.membership.others).toEqual([{ node: "c", number: 2, id: "second" }])
    const back = connect(before.dialler, second.acceptor)
    expect(back.problems).toEqual([
      expect.stringContaining("a knows a later disk of c: this one was replaced, or two machines are named c"),
      expect.stringContaining("c runs on a disk that was replaced, or two machines are named c"),
    ])
  })

  it("name the cure if a founder's second disk has met one member, and its first disk another", () => {
    const a = connect(self("b", "abc"), self("a", "abc")).acceptor
    const second = self("b", "abc", { membership: Membership.make(Array.from("abc", id), "second") })
    const b = connect(second, self("c", "abc")).dialler
    expect(connect(b, a).problems[0]).toMatch(
      /^a knows another disk of b.*all nodes on empty directories with --disk new/,
    )
  })

  it("talk after a lost disk was replaced, also if the new one has met a node of the first release before", () => {
    const known = connect(self("c", "abc", { past: "run" }), self("b", "abc", { past: "run" }))
    const fresh = self("c", "abc", { past: "replaced", membership: Membership.make(Array.from("abc", id), "second") })
    const { membership } = Membership.meet(fresh, id("a"), undefined)
    const first = connect({ ...fresh, membership }, known.acceptor)
    expect(connect(first.dialler, first.acceptor).problems).toEqual([undefined, undefined])
  })

  it("talk while one still runs the first release, unless its disk was known here", () => {
    const a = self("a", "abc", { past: "run" })
    expect(Membership.meet(a, id("b"), undefined).problem).toBeUndefined()
    expect(Membership.meet(a, id("x"), undefined).problem).toContain("x runs an older version")
    const { acceptor } = connect(self("b", "abc", { past: "run" }), a)
    expect(Membership.meet(acceptor, id("b"), undefined).problem).toContain("b runs an older version")
  })
})

describe("No write is lost, in whatever order machines start, meet, vote and write:", () => {
  const [a, b, c] = ["a", "b", "c"].map((name): Start => ({ name, past: "new" }))
  const machines = [a, b, c].flatMap((one) => one === undefined ? [] : [one])
  const restored = machines.map((one): Start => ({ ...one, past: "restored" }))
  it.each<readonly [string, ReadonlyArray<Start>, Pinned]>([
    ["three new ones", machines, pinned(505)],
    [
      "and one more that replaces the third, which goes on",
      [...machines, { name: "c", past: "replaced" }],
      pinned(11_409),
    ],
    [
      "and one more that is started as new under the name of the third",
      [...machines, { name: "c", past: "new" }],
      pinned(27_911),
    ],
    ["and one more that replaces the third, and knows that it is later", [...machines, {
      name: "c",
      past: "replaced",
      number: 9,
    }], pinned(7707)],
    ["three restored ones", restored, pinned(12)],
    [
      "and the third is restored once more, and the first one goes on",
      [...restored, { name: "c", past: "restored" }],
      pinned(28),
    ],
    [
      "and one more that replaces the third restored one",
      [...restored, { name: "c", past: "replaced", number: 9 }],
      pinned(217),
    ],
  ])("%s", (_, starts, count) => {
    const { states, ...found } = explore(starts)
    expect(found).toEqual({ isWritten: true, lost: undefined })
    count.expect(states)
  })
})

describe("Two nodes that have run", () => {
  const ran = (name: string, more: Partial<Membership.Membership>): Membership.Self =>
    self(name, "ab", { past: "run", membership: { ...self(name, "ab").membership, starts: [[name, 1]], ...more } })
  const cluster = (id: string) => ({ cluster: { id, ancestors: [] } })
  const source = (contents: string) => ({ source: { end: 5, contents } })
  const both = (words: string) => [expect.stringContaining(words), expect.stringContaining(words)]

  it.each([
    ["their clusters have other ids", cluster("one"), cluster("other"), "another cluster of the same name"],
    ["they were restored from other backups", source("one"), source("other"), "restored from another backup"],
    ["only one of them was restored", source("one"), {}, "stems from a backup"],
  ])("refuse each other if %s, and neither stops", (_, ofA, ofB, words) => {
    const [a, b] = [ran("a", ofA), ran("b", ofB)]
    const { acceptor, dialler, problems } = connect(a, b)
    expect(problems).toEqual(both(words))
    expect([dialler, acceptor]).toEqual([a, b])
    expect(Membership.conflictWith(a, b.node, Membership.introduce(b, a.node))).toBeUndefined()
  })

  it("do not take each other for the stray if their clusters have other ids, since each may be it", () => {
    const { problems } = connect(ran("a", cluster("one")), ran("b", cluster("other")))
    expect(problems).toEqual(both("Either node may be the stray, so empty no directory yet: synod status"))
  })

  it("talk if only one knows the id yet, and then both do", () => {
    const { acceptor, problems } = connect(ran("a", cluster("one")), ran("b", {}))
    expect(problems).toEqual([undefined, undefined])
    expect(acceptor.membership.cluster?.id).toBe("one")
  })

  it("talk across versions until the cluster has an id", () => {
    const old = self("b", "ab", { past: "run" })
    expect(connect(ran("a", {}), old).problems).toEqual([undefined, undefined])
    expect(connect(ran("a", cluster("one")), old).problems[0]).toContain("upgrade b")
  })

  it("refuse each other if they run in two copies of a whole cluster, and neither stops", () => {
    const knows = (peer: string, start: string) => ({
      others: [{ node: id(peer), number: 1, id: `disk of ${peer}`, mark: [start, 2] as const }],
    })
    const a = ran("a", { starts: [["a", 1], ["a here", 2]], ...knows("b", "b here") })
    const b = ran("b", { starts: [["b", 1], ["b there", 2]], ...knows("a", "a there") })
    expect(connect(a, b).problems).toEqual(both("have each run on without the other"))
    expect(Membership.conflictWith(a, b.node, Membership.introduce(b, a.node))).toBeUndefined()
  })
})
