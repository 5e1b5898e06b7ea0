/** Snapshots that go to an SQLite disk while they are written. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { knobs } from "../../../src/internal/knobs.ts"
import { Slot } from "../../../src/model/mod.ts"
import { Draft } from "../../../src/protocols/log/snapshots.ts"
import type { ReplicatedLogService } from "../../../src/protocols/mod.ts"
import type { StorageService } from "../../../src/storage/mod.ts"
import { alter, copyFiles, opening, optionsFor, temporaryDirectory } from "../../storage/sqlite/fixture.ts"
import { simulate } from "../../support/simulate.ts"
import { elected, id, Machine, pace, startAll } from "./machines.ts"

const snapshotOf = (end: number, length: number) => ({
  end: Slot.Slot.make(end),
  parts: Array.from({ length }, (_, index) => `${end}.${index}é`.padEnd(index === 0 ? 0 : knobs.longTextLength)),
})
const [old, next, last] = [snapshotOf(1, 20), snapshotOf(2, 70), snapshotOf(3, 18)]

/** Writes all parts, and returns the snapshot for `compact`. */
const drafted = Effect.fnUntraced(
  function* (log: ReplicatedLogService, { end, parts: [first = "", ...rest] }: typeof old) {
    const draft = log.draft?.(end) ?? (yield* Effect.die("the log has no drafts"))
    for (const part of rest) yield* Effect.delay(Effect.sync(() => draft.add(part)), 1)
    return draft.finish(first)
  },
)

const alone = (storage: StorageService) => new Machine(id("a"), { members: [id("a")] }, { storage, crash: Effect.void })
const latest = (log: ReplicatedLogService) => Effect.map(log.snapshot, Option.getOrThrow)
const newDisk = Effect.flatMap(temporaryDirectory, (directory) => opening(optionsFor(directory, "new")))

it.effect("the text of a snapshot is on the disk before its first part is known, and is read from there", () =>
  simulate(Effect.scoped(Effect.gen(function* () {
    const { files, records, storage } = yield* newDisk
    const log = yield* alone(storage).start
    for (const command of "xy") yield* log.propose(command)
    const { parts } = yield* drafted(log, next)
    expect(records.load().logs.get("Replica.parts/")?.entries).toHaveLength(64)
    expect(parts).toEqual(next.parts)
    alter(files.directory, '.parts/",5]', '.parts/",x]')
    expect(() => parts.toReversed()).toThrow(/is damaged at byte/)
  }))))

it.effect("a crash after any sync leaves the old snapshot or the new one, and a disk that takes the next", () =>
  simulate(Effect.scoped(Effect.gen(function* () {
    const [{ files, storage }, copies] = [yield* newDisk, yield* temporaryDirectory]
    let crashes: Array<string> | undefined = undefined
    const copy = Effect.sync(() => {
      if (crashes === undefined) return
      const to = `${copies}/${crashes.length}`
      copyFiles(files.directory, to)
      crashes.push(to)
    })
    const machine = alone({ ...storage, sync: Effect.andThen(storage.sync, copy) })
    const log = yield* machine.start
    for (const command of "xyz") yield* log.propose(command)
    yield* log.compact(old)
    const directories: Array<string> = crashes = []
    yield* log.compact(yield* drafted(log, next))
    yield* machine.crash

    const found = yield* Effect.forEach(directories, (directory) =>
      Effect.scoped(Effect.gen(function* () {
        const log = yield* alone((yield* opening(optionsFor(directory))).storage).start
        const snapshot = yield* latest(log)
        yield* log.readIndex
        yield* log.compact(yield* drafted(log, last))
        expect(yield* latest(log)).toEqual(last)
        return { end: snapshot.end, parts: [...snapshot.parts] }
      })))
    expect(found).toEqual([...Array.from({ length: 8 }, () => old), next])
  }))))

it.effect("a follower receives a drafted snapshot, and finds it on its disk after a restart", () =>
  simulate(Effect.scoped(Effect.gen(function* () {
    const members = [id("a"), id("b"), id("c")]
    const machineOf = (name: string) =>
      Effect.map(
        newDisk,
        ({ storage }) =>
          new Machine(id(name), { members, pace: { ...pace, keep: 0 } }, { storage, crash: Effect.void }),
      )
    const all = yield* Effect.all([machineOf("a"), machineOf("b"), machineOf("c")])
    const [leader, { machine }] = yield* Effect.flatMap(startAll(all), elected)
    yield* machine.crash
    for (const command of "xyz") yield* leader.log.propose(command)
    const snapshot = snapshotOf((yield* leader.log.status).decided, 40)
    yield* leader.log.compact(yield* drafted(leader.log, snapshot))
    yield* machine.start
    yield* Effect.sleep("2 seconds")
    yield* machine.crash
    expect(yield* latest(yield* machine.start)).toEqual(snapshot)
  }))))

it.each([[16, [8]], [17, [8, 16]]])(
  "a draft of %i parts repeats those that no disk has taken, and leaves the last ones to the whole snapshot",
  (length, repeated) => {
    const draft = new Draft(Slot.Slot.make(1), () => {})
    for (const part of snapshotOf(1, length).parts.slice(1)) draft.add(part)
    expect(Array.from(draft.repeats(), ({ upTo }) => upTo)).toEqual(repeated)
  },
)
