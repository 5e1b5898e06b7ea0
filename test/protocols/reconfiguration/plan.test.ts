/** The planner alone, on a cluster in which every seal is decided at once. */
import { describe, expect, it } from "@effect/vitest"
import { Slot, View } from "../../../src/model/mod.ts"
import type { Change } from "../../../src/model/Reconfiguration.ts"
import { usualOfLog } from "../../../src/protocols/Claims.ts"
import {
  healthOf,
  isBegun,
  meantBy,
  type Plan,
  plan,
  promote,
  type Survey,
} from "../../../src/protocols/reconfiguration/plan.ts"
import type { Report } from "../../../src/protocols/reconfiguration/state.ts"
import { id } from "../log/machines.ts"

const protocols = ["multi-paxos", "raft"].map((name) => ({
  ...usualOfLog({}),
  name,
  isCommon: true,
  problem: undefined,
}))
const zero = Slot.Slot.make(0)

/** The nodes that run, each with its address. */
type Running = { readonly [node: string]: string }

const at = (name: string) => ({ node: id(name), address: `at ${name}` })
const up = (names: Iterable<string>): Running => Object.fromEntries(Array.from(names, (name) => [name, `at ${name}`]))
const founded = (names: Iterable<string>) => View.first(Array.from(names, at), "multi-paxos")

const add = (name: string, address = `at ${name}`) => ({ _tag: "Add", node: id(name), address }) as const
const replace = (old: string, name: string, address?: string) =>
  ({ ...add(name, address), _tag: "Replace", old: id(old) }) as const
const move = (name: string, address: string) => ({ _tag: "Move", node: id(name), address }) as const
const remove = (name: string) => ({ _tag: "Remove", node: id(name) }) as const
const toRaft = { _tag: "Protocol", protocol: "raft" } as const

const surveyOf = (view: View.View, running: Running): Survey => ({
  view,
  leader: null,
  decided: zero,
  protocols,
  reports: new Map(
    Object.entries(running).filter(([node]) => View.lists(view, id(node))).map(([node, address]) => {
      const votes = View.find(view.members, id(node)) !== undefined
      const report: Report = {
        _tag: "Report",
        nonce: 0,
        view: view.number,
        chosen: zero,
        disk: 0,
        votes,
        address,
        copied: null,
      }
      return [id(node), report]
    }),
  ),
})

/** Takes steps until the change is done, waits or is refused. */
const run = (view: View.View, change: Change, running: Running, steps = 8): { view: View.View; end: Plan } => {
  const end = plan(surveyOf(view, running), change)
  return end._tag !== "Seal" || steps === 0
    ? { view, end }
    : run({ ...end.next, start: zero }, change, running, steps - 1)
}

const after = (view: View.View, running: Running, ...changes: ReadonlyArray<Change>): View.View =>
  changes.reduce((view, change) => run(view, change, running).view, view)

/** Every node starts where the view has it, and the leader promotes the learners. */
const settled = (view: View.View): View.View => {
  const [learner] = view.learners
  if (learner === undefined) return view
  const step = promote(surveyOf(view, asListed(view)), learner)
  const isPromoted = step._tag === "Seal" && step.next.learners.length < view.learners.length
  return isPromoted ? settled({ ...step.next, start: zero }) : expect.unreachable(step.note)
}

const asListed = (view: View.View): Running =>
  Object.fromEntries(View.nodesOf(view).map(({ address, node }) => [node, address]))

const namesOf = (contacts: ReadonlyArray<View.Contact>) => View.namesOf(contacts).join("")

