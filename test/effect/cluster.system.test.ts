import { describe, expect, it } from "@effect/vitest"
import { Cause, Clock, Cron, Effect, Layer, Schedule, Schema, Stream } from "effect"
import {
  ClusterCron,
  ClusterSchema,
  Entity,
  MessageStorage,
  RunnerAddress,
  RunnerStorage,
  ShardId,
  Sharding,
  ShardingConfig,
  Singleton,
} from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as Synod from "../../src/effect/mod.ts"
import { OutcomeUnknown, ReplicatedClient } from "../../src/replicated/mod.ts"
import { type Envelope, exitSequence } from "../../src/services/stores/cluster/Mail.ts"
import { Shards } from "../../src/services/stores/cluster/service.ts"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"
import { runner } from "../../src/testing/builtin/stores/shards.ts"
import { counted, inGroup, lacking, open } from "./group.ts"

const quick = {
  shardsPerGroup: 6,
  shardLockExpiration: 3000,
  refreshAssignmentsInterval: 500,
  entityMessagePollInterval: 250,
}

describe("Effect Cluster on a group", () => {
  const Clerk = Entity.make("Clerk", [
    Rpc.make("Stamp", { payload: { form: Schema.String }, primaryKey: ({ form }) => form, success: Schema.Int })
      .annotate(ClusterSchema.WithTransaction, true),
    Rpc.make("Count", { success: Schema.Int, stream: true }),
  ]).annotateRpcs(ClusterSchema.Persisted, true)
  const office = (host: string) =>
    Clerk.toLayer(Effect.sync(() => {
      let stamps = 0
      return { Stamp: () => Effect.sync(() => ++stamps), Count: () => Stream.rechunk(Stream.make(1, 2, 3), 1) }
    })).pipe(Layer.provideMerge(runner(host, quick)))
  const stamp = (form: string) => Effect.flatMap(Clerk.client, (clerk) => clerk("1").Stamp({ form }))

  it.effect(
    "answers a request once until it is deleted, and streams to every runner",
    inGroup(function* () {
      const [a, b] = [yield* spawn(office("a")), yield* spawn(office("b"))]
      yield* Effect.sleep(3000)
      expect([yield* a.run(stamp("x")), yield* b.run(stamp("y")), yield* b.run(stamp("x"))]).toEqual([1, 2, 1])
      const { deleteProcessed } = yield* a.run(MessageStorage.MessageStorage)
      expect(yield* deleteProcessed({ entityType: "Clerk", completedBefore: 1, limit: 9 })).toBe(0)
      expect(yield* deleteProcessed({ entityType: "Clerk", completedBefore: Infinity, limit: 1 })).toBe(1)
      expect([yield* a.run(stamp("x")), yield* a.run(stamp("y"))]).toEqual([3, 2])
      const count = Effect.flatMap(Clerk.client, (clerk) => Stream.runCollect(clerk("1").Count()))
      expect([yield* a.run(count), yield* b.run(count)]).toEqual([[1, 2, 3], [1, 2, 3]])
    }),
  )

  it.effect(
    "delivers a message soon, though the answer to its claim was lost",
    inGroup(function* () {
      const client = yield* ReplicatedClient
      let answers = 0
      const call: typeof client.call = (asked) =>
        Effect.filterOrFail(
          client.call(asked),
          (exit) => asked.procedure !== "Deliver" || !JSON.stringify(exit).includes("Stamp") || ++answers > 1,
          () => new OutcomeUnknown({ ...asked, problem: "lost" }),
        )
      const { run } = yield* Effect.provideService(spawn(office("a")), ReplicatedClient, { ...client, call })
      expect([yield* Effect.timeout(run(stamp("x")), 2000), answers]).toEqual([1, 2])
    }),
  )

  for (
    const [leaseMs, config, refreshedMs, pollMs] of [[3000, quick, 4000, 500], [
      35_000,
      { shardsPerGroup: 6 },
      10_000,
      3000,
    ]] as const
  ) {
    it.effect(
      `takes over the shards of a killed runner after a lease of ${leaseMs} ms, and reports that`,
      inGroup(function* ({ warnings }) {
        const first = yield* spawn(runner("a", config))
        const second = yield* Effect.delay(spawn(runner("b", config)), 990)
        const { hasShardId } = yield* second.run(Sharding.Sharding)
        // The worst moment is right after a refresh.
        yield* Effect.delay(first.kill, refreshedMs - 989)
        const lost = [1, 2, 3, 4, 5, 6].filter((id) => !hasShardId(ShardId.make("default", id))).length
        const killedMs = yield* Clock.currentTimeMillis
        const hasAll = () => [1, 2, 3, 4, 5, 6].every((id) => hasShardId(ShardId.make("default", id)))
        yield* Effect.repeat(Effect.void, { until: hasAll, schedule: Schedule.spaced(20) })
        const tookMs = (yield* Clock.currentTimeMillis) - killedMs
        expect(tookMs).toBeGreaterThanOrEqual(leaseMs - 1)
        expect(tookMs).toBeLessThan(leaseMs + pollMs + 100)
        expect([warnings.filter((line) => line.includes("silent")), yield* counted("synod_shard_lost_locks_total")])
          .toEqual([[`runner a:1 fell silent, and lost ${lost} of its shards to b:1`], lost])
      }),
    )
  }

  it.effect(
    "leaves a runner its shards through a stall that is a little shorter than the lease",
    inGroup(function* () {
      const config = { shardsPerGroup: 6, refreshAssignmentsInterval: 1000 }
      const [a, b] = [yield* spawn(runner("a", config)), yield* spawn(runner("b", config))]
      const { getRunners } = yield* b.run(RunnerStorage.RunnerStorage)
      yield* Effect.forkChild(Effect.delay(a.stall(34_800), 10_001))
      expect(yield* Effect.delay(getRunners, 44_700)).toHaveLength(2)
      expect(yield* Effect.delay(counted("synod_shard_lost_locks_total"), 20_000)).toBe(0)
    }),
  )

  it.effect(
    "works while some nodes have an older version",
    inGroup(function* () {
      const older = lacking("Post", "Answer", "Deliver", "Unclaim", "Purge", "PurgeEnded", "ReadReplies")
      const { run } = yield* older(spawn(office("a")))
      const count = Effect.flatMap(Clerk.client, (clerk) => Stream.runCollect(clerk("1").Count()))
      expect([yield* run(stamp("x")), yield* run(count)]).toEqual([1, [1, 2, 3]])
      const { deleteProcessed } = yield* run(MessageStorage.MessageStorage)
      expect(yield* deleteProcessed({ entityType: "Clerk", completedBefore: Infinity, limit: Infinity })).toBe(2)
    }),
  )

  it.effect(
    "tells a caller the limit that its message or reply is over, and does not repeat the request",
    inGroup(function* () {
      const read = { payload: { text: Schema.String, times: Schema.Int }, success: Schema.String }
      const Copier = Entity.make("Copier", [
        Rpc.make("Plain", read),
        Rpc.make("Atomic", read).annotate(ClusterSchema.WithTransaction, true),
        Rpc.make("Streamed", { ...read, stream: true }),
      ]).annotateRpcs(ClusterSchema.Persisted, true)
      let runs = 0
      const copy = ({ payload }: { readonly payload: { readonly text: string; readonly times: number } }) =>
        Effect.sync(() => (runs++, payload.text.repeat(payload.times)))
      const handlers = Copier.toLayer({
        Plain: copy,
        Atomic: copy,
        Streamed: (asked) => Stream.fromEffect(copy(asked)),
      })
      const { run } = yield* spawn(Layer.provideMerge(handlers, runner("a", quick)))
      const copier = (yield* run(Copier.client))("1")
      const large = { text: "x", times: 1_200_000 }
      const calls: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
        copier.Plain(large),
        copier.Atomic(large),
        Stream.runDrain(copier.Streamed(large)),
        copier.Plain({ text: "x".repeat(large.times), times: 0 }),
      ]
      for (const call of calls) expect(Cause.pretty(yield* Effect.flip(Effect.sandbox(run(call))))).toContain("1048576")
      // Escaped twice, these would not fit.
      const quotes = '"'.repeat(400_000)
      expect((yield* Effect.delay(run(copier.Plain({ text: quotes, times: 1 })), 5000)) === quotes).toBe(true)
      expect(runs).toBe(4)
    }),
  )

  it.effect(
    "moves a singleton and a cron job away from a killed runner",
    inGroup(function* () {
      const [chiefs, ticks]: [Array<string>, Array<number>] = [[], []]
      const tick = ClusterCron.CurrentScheduledTime.useSync(({ epochMilliseconds }) =>
        void ticks.push(epochMilliseconds)
      )
      const start = (host: string) =>
        spawn(Layer.provide(
          Layer.merge(
            Singleton.make("chief", Effect.sync(() => void chiefs.push(host))),
            ClusterCron.make({ name: "tick", cron: Cron.parseUnsafe("* * * * * *", "UTC"), execute: tick }),
          ),
          runner(host, quick),
        ))
      const runners = yield* Effect.all({ a: start("a"), b: start("b"), c: start("c") })
      yield* Effect.sleep(4600)
      const [chief, before] = [chiefs.splice(0).at(-1), ticks.length]
      for (const [host, { kill }] of Object.entries(runners)) if (host === chief) yield* kill
      yield* Effect.sleep(8000)
      expect(chiefs).toHaveLength(1)
      expect(chiefs).not.toContain(chief)
      expect(ticks.length).toBeGreaterThan(before + 3)
      expect(new Set(ticks).size).toBe(ticks.length)
    }),
  )
})

