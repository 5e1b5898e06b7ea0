/** A simulated cluster that starts from the backup of another one. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Membership from "../../../src/model/Membership.ts"
import { keeping, restore } from "../../../src/protocols/log/Engine.ts"
import * as ViewsDisk from "../../../src/protocols/reconfiguration/diskLayer.ts"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import { capture } from "../../../src/serve/backup/route.ts"
import { builtIn } from "../../../src/serve/protocols.ts"
import type { Program } from "../../../src/testing/cluster/Site.ts"
import { applyAll, set } from "../../storage/model.ts"
import { founder, id, ids, machines, simulate } from "../simulated.ts"

const snapshotBytes = 5000

it.effect("replicas raise no alarm after a restore, also if one then starts from another snapshot", () =>
  simulate(Effect.gen(function* () {
    const programs: Record<string, Program | undefined> = { x: undefined, y: undefined, z: undefined }
    for (const node of "abc") programs[node] = founder(node, "abc", { settings: { snapshotBytes } })
    const { failures, has, on, put, restart, site, status } = yield* machines(programs)
    const write = (node: string) => Effect.forEach("12345", (key) => Effect.delay(put(node, key), "700 millis"))
    yield* Effect.andThen(put("a", "long", "x".repeat(snapshotBytes)), write("a"))
    const { rows = expect.fail("the disk has no store") } = site.hardware(id("a")).disk.storage
    const { attached = expect.fail("the long value is not in the store"), slots, snapshot } = yield* on("a")(
      Effect.flatMap(ReplicatedLog, (log) => capture(log, ({ name }) => (index) => rows.part(name, index))),
    )
    const ofRows = Array.from({ length: attached.parts }, (_, index) => attached.read(index))
    const backup = { slots, snapshot: { end: snapshot.end, parts: [...snapshot.parts, ...ofRows] } }
    expect([backup.snapshot.end > 0, backup.slots.length > 0]).toEqual([true, true])

    const kept = keeping(backup, id("a"))
    const { state } = restore(kept.state)
    for (const node of ids("xyz")) {
      const writes = yield* (yield* ViewsDisk.make(builtIn, node)).found({ ...kept, state }, "raft")
      const record = Membership.restored(node, { end: state.chosen, contents: "the same" })
      const label = { isReplaced: false, membership: yield* Schema.encodeEffect(Membership.Membership)(record) }
      yield* site.crash(node)
      site.hardware(node).disk.putBack(applyAll([...writes, set("label", label)]))
      programs[node] = founder(node, "xyz", { settings: { cluster: "next", protocol: "raft", snapshotBytes } })
    }
    yield* Effect.forEach("xyz", restart)
    yield* Effect.all([write("x"), put("x", "longer", "x".repeat(2 * snapshotBytes)), restart("z"), write("y")])
    yield* Effect.sleep("10 seconds")
    expect(yield* has("z", "long")).toBe(true)
    for (const node of "xyz") expect(yield* status(node)).toMatchObject({ divergences: [], warnings: [] })
    expect(failures).toEqual(new Map())
  })))
