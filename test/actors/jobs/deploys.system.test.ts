/** The attempts of `synod work` in a rolling deploy, while their type of actor waits for its migration. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { probe, startProcess, untaken } from "./fixture.ts"

const rpcs = RpcGroup.make(Rpc.make("Enqueue", { payload: { text: Schema.String } }))
const Changed = Actor.make("Changed" as string, { key: Schema.String, rpcs })
const Healthy = Actor.make("Healthy" as string, { key: Schema.String, rpcs })

const Value = Schema.Struct({ value: Schema.Int })
const step = Migration.rows("same", { table: "state.actors", from: Value, to: Value, convert: (row) => row })

/** The first attempt at the job "long" takes 130 seconds. The jobs of an actor keep their order. */
const makeWorld = (concurrency: number) => {
  const { events, job, seen } = probe(
    (text, attempt) => Effect.sleep(text === "long" && attempt === 1 ? 130_000 : 10),
    { concurrency },
  )
  const uses = [untaken(job)]
  const implement = (type: typeof Changed, migrations: ReadonlyArray<Migration.Migration>) =>
    Actor.implement(type, {
      state: Schema.Int,
      initial: 0,
      uses,
      migrations,
      handlers: { Enqueue: ({ text }) => Effect.asVoid(job.enqueue(text, { orderBy: "all" })) },
    })
  const healthy = implement(Healthy, [])
  return {
    events,
    seen,
    before: [implement(Changed, []), healthy],
    after: [implement(Changed, [step]), healthy],
    healthy,
  }
}
type World = ReturnType<typeof makeWorld>

const enqueue = (type: typeof Changed, text: string) => Effect.flatMap(type.client, (at) => at("a").Enqueue({ text }))

/** Starts "long", with "next" behind it. Then it gives two nodes the migration, and stops the third. */
const stopLastOldNode = Effect.fnUntraced(function* ({ after, healthy }: World) {
  const cluster = yield* TestCluster
  const worker = yield* startProcess("first", healthy)
  for (const text of ["long", "next"]) yield* enqueue(Changed, text)
  for (const node of cluster.nodes.slice(0, 2)) yield* Effect.delay(cluster.deploy(after, [node]), "5 seconds")
  const last = cluster.nodes[2]!
  yield* Effect.delay(cluster.crash(last), "5 seconds")
  return { worker, finish: cluster.deploy(after, [last]), comeBackOld: cluster.restart(last) }
})

const onCluster = ({ before }: World) => <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: before })),
    Effect.provideService(References.CurrentLoggers, new Set()),
  )

const undisturbed = ["begin long 1", "end long 1", "begin next 1", "end next 1"]
const repeated = ["begin long 1", "stop long 1", "begin long 2", "end long 2", "begin next 1", "end next 1"]

it.effect.each([[50, undisturbed], [80, repeated]] as const)(
  "an attempt survives for a minute; the last old node is away for %i seconds",
  ([seconds, expected]) => {
    const world = makeWorld(5)
    return Effect.gen(function* () {
      const { finish } = yield* stopLastOldNode(world)
      yield* startProcess("second", world.healthy)
      yield* Effect.delay(finish, seconds * 1000)
      yield* Effect.sleep("90 seconds")
      expect(world.events).toEqual(expected)
    }).pipe(onCluster(world))
  },
)

it.effect.each(["finish", "comeBackOld"] as const)(
  "a worker that is cut off stops before its job runs again, after %s",
  (ending) => {
    const world = makeWorld(5)
    return Effect.gen(function* () {
      const deploy = yield* stopLastOldNode(world)
      yield* startProcess("second", world.healthy)
      yield* Effect.delay(deploy[ending], "20 seconds")
      yield* Effect.delay(deploy.worker.cut, "10 seconds")
      yield* Effect.sleep("80 seconds")
      expect([world.events.slice(0, 3), world.seen.most]).toEqual([repeated.slice(0, 3), 1])
    }).pipe(onCluster(world))
  },
)

it.effect("an attempt that survives keeps its place among those of all types", () => {
  const world = makeWorld(1)
  return Effect.gen(function* () {
    const { finish } = yield* stopLastOldNode(world)
    yield* Effect.delay(enqueue(Healthy, "other"), "3 seconds")
    yield* Effect.delay(finish, "45 seconds")
    yield* Effect.sleep("90 seconds")
    expect(world.events).toEqual(expect.arrayContaining([...undisturbed, "end other 1"]))
    expect(world.seen.most).toBe(1)
  }).pipe(onCluster(world))
})
