/** The log leaves the heap while a snapshot is copied. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"
import { vi } from "vitest"
import { NodeId } from "../../src/model/NodeId.ts"
import { Slot } from "../../src/model/Slot.ts"
import * as MemoryLog from "../../src/protocols/log/client/memory.ts"
import { spillingDuring } from "../../src/replicated/replica/space/RowKeeper.ts"
import { MemoryEngine } from "../../src/storage/rows/Engine.ts"
import { Stores } from "../../src/storage/rows/Store.ts"

/** Proposes a command every second, during and after some work. Returns the numbers of those that are then read from the disk. */
const spilledDuring = Effect.fnUntraced(function* (workMs: number) {
  const [log, stores] = [yield* MemoryLog.make(NodeId.make("a")), new Stores(new MemoryEngine(Effect.void))]
  const commands = [2000, 2000, 10, 2000, 2000, 2000].map((length, at) => [`${at}`, "\ud800".padEnd(length, "x")])
  const read: Array<string> = []
  vi.spyOn(stores, "spill").mockImplementation((text) => () => {
    read.push(JSON.parse(text)[0])
    return text.toWellFormed()
  })
  yield* Effect.forkChild(spillingDuring(Effect.sleep(workMs), Slot.make(1), { log, stores }, () => {}))
  for (const command of commands) {
    yield* log.propose(command)
    yield* Effect.repeat(TestClock.adjust(100), { times: 9 })
  }
  const decided = yield* Stream.runCollect(Stream.take(log.decided(Slot.make(0)), commands.length))
  expect(decided.map(({ command }) => command)).toEqual(commands)
  return read.join()
})

describe("The log after a snapshot", () => {
  it.effect("keeps its values while its long commands go to the disk, until the copy ends", () =>
    Effect.map(spilledDuring(4900), (spilled) => expect(spilled).toBe("1,3,4")))

  it.effect("stays in the heap if the copy is quick", () =>
    Effect.map(spilledDuring(1500), (spilled) => expect(spilled).toBe("")))
})
