import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { LockServer } from "../../../src/services/lock/mod.ts"
import { run } from "../LocalReplica.ts"

type Client = Effect.Success<typeof LockServer.client>

const withLocks = <A, E>(program: (locks: Client) => Effect.Effect<A, E>) =>
  run([LockServer], () => Effect.flatMap(LockServer.client, program))

const acquire = (locks: Client, claim: string, options?: { readonly wait?: boolean; readonly timeToLiveMs?: number }) =>
  locks.Acquire({ name: "printer", timeToLiveMs: 1000, claim, owner: claim, ...options })

describe("LockServer: a client that asks for a lock", () => {
  it.effect("gets a free lock; otherwise it waits in order of arrival, or fails if it does not want to wait", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        expect(yield* acquire(locks, "a")).toMatchObject({ claim: "a", token: 1, ahead: 0 })
        expect(yield* acquire(locks, "b")).toMatchObject({ claim: "b", token: null, ahead: 1 })
        expect(yield* acquire(locks, "c")).toMatchObject({ token: null, ahead: 2 })
        expect(yield* Effect.flip(acquire(locks, "d", { wait: false }))).toMatchObject({ _tag: "LockBusy" })
        expect(yield* locks.Inspect({ name: "printer" })).toEqual({
          holder: { claim: "a", owner: "a", token: 1 },
          waiting: 2,
        })
        expect(yield* locks.Inspect({ name: "other" })).toEqual({ holder: null, waiting: 0 })
      })
    ))

  it.effect("gets it in turn, with a higher token each time", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        const tokens: Array<number | null> = []
        for (const claim of ["a", "b", "c"]) yield* acquire(locks, claim)
        for (const claim of ["a", "b", "c"]) {
          tokens.push((yield* locks.KeepAlive({ name: "printer", claim })).token)
          yield* locks.Release({ name: "printer", claim })
        }
        tokens.push((yield* acquire(locks, "a")).token)
        expect(tokens.every((token, at) => token !== null && token > (tokens[at - 1] ?? 0))).toBe(true)
      })
    ))

  it.effect("keeps a single claim if it repeats the request, and its lease restarts", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        yield* acquire(locks, "a")
        yield* TestClock.adjust(900)
        expect(yield* acquire(locks, "a")).toMatchObject({ token: 1, ahead: 0 })
        expect(yield* acquire(locks, "a", { wait: false })).toMatchObject({ token: 1 })
        yield* TestClock.adjust(900)
        expect(yield* locks.Inspect({ name: "printer" })).toMatchObject({ holder: { claim: "a" }, waiting: 0 })
      })
    ))

  it.effect("may let the server draw the claim's id", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        const [a, b] = [
          yield* locks.Acquire({ name: "a", timeToLiveMs: 1000 }),
          yield* locks.Acquire({
            name: "b",
            timeToLiveMs: 1000,
          }),
        ]
        expect(a.claim).not.toBe(b.claim)
        yield* locks.Release({ name: "a", claim: a.claim })
      })
    ))
})

describe("LockServer: a lease", () => {
  it.effect("that expires passes the lock to the next live client, past dead ones", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        yield* acquire(locks, "a")
        yield* acquire(locks, "dead", { timeToLiveMs: 1000 })
        yield* acquire(locks, "b", { timeToLiveMs: 5000 })
        yield* TestClock.adjust(999)
        expect(yield* locks.KeepAlive({ name: "printer", claim: "b" })).toMatchObject({ token: null, ahead: 2 })
        yield* TestClock.adjust(1)
        const standing = yield* locks.KeepAlive({ name: "printer", claim: "b" })
        expect(standing).toMatchObject({ ahead: 0 })
        // The dead client never held the lock, so it used up no token.
        expect([standing.token, standing.next]).toEqual([2, 3])
        for (const claim of ["a", "dead"]) {
          expect(yield* Effect.flip(locks.KeepAlive({ name: "printer", claim }))).toMatchObject({ _tag: "LeaseLost" })
          expect(yield* Effect.flip(locks.Release({ name: "printer", claim }))).toMatchObject({ _tag: "LeaseLost" })
        }
      })
    ))

  it.effect("of a client that stops waiting changes nothing for the others", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        for (const claim of ["a", "b", "c"]) yield* acquire(locks, claim)
        yield* locks.Release({ name: "printer", claim: "b" })
        expect(yield* locks.KeepAlive({ name: "printer", claim: "a" })).toMatchObject({ token: 1, next: 2 })
        expect(yield* locks.KeepAlive({ name: "printer", claim: "c" })).toMatchObject({ ahead: 1 })
      })
    ))

  it.effect("lasts while it is kept alive", () =>
    withLocks((locks) =>
      Effect.gen(function* () {
        yield* acquire(locks, "a")
        for (let time = 0; time < 5; time++) {
          yield* TestClock.adjust(900)
          yield* locks.KeepAlive({ name: "printer", claim: "a" })
        }
        expect(yield* locks.Inspect({ name: "printer" })).toMatchObject({ holder: { token: 1 } })
      })
    ))
})

