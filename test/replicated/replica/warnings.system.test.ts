/** What a replica tells its operator about the data of its services. */
import { expect, it } from "@effect/vitest"
import { Effect, Logger, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../src/model/Table.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { Backlogs } from "../../../src/replicated/replica/reports/Defects.ts"
import type { Options } from "../../../src/replicated/replica/options.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { scriptedOn, world } from "../fixture.ts"

/** A client of a new replica, and the warnings of that replica. */
const watched = Effect.fnUntraced(function* (log: ReplicatedLogService, options: Partial<Options>) {
  const warnings: Array<string> = []
  const logger = Logger.make(({ message }) => warnings.push(String(message)))
  const client = yield* scriptedOn(log, options).pipe(
    Effect.provide(Logger.layer([logger])),
    Effect.provideService(References.MinimumLogLevel, "Warn"),
  )
  return { client, warnings }
})

const Alarms = Table.schema(Schema.Struct({ atMs: Schema.Int, left: Schema.Int }), {
  key: () => "only",
  due: ({ atMs, left }) => left > 0 ? atMs : undefined,
})

/** Its alarm rings so many times, each time at a moment that has long passed. */
const Bell = ReplicatedService.make("Bell", {
  rpcs: RpcGroup.make(Rpc.make("Ring", { payload: { times: Schema.Int } })),
  state: Alarms,
  initial: Table.empty(Alarms),
  handlers: {
    *Ring(alarms, { times }) {
      return [Table.set(alarms, { atMs: -1, left: times }), undefined]
    },
  },
  *onDue(alarms, { atMs, left }) {
    return [Table.set(alarms, { atMs: atMs - 1, left: left - 1 })]
  },
})

world(
  "Replica: warns once of due rows that go on for a minute, and not of several shorter backlogs",
  (log) =>
    Effect.gen(function* () {
      const slow: ReplicatedLogService = {
        ...log,
        propose: (command) => Effect.delay(log.propose(command), "5 seconds"),
      }
      const { client, warnings } = yield* watched(slow, { services: [Bell], limits: { sessionTimeToLiveMs: 600_000 } })
      const session = yield* client.open
      for (const request of [0, 1, 2]) {
        yield* client.call(session, request, "Bell.Ring", { times: 2000 })
        yield* Effect.sleep("70 seconds")
      }
      expect(warnings).toEqual([])
      yield* client.call(session, 3, "Bell.Ring", { times: 1e15 })
      yield* Effect.sleep("3 minutes")
      expect(warnings).toEqual([expect.stringMatching(/^service "Bell" has handled due rows for 60 seconds.*onDue/)])
    }),
)

it("a backlog does not count the time in which another node has led", () => {
  const warnings: Array<string> = []
  const backlogs = new Backlogs((warning) => warnings.push(warning))
  const active = { services: [{ service: { name: "Bell" } }] }
  const observe = (batches: number, nowMs: number) => backlogs.observe({ active, batches, nowMs } as never, () => true)
  observe(1, 0)
  observe(20, 70_000)
  expect(warnings).toEqual([])
  observe(21, 140_000)
  expect(warnings).toHaveLength(1)
})

const Notes = ReplicatedService.make("Notes", {
  rpcs: RpcGroup.make(Rpc.make("Add", { payload: { count: Schema.Int, length: Schema.Int } })),
  state: Schema.Record(Schema.String, Schema.String),
  initial: {},
  handlers: {
    *Add(notes, { count, length }) {
      const first = Object.keys(notes).length
      const added = Array.from({ length: count }, (_, n) => [`note ${first + n}`, "x".repeat(length)])
      return [{ ...notes, ...Object.fromEntries(added) }, undefined]
    },
  },
})

world(
  "Replica: says once which service is slow because of its state, and points to Table",
  (log) =>
    Effect.gen(function* () {
      const { client, warnings } = yield* watched(log, { services: [Notes] })
      const session = yield* client.open
      for (let request = 0; request < 100; request++) {
        yield* client.call(session, request, "Notes.Add", { count: request === 0 ? 1000 : 1, length: 1 })
      }
      expect(warnings).toEqual([expect.stringMatching(/^service "Notes" is slow: .*Table/)])
    }),
)

world("Replica: warns before it reads a snapshot that it has no room for", (log) =>
  Effect.gen(function* () {
    const client = yield* scriptedOn(log, { services: [Notes], compactAfterLength: 1 })
    const session = yield* client.open
    yield* Effect.sleep("1 second")
    yield* client.call(session, 0, "Notes.Add", { count: 2, length: 2 ** 20 })
    yield* Effect.sleep("1 second")
    const warningsWith = (mostBytes: number) =>
      Effect.flatMap(watched(log, { services: [Notes], mostBytes }), ({ warnings }) =>
        Effect.as(Effect.sleep("1 second"), warnings))
    expect(yield* warningsWith(3 * 2 ** 20)).toEqual([])
    expect(yield* warningsWith(2 ** 20)).toEqual([
      expect.stringMatching(/^the snapshot has about 2 MiB of data, and this node has room for 1 MiB.*old-space-size/),
      expect.stringContaining("has no memory for more data"),
    ])
  }))
