/** Effect's middleware before the log. */
import { Context, Deferred, Effect, Exit, Fiber, Layer, Schema, SchemaGetter, Stream } from "effect"
import { Rpc, RpcClient, RpcGroup, RpcMiddleware } from "effect/rpc"
import * as Headers from "effect/http/Headers"
import { describe, expect, expectTypeOf } from "vitest"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import {
  type CallError,
  ReadOnly,
  ReplicatedClient,
  ReplicatedService,
  type WatchError,
} from "../../../src/replicated/mod.ts"
import { Call } from "../../../src/replicated/wire/messages.ts"
import { loggedTo } from "../../support/loggedTo.ts"
import { replicaOn, scriptedOn, world } from "../fixture.ts"
import type { ScriptedClient } from "../ScriptedClient.ts"
import { as, Auth, byPassword, Caller, clientOn, definition, Denied, Till, TooLittle } from "./till.ts"

const denied = new Denied({ why: "no password" })

const tillOn = (log: ReplicatedLogService, middleware?: typeof Auth.Service) =>
  Effect.flatMap(
    clientOn(log, middleware === undefined ? Till : definition.provide(Layer.succeed(Auth, middleware))),
    (context) => Effect.provide(Till.client, context),
  )

const pay = (scripted: ScriptedClient, session: string, more: Partial<Call>) =>
  scripted.ask((id) =>
    Call({ id, session, request: 0, settled: 0, service: "Till", procedure: "Pay", payload: { amount: 1 }, ...more })
  )

