/** Live queries behind middleware. */
import { expect } from "@effect/vitest"
import { Live } from "@synod/synod"
import { Effect, Fiber, Layer, Stream } from "effect"
import { world } from "../fixture.ts"
import { as, Auth, Caller, clientOn, definition, Denied, Till } from "../gate/till.ts"
import { collect } from "./Board.ts"

const pay = Effect.flatMap(Till.client, ({ Pay }) => Effect.tap(Pay({ amount: 1 }, as("ann")), Effect.sleep(50)))

/** A till whose middleware asks this function who is calling. */
const asking = (callerOf: (authorization: string) => Effect.Effect<string, Denied>) =>
  definition.provide(
    Layer.succeed(Auth, (effect, { headers: { authorization = "" } }) =>
      Effect.flatMap(callerOf(authorization), (caller) =>
        Effect.provideService(effect, Caller, caller))),
  )

world(
  "equal queries of different callers get their own answers",
  (log) =>
    Effect.flatMap(clientOn(log, Till), (context) =>
      Effect.gen(function* () {
        const names = ["ann", "bob", "ann", "eve"]
        const pages = yield* Effect.forEach(names, (name) => collect(Till.live.Total(undefined, as(name))))
        yield* Effect.andThen(Effect.sleep(50), pay)
        expect(pages).toEqual(names.map((name) => [`0, ${name}`, `1, ${name}`]))
      }).pipe(Effect.provide(context))),
)

world(
  "a reader whose credential has expired gets the denial in place of the next answer",
  (log) =>
    Effect.gen(function* () {
      const [expired, seen] = [new Denied({ why: "expired" }), new Array<string>()]
      let isExpired = false
      const till = asking((header) => isExpired && header.endsWith("bob") ? Effect.fail(expired) : Effect.succeed("x"))
      yield* Effect.gen(function* () {
        const totals = Stream.runForEach(
          Till.live.Total(undefined, as("bob")),
          (one) => Effect.sync(() => seen.push(one)),
        )
        const [reader, other] = [yield* Effect.forkChild(totals), yield* collect(Till.live.Total(undefined, as("ann")))]
        yield* Effect.andThen(Effect.sleep(50), pay)
        isExpired = true
        yield* pay
        expect(yield* Effect.flip(Fiber.join(reader))).toEqual(expired)
        expect([seen, other]).toEqual([["0, x", "1, x"], ["0, x", "1, x", "2, x"]])
      }).pipe(Effect.provide(yield* clientOn(log, till)))
    }),
)

world(
  "a reader who has become another caller gets no answer that was made for the first",
  (log) =>
    Effect.gen(function* () {
      let role = "admin"
      yield* Effect.gen(function* () {
        const seen = yield* collect(Till.live.Total())
        yield* Effect.sleep(50)
        role = "guest"
        yield* pay
        expect(seen).toEqual(["0, admin", "1, guest"])
      }).pipe(Effect.provide(yield* clientOn(log, asking(() => Effect.succeed(role)))))
    }),
)

world("a write is shown although it came while middleware held the first answer", (log) =>
  Effect.gen(function* () {
    const slow = definition.provide(Layer.succeed(Auth, (effect, { headers: { authorization = "" } }) =>
      Effect.tap(Effect.provideService(effect, Caller, "x"), Effect.sleep(authorization.endsWith("bob") ? 200 : 0))))
    yield* Effect.gen(function* () {
      const seen = yield* collect(Till.live.Total(undefined, as("bob")))
      yield* Effect.andThen(Effect.delay(pay, 50), Effect.sleep("1 second"))
      expect(seen).toEqual(["0, x", "1, x"])
    }).pipe(Effect.provide(yield* clientOn(log, slow)))
  }))

world("a stream of several queries waits for the one that is left behind", (log) =>
  Effect.gen(function* () {
    let hangs = false
    const till = asking((header) => hangs && header.endsWith("bob") ? Effect.never : Effect.succeed("x"))
    yield* Effect.gen(function* () {
      const totalOf = (name: string) => Till.live.Total(undefined, as(name))
      const both = yield* collect(Live.all({ bob: totalOf("bob"), ann: totalOf("ann") }))
      yield* Effect.sleep(50)
      hangs = true
      yield* Effect.andThen(pay, Effect.sleep("8 seconds"))
      hangs = false
      yield* Effect.sleep("8 seconds")
      expect(both).toEqual([{ bob: "0, x", ann: "0, x" }, { bob: "1, x", ann: "1, x" }])
    }).pipe(Effect.provide(yield* clientOn(log, till)))
  }))

world("middleware that hangs for one query holds up the others only for a while", (log) =>
  Effect.gen(function* () {
    let hangs = false
    const till = asking((header) => hangs && header.endsWith("bob") ? Effect.never : Effect.succeed("x"))
    yield* Effect.gen(function* () {
      const [bob, ann] = yield* Effect.forEach(["bob", "ann"], (name) => collect(Till.live.Total(undefined, as(name))))
      yield* Effect.sleep(50)
      hangs = true
      yield* Effect.andThen(pay, Effect.sleep("8 seconds"))
      expect([bob, ann]).toEqual([["0, x"], ["0, x", "1, x"]])
      hangs = false
      yield* Effect.sleep("8 seconds")
      expect(bob).toEqual(["0, x", "1, x"])
    }).pipe(Effect.provide(yield* clientOn(log, till)))
  }))
