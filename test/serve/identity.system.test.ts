import { describe, expect, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Members } from "@synod/synod"
import { MaxMemoryBytes } from "../../src/serve/limits.ts"
import * as Site from "../../src/testing/cluster/Site.ts"
import { clustersSeen, founder, id, ids, joiner, machines, simulate } from "./simulated.ts"

const three = () => ({ a: founder("a"), b: founder("b"), c: founder("c") })

/** A second cluster with the same name and members, on the machines x, y and z. */
const twin = (node: string) =>
  founder(node, "abc", {
    settings: { members: Site.membersOf(ids("abc"), (node) => "xyz"["abc".indexOf(node)] ?? "") },
  })

describe("A cluster", () => {
  it.effect("gets an id without a call, and keeps it through restarts and a lost disk", () =>
    simulate(Effect.gen(function* () {
      const { restart, site, status } = yield* machines(three())
      const idsOf = Effect.forEach("abc", (node) => Effect.map(status(node), ({ cluster }) => cluster?.id))
      const [first] = yield* idsOf
      expect(first).toEqual(expect.any(String))
      yield* site.loseDisk(id("c"))
      yield* Effect.forEach("cab", restart)
      expect(yield* idsOf).toEqual([first, first, first])
    })))

  it.effect("takes nothing from a twin at a dead member's address, and gives it nothing", () =>
    simulate(Effect.gen(function* () {
      const { client, failures, has, put, site, status } = yield* machines({
        ...three(),
        x: twin("a"),
        y: twin("b"),
        z: twin("c"),
      })
      for (const machine of "abc") yield* put(machine, "before")
      const dead = (yield* status("a")).leader ?? ""
      const alive = Array.from("abc").filter((node) => node !== dead)
      yield* site.crash(id(dead))
      site.assign(dead, id("xyz"["abc".indexOf(dead)] ?? ""))
      yield* Effect.sleep("5 seconds")
      for (const machine of alive) {
        yield* put(machine, machine)
        expect([yield* has(machine, machine), yield* has("x", machine)]).toEqual([true, false])
        expect((yield* status(machine)).warnings).toEqual([
          expect.stringContaining(`${dead} belongs to another cluster`),
        ])
      }
      const seen = yield* Effect.provide(clustersSeen, client("abc"))
      expect(seen["abc".indexOf(dead)]).toContain("it belongs to cluster")
      expect(failures).toEqual(new Map())
    })))

  it.effect("is not joined at the addresses of two clusters", () =>
    simulate(Effect.gen(function* () {
      const d = joiner("d", "a:2,x:2")
      const programs = { a: founder("a", "a"), x: founder("a", "a", { settings: { members: "a=x:1:2" } }), d }
      const { on, site } = yield* machines(programs)
      yield* on("a")(
        Effect.timeoutOption(
          Members.change({ _tag: "Add", node: id("d"), address: Site.addressOf("d") }),
          "10 seconds",
        ),
      )
      expect(yield* site.hardware(id("d")).disk.storage.load).toMatchObject({ cells: new Map() })
      yield* site.crash(id("x"))
      yield* site.until(() => ids("ad"), ({ votes }) => votes)
    })))

  it.effect("takes writes again once the node that was too small is removed", () =>
    simulate(Effect.gen(function* () {
      const small = founder("c", "abc", { references: Context.make(MaxMemoryBytes, 5000) })
      const { on, put } = yield* machines({ ...three(), c: small })
      yield* Effect.sleep("3 seconds")
      yield* put("a", "large", "x".repeat(10_000))
      expect(yield* Effect.flip(put("a", "more"))).toMatchObject({ _tag: "LimitExceeded" })
      yield* on("a")(Members.change({ _tag: "Remove", node: id("c") }))
      yield* Effect.sleep("5 seconds")
      expect(yield* put("a", "more")).toMatchObject({ revision: 2 })
    })))
})

