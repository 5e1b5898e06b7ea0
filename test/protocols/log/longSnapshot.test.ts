/** A snapshot that is too long for one sync. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { Slot } from "../../../src/model/mod.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { makeDiskWith } from "../../../src/storage/Storage.ts"
import { simulate } from "../../support/simulate.ts"
import { elected, id, Machine, machines, startAll } from "./machines.ts"

const snapshotOf = (end: number, length: number) => ({
  end: Slot.Slot.make(end),
  parts: Array.from({ length }, (_, index) => `${end}.${index}`),
})
const [old, long] = [snapshotOf(1, 3), snapshotOf(2, 70)]

for (const protocol of [multiPaxos, raft, viewstamped]) {
  /** Stores `long` after `old` on a disk that hangs after some syncs. Returns the parts of each sync, and what a restart finds. */
  const stored = Effect.fnUntraced(function* (maxSyncs: number) {
    let written: Array<number> | undefined = undefined
    let hangs = true
    const { crash, storage } = makeDiskWith({
      wait: Effect.suspend(() => hangs && written?.length === maxSyncs ? Effect.never : Effect.void),
      settle: (writes) => {
        const parts = writes.flatMap((one) => one._tag === "ChangeLog" && one.log.includes(".parts") ? one.writes : [])
        written?.push(parts.length)
        return { durable: writes, told: Effect.void }
      },
    })
    const machine = new Machine(id("a"), { members: [id("a")], protocol }, { storage, crash: Effect.sync(crash) })
    const log = yield* machine.start
    yield* Effect.all([log.propose("x"), log.propose("y"), log.compact(old)])
    const syncs: Array<number> = written = []
    yield* Effect.timeoutOption(log.compact(long), 100)
    hangs = false
    written = undefined
    crash()
    yield* machine.crash
    return { syncs, found: Option.getOrThrow(yield* (yield* machine.start).snapshot) }
  }, Effect.scoped)

  it.effect(`${protocol.name} writes each part once, and a few per sync`, () =>
    simulate(Effect.gen(function* () {
      expect(yield* stored(Infinity)).toEqual({ syncs: [8, 8, 8, 8, 8, 8, 8, 8, 6], found: long })
    })))

  it.effect(`${protocol.name} keeps the old snapshot if it crashes before the last sync`, () =>
    simulate(Effect.gen(function* () {
      for (const syncs of [0, 1, 8]) expect((yield* stored(syncs)).found).toEqual(old)
    })))

  it.effect(`${protocol.name} sends it to a follower, which accepts its checksum`, () =>
    simulate(Effect.gen(function* () {
      const all = machines(["a", "b", "c"], { protocol, pace: { keep: 0 } })
      const [leader, follower] = yield* Effect.flatMap(startAll(all), elected)
      yield* follower.machine.crash
      for (const command of ["x", "y", "z"]) yield* leader.log.propose(command)
      const snapshot = snapshotOf((yield* leader.log.status).decided, 70)
      yield* leader.log.compact(snapshot)
      const log = yield* follower.machine.start
      yield* Effect.sleep("5 seconds")
      expect(yield* log.snapshot).toEqual(Option.some(snapshot))
    })))
}
