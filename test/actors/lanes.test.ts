/** A full lane ends a storm, but no chain that only goes on. */
import { Result } from "effect"
import { expect, it } from "vitest"
import { maxLaneLength, stormHops } from "../../src/actors/limits.ts"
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
])("a run late in its chain that sends to %j is admitted: %s", (lanes, isAdmitted) => {
  const room = new Room(stormHops, { type: "A", entry: entries[0]! })
  const admits = (lane: string) => Result.isSuccess(room.admit(draftFor(lane), { type: "A", outbox, isLater: false }))
  expect(lanes.every(admits)).toBe(isAdmitted)
})
