/** A simulated cluster that starts from the backup of another one. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { KeyValue, LockServer, ViewService } from "../../../src/mod.ts"
import * as Membership from "../../../src/model/Membership.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { keeping, restore } from "../../../src/protocols/log/Engine.ts"
import { Ping } from "../../../src/protocols/primary-backup/messages.ts"
import * as ViewsDisk from "../../../src/protocols/reconfiguration/diskLayer.ts"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import { capture } from "../../../src/serve/backup/route.ts"
import { builtIn } from "../../../src/serve/protocols.ts"
import { Shards } from "../../../src/services/stores/cluster/service.ts"
import type { Program } from "../../../src/testing/cluster/Site.ts"
import { applyAll, set } from "../../storage/model.ts"
import * as Dates from "../Agenda.ts"
import { founder, founderOfCommands, id, ids, machines, simulate } from "../simulated.ts"

const [snapshotBytes, services] = [5000, [Dates.Agenda]]

type Backup = Parameters<typeof keeping>[0]

/** Starts a cluster, beside machines for those that are restored from it. */
const start = Effect.fnUntraced(
  function* (founders: string, spares: string, programOf = founder, settings: Program["settings"] = {}) {
    const programs: Record<string, Program | undefined> = {}
    for (const node of spares) programs[node] = undefined
    for (const node of founders) {
      programs[node] = programOf(node, founders, { services, settings: { ...settings, snapshotBytes } })
    }
    const cluster = yield* machines(programs)
    const { on, restart, site } = cluster
    const backUp = Effect.fnUntraced(function* (node: string) {
      const { rows = expect.fail("the disk has no store") } = site.hardware(id(node)).disk.storage
      const { attached, slots, snapshot } = yield* on(node)(
        Effect.flatMap(ReplicatedLog, (log) => capture(log, ({ name }) => (index) => rows.part(name, index))),
      )
      const ofRows = attached === undefined
        ? []
        : Array.from({ length: attached.parts }, (_, index) => attached.read(index))
      return {
        slots,
        snapshot: { end: snapshot.end, parts: [...snapshot.parts, ...ofRows] },
        hasRows: attached !== undefined,
      }
    })
    const restoreOn = Effect.fnUntraced(function* (nodes: string, backup: Backup) {
      const kept = keeping(backup, id("a"))
      const { state } = restore(kept.state)
      for (const node of ids(nodes)) {
        const writes = yield* (yield* ViewsDisk.make(builtIn, node)).found({ ...kept, state }, "raft")
        const record = Membership.restored(node, { end: state.chosen, contents: `${state.chosen} slots` })
        const label = { isReplaced: false, membership: yield* Schema.encodeEffect(Membership.Membership)(record) }
        yield* site.crash(node)
        site.hardware(node).disk.putBack(applyAll([...writes, set("label", label)]))
        programs[node] = founder(node, nodes, {
          services,
          settings: { ...settings, cluster: `next-${nodes}`, protocol: "raft", snapshotBytes },
        })
      }
      yield* Effect.forEach(nodes, restart)
    })
    return { ...cluster, backUp, restoreOn }
  },
)

it.effect("replicas raise no alarm after a restore, also if one then starts from another snapshot", () =>
  simulate(Effect.gen(function* () {
    const { backUp, failures, has, put, restart, restoreOn, status } = yield* start("abc", "xyz")
    const write = (node: string) => Effect.forEach("12345", (key) => Effect.delay(put(node, key), "700 millis"))
    yield* Effect.andThen(put("a", "long", "x".repeat(snapshotBytes)), write("a"))
    const backup = yield* backUp("a")
    expect([backup.hasRows, backup.snapshot.end > 0, backup.slots.length > 0]).toEqual([true, true, true])
    yield* restoreOn("xyz", backup)
    yield* Effect.all([write("x"), put("x", "longer", "x".repeat(2 * snapshotBytes)), restart("z"), write("y")])
    yield* Effect.sleep("10 seconds")
    expect(yield* has("z", "long")).toBe(true)
    for (const node of "xyz") expect(yield* status(node)).toMatchObject({ divergences: [], warnings: [] })
    expect(failures).toEqual(new Map())
  })))

const lockToken = LockServer.withLock("report")(({ token }) => Effect.succeed(token))