describe("A node on an older copy of its disk", () => {
  it.effect("is refused even if its peers have asked it for its status before they meet it", () =>
    simulate(Effect.gen(function* () {
      const { failures, put, restart, site } = yield* machines(three())
      const { disk } = site.hardware(id("b"))
      const copy = disk.copy()
      yield* Effect.andThen(put("a", "later"), Effect.sleep("5 seconds"))
      yield* site.crash(id("b"))
      disk.putBack(copy)
      // Only the ports for clients are reachable, while the copy counts past the mark that its peers know.
      const heal = site.hinder({ _tag: "Partition", groups: [ids("ac"), ids("b")] })
      yield* Effect.forEach("bbb", restart)
      heal()
      yield* Effect.sleep("5 seconds")
      expect(failures.get("b")).toContain("b runs on an older copy of its disk")
    })))

  it.effect("does not outvote the only node with the later data, even together with another copy", () =>
    simulate(Effect.gen(function* () {
      const { failures, put, restart, site } = yield* machines(three())
      yield* put("a", "first")
      const copies = ids("ab").map((node) => site.hardware(node).disk).map((disk) => ({ disk, copy: disk.copy() }))
      yield* Effect.andThen(put("a", "later"), Effect.sleep("5 seconds"))
      const heal = site.hinder({ _tag: "Partition", groups: [ids("ab"), ids("c")] })
      yield* Effect.forEach(ids("ab"), site.crash)
      for (const { copy, disk } of copies) disk.putBack(copy)
      yield* Effect.forEach("ab", restart)
      // Only the ports for clients are reachable, while the copies fill the same slots in another way.
      for (const key of "pqrs") yield* Effect.andThen(put("a", key), Effect.sleep("3 seconds"))
      expect(failures.get("c")).toBeUndefined()
      heal()
      yield* Effect.sleep("5 seconds")
      expect([...failures.keys()].sort()).toEqual(["a", "b"])
    })))

  it.effect.each([
    { taken: "while it was stopped", isStopped: true },
    { taken: "while it ran", isStopped: false },
  ])(
    "taken $taken stops for good, and votes again on an empty disk",
    ({ isStopped }) =>
      simulate(Effect.gen(function* () {
        const { failures, has, put, restart, site, status } = yield* machines(three())
        const { disk } = site.hardware(id("b"))
        yield* put("a", "first")
        if (isStopped) yield* site.crash(id("b"))
        const copy = disk.copy()
        if (isStopped) yield* restart("b")
        yield* put("a", "second")
        yield* Effect.sleep("5 seconds")
        // Only a and b have this write, and only c is there to notice.
        yield* site.crash(id("c"))
        yield* put("a", "third")
        yield* Effect.forEach(ids("ab"), site.crash)
        disk.putBack(copy)
        yield* Effect.forEach("bc", restart)
        const cure = /b runs on an older copy of its disk: c has met it.*--disk replaced/
        expect(failures.get("b")).toMatch(cure)
        expect((yield* status("c")).warnings).toEqual([expect.stringMatching(cure)])

        failures.clear()
        yield* site.crash(id("c"))
        yield* restart("b")
        expect(failures.get("b")).toMatch(cure)

        yield* site.loseDisk(id("b"))
        yield* Effect.forEach("abc", restart)
        yield* site.until(() => ids("abc"), ({ votes }) => votes)
        expect(yield* has("b", "third")).toBe(true)
      })),
  )

  it.effect("runs if all nodes go back to copies of the same moment", () =>
    simulate(Effect.gen(function* () {
      const { failures, has, put, restart, site } = yield* machines(three())
      yield* put("a", "first")
      yield* Effect.forEach(ids("abc"), site.crash)
      const disks = ids("abc").map((node) => site.hardware(node).disk).map((disk) => ({ disk, copy: disk.copy() }))
      yield* Effect.forEach("abc", restart)
      yield* put("a", "second")
      yield* Effect.forEach(ids("abc"), site.crash)
      for (const { copy, disk } of disks) disk.putBack(copy)
      yield* Effect.forEach("abc", restart)
      expect([yield* has("a", "first"), yield* has("a", "second"), failures.size]).toEqual([true, false, 0])
    })))
})

it.effect("a single founder that starts empty beside its old peers serves nobody", () =>
  simulate(Effect.gen(function* () {
    const programs = { a: founder("a", "a"), b: joiner("b", "a:2"), c: joiner("c", "a:2") }
    const { on, site } = yield* machines(programs)
    const empty = site.hardware(id("b")).disk.copy()
    for (const node of ids("bc")) yield* on("a")(Members.change({ _tag: "Add", node, address: Site.addressOf(node) }))
    yield* site.crash(id("a"))
    site.hardware(id("a")).disk.putBack(empty)
    yield* Effect.sleep("30 seconds")
    yield* site.restart(id("a"))
    expect((yield* Effect.flip(site.started(id("a")))).message).toContain("knows another disk of a")
  })))