describe("after any interrupted changes", () => {
  const places = (name: string) => [`at ${name}`, "at b", "elsewhere"]
  const changes: ReadonlyArray<Change> = [
    ...protocols.map(({ name: protocol }) => ({ _tag: "Protocol", protocol } as const)),
    ...Array.from("bcde").flatMap((name) => [
      remove(name),
      ...places(name).flatMap((address) => [
        add(name, address),
        move(name, address),
        ...Array.from("bcd", (old) => replace(old, name, address)),
      ]),
    ]),
  ]

  /** The views that an interruption can leave behind: after the first step, and after the leader has finished it. */
  const interrupted = (view: View.View): ReadonlyArray<View.View> =>
    changes.flatMap((change) => {
      const begun = run(view, change, asListed(view), 1).view
      return begun === view ? [] : begun.learners.length === 0 ? [begun] : [begun, settled(begun)]
    })
  const distinct = (views: ReadonlyArray<View.View>) =>
    Array.from(new Map(views.map((view) => [JSON.stringify({ ...view, number: 0 }), view])).values())
  const once = distinct(interrupted(founded("abc")))
  const views = [...once, ...distinct(once.flatMap(interrupted))]

  /** Carries a change out. Nodes start wherever it waits for them. */
  const finish = (before: View.View, change: Change) => {
    const first = run(before, change, Object.fromEntries(before.members.map(({ address, node }) => [node, address])))
    return first.end._tag === "Wait" ? run(first.view, change, asListed(first.view)) : first
  }

  /** What is wrong with the outcome of a change. */
  function* faultsOf(before: View.View, change: Change): Generator<string> {
    const { end, view } = finish(before, change)
    if (end._tag === "Refuse") return view === before ? undefined : yield "it was refused halfway"
    if (end._tag !== "Done") return yield `it does not end: ${end.note}`
    if (finish(view, change).view !== view) yield "a repetition changes the view"
    const leaving = change._tag === "Remove" ? change.node : change._tag === "Replace" ? change.old : undefined
    const named = change._tag === "Protocol" ? [] : [change.node, leaving]
    const others = ({ members }: View.View) => namesOf(members.filter(({ node }) => !named.includes(node)))
    if (others(view) !== others(before)) yield "it adds or removes a member that it does not name"
    if (change._tag === "Replace" && view.members.length < before.members.length) yield "the cluster shrinks"
    if (view.learners.some(({ replaces }) => replaces !== null && !View.find(view.members, replaces))) {
      yield "a learner is to replace a node that is no member"
    }
    // The goal must also outlast the learners that are left.
    const last = settled(view)
    if (new Set(last.members.map(({ address }) => address)).size < last.members.length) yield "members share an address"
    if (last.protocol !== (change._tag === "Protocol" ? change : before).protocol) yield "the protocol is wrong"
    const staying = "address" in change ? change : undefined
    if (staying && View.find(last.members, staying.node)?.address !== staying.address) yield "the node is not there"
    if (leaving !== undefined && leaving !== staying?.node && View.lists(last, leaving)) {
      yield "the old node is still there"
    }
  }

  it("a change does what it says and nothing else, or is refused before its first step", () => {
    expect(views.length).toBeGreaterThan(300)
    const faults = views.flatMap((view) =>
      changes.flatMap((change) => Array.from(faultsOf(view, change), (fault) => ({ fault, change, view })))
    )
    expect(faults[0]).toBeUndefined()
  })
})

describe("a correction", () => {
  const begun = after(founded("abc"), up("abc"), replace("b", "d"))

  it.each([
    ["names another member to replace", replace("c", "d"), "abd"],
    ["replaces no member", add("d"), "abcd"],
    ["names another new node at the same address", replace("b", "e", "at d"), "ace"],
    ["gives the new node another address", replace("b", "d", "elsewhere"), "acd"],
    ["removes the old member at once", remove("b"), "acd"],
    ["removes the new node", remove("d"), "abc"],
  ])("%s", (_, change, members) => {
    expect(namesOf(settled(after(begun, up("abc"), change)).members)).toBe(members)
  })

  it("that comes after the new node has joined does not remove a second member", () => {
    expect(run(settled(begun), replace("c", "d"), up("acd")).end).toEqual({
      _tag: "Refuse",
      note: "d is a member already, so it cannot replace c; the members are a, c, d. To do without c, remove it",
    })
  })

  it.each([add("b"), move("b", "elsewhere"), replace("b", "b")])(
    "that keeps the old member by $_tag is refused",
    (change) => {
      expect(run(begun, change, up("abc")).end.note).toBe(
        "d is joining to replace b. First remove d, or add it to keep both",
      )
    },
  )

  it.each([replace("c", "d"), remove("d"), replace("b", "e")])("by $_tag ends a command that still waits", (change) => {
    expect(isBegun(begun, replace("b", "d"))).toBe(true)
    const corrected = after(begun, up("abc"), change)
    expect(run(corrected, { ...replace("b", "d"), isBegun: true }, up("abc"))).toEqual({
      view: corrected,
      end: { _tag: "Refuse", note: expect.stringContaining("a later change has overruled it") },
    })
  })

  it("that only removes the old member lets the first command finish", () => {
    const { end } = run(after(begun, up("abc"), remove("b")), { ...replace("b", "d"), isBegun: true }, up("acd"))
    expect(end).toEqual({ _tag: "Done", note: "d is a member; the members are a, c, d" })
  })
})

it("a second learner for one member, as earlier versions listed it, does not remove the next node of that name", () => {
  const learners = [{ ...at("d"), replaces: id("c") }, { ...at("e"), replaces: id("c") }]
  const view = after({ ...founded("abc"), number: 2, learners }, up("abcd"), replace("c", "d"), add("c"))
  expect(namesOf(settled(view).members)).toBe("abdce")
})

