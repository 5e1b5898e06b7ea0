/** Primary and backup in the deployed node. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect, Layer, Logger, Option, References, Stream } from "effect"
import { PrimaryBackup } from "@synod/synod/protocols"
import { Logs } from "../../src/cli/logs.ts"
import { majority } from "../../src/model/Quorum.ts"
import type { Change } from "../../src/model/Reconfiguration.ts"
import { settle } from "../../src/protocols/log/settings.ts"
import { ReplicatedLog } from "../../src/protocols/ReplicatedLog.ts"
import { Members } from "../../src/replicated/mod.ts"
import { isUnchecked } from "../../src/role/mistakes.ts"
import { including } from "../../src/serve/protocols.ts"
import { addressOf, clientPortOf, membersOf, type Program } from "../../src/testing/cluster/Site.ts"
import { founder, id, ids, joiner, machines, simulate } from "./simulated.ts"

const protocols = [PrimaryBackup.primaryBackup]

const group = (names: string, settings: Program["settings"] = {}): Record<string, Program> =>
  Object.fromEntries(
    Array.from(
      names,
      (name) => [name, founder(name, names, { protocols, settings: { protocol: "primary-backup", ...settings } })],
    ),
  )

const viewService = clientPortOf("v")
const v = founder("v", "v", { settings: { serves: "views", cluster: "views" } })

it.effect("a backup takes over with every write, and the node logs the new primary", () => {
  const lines: Array<unknown> = []
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(...[message].flat()))])
  return simulate(
    Effect.gen(function* () {
      const { has, put, site, status } = yield* machines(group("abc"))
      yield* put("c", "before")
      yield* site.crash(id("a"))
      yield* put("c", "after")
      expect(yield* has("b", "before")).toBe(true)
      const { leader } = yield* status("c")
      expect(lines).toContain("primary-backup at c: view 1: primary a, backup b, backup c")
      expect(lines).toContain(`primary-backup at c: view 2: primary ${leader}, backup ${leader === "b" ? "c" : "b"}`)
    }).pipe(Effect.provide(Layer.merge(logger, Layer.succeed(References.MinimumLogLevel, "Info")))),
  )
})

it.effect.each([["the members", {}], ["a view service", { viewService }]] as const)(
  "with views from %s, no write waits for a primary that has handed over and stopped",
  ([, settings]) =>
    simulate(Effect.gen(function* () {
      const { on, put, site, status } = yield* machines({ ...group("abc", settings), v })
      const primary = `${(yield* status("a")).leader}`
      yield* on(primary)(Effect.flatMap(ReplicatedLog, ({ resign }) => resign))
      yield* site.crash(id(primary))
      const [took] = yield* Effect.timed(put(primary === "c" ? "b" : "c", "after"))
      expect(Duration.toMillis(took)).toBeLessThan(200)
    })),
)

const leave = Effect.flatMap(ReplicatedLog, ({ leave }) => Effect.flatten(Effect.fromNullishOr(leave)))

it.effect.each([["the members", {}], ["a view service", { viewService }]] as const)(
  "with views from %s, no write waits for a backup that has left and stopped",
  ([, settings]) =>
    simulate(Effect.gen(function* () {
      const { on, put, restart, site, status } = yield* machines({ ...group("abc", settings), v })
      const primary = `${(yield* status("a")).leader}`
      const backup = primary === "c" ? "b" : "c"
      const known = yield* on(backup)(Effect.andThen(leave, Effect.flatMap(ReplicatedLog, ({ leader }) => leader)))
      expect(known).toEqual(Option.some(primary))
      expect((yield* status(primary)).reign).not.toContain(`backup ${backup}`)
      yield* site.crash(id(backup))
      const [took] = yield* Effect.timed(put(primary, "after"))
      expect(Duration.toMillis(took)).toBeLessThan(50)
      yield* restart(backup)
      expect((yield* status(primary)).reign).toContain(`backup ${backup}`)
    })),
)

it.effect("backups that leave together do not vote for a view with a single copy", () =>
  simulate(Effect.gen(function* () {
    const { on, status } = yield* machines(group("abc"))
    yield* Effect.forEach("bc", (backup) => on(backup)(leave), { concurrency: 2 })
    expect((yield* status("a")).reign).toContain("backup")
  })))

it.effect("a primary that has lost the only copy is not told to have itself replaced", () =>
  simulate(Effect.gen(function* () {
    const { restart, site, status } = yield* machines({ ...group("ab", { viewService }), v })
    const [primary, backup] = (yield* status("a")).leader === "a" ? ["a", "b"] as const : ["b", "a"] as const
    yield* Effect.andThen(site.crash(id(backup)), Effect.sleep("2 seconds"))
    yield* Effect.all([site.loseDisk(id(primary)), restart(backup), restart(primary)])
    const warnings = (yield* status(primary)).warnings.join()
    expect(warnings).toContain("put it back, or see synod members recover")
    expect(warnings).not.toContain("members replace")
  })))

it.effect("the status names the backups, and warns of a primary without one", () =>
  simulate(Effect.gen(function* () {
    const { site, status } = yield* machines({ ...group("ab", { viewService }), v })
    const { leader, reign, warnings } = yield* status("a")
    const backup = leader === "a" ? "b" : "a"
    expect([reign, warnings]).toEqual([expect.stringContaining(`backup ${backup}`), []])
    yield* Effect.andThen(site.crash(id(backup)), Effect.sleep("2 seconds"))
    expect((yield* status(`${leader}`)).warnings).toEqual([expect.stringContaining("has no backup")])
  })))

it.effect("two members that decide their views warn that they survive no failure", () =>
  simulate(Effect.gen(function* () {
    const { client, status } = yield* machines(group("abc"))
    expect((yield* status("a")).warnings).toEqual([])
    yield* Effect.provide(Stream.runDrain(Members.progress({ _tag: "Remove", node: id("c") })), client("ab"))
    expect((yield* status("a")).warnings).toEqual([expect.stringContaining("survives no failure")])
  })))

it.effect("a cluster changes to primary-backup, shrinks, and changes back, with its data", () =>
  simulate(Effect.gen(function* () {
    const { client, has, put } = yield* machines(group("abc", { protocol: "raft" }))
    const changes = [
      { _tag: "Protocol", protocol: "primary-backup" },
      { _tag: "Remove", node: id("a") },
      { _tag: "Protocol", protocol: "multi-paxos" },
    ] as const
    for (const [index, change] of changes.entries()) {
      yield* put("b", `${index}`)
      yield* Effect.provide(Stream.runDrain(Members.progress(change)), client("bc"))
    }
    expect(yield* Effect.forEach(["0", "1", "2"], (key) => has("c", key))).toEqual([true, true, true])
  })))

it.effect("the only founder is replaced, and comes back on an empty disk", () =>
  simulate(Effect.gen(function* () {
    const joining = (node: string, at: string) => ({ ...joiner(node, clientPortOf(at)), protocols })
    const programs = { ...group("a"), b: joining("b", "a") }
    const { client, has, put, restart, site } = yield* machines(programs)
    const change = (change: Change, at: string) => Effect.provide(Stream.runDrain(Members.progress(change)), client(at))
    yield* put("a", "first")
    yield* change({ _tag: "Replace", old: id("a"), node: id("b"), address: addressOf("b") }, "ab")
    Object.assign(programs, { a: joining("a", "b") })
    yield* Effect.andThen(site.loseDisk(id("a")), restart("a"))
    yield* change({ _tag: "Add", node: id("a"), address: addressOf("a") }, "b")
    expect(yield* has("a", "first")).toBe(true)
  })))

it.effect("with a view service, two nodes survive the loss of one with its disk, and take it back", () =>
  simulate(Effect.gen(function* () {
    const { client, has, put, restart, site, status } = yield* machines({ ...group("ab", { viewService }), v })
    yield* put("a", "before")
    const { leader, view } = yield* status("a")
    expect(view?.protocol).toBe("primary-backup-view-service")
    const [lost, survivor] = leader === "a" ? ["a", "b"] as const : ["b", "a"] as const
    yield* site.loseDisk(id(lost))
    yield* put(survivor, "after")
    yield* restart(lost)
    expect((yield* status(lost)).warnings.join()).toContain("members replace")
    const replace = { _tag: "Replace", old: id(lost), node: id(lost), address: addressOf(lost) } as const
    yield* Effect.provide(Stream.runDrain(Members.progress(replace)), client(survivor))
    yield* Effect.sleep("1 second")
    yield* site.crash(id(survivor))
    expect([yield* has(lost, "before"), yield* has(lost, "after")]).toEqual([true, true])
  })))

it.effect("two clusters with the same name and members share a view service", () =>
  simulate(Effect.gen(function* () {
    const twin = (node: string) => ({
      ...founder(node, "ab", { protocols }),
      settings: {
        protocol: "primary-backup",
        viewService,
        members: membersOf(ids("ab"), (node) => node === "a" ? "x" : "y"),
      },
    })
    const { has, put } = yield* machines({ ...group("ab", { viewService }), x: twin("a"), y: twin("b"), v })
    yield* Effect.andThen(put("a", "ours"), put("x", "theirs"))
    expect([yield* has("b", "ours"), yield* has("y", "theirs"), yield* has("y", "ours")]).toEqual([true, true, false])
  })))

it.effect("a node never takes its views from another source than its cluster does", () =>
  simulate(Effect.gen(function* () {
    const programs = { ...group("ab", { viewService }), v }
    const { failures, restart } = yield* machines(programs)
    Object.assign(programs, group("ab"))
    yield* restart("a")
    expect(failures.get("a")).toContain("belongs to a cluster that runs primary-backup-view-service")
    Object.assign(programs, group("ab", { protocol: "primary-backup-view-service" }))
    yield* restart("b")
    expect(failures.get("b")).toContain('setting "viewService"')
  })))

it.effect("no ready-made protocol makes a node check every step of the others", () =>
  Effect.gen(function* () {
    const [known, options] = [yield* including(yield* Logs), yield* settle(majority(3))]
    expect(known.filter(({ engineOf }) => !isUnchecked(engineOf(options).role)).map(({ name }) => name)).toEqual([])
  }))
