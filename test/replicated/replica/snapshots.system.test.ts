import { describe, expect } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Option, Schema, SchemaTransformation, Scope } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Slot } from "../../../src/model/Slot.ts"
import * as Table from "../../../src/model/Table.ts"
import { Compacted, ForeignCommand, type ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { Call, Open } from "../../../src/replicated/machine/Batch.ts"
import { toCommand } from "../../../src/replicated/machine/commands/packing.ts"
import { InvalidImage } from "../../../src/replicated/machine/snapshot/Image.ts"
import { UnsupportedEntry } from "../../../src/replicated/machine/log/UnsupportedEntry.ts"
import { InvalidReplica } from "../../../src/replicated/replica/options.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { other, replicaOn, scriptedOn, world } from "../fixture.ts"
import { ScriptedClient, valueOf } from "../ScriptedClient.ts"
import { Counter, Leases, Misfit } from "../services.ts"

/** The log as seen by a node that learns of no decisions until the gate opens. */
const behind = (log: ReplicatedLogService, gate: Deferred.Deferred<void>): ReplicatedLogService => ({
  ...log,
  follow: (from, take) => Effect.andThen(Deferred.await(gate), log.follow(from, take)),
})

/** The log as seen by a node that follows it, then falls behind, and learns nothing more until the gate opens. */
const fallingBehind = (
  log: ReplicatedLogService,
  falls: Deferred.Deferred<void>,
  gate: Deferred.Deferred<void>,
): ReplicatedLogService => ({
  ...log,
  follow: (from, take) =>
    Effect.flatMap(
      Deferred.isDone(falls),
      (isBehind) =>
        isBehind ? behind(log, gate).follow(from, take) : Effect.raceFirst(
          log.follow(from, take),
          Effect.andThen(Deferred.await(falls), Effect.fail(new Compacted({ first: from }))),
        ),
    ),
})

const add = (client: ScriptedClient, session: string, from: number, to: number) =>
  Effect.forEach(
    Array.from({ length: to - from }, (_, index) => from + index),
    (request) => client.call(session, request, "Counter.Add", { by: 1 }),
    { discard: true },
  )

describe("Replica: snapshots", () => {
  world("a replica that replays its log makes no snapshot before the end of it", (log) =>
    Effect.gen(function* () {
      const client = yield* scriptedOn(log)
      yield* add(client, yield* client.open, 0, 100)
      const ends: Array<number> = []
      const compact: typeof log.compact = ({ end }) => Effect.sync(() => void ends.push(end))
      yield* replicaOn({ ...log, compact }, { compactAfterLength: 1000 })
      yield* Effect.sleep(1)
      expect(ends).toEqual([101])
    }))

  world(
    "a replica that replays its log pauses often, so that its node can connect meanwhile",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        yield* add(client, yield* client.open, 0, 100)
        const goesOn: Array<boolean> = []
        const follow: typeof log.follow = (from, take) =>
          log.follow(from, (decided) => goesOn[decided.slot] = take(decided))
        yield* replicaOn({ ...log, follow })
        yield* Effect.sleep(1)
        expect(goesOn).toHaveLength(101)
        expect(goesOn.filter((one) => !one).length).toBeGreaterThan(5)
      }),
  )

  world(
    "a replica answers calls while it writes a long snapshot, which holds none of them",
    (log) =>
      Effect.gen(function* () {
        const Rows = Table.schema(Schema.String, { key: (row) => row })
        const initial = Table.fromIterable(Rows, Array.from({ length: 8000 }, (_, at) => `${at}`.repeat(250)))
        const Large = ReplicatedService.make("Large", {
          rpcs: RpcGroup.make(),
          state: Rows,
          initial,
          handlers: {},
          // A snapshot holds only the services that have run.
          deadlines: {
            next: (rows) => Table.has(rows, "") ? undefined : 0,
            onDue: (rows) => Effect.succeed([Table.set(rows, "")]),
          },
        })
        const options = { services: [Counter, Large], compactAfterLength: Infinity }
        const replica = yield* replicaOn(log, options)
        const client = new ScriptedClient(replica)
        const session = yield* client.open
        const { decided } = yield* log.status
        const written = yield* Effect.forkChild(replica.snapshot!, { startImmediately: true })
        yield* add(client, session, 0, 3)
        expect((yield* log.status).snapshotEnd).toBe(0)
        expect(yield* Fiber.join(written)).toBe(decided)
        expect((yield* log.status).snapshotEnd).toBe(decided)
        const restarted = yield* scriptedOn(log, options)
        expect(valueOf(yield* restarted.call(session, 3, "Counter.Add", { by: 1 }))).toBe(4)
      }),
  )

  world(
    "snapshots replace the log by size, so it does not grow with what has been applied",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log, { compactAfterLength: 5000, limits: { answersPerSession: 10_000 } })
        const session = yield* client.open
        const lengths: Array<number> = []
        for (let round = 0; round < 10; round++) {
          yield* add(client, session, 100 * round, 100 * (round + 1))
          const { decided, first, snapshotEnd } = yield* log.status
          expect(snapshotEnd).toBe(first)
          lengths.push(decided - first)
        }
        expect((yield* log.status).decided).toBe(1001)
        const status = yield* client.status
        if (status._tag !== "Status") throw new Error(JSON.stringify(status))
        // The log keeps as many characters as the snapshot has. A call takes some 170 of them.
        const { first, snapshotEnd, snapshotLength } = status
        expect(snapshotEnd).toBe(first)
        expect(Math.max(...lengths)).toBeLessThanOrEqual(1 + Math.max(5000, snapshotLength) / 170)
        expect(snapshotLength).toBeGreaterThan(0)
      }),
  )

  world(
    "a replica starts from a snapshot and the rest of the log, and loses no answer and no change",
    (log) =>
      Effect.gen(function* () {
        const life = yield* Scope.make()
        const before = yield* Scope.provide(scriptedOn(log, { compactAfterLength: 5000 }), life)
        const session = yield* before.open
        yield* add(before, session, 0, 105)
        const { decided, first } = yield* log.status
        expect(first).toBeGreaterThan(0)
        expect(first).toBeLessThan(decided)
        yield* Scope.close(life, Exit.void)

        const after = yield* scriptedOn(log)
        const watch = after.watch("Counter", 1)
        expect(valueOf(yield* after.query("Counter.Get"))).toBe(105)
        expect(valueOf(yield* after.call(session, 7, "Counter.Add", { by: 1 }))).toBe(8)
        expect(valueOf(yield* after.call(session, 105, "Counter.Add", { by: 1 }))).toBe(106)
        expect(after.changes(watch)).toEqual(Array.from({ length: 106 }, (_, index) => [index + 1, 1]))
        yield* after.query("Counter.Get")
        expect(yield* after.status).toMatchObject({ snapshotEnd: first, applied: decided + 2, sessions: 1 })
      }),
  )

  world(
    "a replica whose next slots are gone continues from a snapshot: its watches miss nothing, and it answers queries",
    (log) =>
      Effect.gen(function* () {
        const leader = yield* scriptedOn(log, { compactAfterLength: 5000 })
        const session = yield* leader.open
        yield* add(leader, session, 0, 10)
        const gate = yield* Deferred.make<void>()
        const replica = yield* replicaOn(behind(log, gate), { id: other })
        const laggard = new ScriptedClient(replica)
        const watch = laggard.watch("Counter", 1)
        const query = yield* Effect.forkChild(laggard.query("Counter.Get"))
        yield* add(leader, session, 10, 100)
        expect((yield* log.status).first).toBeGreaterThan(10)
        yield* Deferred.succeed(gate, undefined)
        expect(valueOf(yield* Fiber.join(query))).toBeGreaterThanOrEqual(10)
        expect(valueOf(yield* laggard.query("Counter.Get"))).toBe(100)
        expect(laggard.changes(watch)).toEqual(Array.from({ length: 100 }, (_, index) => [index + 1, 1]))
        yield* add(leader, session, 100, 101)
        yield* laggard.query("Counter.Get")
        expect(laggard.changes(watch)).toHaveLength(101)
      }),
  )

  world(
    "a snapshot that lacks the next changes of a watch sends it to another replica",
    (log) =>
      Effect.gen(function* () {
        const leader = yield* scriptedOn(log, { compactAfterLength: 5000, limits: { historyCalls: 10 } })
        const session = yield* leader.open
        const gate = yield* Deferred.make<void>()
        const laggard = yield* scriptedOn(behind(log, gate), { id: other })
        const [some, all] = [laggard.watch("Leases", 1, { topics: "a" }), laggard.watch("Counter", 1)]
        yield* add(leader, session, 0, 100)
        // The leader finishes its last snapshot, so that the laggard continues from only one.
        yield* Effect.sleep("100 millis")
        yield* Deferred.succeed(gate, undefined)
        expect(valueOf(yield* laggard.query("Counter.Get"))).toBe(100)
        expect(laggard.to(all)).toMatchObject([
          { _tag: "Watching", next: 1 },
          { _tag: "Unavailable", why: expect.stringMatching(/continued from a snapshot/) },
        ])
        expect(laggard.to(some)).toMatchObject([{ _tag: "Watching", next: 1 }, { _tag: "Watching", next: 1 }])
      }),
  )

  world(
    "a call that a snapshot covers is answered Unknown, but the session keeps its answer",
    (log) =>
      Effect.gen(function* () {
        const leader = yield* scriptedOn(log, { compactAfterLength: 5000 })
        const session = yield* leader.open
        const [falls, gate] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
        const laggard = yield* scriptedOn(fallingBehind(log, falls, gate))
        expect(valueOf(yield* laggard.query("Counter.Get"))).toBe(0)
        yield* Deferred.succeed(falls, undefined)
        const call = yield* Effect.forkChild(laggard.call(session, 0, "Counter.Add", { by: 7 }))
        yield* Effect.sleep(1)
        yield* add(leader, session, 1, 100)
        yield* Deferred.succeed(gate, undefined)
        expect(yield* Fiber.join(call)).toMatchObject({ _tag: "Unknown" })
        expect(valueOf(yield* laggard.query("Counter.Get"))).toBe(106)
        expect(valueOf(yield* laggard.call(session, 0, "Counter.Add", { by: 7 }))).toBe(7)
        expect(valueOf(yield* laggard.query("Counter.Get"))).toBe(106)
      }),
  )

  world(
    "a snapshot that ends with the replica's own batch does not set its clock back",
    (log) =>
      Effect.gen(function* () {
        const [falls, gate] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
        const laggard = yield* scriptedOn(fallingBehind(log, falls, gate))
        const session = yield* laggard.open
        // The other replica starts only now, because its first snapshot could take the answer to `open` away.
        const scope = yield* Scope.fork(yield* Effect.scope)
        yield* Scope.provide(replicaOn(log, { id: other, compactAfterLength: 1 }), scope)
        yield* Deferred.succeed(falls, undefined)
        for (let request = 0; request < 20; request++) {
          yield* Effect.forkChild(laggard.call(session, request, "Counter.Add", { by: 1 }))
          yield* Effect.sleep(1)
        }
        const { decided, first } = yield* log.status
        expect([decided, first > 1]).toEqual([21, true])
        yield* Scope.close(scope, Exit.void)
        yield* Effect.sleep(30_000)
        yield* Deferred.succeed(gate, undefined)
        // A call made before the replica has taken the snapshot may be part of it.
        yield* Effect.sleep(1)
        const look = valueOf(yield* laggard.call(session, 20, "Misfit.Look"))
        expect(look).toMatchObject({ nowMs: expect.toSatisfy((nowMs: number) => nowMs >= 30_000) })
      }),
  )

  world("the services keep working if a snapshot cannot be made", (log) =>
    Effect.gen(function* () {
      class Box {
        value: unknown = 0
      }
      const boxes = Schema.Int.pipe(Schema.decodeTo(
        Schema.declare((input): input is Box => input instanceof Box),
        SchemaTransformation.transform<Box, number>({
          decode: (value) => Object.assign(new Box(), { value }),
          encode: ({ value }) => value as number,
        }),
      ))
      const Put = Rpc.make("Put", { payload: { value: Schema.Unknown }, success: Schema.Void })
      const Odd = ReplicatedService.make("Odd", {
        rpcs: RpcGroup.make(Put),
        state: boxes,
        initial: new Box(),
        handlers: {
          *Put(box, { value }) {
            // Nothing can detect that an instance of such a class has changed.
            box.value = value
            return [box, undefined]
          },
        },
      })
      const client = yield* scriptedOn(log, { services: [Odd], compactAfterLength: 500, rules: 2 })
      const session = yield* client.open
      const put = (request: number, value: Schema.Json) => client.call(session, request, "Odd.Put", { value })
      expect(valueOf(yield* put(0, "many"))).toBe(null)
      // A snapshot of the state before may still be on its way.
      yield* Effect.sleep(1)
      const { first } = yield* log.status
      for (let request = 1; request < 20; request++) expect(valueOf(yield* put(request, "many"))).toBe(null)
      expect((yield* log.status).first).toBe(first)
      for (let request = 20; request < 40; request++) yield* put(request, 2)
      expect((yield* log.status).first).toBeGreaterThan(first)
    }))
})