it.effect("LockServer: refuses names, owners, leases and lines that are too long", () =>
  withLocks((locks) =>
    Effect.gen(function* () {
      const lease = { name: "a", timeToLiveMs: 1000 }
      for (
        const bad of [{ name: "" }, { name: "a".repeat(1025) }, { timeToLiveMs: 99 }, { owner: "a".repeat(1025) }, {
          claim: "",
        }]
      ) {
        expect(yield* Effect.flip(locks.Acquire({ ...lease, ...bad }))).toMatchObject({ _tag: "LimitExceeded" })
      }
      for (let waiter = 0; waiter < 1024; waiter++) yield* locks.Acquire({ ...lease, claim: `${waiter}` })
      expect(yield* Effect.flip(locks.Acquire(lease))).toMatchObject({ _tag: "LimitExceeded", most: 1024 })
    })
  ))

it.effect("LockServer: refuses further claims while all together have reached their limit", () =>
  run([LockServer], (replica) =>
    Effect.gen(function* () {
      const locks = yield* LockServer.client
      const name = "n".repeat(1000)
      // Each claim counts three times the names of lock and claim, the owner, and 128.
      const each = 3 * (1000 + 1000) + 1000 + 128
      const most = Math.floor(12_582_912 / each)
      const claim = (index: number, timeToLiveMs = 1000) => ({
        name: `${Math.floor(index / 1000)}${name}`.slice(0, 1000),
        claim: `${index}`.padEnd(1000),
        owner: "o".repeat(1000),
        timeToLiveMs,
      })
      const refused = { _tag: "LimitExceeded", most: 12_582_912 }
      for (let index = 0; index < most; index++) yield* locks.Acquire(claim(index, index < 10 ? 1000 : 100_000))
      expect(yield* Effect.flip(locks.Acquire(claim(most)))).toMatchObject(refused)
      // An existing claim stays, and its request may be repeated.
      expect(yield* locks.Acquire(claim(7))).toMatchObject({ ahead: 7 })
      yield* locks.Release(claim(20))
      expect(yield* locks.Acquire(claim(most, 100_000))).toMatchObject({ claim: claim(most).claim })
      expect(yield* Effect.flip(locks.Acquire(claim(most + 1)))).toMatchObject(refused)
      yield* TestClock.adjust(2000)
      for (let index = 0; index < 10; index++) yield* locks.Acquire(claim(most + 1 + index, 100_000))
      expect(yield* Effect.flip(locks.Acquire(claim(most + 11)))).toMatchObject(refused)
      // The length is computed again when an image is restored.
      replica.restore(Image.decode(Image.encode(replica.contents)))
      expect(yield* Effect.flip(locks.Acquire(claim(most + 11)))).toMatchObject(refused)
      yield* locks.Release(claim(30))
      expect(yield* locks.Acquire(claim(most + 11))).toMatchObject({ claim: claim(most + 11).claim })
    })))

it.effect("LockServer: claims and leases survive a restore from an image", () =>
  run([LockServer], (replica) =>
    Effect.gen(function* () {
      const locks = yield* LockServer.client
      for (const claim of ["a", "b"]) yield* acquire(locks, claim)
      const image = replica.contents
      replica.restore(image)
      expect(replica.contents).toEqual(image)
      expect(yield* locks.KeepAlive({ name: "printer", claim: "b" })).toMatchObject({ ahead: 1 })
      yield* TestClock.adjust(1000)
      expect(yield* locks.Inspect({ name: "printer" })).toMatchObject({ holder: null })
    })))