describe("middleware", () => {
  world("denies calls and reads with its own error, and tells handlers who calls", (log) =>
    Effect.gen(function* () {
      const till = yield* tillOn(log)
      const refusal = yield* Effect.flip(till.Pay({ amount: 9 }))
      expectTypeOf(refusal).toEqualTypeOf<Denied | TooLittle | CallError>()
      expect(refusal).toEqual(denied)
      expect(yield* Effect.flip(till.Total())).toEqual(denied)
      expect(yield* till.Pay({ amount: 2 }, as("ann"))).toBe("ann paid 2")
      expect(yield* Effect.flip(till.Pay({ amount: 0 }, as("ann")))).toEqual(new TooLittle())
      expect(yield* RpcClient.withHeaders(till.Total(), as("bob").headers)).toBe("2, bob")
    }))

  world(
    "puts the result into the log, but no header, and does not run again on replay",
    (log) =>
      Effect.gen(function* () {
        const proposed: Array<unknown> = []
        const noted: ReplicatedLogService = {
          ...log,
          propose: (command) => Effect.andThen(Effect.sync(() => proposed.push(command)), log.propose(command)),
        }
        yield* Effect.scoped(Effect.flatMap(tillOn(noted), ({ Pay }) => Pay({ amount: 2 }, as("ann"))))
        expect(JSON.stringify(proposed)).toContain("ann paid 2")
        expect(JSON.stringify(proposed)).not.toContain("password")
        const later = yield* clientOn(log, Till)
        const changes = yield* Effect.provide(Stream.runHead(Till.watch({ from: 1, ...as("bob") })), later)
        expect(changes).toMatchObject({ value: { changes: ["ann paid 2"] } })
      }),
  )

  world(
    "guards stale reads, live queries and watches",
    (log) =>
      Effect.flatMap(clientOn(log, Till), (context) =>
        Effect.gen(function* () {
          const [{ Pay }, { Total }] = [yield* Till.client, yield* Till.stale]
          expect(yield* Effect.flip(Total())).toEqual(denied)
          expect((yield* Total(undefined, as("ann"))).value).toBe("0, ann")
          const refusal = yield* Effect.flip(Stream.runDrain(Till.watch()))
          expectTypeOf(refusal).toEqualTypeOf<Denied | WatchError>()
          expect(refusal).toEqual(denied)
          expect(yield* Effect.flip(Stream.runDrain(Till.live.Total()))).toEqual(denied)
          const totals = Till.live.Total(undefined, as("bob")).pipe(Stream.tap(() => Pay({ amount: 3 }, as("ann"))))
          expect(yield* Stream.runCollect(Stream.take(totals, 2))).toEqual(["0, bob", "3, bob"])
        }).pipe(Effect.provide(context))),
  )

  world("lasts as long as a watch, and may end it", (log) =>
    Effect.gen(function* () {
      const expired = new Denied({ why: "expired" })
      const briefly = Layer.succeed(
        Auth,
        (effect) =>
          Effect.provideService(effect, Caller, "ann").pipe(
            Effect.timeoutOrElse({ duration: "1 minute", orElse: () => Effect.fail(expired) }),
          ),
      )
      const context = yield* clientOn(log, definition.provide(briefly))
      expect(yield* Effect.flip(Effect.provide(Stream.runDrain(Till.watch()), context))).toEqual(expired)
    }))

  world("sees the handler's error, and may replace it", (log) =>
    Effect.gen(function* () {
      const till = yield* tillOn(log, (effect) =>
        Effect.mapError(Effect.provideService(effect, Caller, "ann"), (error) =>
          new Denied({ why: `after ${error}` })))
      expect(yield* Effect.flip(till.Pay({ amount: 0 }))).toEqual(new Denied({ why: "after TooLittle" }))
    }))

  world("that runs its effect twice makes one call", (log) =>
    Effect.gen(function* () {
      const till = yield* tillOn(log, (effect) => Effect.provideService(Effect.andThen(effect, effect), Caller, "ann"))
      yield* till.Pay({ amount: 2 })
      expect(yield* till.Total()).toBe("2, ann")
    }))

  world("that hangs holds up no other call, and is interrupted after five seconds", (log) =>
    Effect.gen(function* () {
      const interrupted = yield* Deferred.make<void>()
      const till = yield* tillOn(log, (effect, { headers }) =>
        headers["slow"] === undefined
          ? Effect.provideService(effect, Caller, "ann")
          : Effect.onInterrupt(Effect.never, () =>
            Deferred.succeed(interrupted, undefined)))
      const slow = yield* Effect.forkChild(Effect.flip(till.Pay({ amount: 1 }, { headers: { slow: "yes" } })))
      yield* Effect.sleep(10)
      expect(yield* till.Pay({ amount: 2 })).toBe("ann paid 2")
      expect(yield* Fiber.join(slow)).toMatchObject({
        _tag: "Unavailable",
        problem: expect.stringContaining("within 5000 ms"),
      })
      yield* Deferred.await(interrupted)
      expect(yield* till.Total()).toBe("2, ann")
    }))

  world("keeps its defects from the caller, and the replica goes on", (log) =>
    Effect.gen(function* () {
      const till = yield* tillOn(log, (effect, { headers: { name } }) => {
        if (name === undefined) throw new Error("the secret is 1234")
        return Effect.provideService(effect, Caller, JSON.parse(name))
      })
      for (const headers of [{}, { name: "7" }]) {
        const exit = `${yield* Effect.exit(till.Pay({ amount: 1 }, { headers }))}`
        expect(exit).toContain("its middleware has a defect")
        expect(exit).not.toContain("1234")
      }
      expect(yield* till.Total(undefined, { headers: { name: '"ann"' } })).toBe("0, ann")
    }))

  world(
    "gives a kept answer only to its caller, and does not deny what may have been done",
    (log) =>
      Effect.gen(function* () {
        const scripted = yield* scriptedOn(log, { services: [Till] })
        const session = yield* scripted.open
        const paid = { exit: { _tag: "Success", value: "ann paid 1" } }
        expect(yield* pay(scripted, session, { isFirst: true })).toMatchObject({ exit: { isDenial: true } })
        expect(yield* pay(scripted, session, as("ann"))).toMatchObject(paid)
        expect(yield* pay(scripted, session, as("ann"))).toMatchObject(paid)
        const unknown = { _tag: "Unavailable", isFinal: true }
        expect(yield* pay(scripted, session, as("bob"))).toMatchObject(unknown)
        expect(yield* pay(scripted, session, { isFirst: false })).toMatchObject(unknown)
      }),
  )

  world("alone says who calls, whatever a client adds to its request", (log) =>
    Effect.gen(function* () {
      const scripted = yield* scriptedOn(log, { services: [Till] })
      const [session, claim] = [yield* scripted.open, { isFirst: true, provided: { Caller: "root" } }]
      expect(yield* pay(scripted, session, claim)).toMatchObject({ exit: { isDenial: true } })
      expect(yield* pay(scripted, session, { ...claim, ...as("ann") })).toMatchObject({ exit: { value: "ann paid 1" } })
    }))

  world("costs no further decoding unless it reads the payload", (log) =>
    Effect.gen(function* () {
      let decodings = 0
      const Numbered = Schema.Int.pipe(
        Schema.decode({ decode: SchemaGetter.transform(() => ++decodings), encode: SchemaGetter.passthrough() }),
      )
      const rpc = { payload: { amount: Numbered }, success: Schema.Int }
      const service = ReplicatedService.make("Till", {
        rpcs: RpcGroup.make(Rpc.make("Pay", rpc), Rpc.make("Peek", rpc).annotate(ReadOnly, true)).middleware(Auth),
        provided: { Caller: null },
        state: Schema.Null,
        initial: null,
        handlers: {
          Pay: (_, { amount }) => Effect.succeed([null, amount] as const),
          Peek: (_, { amount }) => Effect.succeed([null, amount] as const),
        },
      }).provide(Layer.succeed(Auth, (effect) => Effect.provideService(effect, Caller, "ann")))
      const { Pay, Peek } = yield* Effect.provide(service.client, yield* clientOn(log, service))
      decodings = 0
      expect([yield* Pay({ amount: 0 }), yield* Peek({ amount: 0 })]).toEqual([1, 2])
    }))

  world("sees what the Schema has filled in, and changes only its own copy", (log) =>
    Effect.gen(function* () {
      let serial = 0
      const payload = Schema.Struct({
        iban: Schema.String,
        notes: Schema.Json,
        serial: Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => ++serial))),
      })
      const rpc = { payload, success: payload }
      const seen: Array<unknown> = []
      const service = ReplicatedService.make("Till", {
        rpcs: RpcGroup.make(Rpc.make("Pay", rpc), Rpc.make("Peek", rpc).annotate(ReadOnly, true)).middleware(Auth),
        provided: { Caller: null },
        state: Schema.Null,
        initial: null,
        handlers: {
          Pay: (_, given) => Effect.succeed([null, given] as const),
          Peek: (_, given) => Effect.succeed([null, given] as const),
        },
      }).provide(Layer.succeed(Auth, (effect, options) => {
        const { payload } = options
        expect(Object.assign(options, { payload: "masked" }).payload).toBe("masked")
        seen.push(structuredClone(payload))
        Object.assign(Object(payload), { iban: "****" }).notes.pin = "****"
        return Effect.provideService(effect, Caller, "ann")
      }))
      const client = yield* Effect.provide(ReplicatedClient, yield* clientOn(log, service))
      const sent = () => ({ service: "Till", payload: { iban: "DE02", notes: { pin: "1234" } } })
      const exits = [
        yield* client.call({ ...sent(), procedure: "Pay" }),
        (yield* client.query({ ...sent(), procedure: "Peek" }, "linearizable")).exit,
      ]
      expect(seen).toEqual([1, 2].map((serial) => ({ ...sent().payload, serial })))
      expect(exits).toMatchObject(seen.map((value) => ({ value })))
    }))

  world(
    "that ends one watch leaves the others of its connection",
    (log) =>
      Effect.flatMap(clientOn(log, Till), (context) =>
        Effect.gen(function* () {
          const lasting = yield* Effect.forkChild(Stream.runHead(Till.watch({ from: 1, ...as("bob") })))
          yield* Stream.runHead(Till.watch({ progress: true, ...as("cy") }))
          yield* (yield* Till.client).Pay({ amount: 2 }, as("ann"))
          expect(yield* Fiber.join(lasting)).toMatchObject({ value: { changes: ["ann paid 2"] } })
        }).pipe(Effect.provide(context))),
  )

  world("gets no overlong headers", (log) =>
    Effect.gen(function* () {
      const { Pay } = yield* tillOn(log)
      const refusal = yield* Effect.flip(Pay({ amount: 1 }, { headers: { long: "x".repeat(20_000) } }))
      expect(refusal).toMatchObject({ _tag: "Rejected", problem: expect.stringContaining("headers are longer") })
    }))

  world("at the client sets headers for calls and watches", (log) =>
    Effect.gen(function* () {
      const signed = RpcMiddleware.layerClient(
        Auth,
        ({ next, request }) => next({ ...request, headers: Headers.setAll(request.headers, as("cy").headers) }),
      )
      const seen = Effect.gen(function* () {
        yield* (yield* Till.client).Pay({ amount: 1 })
        return yield* Stream.runHead(Till.watch({ from: 1 }))
      }).pipe(Effect.provide(signed), Effect.provide(yield* clientOn(log, Till)))
      expect(yield* seen).toMatchObject({ value: { changes: ["cy paid 1"] } })
    }))
})