describe("A replica does not start", () => {
  world(
    "from a damaged snapshot, or from one of commands with a service that it lacks",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log, { compactAfterLength: 500, rules: 2 })
        yield* add(client, yield* client.open, 0, 20)
        const { parts } = Option.getOrThrow(yield* log.snapshot)
        const damaged = parts.map((part, index) => index === 0 ? part : part.replace("Counter", "Coumter"))
        const snapshot = Effect.succeedSome({ end: Slot.make(1), parts: damaged })
        const error = yield* Effect.flip(replicaOn({ ...log, snapshot }))
        expect(error).toBeInstanceOf(InvalidImage)
        expect(error.message).toMatch(/checksum does not match/)
        const less = yield* Effect.flip(replicaOn(log, { services: [Misfit] }))
        expect(less).toBeInstanceOf(InvalidImage)
        expect(less.message).toMatch(/service "Counter"/)
      }),
  )

  world("with invalid options", (log) =>
    Effect.gen(function* () {
      const refused = (options: Parameters<typeof replicaOn>[1]) => Effect.flip(replicaOn(log, options))
      const Feed = Rpc.make("Feed", { success: Schema.Int, stream: true })
      const Odd = { ...Counter, name: "Odd", rpcs: RpcGroup.make(Feed) }
      const cases: ReadonlyArray<readonly [Parameters<typeof replicaOn>[1], RegExp]> = [
        [{ services: [Counter, Leases, Counter] }, /two services are named "Counter"/],
        [{ services: [Odd] }, /"Odd", procedure "Feed": its success is a stream/],
        [{ services: [{ ...Odd, rpcs: RpcGroup.make(Rpc.make("Lost")) }] }, /"Lost": it has no handler/],
        [{ limits: { sessions: 0 } }, /limits are not whole numbers from 1: .+sessions/s],
      ]
      for (const [options, problem] of cases) {
        const error = yield* refused(options)
        expect(error).toBeInstanceOf(InvalidReplica)
        expect(error.message).toMatch(problem)
      }
    }))
})