const shardToken = Effect.fnUntraced(function* (process: string) {
  const { Acquire } = yield* Shards.client
  const { granted } = yield* Acquire({ holder: { address: "runner", process }, shards: ["1"], call: 1, leaseMs: 100 })
  yield* Effect.sleep(200)
  return granted[0]?.fencingToken ?? expect.fail("the shard is not free")
})

for (const [log, programOf] of [["write sets", founder], ["commands", founderOfCommands]] as const) {
  it.effect(`tokens and revisions keep rising over two restores of a backup of ${log}, and a restore of a restore`, () =>
    simulate(Effect.gen(function* () {
      const { backUp, on, put, restart, restoreOn } = yield* start("a", "xyz", programOf)
      let last = { lock: 0, shard: 0, revision: 0 }
      const expectHigher = Effect.fnUntraced(function* (node: string) {
        const next = {
          ...yield* put(node, "key"),
          ...yield* on(node)(Effect.all({ lock: lockToken, shard: shardToken(node) })),
        }
        for (const kind of ["lock", "shard", "revision"] as const) expect(next[kind], kind).toBeGreaterThan(last[kind])
        last = next
      })
      yield* put("a", "key")
      const backup = yield* backUp("a")
      yield* expectHigher("a")
      yield* restoreOn("x", backup)
      // The locks are first used after a start from a snapshot.
      yield* Effect.all([put("x", "long", "x".repeat(2 * snapshotBytes)), Effect.sleep("3 seconds"), restart("x")])
      yield* expectHigher("x")
      yield* restoreOn("y", backup)
      const second = yield* backUp("y")
      yield* expectHigher("y")
      yield* Effect.andThen(restoreOn("z", second), expectHigher("z"))
    })))
}

it.effect("a watch by index alone goes on from the backup, and fails after a lost change", () =>
  simulate(Effect.gen(function* () {
    const { backUp, on, put, restoreOn } = yield* start("a", "x")
    const kept = yield* put("a", "kept")
    const backup = yield* backUp("a")
    const lost = yield* put("a", "lost")
    yield* restoreOn("x", backup)
    const [later] = yield* Effect.all([put("x", "later"), put("x", "last")])
    const firstAfter = ({ revision }: typeof kept) =>
      on("x")(Stream.runCollect(Stream.take(KeyValue.watch({ from: revision + 1 }), 1)))
    expect(yield* firstAfter(kept)).toMatchObject([{ index: later.revision }])
    expect(yield* Effect.flip(firstAfter(lost))).toMatchObject({ _tag: "ChangesCompacted", isVoid: true })
  })))

it.effect("no session outlives a restore, so a repeated call does not run again", () =>
  simulate(Effect.gen(function* () {
    const { backUp, put, restoreOn, status } = yield* start("a", "x")
    yield* put("a", "key")
    yield* restoreOn("x", yield* backUp("a"))
    expect([yield* status("a"), yield* status("x")]).toMatchObject([{ sessions: 1 }, { sessions: 0 }])
  })))

it.effect("a restored view service refuses its old groups, and serves new ones", () =>
  simulate(Effect.gen(function* () {
    const { backUp, on, restoreOn } = yield* start("a", "x", founder, { serves: "views" })
    const ping = Ping({
      server: { node: id("p"), disk: 1 },
      view: 0,
      viewstamp: { view: 0, slot: Slot.make(0) },
      serves: false,
    })
    const viewAt = (node: string, group: string) =>
      on(node)(Effect.flatMap(ViewService.client, (views) => views.Ping({ group, ping, backups: 1, missedPings: 5 })))
    yield* viewAt("a", "old")
    yield* restoreOn("x", yield* backUp("a"))
    expect((yield* Effect.flip(viewAt("x", "old"))).message).toContain("was restored from a backup")
    expect([yield* viewAt("x", "new"), yield* viewAt("x", "new")]).toMatchObject([{ number: 1 }, { number: 1 }])
  })))

it.effect("a backup of commands with a value that write sets would change keeps it, and its tokens keep rising", () =>
  simulate(Effect.gen(function* () {
    const { backUp, on, restoreOn } = yield* start("a", "x", founderOfCommands)
    yield* on("a")(Dates.set(true))
    const backup = yield* backUp("a")
    const last = yield* on("a")(Effect.andThen(lockToken, lockToken))
    yield* restoreOn("x", backup)
    expect(yield* on("x")(Dates.hasDate)).toBe(true)
    expect(yield* on("x")(lockToken)).toBeGreaterThan(last)
  })))