class Admin extends RpcMiddleware.Service<Admin, { requires: Caller }>()("Admin", { error: Denied }) {}
const adminOnly = Layer.succeed(
  Admin,
  (effect) => Effect.flatMap(Caller, (name) => name === "root" ? effect : Effect.fail(new Denied({ why: "not root" }))),
)
const door = {
  rpcs: RpcGroup.make(Rpc.make("Knock"), Rpc.make("Lock").middleware(Admin)).middleware(Auth),
  state: Schema.Null,
  initial: null,
  provided: { Caller: null },
  handlers: {
    Knock: () => Effect.succeed([null, undefined] as const),
    Lock: () => Effect.succeed([null, undefined] as const),
  },
}
const both = Layer.merge(byPassword, adminOnly)

describe("a watch", () => {
  const watch = (log: ReplicatedLogService, name: string, watchMiddleware?: ReadonlyArray<typeof Auth>) => {
    const Door = ReplicatedService.make("Door", { ...door, ...watchMiddleware && { watchMiddleware } })
    const first = Effect.result(Stream.runHead(Door.watch({ progress: true, ...as(name) })))
    return Effect.scoped(Effect.flatMap(clientOn(log, Door.provide(both)), (context) => Effect.provide(first, context)))
  }
  world("passes the middleware of all procedures, unless the service names its own", (log) =>
    Effect.gen(function* () {
      expect(yield* watch(log, "ann")).toMatchObject({ failure: { why: "not root" } })
      expect(yield* watch(log, "root")).toMatchObject({ _tag: "Success" })
      expect(yield* watch(log, "ann", [Auth])).toMatchObject({ _tag: "Success" })
    }))
})

