/** Actors without a cluster. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Logger, Result, Schema, Stream } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { TestClock } from "effect/testing"
import {
  Actor,
  Job,
  JobFailed,
  Migration,
  type ReplicatedClient,
  type ReplicatedService,
  Table,
  Transaction,
} from "@synod/synod"
import { TestActor } from "@synod/synod/testing"
import { defectOf, hall, Inbox, inbox, Refused, Room, room, run, script } from "../actors/fixture.ts"

type Body = () => Generator<Effect.Effect<unknown, unknown, TestActor | ReplicatedClient>>
type Services = ReadonlyArray<ReplicatedService.Any>

const running = (services: Services, body: Body) => Effect.provide(Effect.gen(body), TestActor.layer({ services }))
const alone = (name: string, services: Services, body: Body) => it.effect(name, () => running(services, body))

const tell = (text: string) => script(() => Inbox.send("ann").Put({ text }))
const texts = Effect.map(TestActor.use(({ sent }) => sent(Inbox)), (all) => all.map(({ payload }) => payload?.text))

alone("a test sees what was sent, and nothing of a handler that failed", [room()], function* () {
  yield* Effect.flip(run(() => Effect.andThen(Inbox.send("ann").Put({ text: "lost" }), new Refused())))
  yield* run(() => Inbox.send("bob").Ring({ text: "hi" }))
  expect(yield* (yield* TestActor).sent(Inbox)).toEqual([{ key: "bob", procedure: "Ring", payload: { text: "hi" } }])
})

alone("each timer and each dated message has its own moment", [room()], function* () {
  const day = script((room) => Effect.flatMap(room.date, (ms) => Inbox.send("ann").Put({ text: `${ms / 864e5}` })))
  yield* run((room) => room.timer("a", { every: "10 days" }).Run(day))
  yield* run(() => Inbox.send("ann", { after: "15 days" }).Put({ text: "dated" }))
  yield* TestClock.adjust(30 * 864e5 - 1)
  expect(yield* texts).toEqual(["10", "dated", "20"])
  yield* TestClock.adjust(1)
  expect((yield* texts).slice(3)).toEqual(["30"])
})

const Idle = Job.make("Idle", { payload: Schema.Null, run: () => Effect.void })

// With a step per minute, this would not end.
alone("a century passes while a job waits, and timers keep their moments", [room([Idle])], function* () {
  const day = script((room) => Effect.flatMap(room.date, (ms) => Inbox.send("ann").Put({ text: `${ms / 864e5}` })))
  yield* run((room) => Effect.andThen(Idle.enqueue(null), room.timer("a", { every: "15000 days" }).Run(day)))
  yield* TestClock.adjust("36500 days")
  expect(yield* texts).toEqual(["15000", "30000"])
  expect(yield* (yield* TestActor).jobs(Idle)).toHaveLength(1)
})

alone("actors under test get their messages, and a test reaches internal procedures", [room(), inbox()], function* () {
  const ann = (yield* Inbox.client)("ann")
  yield* run(function* () {
    for (let count = 0; count < 300; count++) yield* Inbox.send("ann").Put({ text: "" })
  })
  yield* ann.Ring({ text: "last" })
  expect([(yield* ann.Texts()).indexOf("last"), (yield* Inbox.list()).rows]).toEqual([300, ["ann"]])
  expect(yield* defectOf(texts)).toContain("is under test")
})

const picky = [room(), inbox((text) => text === "bad" ? Effect.fail(new Refused()) : Effect.die("a bug"))]

alone("a test can take the failures that it expects", picky, function* () {
  const { failures } = yield* TestActor
  yield* run((room) =>
    Effect.forEach(["bad", "bug"], (text) => room.timer(text, { after: 5 }).Run(tell(text)), { discard: true })
  )
  yield* TestClock.adjust("30 days")
  expect(yield* failures).toEqual([
    expect.stringMatching(/^Inbox.Put from Room.*Refused/),
    expect.stringMatching(/bug/),
  ])
  expect(yield* failures).toEqual([])
})

it.effect("any other failure ends the test, at its next step or at its end", () =>
  Effect.gen(function* () {
    const send = (text: string) => run(() => Inbox.send("ann").Put({ text }))
    const atEnd = running(picky, function* () {
      yield* send("bug")
    })
    expect(yield* defectOf(atEnd)).toContain("a bug")
    yield* running(picky, function* () {
      expect(yield* defectOf(Effect.andThen(send("bad"), run(() => Effect.void)))).toContain("Refused")
    })
  }))

const Hook = Job.make("Hook", { payload: Schema.BigInt, success: Schema.BigInt, run: () => Effect.die("it ran") })
const report = ({ payload, result }: Actor.JobResult<bigint, bigint>) =>
  Inbox.send("ann").Put({ text: `${payload}: ${Result.getOrElse(result, ({ message }) => message)}` })

alone(
  "a test sees the jobs, and ends each once and in order",
  [room([Hook], { onResult: { Hook: report } })],
  function* () {
    const { jobs } = yield* TestActor
    yield* run(() => Effect.forEach([9n, 8n], (n) => Hook.enqueue(n, { orderBy: "x" }), { discard: true }))
    for (const n of [7n, 6n, 5n]) yield* run(() => Hook.enqueue(n))
    const [first, second, third] = yield* jobs(Hook)
    expect(yield* defectOf(second!.succeed(0n))).toContain("waits for another")
    yield* Effect.all([third!.fail(new JobFailed({ message: "down" })), first!.succeed(1n)])
    expect(yield* defectOf(first!.succeed(1n))).toContain("has ended")
    expect(yield* texts).toEqual(["7: down", "9: 1"])
    expect((yield* jobs(Hook)).map(({ payload }) => payload)).toEqual([8n, 6n, 5n])
  },
)

class User extends Context.Service<User, string>()("User") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: User }>()("Auth") {}

const Door = Actor.make("Door", {
  rpcs: RpcGroup.make(Rpc.make("Knock"), Rpc.make("Open"), Rpc.make("Guests", { success: Schema.Array(Schema.String) }))
    .middleware(Auth),
})
const Stored = Schema.Struct({ actor: Schema.Null, value: Schema.String })
const door = Actor.implement(Door, {
  tables: { guests: Table.schema(Schema.String, { key: (name) => name, unique: { size: ({ length }) => length } }) },
  provided: { User: Schema.String },
  migrations: [Migration.rows("same", { table: "state.guests", from: Stored, to: Stored, convert: (row) => row })],
  handlers: {
    Knock: (_, door) => door.timer("open", { after: "1 second" }).Open(),
    Open: (_, door) => User.use(door.guests.set),
    Guests: (_, door) => door.guests.range(),
  },
})

alone("the test provides what middleware would, to an actor with migrations and a unique index", [door], function* () {
  const { Guests, Knock } = (yield* Door.client)()
  yield* Effect.provideService(Knock(), User, "ann")
  yield* TestClock.adjust("1 second")
  expect(yield* Guests()).toEqual(["ann"])
})

const Till = Actor.make("Till", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Pay", { payload: { id: Schema.String }, primaryKey: ({ id }) => id, success: Schema.Int }),
  ),
})
const till = Actor.implement(Till, {
  state: Schema.Int,
  initial: 0,
  handlers: { Pay: (_, till) => Effect.andThen(till.update((count) => count + 1), till.state) },
})

alone("a call with a primary key takes effect once per actor, for an hour", [till], function* () {
  const tills = yield* Till.client
  const pay = (key: string, id: string) => tills(key).Pay({ id })
  expect(yield* Effect.all([pay("a", "x"), pay("a", "y"), pay("a", "x"), pay("b", "y")])).toEqual([1, 2, 1, 1])
  yield* TestClock.adjust("59 minutes")
  expect(yield* pay("a", "x")).toBe(1)
  yield* TestClock.adjust("2 minutes")
  expect(yield* pay("a", "x")).toBe(3)
})

const careless = Actor.implement(Till, {
  state: Schema.Struct({ count: Schema.Int }),
  initial: { count: 0 },
  handlers: { Pay: (_, till) => Effect.map(till.state, (state) => Object.assign(state, { count: 5 }).count) },
})

it.effect("a handler that changes its state in place works as on a node, with a warning", () => {
  const logged: Array<unknown> = []
  return Effect.provide(
    running([careless], function* () {
      expect(yield* (yield* Till.client)("a").Pay({ id: "x" })).toBe(5)
      expect(logged.join()).toMatch(/Till.Pay would die in a test cluster: .*changed its state in place/)
    }),
    Logger.layer([Logger.make(({ message }) => logged.push(message))]),
  )
})

const Hall = Actor.make("Hall", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Enter")) })

alone("what needs more than the test has is refused with the cure", [room([Hall])], function* () {
  expect(yield* defectOf(run(() => Hall.local("acme").Enter()))).toContain("add Hall to the services")
  expect(yield* defectOf((yield* Inbox.client)("ann").Texts())).toContain("add Inbox to the services")
  expect(yield* defectOf(Stream.runHead(Room.live(hall).Look(tell(""))))).toContain("use a TestCluster")
  expect(yield* defectOf(Transaction.run(run(() => Effect.void)))).toContain("use a TestCluster")
})
