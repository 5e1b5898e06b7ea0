/** The choice of a leader, and the errors of callers, while a migration waits or cannot begin. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, ReadOnly } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

const rpcs = RpcGroup.make(
  Rpc.make("Add", { success: Schema.Int }),
  Rpc.make("Get", { success: Schema.Int }).annotate(ReadOnly, true),
)
const typeOf = (name: string) => Actor.make(name, { key: Schema.String, rpcs })
type Type = ReturnType<typeof typeOf>
const [Shop, Login, Audit, Alert] = [typeOf("Shop"), typeOf("Login"), typeOf("Audit"), typeOf("Alert")]

const counter = (type: Type, migrations: Array<Migration.Migration> = [], receivers: Array<Type> = []) =>
  Actor.implement(type, {
    state: Schema.Int,
    initial: 0,
    migrations,
    uses: receivers,
    handlers: {
      *Add(_, actor) {
        for (const receiver of receivers) yield* receiver.send("x").Add()
        return yield* actor.update((n) => n + 1)
      },
      Get: (_, actor) => actor.state,
    },
  })

const Value = Schema.Struct({ value: Schema.Int })
const stepOf = (convert: (value: number) => number) =>
  Migration.rows("cents", {
    table: "state.actors",
    from: Value,
    to: Value,
    convert: ({ value }) => ({ value: convert(value) }),
  })
const [toCents, broken] = [stepOf((value) => 100 * value), stepOf(() => NaN)]

const actorOf = (type: Type) => Effect.map(type.client, (at) => at("x"))

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: [counter(Shop), counter(Login)] })),
    Effect.provideService(References.CurrentLoggers, new Set()),
  )

/** Deploys to two members while the third is down, so a new node leads. Returns the third. */
const deployToTwo = Effect.fnUntraced(function* (...services: Array<ReturnType<typeof counter>>) {
  const { crash, deploy, nodes } = yield* TestCluster
  const old = nodes[2]!
  yield* (yield* actorOf(Shop)).Add()
  yield* crash(old)
  yield* deploy(services, nodes.slice(0, 2))
  yield* Effect.sleep("5 seconds")
  return old
})

it.effect.each([[1, [Audit]], [2, [Audit, Alert]]] as const)(
  "an old node serves a migrated type, although it lacks %i new ones with data",
  ([, added]) =>
    Effect.gen(function* () {
      const [cluster, shop, login] = [yield* TestCluster, yield* actorOf(Shop), yield* actorOf(Login)]
      const next = [counter(Shop, [toCents]), counter(Login, [], [...added]), ...added.map((type) => counter(type))]
      const old = yield* deployToTwo(...next)
      yield* login.Add()
      yield* Effect.delay(cluster.restart(old), "1 second")
      yield* Effect.sleep("10 seconds")
      const leaders = yield* Effect.replicateEffect(Effect.delay(cluster.leader, "500 millis"), 20)
      expect(new Set(leaders)).toEqual(new Set([old]))
      expect(yield* shop.Add()).toBe(2)

      yield* cluster.deploy(next, [old])
      expect([yield* shop.Add(), yield* (yield* actorOf(Audit)).Get()]).toEqual([201, 1])
    }).pipe(onCluster),
)

it.effect("a request that times out names its own obstacle, although others are answered meanwhile", () =>
  Effect.gen(function* () {
    const [shop, login] = [yield* actorOf(Shop), yield* actorOf(Login)]
    yield* deployToTwo(counter(Shop, [toCents]), counter(Login))
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.andThen(login.Add(), login.Get()), "30 millis")))
    for (
      const { message } of yield* Effect.all([Effect.flip(shop.Add()), Effect.flip(shop.Get())], { concurrency: 2 })
    ) {
      expect(message).toContain('waits for its migration "cents"')
    }
  }).pipe(onCluster))

it.effect("requests that wait for different types each name their own", () =>
  Effect.gen(function* () {
    const [shop, login] = [yield* actorOf(Shop), yield* actorOf(Login)]
    yield* login.Add()
    yield* deployToTwo(counter(Shop, [toCents]), counter(Login, [toCents]))
    const requests = [shop.Add(), login.Add(), shop.Get(), login.Get()]
    const errors = yield* Effect.forEach(requests, Effect.flip, { concurrency: "unbounded" })
    expect(errors.map(({ message }) => /service "(\w+)" waits/.exec(message)?.[1]))
      .toEqual(["Shop", "Login", "Shop", "Login"])
  }).pipe(onCluster))

it.effect("a read says why a step cannot begin, as a write does", () =>
  Effect.gen(function* () {
    const [{ deploy }, shop] = [yield* TestCluster, yield* actorOf(Shop)]
    yield* shop.Add()
    yield* deploy([counter(Shop, [broken])])
    yield* Effect.sleep("5 seconds")
    for (const request of [shop.Get(), shop.Add(), shop.Get()]) {
      expect((yield* Effect.flip(request)).message).toMatch(/"cents" of service "Shop" cannot begin/)
    }
  }).pipe(onCluster))

it.effect("if one type's step cannot begin, only that type goes back, since another has migrated", () =>
  Effect.gen(function* () {
    const [{ deploy }, shop, login] = [yield* TestCluster, yield* actorOf(Shop), yield* actorOf(Login)]
    yield* Effect.andThen(shop.Add(), login.Add())
    yield* deploy([counter(Shop, [broken]), counter(Login, [toCents])])
    expect((yield* Effect.flip(Effect.delay(shop.Add(), "5 seconds"))).message).toContain("take only this service back")
    yield* deploy([counter(Shop), counter(Login, [toCents])])
    expect([yield* shop.Add(), yield* login.Add()]).toEqual([2, 101])
  }).pipe(onCluster))
