/** A full lane ends a storm, but no chain that only goes on. */
import { Result } from "effect"
import { expect, it } from "vitest"
import { maxLaneLength, maxOverfills, stormHops, throttleMs } from "../../src/actors/limits.ts"
import * as Outbox from "../../src/actors/Outbox.ts"
import { Room } from "../../src/actors/Room.ts"
import * as Table from "../../src/model/Table.ts"

const draftFor = (lane: string): Outbox.Draft => ({
  actor: "1",
  kind: "message",
  lane,
  service: "A",
  procedure: "Step",
  payload: "{}",
  hops: stormHops,
  dateMs: null,
})

const entries = Array.from({ length: maxLaneLength }, (_, number) => ({ ...draftFor("full"), number, dueMs: null }))
const outbox = Table.fromIterable(Outbox.Outbox, entries)

it.each([
  [["full", "other"], true],
  [["other", "full"], true],
  [["full", "other", "full"], false],
])("a run in a storm that sends to %j is admitted: %s", (lanes, isAdmitted) => {
  const room = new Room(stormHops, { type: "A", entry: { ...entries[0]!, overfills: maxOverfills } })
  const admits = (lane: string) => Result.isSuccess(room.admit(draftFor(lane), { type: "A", outbox, isLater: false }))
  expect(lanes.every(admits)).toBe(isAdmitted)
})

it("a long chain may overfill a lane for two steps, and counts again after a step that does not", () => {
  const sendTwo = (entry: Outbox.Entry, lane: string) => {
    const room = new Room(stormHops, { type: "A", entry })
    const admit = () => room.admit(draftFor(lane), { type: "A", outbox, isLater: false })
    return Result.map(Result.andThen(admit(), admit), (draft) => ({ ...draft, number: 0, dueMs: null }))
  }
  const goesThrough = (...lanes: Array<string>) =>
    Result.isSuccess(
      lanes.reduce(
        (last, lane) => Result.flatMap(last, (entry) => sendTwo(entry, lane)),
        sendTwo(entries[0]!, "other"),
      ),
    )
  expect(goesThrough("full", "full", "other", "full", "full")).toBe(true)
  expect(goesThrough("full", "full", "full")).toBe(false)
})

it("a job or a timer that waits begins a new chain, unless a node is full", () => {
  const hopsAfter = (waitMs: number, isFull: boolean) => Outbox.hopsAfter(waitMs, 5, { isFull })
  expect([hopsAfter(throttleMs - 1, false), hopsAfter(throttleMs, false), hopsAfter(throttleMs, true)]).toEqual([
    5,
    0,
    5,
  ])
})
