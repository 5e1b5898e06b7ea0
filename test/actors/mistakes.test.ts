/** Mistakes in handlers that pass the type checker, and how each is named. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Job, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { TestActor, TestCluster } from "@synod/synod/testing"
import { expectRun } from "../../src/replicated/machine/service/unrun.ts"
import { alone } from "../services/http/fixture.ts"

class No extends Schema.TaggedError<No>()("No", {}) {}

const Mail = Job.make("Mail", { payload: Schema.String, run: () => Effect.void })
const Other = Actor.make("Other", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Ping"), Rpc.make("Refuse", { error: No })),
})
const other = Actor.implement(Other, { handlers: { Ping: (_, self) => self.set({}), Refuse: () => new No() } })

const tables = { notes: Table.schema(Schema.Struct({ id: Schema.Int }), { key: "id" }) }

const Desk = Actor.make("Desk", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Do", { payload: { what: Schema.String, how: Schema.Literals(["run", "forget", "fail"]) }, error: No }),
    Rpc.make("Peek").annotate(ReadOnly, true),
    Rpc.make("Ring"),
  ),
})

type Self = Actor.Self<typeof Desk, number, typeof tables>
type Uses = ReplicatedService.Uses<"Mail"> | ReplicatedService.Uses<"Other">

const effects: Record<string, (self: Self) => Effect.Effect<unknown, unknown, Uses>> = {
  "Mail.enqueue": () => Mail.enqueue("hello"),
  "Mail.cancel": () => Mail.cancel("name"),
  "Other.send": () => Other.send("b").Ping(),
  "Other.local": (self) => Other.local(self.key).Ping(),
  "self.set": (self) => self.set(1),
  "self.update": (self) => self.update((count) => count + 1),
  "self.timer(…).Ring": (self) => self.timer("bell", { after: "1 hour" }).Ring(),
  "self.cancel": (self) => self.cancel("bell"),
  "self.notes.insert": (self) => self.notes.insert({ id: 1 }),
  "self.notes.set": (self) => self.notes.set({ id: 1 }),
  "self.notes.modify": (self) => self.notes.modify(1, (row) => row),
  "self.notes.remove": (self) => self.notes.remove(1),
  "self.notes.has": (self) => self.notes.has(1),
  "self.exists": (self) => self.exists,
  "self.delete": (self) => self.delete,
}

const desk = Actor.implement(Desk, {
  state: Schema.Int,
  initial: 0,
  tables,
  uses: [Mail, Other],
  handlers: {
    *Do({ how, what }, self) {
      // The handler of a direct call must not take the place of this one, even if it fails.
      yield* Effect.ignore(Other.local(self.key).Refuse())
      const effect = Effect.orDie(effects[what]!(self))
      if (how === "run") yield* effect
      if (how === "fail") return yield* new No()
    },
    Peek: (_, self) => self.set(1),
    Ring: () => Effect.void,
  },
})

const Tally = ReplicatedService.make("Tally", {
  rpcs: RpcGroup.make(Rpc.make("Add")),
  state: Schema.Int,
  initial: 0,
  handlers: { Add: (count) => Effect.succeed([count + 1, undefined] as const) },
})

const Till = ReplicatedService.make("Till", {
  rpcs: RpcGroup.make(Rpc.make("Sell")),
  state: Schema.Null,
  initial: null,
  uses: [Tally],
  handlers: {
    *Sell() {
      Tally.local.Add()
      return [null, undefined]
    },
  },
})

const services = [desk, other, Till]

/** The messages that are logged while a test runs. */
const logOf = <E, R>(test: Effect.Effect<unknown, E, R>) =>
  Effect.suspend(() => {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    return Effect.as(Effect.provide(test, logger), lines)
  })

const doAll = (how: "run" | "forget" | "fail") =>
  Effect.flatMap(
    Desk.client,
    (desk) => Effect.forEach(Object.keys(effects), (what) => Effect.ignore(desk("a").Do({ what, how }))),
  )

