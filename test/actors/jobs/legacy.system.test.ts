/** Jobs that an older version has copied into a queue. The tests play that version's worker. */
import { expect } from "@effect/vitest"
import { Effect, Logger, Schedule, Stream } from "effect"
import { onTestFinished, vi } from "vitest"
import { Rejected, ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { contractOf } from "../../../src/actors/contract.ts"
import { sourceOf } from "../../../src/actors/jobs/procedures.ts"
import { keyOf } from "../../../src/actors/Outbox.ts"
import { Upkeep } from "../../../src/replicated/machine/deploy/Upkeep.ts"
import * as All from "../../../src/services/stores/queue/all.ts"
import { Queues } from "../../../src/services/stores/queue/service.ts"
import { mencius } from "../../../src/variants/mod.ts"
import { admin, entries, Inbox, inCluster, Room, run, textsOf } from "../fixture.ts"
import { probe, reporting, startProcess } from "./fixture.ts"

const queue = "job/Probe"
const source = sourceOf(contractOf(Room, "Room"))
const elements = Effect.flatMap(Queues.client, ({ List }) => Effect.map(List({ queue }), ({ jobs }) => jobs))
/** What a leader of that version does. Under Mencius, this version has done it already. */
const offer = Effect.gen(function* () {
  const { Add } = yield* Queues.client
  for (const entry of (yield* entries).filter(({ dueMs }) => dueMs !== null)) {
    const json = JSON.stringify({ service: "Room", entry: keyOf(entry), payload: JSON.parse(entry.payload) })
    yield* Add({ queue, id: entry.id!, json, isNamed: false, delayMs: 0, replacesEnded: true })
  }
})
const take = Effect.gen(function* () {
  const taken = yield* Effect.andThen(offer, (yield* Queues.client).Claim({ queue, maxAttempts: 99, leaseMs: 60_000 }))
  return { ...taken!, entry: JSON.parse(taken!.json).entry }
})
const fail = (ticket: string, delayMs: number) =>
  Effect.flatMap(Queues.client, ({ Fail }) => Fail({ ticket, outcome: { _tag: "Retry", delayMs }, reason: "down" }))

for (const protocol of ["multi-paxos", "mencius"]) {
  const { enqueue, events, job } = probe((text) => text === "failing" ? Effect.fail("down") : Effect.void, {
    retry: Schedule.recurs(2),
  })
  const [room, inbox] = reporting(job)
  inCluster(
    `under ${protocol}, jobs take over their attempts and pauses, and none overlaps an older worker's`,
    function* () {
      yield* enqueue(["failing"])
      yield* Effect.andThen(fail((yield* take).ticket, 0), Effect.flatMap(take, ({ ticket }) => fail(ticket, 4000)))
      yield* enqueue(["held", "next"], { orderBy: 1 })
      const { entry, id, ticket } = yield* take
      yield* Effect.andThen(enqueue(["discarded"]), Effect.sleep(200))
      expect(yield* elements).toHaveLength(protocol === "mencius" ? 3 : 2)
      yield* offer
      yield* (yield* admin)._discard({ entry: keyOf((yield* entries).find(({ name }) => name === "discarded")!) })
      const worker = yield* startProcess("new", room)
      yield* Effect.sleep("2 seconds")
      expect([events, yield* elements]).toMatchObject([[], [{ id, state: "running" }]])
      expect((yield* All.list({ queue, state: "running" })).jobs).toMatchObject([{ id }])
      yield* Effect.sleep("16 seconds")
      expect(events).toEqual(["begin failing 3", "end failing 3"])
      yield* (yield* source.client)._finish({ entry, id, result: '{"_tag":"Success","success":"old"}', error: null })
      yield* (yield* Queues.client).Settle({ ticket, outcome: { _tag: "Completed" } })
      yield* Effect.sleep("1 second")
      // Under Mencius, the node runs the whole log again.
      yield* Effect.andThen(worker.stop, (yield* TestCluster).restart("a"))
      expect(yield* textsOf("ann")).toEqual(["failing: down", "held: old", "next: done"])
      expect([yield* elements, yield* entries]).toEqual([[], []])
    },
    { services: [{ ...room, singletons: {} }, inbox], protocols: [mencius], protocol },
  )
}

const cancelled = probe(() => Effect.void)
const [room, inbox] = reporting(cancelled.job)
inCluster("a job that is cancelled while an older worker runs it holds its lane until that attempt ends", function* () {
  yield* cancelled.enqueue(["held", "next"], { orderBy: 1 })
  const { ticket } = yield* take
  yield* Effect.all([cancelled.enqueue(["other"]), offer, startProcess("new", room)])
  yield* Effect.delay(run(() => cancelled.job.cancel("held")), "1 second")
  expect(yield* Effect.delay(textsOf("ann"), "1 second")).toEqual(["other: done"])
  yield* Effect.andThen(fail(ticket, 0), Effect.sleep("1 second"))
  expect([yield* textsOf("ann"), yield* elements]).toEqual([["other: done", "held: Cancelled", "next: done"], []])
}, { services: [{ ...room, singletons: {} }, inbox] })

const early = probe(() => Effect.never)
inCluster("jobs run, and are listed, while the indexes of an older outbox are still being built", function* () {
  const later = Inbox.send("ann", { after: "1 day" }).Put({ text: "later" })
  yield* run(() => Effect.replicateEffect(later, 300, { discard: true }))
  const indexes = new Set(["jobStates", "jobRounds", "jobOrigins", "jobLosses", "jobIds", "jobNames"])
  const stalled = vi.spyOn(Upkeep.prototype, "next").mockImplementation(function (this: Upkeep) {
    if (stalled.mock.calls.length > 1) return undefined
    return void this.invalidateIndexes({ service: "Room", table: "state.system.outbox", indexes })
  })
  onTestFinished(() => stalled.mockRestore())
  const cluster = yield* TestCluster
  yield* Effect.andThen(Effect.flatMap(cluster.leader, cluster.crash), Effect.sleep("3 seconds"))
  yield* Effect.andThen(early.enqueue(["a"]), Effect.sleep("2 seconds"))
  expect(stalled).toHaveBeenCalled()
  expect(early.events).toEqual(["begin a 1"])
  expect((yield* All.list({})).jobs).toMatchObject([{ state: "running" }])
}, { services: reporting(early.job) })

const lacks = (procedure: string) =>
  new Rejected({
    service: "Room",
    procedure,
    code: "NoProcedure",
    problem: `service "Room" has no procedure "${procedure}"`,
  })

const stalled = probe(() => Effect.void)
const [stalledRoom, stalledInbox] = reporting(stalled.job)
inCluster("a worker whose client is at an older follower finds the newer leader", function* () {
  const client = yield* ReplicatedClient
  let isAtLeader = false
  const atFollower: typeof client = {
    ...client,
    partitions: undefined,
    call: (asked) => Effect.tap(client.call(asked), () => Effect.sync(() => isAtLeader = true)),
    live: (asked) => isAtLeader ? client.live(asked) : Stream.fail(lacks(asked.procedure)),
  }
  yield* stalled.enqueue(["waiting"])
  yield* Effect.provideService(startProcess("new", stalledRoom), ReplicatedClient, atFollower)
  expect(yield* Effect.delay(textsOf("ann"), "5 seconds")).toEqual(["waiting: done"])
}, { services: [{ ...stalledRoom, singletons: {} }, stalledInbox] })

inCluster("a list of jobs warns if an older version has answered, and only then", function* () {
  const client = yield* ReplicatedClient
  const atOlder: typeof client = {
    ...client,
    query: (asked, consistency) =>
      ["_queueList", "Backlog"].includes(asked.procedure)
        ? Effect.fail(lacks(asked.procedure))
        : client.query(asked, consistency),
  }
  const lines: Array<string> = []
  const loggers = new Set([Logger.make(({ message }) => lines.push(String(message)))])
  const count = Effect.provideService(All.count({}), Logger.CurrentLoggers, loggers)
  yield* count
  expect(lines).toEqual([])
  yield* Effect.provideService(count, ReplicatedClient, atOlder)
  expect(lines).toEqual([expect.stringContaining("synod messages list --all")])
})