describe("a name that the cluster does not have", () => {
  const view = founded(["c", "bob", "node-1", "node-2", "zurich"])
  const running = up(View.namesOf(view.members))

  it.each([remove("C"), replace("C", "d"), replace("C", "C"), move("C", "elsewhere")])(
    "is refused by $_tag with the name that it resembles",
    (change) => {
      expect(run(view, change, running).end).toEqual({
        _tag: "Refuse",
        note: "the cluster has no node C. Did you mean c?",
      })
    },
  )

  it.each([
    ["Zurich", "zurich"],
    ["zurch", "zurich"],
    ["zuerich", "zurich"],
    ["zurihc", "zurich"],
    ["zuricx", "zurich"],
    ["zurichs", "zurich"],
    ["NODE-1", "node-1"],
    ["node-3", "node-1 node-2"],
    ["zrch", ""],
    ["bon", "bob"],
    ["d", ""],
  ])("such as %s resembles: %s", (name, meant) => {
    expect(View.namesOf(meantBy(name, view.members)).join(" ")).toBe(meant)
  })

  it("may be the host of a node", () => {
    const nodes = [{ node: id("a"), address: "10.0.0.1:1:2" }, { node: id("b"), address: "10.0.0.12:1:2" }]
    expect(namesOf(meantBy("10.0.0.1", nodes))).toBe("a")
  })

  it("is no error if that node was removed", () => {
    const removed = after(view, { ...running, ...up(["C"]) }, add("C"), remove("C"), remove("node-2"))
    for (const name of ["C", "node-2"]) expect(run(removed, remove(name), running).end._tag).toBe("Done")
    // The view forgets old addresses, but no founder.
    expect(run({ ...removed, vacated: [] }, remove("node-2"), running).end._tag).toBe("Done")
  })
})

describe("an address that was edited in the settings", () => {
  const view = after(founded("abc"), up("abc"), toRaft)
  const running = { ...up("abc"), a: "edited" }
  const addressOfA = ({ members }: View.View) => View.find(members, id("a"))?.address

  it.each([add("d"), remove("c"), move("a", "edited")])("is recorded by $_tag", (change) => {
    expect(addressOfA(after(view, running, change))).toBe("edited")
  })

  it("is recorded for a learner that was listed before the edit", () => {
    expect(addressOfA(after(after(view, up("abc"), add("d")), running, add("d")))).toBe("edited")
  })

  it("is free for no other node", () => {
    expect(run(view, add("d", "edited"), running).end.note).toContain("edited is the address of a")
  })

  it("gives way to a move, which waits for the restart", () => {
    const moved = run(view, move("a", "elsewhere"), running)
    expect(moved.end.note).toBe("waiting for a to start at elsewhere. It still runs at edited: restart it")
    expect(addressOfA(after(moved.view, running, remove("c")))).toBe("elsewhere")
  })
})

it.each(["a", "ab"])("a move that would stop the cluster of %s is refused with what to do instead", (names) => {
  expect(run(founded(names), move("a", "elsewhere"), up(names)).end).toEqual({
    _tag: "Refuse",
    note: expect.stringMatching(
      /cannot serve while a moves\. Replace a with a new node, or stop it and change its address/,
    ),
  })
})

it("a learner does not count towards the majority of the next view", () => {
  const view = after(founded("abc"), up("abc"), add("d"), add("e"))
  expect(run(view, toRaft, up("ade")).end.note).toContain("needs 2 members to serve, and b, c would be away")
})

describe("a node that lags", () => {
  const view = after(founded("abc"), up("abc"), add("d"))
  const lagging = (changes: { readonly [node: string]: Partial<Report> }): Survey => {
    const { reports } = surveyOf(view, up("abcd"))
    const decided = Slot.Slot.make(200)
    const changed = Array.from(
      reports,
      ([node, report]) => [node, { ...report, chosen: decided, ...changes[node] }] as const,
    )
    return { view, leader: null, decided, reports: new Map(changed), protocols }
  }

  it.each([
    ["128 slots", { chosen: Slot.Slot.make(72) }, "d has caught up"],
    ["129 slots", { chosen: Slot.Slot.make(71) }, "d is catching up: 129 slots to go"],
    ["a view", { view: 1 }, "d is catching up: 0 slots to go"],
    ["a snapshot", { chosen: zero, copied: 40 }, "d is catching up: 40 % of the snapshot copied"],
  ])("by %s", (_, d, note) => {
    expect(plan(lagging({ d }), add("d")).note).toBe(note)
  })

  it("holds up a view that needs it for a majority", () => {
    expect(plan(lagging({ b: { chosen: zero } }), remove("c"))).toEqual({
      _tag: "Wait",
      note: "waiting for b to catch up, because a cluster of a, b needs 2 members to serve",
    })
  })

  it("has a vote only if it says so, and is a member", () => {
    const survey = lagging({ b: { votes: false }, d: { votes: true } })
    expect(Array.from("abd", (name) => healthOf(survey, at(name)).votes)).toEqual([true, false, false])
  })

  it("without a vote gets a new view when it is replaced by itself", () => {
    expect(plan(lagging({ b: { votes: false } }), replace("b", "b"))._tag).toBe("Seal")
  })
})

