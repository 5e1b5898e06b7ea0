import { expect, it } from "@effect/vitest"
import { Context, Duration, Effect, Exit, Fiber, Layer, Logger, References, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { PartitionKey } from "../../../src/actors/PartitionKey.ts"
import { ActorKeys } from "../../../src/model/ActorKey.ts"
import { isSurelyQuick } from "../../../src/replicated/machine/service/quickSchemas.ts"

const formOf = (ms: Schema.Codec<number>) =>
  Actor.make("Form", {
    key: Schema.String,
    rpcs: RpcGroup.make(Rpc.make("Send", { payload: { ms, text: Schema.String } })),
  })

/** Only the nodes have the check. It takes `ms`, or for ever if that is negative. */
const Form = formOf(Schema.Int)
const Checked = Schema.Int.check(Schema.makeFilter((ms) => (busyFor(ms < 0 ? Infinity : ms), true)))
const server = Actor.implement(formOf(Checked), { handlers: { Send: () => Effect.void } })

const send = (key: string, ms: number, length = 0) =>
  Effect.flatMap(Form.client, (form) => form(key).Send({ ms, text: "x".repeat(length) }))
const msOf = <E, R>(call: Effect.Effect<unknown, E, R>) =>
  Effect.map(Effect.timed(call), ([took]) => Duration.toMillis(took))

/** A stop may cost its node the lead, and each node learns by itself. */
const teachAllNodes = Effect.replicateEffect(
  Effect.all([Effect.flip(send("bad", -1)), Effect.sleep("2 seconds"), send("healthy", 0)]),
  3,
)

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.andThen(send("healthy", 0), test).pipe(
    Effect.provide(TestCluster.layer({ services: [server], timeLimits: true })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )

it.effect("an endless check refuses its call, and costs a second only once per node", () =>
  onCluster(Effect.gen(function* () {
    const [took, error] = yield* Effect.timed(Effect.flip(send("bad", -1)))
    expect(error).toMatchObject({ _tag: "Rejected", problem: expect.stringContaining("took too long") })
    expect(Duration.toSeconds(took)).toBeLessThan(3.5)
    yield* teachAllNodes
    expect(yield* msOf(Effect.flip(send("worse", -2)))).toBeLessThan(150)
  })))

it.effect.each(["one actor", "many actors"])(
  "a healthy call passes a burst of endless checks for %s",
  (spread) =>
    onCluster(Effect.gen(function* () {
      yield* teachAllNodes
      const bad = (n: number) => Effect.flip(send(spread === "one actor" ? "bad" : `bad ${n}`, -1))
      const burst = yield* Effect.forkChild(Effect.forEach(Array(80).keys(), bad, { concurrency: "unbounded" }))
      yield* Effect.sleep(200)
      expect(yield* msOf(send("healthy", 0))).toBeLessThan(150)
      expect(new Set((yield* Fiber.join(burst)).map(({ _tag }) => _tag))).toEqual(new Set(["Rejected"]))
    })),
)

it.effect("a check that is always slow still passes after an endless one", () =>
  onCluster(Effect.gen(function* () {
    yield* teachAllNodes
    expect(yield* Effect.replicateEffect(Effect.isSuccess(send("healthy", 80, 2000)), 2)).toEqual([true, true])
  })))

it.effect("an endless check of a long payload costs no election, and a short one gets none of its time", () =>
  onCluster(Effect.gen(function* () {
    yield* teachAllNodes
    yield* send("healthy", 20, 700_000)
    expect(yield* msOf(Effect.flip(send("bad", -1, 700_000)))).toBeLessThan(400)
    yield* Effect.sleep("1 second")
    expect(yield* msOf(Effect.flip(send("bad", -1)))).toBeLessThan(150)
  })))

it.effect("a node warns of endless checks once", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    yield* Effect.replicateEffect(teachAllNodes, 2).pipe(
      Effect.provide(TestCluster.layer({ services: [server], timeLimits: true })),
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
      Effect.provideService(References.MinimumLogLevel, "Warn"),
    )
    expect(lines.filter((line) => /Form.Send.*backtracks/.test(line)).length).toBeOneOf([1, 2, 3])
  }))

