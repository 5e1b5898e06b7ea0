import { describe, expect, it } from "@effect/vitest"
import { Clock, Deferred, Duration, Effect, Exit, Fiber, Random } from "effect"
import { TestClock } from "effect/testing"
import { LockServer } from "../../../src/services/lock/mod.ts"
import { simulate } from "../../support/simulate.ts"
import { run } from "../LocalReplica.ts"

/** Waits until nothing more happens at the current time. */
const settle = TestClock.adjust(0)

const holder = Effect.flatMap(LockServer.client, (locks) => locks.Inspect({ name: "printer" }))

describe("LockServer.withLock", () => {
  it.effect("runs an effect with the lock and its token, returns the result and releases the lock", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        const locked = LockServer.withLock("printer", { owner: "ada" })
        const seen = yield* locked(({ token }) => Effect.map(holder, (held) => ({ token, held })))
        expect(seen.held).toMatchObject({ holder: { owner: "ada", token: seen.token } })
        expect(yield* holder).toEqual({ holder: null, waiting: 0 })
        expect(yield* locked(Effect.succeed("soup"))).toBe("soup")
      })))

  it.effect("releases the lock if the effect fails, dies or is interrupted", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        const ends = [Effect.fail("no paper"), Effect.die("fire"), Effect.interrupt]
        for (const end of ends) {
          expect(Exit.isFailure(yield* Effect.exit(LockServer.withLock("printer")(end)))).toBe(true)
          expect(yield* holder).toEqual({ holder: null, waiting: 0 })
        }
      })))

  it.effect("admits one at a time, in order of arrival, with rising tokens", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        const seen: Array<readonly [string, number]> = []
        let inside = 0
        const user = (name: string) =>
          LockServer.withLock("printer")(({ token }) =>
            Effect.gen(function* () {
              inside++
              yield* Effect.sleep("7 seconds")
              seen.push([name, token])
              expect(inside--).toBe(1)
            })
          )
        const fibers = yield* Effect.forEach(
          ["a", "b", "c", "d"],
          (name) => Effect.tap(Effect.forkChild(user(name), { startImmediately: true }), () => settle),
        )
        yield* TestClock.adjust("28 seconds")
        yield* Effect.forEach(fibers, Fiber.join)
        expect(seen.map(([name]) => name)).toEqual(["a", "b", "c", "d"])
        expect(seen.every(([, token], at) => token > (seen[at - 1]?.[1] ?? 0))).toBe(true)
      })))

  it.effect("keeps two callers apart although they seed Random alike", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        let inside = 0
        const user = LockServer.withLock("printer")(Effect.andThen(Effect.sync(() => inside++), Effect.never))
        yield* Effect.replicateEffect(Effect.forkChild(Random.withSeed(user, "the same")), 2)
        yield* TestClock.adjust("1 second")
        expect(inside).toBe(1)
        expect(yield* holder).toMatchObject({ waiting: 1 })
      })))

  it.effect("keeps the lock far longer than a lease while the cluster can be reached", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        const long = LockServer.withLock("printer", { timeToLive: "1 second" })(Effect.sleep("1 minute"))
        const fiber = yield* Effect.forkChild(long, { startImmediately: true })
        yield* TestClock.adjust("1 minute")
        expect(yield* Fiber.await(fiber)).toEqual(Exit.void)
      })))

  it.effect("interrupts the effect before others can get the lock if the cluster cannot be reached", () =>
    run([LockServer], (replica) =>
      Effect.gen(function* () {
        const interrupted = yield* Deferred.make<number>()
        const use = Effect.onInterrupt(
          Effect.never,
          () => Effect.flatMap(Clock.currentTimeMillis, (now) => Deferred.succeed(interrupted, now)),
        )
        const fiber = yield* Effect.forkChild(LockServer.withLock("printer", { timeToLive: "3 seconds" })(use), {
          startImmediately: true,
        })
        yield* settle
        replica.disconnect()
        yield* TestClock.adjust("2600 millis")
        expect(yield* Deferred.isDone(interrupted)).toBe(false)
        yield* TestClock.adjust("100 millis")
        expect(yield* Deferred.await(interrupted)).toBeLessThan(3000)
        expect(yield* Effect.flip(Fiber.join(fiber))).toMatchObject({ _tag: "LeaseLost", on: "printer" })
        replica.reconnect()
      })))

  it.effect("asks again if the lock was granted so long ago that others may hold it by now", () =>
    run([LockServer], (replica) =>
      Effect.gen(function* () {
        let begun = 0
        const use = Effect.sync(() => begun++)
        yield* LockServer.withLock("printer")(use)
        replica.disconnect()
        const fiber = yield* Effect.forkChild(LockServer.withLock("printer", { timeToLive: "3 seconds" })(use), {
          startImmediately: true,
        })
        yield* TestClock.adjust("2800 millis")
        expect(begun).toBe(1)
        replica.reconnect()
        yield* Fiber.join(fiber)
        expect(begun).toBe(2)
        expect(yield* holder).toEqual({ holder: null, waiting: 0 })
      })))

  it.effect("joins the line again if it lost touch for longer than its lease while waiting", () =>
    run([LockServer], (replica) =>
      Effect.gen(function* () {
        const first = yield* Effect.forkChild(
          LockServer.withLock("printer", { timeToLive: "1 minute" })(Effect.sleep("20 seconds")),
          { startImmediately: true },
        )
        yield* settle
        const waits = LockServer.withLock("printer", { timeToLive: "3 seconds" })(() => Effect.succeed("printed"))
        const second = yield* Effect.forkChild(waits, { startImmediately: true })
        yield* settle
        expect(yield* holder).toMatchObject({ waiting: 1 })
        replica.disconnect()
        yield* TestClock.adjust("5 seconds")
        replica.reconnect()
        yield* settle
        yield* TestClock.adjust("20 seconds")
        yield* Fiber.join(first)
        expect(yield* Fiber.join(second)).toBe("printed")
      })))

  it.effect("interrupts the effect if the server says that the claim has ended", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        const locks = yield* LockServer.client
        const fiber = yield* Effect.forkChild(
          LockServer.withLock("printer", { timeToLive: "3 seconds" })(Effect.never),
          {
            startImmediately: true,
          },
        )
        yield* settle
        const { holder: found } = yield* holder
        yield* locks.Release({ name: "printer", claim: found?.claim ?? "" })
        yield* TestClock.adjust("1 second")
        expect(yield* Effect.flip(Fiber.join(fiber))).toMatchObject({ _tag: "LeaseLost" })
      })))

  it.effect("fails with LockBusy and leaves the line when its time is up, or at once if it may not wait", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        yield* LockServer.lock("printer")
        const tried = LockServer.withLock("printer", { wait: 0 })(Effect.void)
        expect(yield* Effect.flip(tried)).toMatchObject({ _tag: "LockBusy", lock: "printer" })
        const waited = LockServer.withLock("printer", { wait: "5 seconds" })(Effect.void)
        const fiber = yield* Effect.forkChild(waited, { startImmediately: true })
        yield* TestClock.adjust("4999 millis")
        expect(yield* holder).toMatchObject({ waiting: 1 })
        yield* TestClock.adjust("1 milli")
        expect(yield* Effect.flip(Fiber.join(fiber))).toMatchObject({ _tag: "LockBusy" })
        expect(yield* holder).toMatchObject({ waiting: 0 })
      }).pipe(Effect.scoped)))

  it.effect("fails as soon as it is certain that there is no claim, and then has nothing to release", () =>
    simulate(run([LockServer], (replica) =>
      Effect.gen(function* () {
        replica.disconnect()
        const tried = Effect.flip(LockServer.withLock("printer")(Effect.void))
        const [took, error] = yield* Effect.timed(tried)
        expect(error).toMatchObject({ _tag: "Unavailable" })
        expect(Duration.toSeconds(took)).toBe(3)
        replica.reconnect()
      }), { timeout: "3 seconds" })))

  it.effect("asks again if the answer to its claim is lost", () =>
    simulate(run([LockServer], (replica) =>
      Effect.gen(function* () {
        yield* LockServer.withLock("printer")(Effect.void)
        replica.disconnect()
        const fiber = yield* Effect.forkChild(LockServer.withLock("printer")(Effect.succeed("printed")))
        yield* Effect.sleep("4 seconds")
        replica.reconnect()
        expect(yield* Fiber.join(fiber)).toBe("printed")
        expect(yield* holder).toEqual({ holder: null, waiting: 0 })
      }), { timeout: "3 seconds" })))

  it.effect("releases a claim that may exist if no answer ever comes", () =>
    simulate(run([LockServer], (replica) =>
      Effect.gen(function* () {
        yield* LockServer.withLock("printer")(Effect.void)
        replica.disconnect()
        const tried = Effect.flip(LockServer.withLock("printer")(Effect.void))
        const fiber = yield* Effect.forkChild(tried)
        yield* Effect.sleep("10 seconds")
        replica.reconnect()
        expect(yield* Fiber.join(fiber)).toMatchObject({ _tag: "OutcomeUnknown" })
        expect(yield* holder).toEqual({ holder: null, waiting: 0 })
      }), { timeout: "3 seconds" })))

  it.effect("leaves the line when it is interrupted", () =>
    run([LockServer], () =>
      Effect.gen(function* () {
        yield* LockServer.lock("printer")
        const fiber = yield* Effect.forkChild(LockServer.withLock("printer")(Effect.void), { startImmediately: true })
        yield* settle
        expect(yield* holder).toMatchObject({ waiting: 1 })
        yield* Fiber.interrupt(fiber)
        expect(yield* holder).toMatchObject({ waiting: 0 })
      }).pipe(Effect.scoped)))
})