const warningOf = (handler: string, what: string) =>
  expect.stringContaining(`${handler} made an Effect with ${what} and never ran it, so it did nothing; write yield*`)

it.effect("A test warns once of each Effect that a handler has forgotten to run", () =>
  Effect.gen(function* () {
    const twice = Effect.andThen(doAll("forget"), doAll("forget"))
    expect(yield* logOf(Effect.provide(twice, TestActor.layer({ services }))))
      .toEqual(Object.keys(effects).map((what) => warningOf("Desk.Do", what)))
  }))

it.effect("It is silent if the handler runs the Effect, or fails", () =>
  Effect.gen(function* () {
    const both = Effect.andThen(doAll("run"), doAll("fail"))
    expect(yield* logOf(Effect.provide(both, TestActor.layer({ services })))).toEqual([])
  }))

const sell = Effect.flatMap(Till.client, (till) => till.Sell())

it.effect("A test cluster warns too, also of a service's call", () =>
  Effect.gen(function* () {
    expect(yield* logOf(Effect.provide(sell, TestCluster.layer({ services: [Till, Tally] }))))
      .toContainEqual(warningOf("Till.Sell", "Tally.local.Add"))
  }))

it.live("Any other replica does not watch its handlers", () =>
  Effect.gen(function* () {
    const made: Array<unknown> = []
    const effect = Effect.void
    const probe = Actor.implement(Other, {
      handlers: { Ping: () => Effect.sync(() => void made.push(expectRun("it", effect))), Refuse: () => new No() },
    })
    yield* Effect.provide(Effect.flatMap(Other.client, (other) => other("a").Ping()), alone([probe]))
    expect(made[0]).toBe(effect)
  }))

it.effect("A write in a read-only handler is a defect that says so", () =>
  Effect.gen(function* () {
    const peek = Effect.flatMap(Desk.client, (desk) => desk("a").Peek())
    expect(`${yield* Effect.catchDefect(peek, Effect.succeed)}`).toContain("it is read-only, and tried to write")
  }).pipe(Effect.provide(TestActor.layer({ services }))))

it.effect("A declared error that is thrown is a defect that names the cure", () => {
  const throwing = Actor.implement(Other, {
    handlers: {
      Ping: () => Effect.void,
      *Refuse() {
        throw new No()
      },
    },
  })
  return Effect.flatMap(Other.client, (other) => other("a").Refuse()).pipe(
    Effect.catchDefect(Effect.succeed),
    Effect.map((defect) => expect(`${defect}`).toContain('write "return yield*"')),
    Effect.provide(TestActor.layer({ services: [throwing] })),
  )
})

it.effect("self.cancel refuses a name that is no string", () => {
  const numbering = Actor.implement(Other, {
    handlers: { Ping: (_, self) => self.cancel(JSON.parse("1")), Refuse: () => new No() },
  })
  return Effect.flatMap(Other.client, (other) => other("a").Ping()).pipe(
    Effect.catchDefect(Effect.succeed),
    Effect.map((defect) => expect(`${defect}`).toContain("the name of a timer is 1; use a string")),
    Effect.provide(TestActor.layer({ services: [numbering] })),
  )
})

class Caller extends Context.Service<Caller, string>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth") {}

const Badge = Actor.make("Badge", {
  rpcs: RpcGroup.make(Rpc.make("Name", { success: Schema.String })).middleware(Auth),
})

it.effect("A missing entry in provided is a defect that names the option", () =>
  Effect.gen(function* () {
    const badge = Actor.implement(Badge, { handlers: { Name: () => Caller } })
      .provide(Layer.succeed(Auth, Effect.provideService(Caller, "ada")))
    const name = Effect.flatMap(Badge.client, (badge) => badge().Name()).pipe(
      Effect.provideService(Caller, "ada"),
      Effect.catchDefect(Effect.succeed),
    )
    expect(`${yield* Effect.provide(name, TestActor.layer({ services: [badge] }))}`).toMatch(/Caller.*"provided"/s)
  }))