class Caller extends Context.Service<Caller, number>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth") {}

const Desk = Actor.make("Desk", {
  rpcs: RpcGroup.make(
    Rpc.make("File", { payload: { ms: Schema.Int }, primaryKey: ({ ms }) => (busyFor(ms), "key") }),
    Rpc.make("Enter").middleware(Auth),
  ),
})

const desk = Actor.implement(Desk, {
  provided: { Caller: Checked },
  handlers: { File: () => Effect.void, Enter: () => Effect.void },
}).provide(Layer.succeed(Auth, (next, { headers }) => Effect.provideService(next, Caller, Number(headers.ms))))

it.effect.each(["primaryKey", "check of the caller"])(
  "an endless %s costs only its own call",
  (what) =>
    Effect.gen(function* () {
      const { Enter, File } = (yield* Desk.client)()
      const call = (ms: number) => what === "primaryKey" ? File({ ms }) : Enter(undefined, { headers: { ms: `${ms}` } })
      const exits = yield* Effect.forEach([0, 1e6, 0], (ms) => Effect.exit(call(ms)))
      expect(exits.map(Exit.isSuccess)).toEqual([true, false, true])
    }).pipe(
      Effect.provide(TestCluster.layer({ services: [desk], timeLimits: true })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ),
)

it.effect("an endless partitionKey costs only its own call", () => {
  const options = { key: Schema.Int, rpcs: RpcGroup.make(Rpc.make("Ring")) }
  const bellOf = (partitionKey: (key: number) => number) => Actor.make("Bell", { ...options, partitionKey })
  const bell = Actor.implement(bellOf((ms) => (busyFor(ms), 0)), { handlers: { Ring: () => Effect.void } })
  return Effect.gen(function* () {
    const client = yield* bellOf(() => 0).client
    yield* client(0).Ring()
    expect(yield* Effect.flip(client(1e6).Ring())).toMatchObject({ problem: expect.stringContaining("took too long") })
    yield* client(0).Ring()
  }).pipe(
    Effect.provide(TestCluster.layer({ services: [bell], timeLimits: true })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )
})

it("only declared fields, and a function that picks them, are surely quick", () => {
  const keys = new ActorKeys("Room", Schema.Struct({ team: Schema.String, name: Schema.String }))
  type Pick = string | ((key: { team: string; name: string }) => unknown)
  const picking: Array<Pick> = ["team", ({ team }) => team, (key) => [key.team, key.name]]
  const computing: Array<Pick> = [({ team }) => team.trim(), ({ team = String(1) }) => team, String]
  const isQuick = (pick: Pick) => !new PartitionKey("Room", keys, pick as never).mayBeSlow
  expect([...picking, ...computing].filter(isQuick)).toEqual(picking)
})

const matching = (pattern: RegExp) => Schema.String.check(Schema.isPattern(pattern))
const Words = matching(/^(\w+\s?)*$/)

it.for(
  [
    [
      "plain fields",
      true,
      Schema.Struct({ a: Schema.Natural, b: Schema.Array(Schema.NonEmptyString), c: Schema.Json }),
    ],
    ["one repeated class", true, matching(/^[a-z0-9_-]{1,32}$/)],
    ["nested repeats", false, Schema.Struct({ a: Schema.NullOr(Schema.Array(Words)) })],
    ["adjacent repeats", false, matching(/^\w*\w*$/)],
    ["a repeat without an anchor", false, matching(/\s+$/)],
    ["a pattern for keys", false, Schema.Record(Words, Schema.Int)],
    ["a function", false, Checked],
    ["a transformation", false, Schema.fromJsonString(Schema.Int)],
  ] as const,
)("a Schema with %s is surely quick: %s", ([, isQuick, schema]) => {
  expect(isSurelyQuick(schema.ast)).toBe(isQuick)
})