it.effect(
  "a runner keeps a new lock alive before Effect refreshes it, but not for ever",
  inGroup(function* () {
    const opened = open(
      RunnerStorage.RunnerStorage,
      Layer.provide(Synod.RunnerStorage.layer, ShardingConfig.layer(quick)),
    )
    const [first, second] = [yield* opened, yield* opened]
    const [address, shards] = [RunnerAddress.make("a", 1), [ShardId.make("default", 1)]]
    yield* first.acquire(address, shards)
    yield* Effect.forkChild(Effect.repeat(first.refresh(address, []), Schedule.spaced(1000)))
    expect(yield* Effect.delay(second.acquire(address, shards), 4000)).toEqual([])
    expect(yield* Effect.delay(second.acquire(address, shards), 2100)).toEqual(shards)
  }),
)

describe("The service of shards, for clients of any version", () => {
  const shards = ["s"]
  const of = (process: string) => ({ holder: { address: "the same", process }, shards, leaseMs: 1000, listedMs: 1000 })
  const message = (requestId: string, more: Partial<Envelope> = {}): Envelope => ({
    entityType: "T",
    entityId: "1",
    shard: "s",
    requestId,
    json: requestId,
    deliverAtMs: 0,
    kind: { _tag: "Request", tag: "Do", primaryKey: null },
    ...more,
  })
  const exit = (id: string) => [{ requestId: "r", id, sequence: exitSequence, sentAtMs: 1, json: id }]
  const claim = Effect.fnUntraced(function* (process: string, nowMs = 1, limit = 9) {
    return (yield* (yield* Shards.client).Claim({ process, shards, entities: null, limit, nowMs })).map(({ json }) =>
      json
    )
  })

  it.effect(
    "gives the next holder a higher token and the messages, and shuts out the former one",
    inGroup(function* (nodes) {
      const group = yield* Shards.client
      yield* Effect.all([group.Acquire({ ...of("old"), call: 1 }), group.Save(message("r"))])
      expect(yield* claim("old")).toEqual(["r"])
      const acquire = Effect.map(group.Acquire({ ...of("new"), call: 1 }), ({ granted }) => granted)
      expect(yield* Effect.delay(acquire, 999)).toEqual([])
      expect(yield* Effect.delay(acquire, 1)).toEqual([{ shard: "s", fencingToken: 2 }])
      yield* nodes.restartAll
      expect([yield* group.Refresh(of("old")), yield* claim("old"), yield* claim("new")]).toEqual([[], [], ["r"]])
      expect((yield* Effect.flip(group.SaveReplies({ process: "old", replies: exit("x") })))._tag).toBe("ShardLost")
    }),
  )

  it.effect(
    "ignores a release that a later acquisition has overtaken",
    inGroup(function* () {
      const group = yield* Shards.client
      const keptAfter = (call: number) =>
        Effect.andThen(group.Release({ ...of("p"), shard: null, call }), group.Refresh(of("p")))
      yield* group.Acquire({ ...of("p"), call: 3 })
      expect([yield* keptAfter(2), yield* keptAfter(4)]).toEqual([["s"], []])
    }),
  )

  it.effect(
    "delivers messages in order, when they are due, and again after a reset",
    inGroup(function* () {
      const group = yield* Shards.client
      yield* Effect.forEach(
        [message("z", { deliverAtMs: 50 }), message("y"), message("x", { entityId: "2" })],
        group.Save,
      )
      expect([yield* claim("p", 49, 1), yield* claim("p", 50), yield* claim("p", 50)]).toEqual([["y"], ["z", "x"], []])
      yield* group.UnclaimEntities({ entities: [message("")] })
      expect(yield* claim("p", 50)).toEqual(["z", "y"])
      yield* Effect.all([group.SweepEntity(message("")), group.UnclaimRequests({ requestIds: ["x", "y"] })])
      expect(yield* claim("p", 50)).toEqual(["x"])
    }),
  )

  it.effect(
    "tells a repeated request from another request with the same id",
    inGroup(function* () {
      const { Save } = yield* Shards.client
      expect([yield* Save(message("r")), yield* Save(message("r"))]).toEqual([null, {
        originalId: "r",
        lastReply: null,
      }])
      expect((yield* Effect.flip(Save(message("r", { json: "other" }))))._tag).toBe("RequestIdTaken")
    }),
  )

  it.effect(
    "keeps the first exit, and reopens a request only at the expected reply",
    inGroup(function* () {
      const group = yield* Shards.client
      yield* group.Save(message("r"))
      yield* group.SaveReplies({ process: "p", replies: exit("first") })
      expect((yield* Effect.flip(group.SaveReplies({ process: "p", replies: exit("second") })))._tag).toBe(
        "AlreadyAnswered",
      )
      yield* group.Save(message("r", { kind: { _tag: "Interrupt" }, json: "stop" }))
      const reopened = (expected: string) => Effect.andThen(group.Reopen({ requestId: "r", expected }), claim("p"))
      expect([yield* reopened("second"), yield* reopened("first")]).toEqual([[], ["r", "stop"]])
    }),
  )
})