describe("a replica", () => {
  class Secret extends Context.Service<Secret, string>()("Secret") {}
  const bare = {
    ...door,
    rpcs: door.rpcs.add(Rpc.make("Peek")),
    handlers: { ...door.handlers, Peek: door.handlers.Knock },
  }
  const refused: ReadonlyArray<readonly [string, ReplicatedService.Any, RegExp]> = [
    ["middleware without an implementation", definition, /"Auth" has no implementation; give the node Till.provide/],
    ["a Layer that fails", definition.provide(Layer.effect(Auth, Effect.fail("no key"))), /middleware failed: no key/],
    [
      "a secret on its way to the log",
      { ...Till, provided: { [Secret.key]: Schema.Redacted(Schema.String) } },
      /in clear/,
    ],
    [
      "an open procedure without middleware",
      ReplicatedService.make("Door", { ...bare, open: true }).provide(both),
      /"Peek" has no middleware/,
    ],
    ["open watches without middleware", { ...Till, open: true, watchMiddleware: [] }, /its watches have no middleware/],
  ]
  for (const [what, service, message] of refused) {
    world(
      `refuses ${what}`,
      (log) =>
        Effect.map(
          Effect.flip(replicaOn(log, { services: [service] })),
          (error) => expect(error.message).toMatch(message),
        ),
    )
  }

  world("takes middleware from its context too", (log) =>
    Effect.gen(function* () {
      const context = yield* Effect.provide(clientOn(log, definition), byPassword)
      const { Pay } = yield* Effect.provide(Till.client, context)
      expect(yield* Effect.exit(Pay({ amount: 1 }))).toEqual(Exit.fail(denied))
    }))
})