describe("A replica stops and gives its clients the reason", () => {
  world("if it finds a foreign command in the log", (log) =>
    Effect.gen(function* () {
      const replica = yield* replicaOn(log)
      const client = new ScriptedClient(replica)
      yield* log.propose("hello")
      const error = yield* Effect.flip(replica.failure)
      expect(error).toBeInstanceOf(ForeignCommand)
      expect(error).toMatchObject({ slot: 0, index: 0 })
      for (const answer of [yield* client.query("Counter.Get"), yield* client.call("s", 0, "Counter.Add", { by: 1 })]) {
        expect(answer).toMatchObject({ _tag: "Unavailable", why: expect.stringMatching(/has stopped: the command at/) })
      }
    }))

  world("if the log calls a service that it lacks, because other replicas have it", (log) =>
    Effect.gen(function* () {
      const poor = yield* replicaOn(log, { id: other, services: [Misfit] })
      const client = yield* scriptedOn(log, { rules: 2 })
      yield* add(client, yield* client.open, 0, 1)
      const error = yield* Effect.flip(poor.failure)
      expect(error).toBeInstanceOf(UnsupportedEntry)
      expect(error.message).toMatch(/no service "Counter"/)
    }))

  world(
    "without the snapshot that was due, since it may have applied half of an entry",
    (log) =>
      Effect.gen(function* () {
        const call = Call({ session: "0-s", request: 0, settled: 0, service: "None", procedure: "Add", payload: null })
        const batches = [
          { unique: [], entries: [Open({ nonce: "s" })] },
          { unique: [["Counter", "other"] as const], entries: [] },
          { entries: [call] },
        ]
        for (const [number, batch] of batches.entries()) {
          yield* log.propose(toCommand({ origin: "b", number, seen: number, nowMs: 0, seed: 0, length: 0, ...batch }))
        }
        const replica = yield* replicaOn(log, { others: Effect.succeed([]) })
        expect((yield* Effect.flip(replica.failure)).message).toMatch(/no service "None"/)
        yield* Effect.sleep("5 seconds")
        expect(yield* log.snapshot).toEqual(Option.none())
      }),
  )

  world("without leaving calls and queries waiting", (log) =>
    Effect.gen(function* () {
      const deaf: ReplicatedLogService = {
        ...log,
        // Accepts proposals and confirms reads, but delivers nothing until a foreign command follows.
        follow: (from, take) =>
          Effect.andThen(
            Effect.repeat(Effect.delay(log.status, 10), { until: ({ decided }) => decided === 3 }),
            log.follow(Slot.make(Math.max(from, 2)), take),
          ),
      }
      const client = yield* scriptedOn(deaf)
      const call = yield* Effect.forkChild(client.call("s", 0, "Counter.Add", { by: 1 }))
      const keepAlive = yield* Effect.forkChild(Effect.delay(client.keepAlive("s"), 1))
      const query = yield* Effect.forkChild(Effect.delay(client.query("Counter.Get"), 2))
      yield* Effect.sleep(5)
      yield* log.propose("hello")
      expect(yield* Fiber.join(call)).toMatchObject({ _tag: "Unknown" })
      expect(yield* Fiber.join(keepAlive)).toMatchObject({ _tag: "Unknown" })
      expect(yield* Fiber.join(query)).toMatchObject({ _tag: "Unavailable" })
    }))

  world("and ends watches, which would wait for changes that it will never see", (log) =>
    Effect.gen(function* () {
      const replica = yield* replicaOn(log)
      const client = new ScriptedClient(replica)
      const watches = ["Counter", "Leases"].map((service) => client.watch(service, null))
      yield* log.propose("hello")
      yield* Effect.flip(replica.failure)
      for (const watch of watches) {
        expect(client.to(watch)).toEqual([
          { _tag: "Watching", id: watch, next: 1 },
          { _tag: "Unavailable", id: watch, why: expect.stringMatching(/has stopped: the command at/) },
        ])
      }
    }))

  world("if one of its background tasks hits a bug, for example in the log", (log) =>
    Effect.gen(function* () {
      const replica = yield* replicaOn({ ...log, readIndex: Effect.die(new Error("lost its way")) })
      const answer = yield* new ScriptedClient(replica).query("Counter.Get")
      expect(answer).toMatchObject({ _tag: "Unavailable", why: expect.stringMatching(/has stopped: lost its way/) })
      expect(Exit.hasDies(yield* Effect.exit(replica.failure))).toBe(true)
    }))

  world("if its scope closes", (log) =>
    Effect.gen(function* () {
      const life = yield* Scope.make()
      const mute = { ...log, propose: () => Effect.never, readIndex: Effect.never }
      const client = yield* Scope.provide(scriptedOn(mute), life)
      const call = yield* Effect.forkChild(client.call("s", 0, "Counter.Add", { by: 1 }))
      const query = yield* Effect.forkChild(client.query("Counter.Get"))
      yield* Effect.sleep(1)
      yield* Scope.close(life, Exit.void)
      expect(yield* Fiber.join(call)).toMatchObject({ _tag: "Unknown" })
      expect(yield* Fiber.join(query)).toMatchObject({ _tag: "Unavailable" })
      expect(yield* client.keepAlive("s")).toMatchObject({
        _tag: "Unavailable",
        why: expect.stringMatching(/has stopped/),
      })
    }))
})