describe("the first step", () => {
  const learning = after(founded("abc"), up("abc"), replace("b", "d"))
  const edited = after(founded("abc"), up("abc"), toRaft)

  it.each([
    [learning, up("abc"), add("e"), "adding e as a learner"],
    [learning, up("abc"), replace("c", "e"), "adding e as a learner"],
    [learning, up("abc"), replace("b", "e"), "adding e as a learner, in place of the learner d"],
    [learning, up("abc"), replace("b", "d", "there"), "the learner d is now to run at there"],
    [learning, up("abc"), add("d"), "the learner d is now to run at at d, and to replace no member"],
    [learning, up("abc"), replace("d", "e"), "d is not a member. Name one of a, b, c"],
    [after(edited, up("abc"), add("d")), up("abc"), replace("z", "d"), "z is not a member. Name one of a, b, c"],
    [edited, up("abc"), replace("C", "a"), "the cluster has no node C. Did you mean c?"],
    [edited, { ...up("abc"), a: "edited" }, add("a"), "a is a member; the members are a, b, c"],
    [edited, { ...up("abc"), a: "edited" }, add("a", "edited"), "a is a member; the members are a, b, c"],
    [founded("abc"), { ...up("abc"), a: "edited" }, move("a", "edited"), "a runs at edited"],
    [
      founded("a"),
      up("a"),
      remove("a"),
      "a is the last member, and holds the only copy of the data. Add another first",
    ],
    [
      founded("a"),
      up("a"),
      { ...toRaft, protocol: "zab" },
      `there is no protocol "zab". Choose from multi-paxos, raft`,
    ],
  ])("says what it does, or why it does nothing: %#", (view, running, change, note) => {
    expect(plan(surveyOf(view, running), change).note).toBe(note)
  })

  it("is refused if the cluster is full, unless the new node replaces a member", () => {
    const stepIn = (size: number, change: Change) => {
      const names = Array.from({ length: size }, (_, index) => `n${index}`)
      return plan(surveyOf(founded(names), up(names)), change).note
    }
    expect([stepIn(24, add("new")), stepIn(25, add("new")), stepIn(25, replace("n0", "new"))]).toEqual([
      "adding new as a learner",
      "a cluster has at most 25 nodes. Remove one first",
      "adding new as a learner",
    ])
  })
})

describe("a move", () => {
  it("counts the node as away", () => {
    expect(run(founded("abc"), move("a", "elsewhere"), up("ab")).end.note).toContain("a, c would be away")
  })

  it("of a learner does not stop a cluster of two", () => {
    const view = after(founded("ab"), up("ab"), add("d"), move("d", "elsewhere"))
    expect(view.learners).toMatchObject([{ address: "elsewhere" }])
  })

  it("back to where the node still runs needs no other member", () => {
    const view = after(founded("abc"), up("abc"), move("a", "elsewhere"), remove("c"))
    expect(run(view, move("a", "at a"), up("ab")).end).toEqual({ _tag: "Done", note: "a runs at at a" })
  })
})

it("the addresses in the settings for view 1 do not count as vacated, but those of later views do", () => {
  const running = { ...up("abc"), a: "edited" }
  expect(after(founded("abc"), running, toRaft).vacated).toEqual([])
  expect(after(after(founded("abc"), up("abc"), toRaft), running, remove("c")).vacated).toMatchObject([
    at("a"),
    at("c"),
  ])
})

describe("a change has begun", () => {
  const view = after(founded("abc"), up("abc"), replace("b", "d"), add("e"))

  it.each([
    [add("e"), true],
    [add("a"), true],
    [add("d"), false],
    [add("f"), false],
    [move("d", "at d"), true],
    [move("d", "elsewhere"), false],
    [replace("d", "d"), true],
    [replace("c", "d"), false],
  ])("if the view holds its first step: %j", (change, begun) => {
    expect(isBegun(view, change)).toBe(begun)
  })

  it("and is not overruled before it says so, or once its goal is reached", () => {
    expect(run(view, { ...add("f"), isBegun: false }, up("abc"), 0).end._tag).toBe("Seal")
    const edited = run(founded("abc"), { ...add("a", "edited"), isBegun: true }, { ...up("abc"), a: "edited" })
    expect(edited.end._tag).toBe("Done")
  })
})
