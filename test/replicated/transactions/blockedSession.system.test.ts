/** Requests that wait for locks must not hold up the other requests of their client. */
import { expect, it } from "@effect/vitest"
import { Clock, Deferred, Effect, Fiber } from "effect"
import { Transaction } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { Bank } from "./services.ts"

it.effect.each(
  [
    ["one call has waited while a thousand others came and went", 1, 1100],
    ["more calls wait than a session can have under way", 1030, 0],
  ] as const,
)("a transaction commits at once although %s", ([, waiting, passing]) =>
  Effect.gen(function* () {
    const bank = yield* Bank.client
    const [add, mayCommit] = [(name: string) => bank.Add({ name, amount: 1 }), yield* Deferred.make<void>()]
    const many = (count: number, name: string, concurrency: number) =>
      Effect.forEach(Array.from({ length: count }), () => add(name), { concurrency })
    const beganMs = yield* Clock.currentTimeMillis
    const holder = yield* Effect.forkChild(Transaction.run(Effect.andThen(add("ada"), Deferred.await(mayCommit))))
    yield* Effect.sleep("10 millis")
    const blocked = yield* Effect.forkChild(many(waiting, "ada", waiting))
    yield* Effect.sleep("10 millis")
    yield* many(passing, "bob", 200)
    yield* Deferred.succeed(mayCommit, undefined)
    yield* Fiber.join(holder)
    yield* Fiber.join(blocked)
    expect((yield* Clock.currentTimeMillis) - beganMs).toBeLessThan(1000)
    expect(yield* bank.Balance({ name: "ada" })).toBe(waiting + 1)
  }).pipe(Effect.provide(TestCluster.layer({ services: [Bank] }))))