describe("what middleware provides besides its declared services", () => {
  const Locale = Context.Reference<string>("Locale", { defaultValue: () => "en" })
  const greeting = {
    rpcs: RpcGroup.make(Rpc.make("Greet", { success: Schema.String })).middleware(Auth),
    state: Schema.Null,
    initial: null,
    handlers: { Greet: () => Effect.map(Locale, (locale) => [null, locale] as const) },
  }
  const Listed = ReplicatedService.make("Door", {
    ...greeting,
    provided: { Caller: Schema.String, Locale: Schema.String },
  })
  const Unlisted = ReplicatedService.make("Door", { ...greeting, provided: { Caller: Schema.String } })
  const german = Layer.succeed(
    Auth,
    Effect.fn("german")((effect) =>
      effect.pipe(
        Effect.provideService(Caller, "ann"),
        Effect.provideService(Locale, "de"),
        Effect.annotateLogs("user", "ann"),
        Effect.scoped,
        Effect.retry({ times: 1 }),
      )
    ),
  )
  const greetTwice = Effect.fnUntraced(function* (log: ReplicatedLogService, service: ReplicatedService.Any) {
    const { Greet } = yield* Effect.provide(Listed.client, yield* clientOn(log, service))
    return yield* Effect.exit(Effect.andThen(Greet(), Greet()))
  })

  world(
    "reaches the handler if it is listed, and a reference of Effect causes one warning",
    (log) =>
      Effect.gen(function* () {
        const lines: Array<string> = []
        expect(yield* loggedTo(lines, greetTwice(log, Listed.provide(german)))).toEqual(Exit.succeed("de"))
        expect(lines).toEqual([expect.stringMatching(/^Warn: .*CurrentLogAnnotations, which does not reach handlers/)])
      }),
  )

  world("is refused with the cure if it is not listed", (log) =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      expect(Exit.hasDies(yield* loggedTo(lines, greetTwice(log, Unlisted.provide(german))))).toBe(true)
      expect(lines.join()).toMatch(/provides "Locale".*list that key in "provided"/)
    }))
})

world("a procedure that middleware would take for a watch is refused", (log) =>
  Effect.gen(function* () {
    const Lab = ReplicatedService.make("Lab", {
      rpcs: RpcGroup.make(Rpc.make("watch")).middleware(Auth),
      provided: { Caller: null },
      state: Schema.Null,
      initial: null,
      handlers: { watch: () => Effect.succeed([null, undefined] as const) },
    })
    const { message } = yield* Effect.flip(replicaOn(log, { services: [Lab.provide(byPassword)] }))
    expect(message).toContain("rename the procedure")
  }))

world("a guest who names an unknown procedure does not learn the others", (log) =>
  Effect.gen(function* () {
    const scripted = yield* scriptedOn(log, { services: [{ ...Till, open: true }] })
    expect(yield* pay(scripted, "none", { procedure: "x", guest: "an address" })).toMatchObject({
      problem: `service "Till" has no procedure "x"; check its name`,
    })
  }))
