import { describe, expect, it } from "@effect/vitest"
import { Cause, Deferred, type Duration, Effect, Exit, Fiber, Random } from "effect"
import { KeyValue, LockServer, Rejected, ReplicatedClient, Transaction } from "../../../src/mod.ts"
import type { Procedure } from "../../../src/replicated/client/calls.ts"
import { clientClosed } from "../../../src/replicated/client/errors.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import { Queues } from "../../../src/services/stores/queue/service.ts"
import { RateLimits } from "../../../src/services/stores/rateLimiter.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { Bank, Overdrawn, Till } from "./services.ts"

const cluster = TestCluster.layer({ services: [Bank, Till] })

const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, unknown>, void, never>) =>
  it.effect(name, () => Effect.provide(Effect.gen(body) as Effect.Effect<void>, cluster))

/** A bank whose calls take this long. */
const bankAt = (delay: Duration.Input) =>
  Effect.updateService(Bank.client, ReplicatedClient, (near) => ({
    ...near,
    call: (call) => Effect.delay(near.call(call), delay),
  }))

describe("Transaction.run", () => {
  test("commits calls of several services together, and leaves no record", function* () {
    const [bank, store] = [yield* Bank.client, yield* KeyValue.client]
    const seen = yield* Transaction.run(Effect.gen(function* () {
      yield* bank.Add({ name: "ada", amount: 10 })
      yield* store.Put({ key: "paid", value: "ada" })
      return [yield* bank.Balance({ name: "ada" }), yield* Transaction.outside(store.Get({ key: "paid" }))]
    }))
    expect(seen).toEqual([10, null])
    expect([(yield* store.Get({ key: "paid" }))?.modRevision, yield* Transaction.list]).toEqual([1, []])
  })

  test("rolls back after a failure, a defect and an interruption", function* () {
    const bank = yield* Bank.client
    const after = <E>(end: Effect.Effect<unknown, E>) =>
      Transaction.run(Effect.andThen(bank.Add({ name: "ada", amount: 10 }), end))
    expect(yield* Effect.flip(after(bank.Add({ name: "bob", amount: -1 })))).toEqual(new Overdrawn())
    expect(yield* Effect.exit(after(Effect.die("bug")))).toEqual(Exit.die("bug"))
    expect((yield* Effect.flip(Effect.timeout(after(Effect.never), "1 second")))._tag).toBe("TimeoutError")
    expect([yield* bank.Size(), yield* Transaction.list]).toEqual([0, []])
  })

  test("lets a swap see which of the transaction's own writes was the last", function* () {
    const store = yield* KeyValue.client
    const swap = (modRevision: number) => store.CompareAndSwap({ key: "k", value: "new", expected: { modRevision } })
    yield* Transaction.run(Effect.gen(function* () {
      const first = yield* store.Put({ key: "k", value: "1" })
      yield* store.Delete({ key: "k" })
      const second = yield* store.Put({ key: "k", value: "2" })
      expect(yield* Effect.flip(swap(first.revision))).toMatchObject({ _tag: "CompareFailed" })
      yield* swap(second.revision)
    }))
    expect(yield* store.Get({ key: "k" })).toMatchObject({ value: "new", createRevision: 1, modRevision: 1 })
  })

  test("returns revisions that no plain call can compare with", function* () {
    const [store, key] = [yield* KeyValue.client, "k"]
    const { revision: modRevision } = yield* Transaction.run(store.Put({ key, value: "1" }))
    const refusal = { _tag: "Rejected", problem: expect.stringContaining("provisional") }
    expect(yield* Effect.flip(store.CompareAndSwap({ key, value: "2", expected: { modRevision } }))).toMatchObject(
      refusal,
    )
    expect(yield* Effect.flip(store.Transact({ conditions: [{ key, modRevision }], then: [] }))).toMatchObject(refusal)
  })

  test("says so if it gets a generator in place of an effect", function* () {
    expect(() => Transaction.run(function* () {} as never)).toThrow("wrap a generator in Effect.gen")
  })

  test("keeps two transactions apart whose callers draw the same random numbers", function* () {
    const bank = yield* Bank.client
    const seeded = <E>(name: string, end: Effect.Effect<unknown, E>) =>
      Effect.exit(Random.withSeed(Transaction.run(Effect.andThen(bank.Add({ name, amount: 1 }), end)), 1))
    const both = [seeded("commits", Effect.sleep(50)), seeded("fails", Effect.delay(Effect.fail("no"), 200))]
    expect(yield* Effect.all(both, { concurrency: 2 })).toEqual([Exit.void, Exit.fail("no")])
    expect(yield* bank.Above({ amount: 0 })).toEqual(["commits"])
  })

  test("gets every one of many transactions through that lock two rows in opposite orders", function* () {
    const bank = yield* Bank.client
    const both = (names: ReadonlyArray<string>) =>
      Transaction.run(
        Effect.forEach(names, (name) =>
          Effect.flatMap(bank.Balance({ name }), (amount) => bank.Set({ name, amount: amount + 1 }))),
      )
    const orders = Array.from({ length: 12 }, (_, at) => at % 2 === 0 ? ["ada", "bob"] : ["bob", "ada"])
    yield* Effect.forEach(orders, both, { concurrency: "unbounded" })
    expect([yield* bank.Balance({ name: "ada" }), yield* bank.Balance({ name: "bob" })]).toEqual([12, 12])
  })

  test("makes one request per call, and one more for the commit", function* () {
    const client = yield* ReplicatedClient
    const sent: Array<string> = []
    const counted = { ...client, call: (call: Procedure) => (sent.push(call.procedure), client.call(call)) }
    const bank = yield* Effect.provideService(Bank.client, ReplicatedClient, counted)
    yield* Transaction.run(Effect.andThen(bank.Balance({ name: "ada" }), bank.Add({ name: "ada", amount: 1 })))
    expect(sent).toEqual(["Call", "Call", "Order"])
  })

  test("keeps its age in a retry, so it takes a lock from one that began between its attempts", function* () {
    const bank = yield* Bank.client
    const add = (name: string) => bank.Add({ name, amount: 1 })
    const hold = (name: string) =>
      Effect.tap(
        Effect.forkChild(Transaction.run(Effect.andThen(add(name), Effect.never), { timeout: "1 minute" })),
        Effect.sleep("100 millis"),
      )
    let attempts = 0
    yield* hold("ada")
    const body = Effect.suspend(() => add(++attempts === 1 ? "ada" : "bob"))
    const retried = yield* Effect.forkChild(Transaction.run(body, { timeout: "1 second" }))
    yield* Effect.andThen(Effect.sleep("100 millis"), hold("bob"))
    expect([yield* Fiber.join(retried), attempts]).toEqual([1, 2])
  })

  test("does not report a failure that comes from what it read after it was wounded", function* () {
    const bank = yield* Bank.client
    yield* bank.Set({ name: "ada", amount: 1 })
    const [hasRead, hasMoved] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
    const move = Transaction.run(Effect.gen(function* () {
      yield* Deferred.await(hasRead)
      yield* bank.Set({ name: "ada", amount: 2 })
    }))
    yield* Effect.forkChild(Effect.andThen(move, Deferred.succeed(hasMoved, undefined)))
    yield* Effect.sleep("10 millis")
    const read = yield* Transaction.run(Effect.gen(function* () {
      const amount = yield* bank.Balance({ name: "ada" })
      yield* Deferred.succeed(hasRead, undefined)
      yield* Deferred.await(hasMoved)
      return amount === 1 ? yield* Effect.fail("outdated") : amount
    }))
    expect(read).toBe(2)
  })

  test("goes on after a change of leader, while a plain call waits for its lock", function* () {
    const [bank, nodes] = [yield* Bank.client, yield* TestCluster]
    const plain = yield* Transaction.run(Effect.gen(function* () {
      yield* bank.Add({ name: "ada", amount: 1 })
      const plain = yield* Effect.forkDetach(Transaction.outside(bank.Add({ name: "ada", amount: 10 })))
      yield* Effect.sleep("100 millis")
      yield* nodes.crash(yield* nodes.leader)
      yield* bank.Add({ name: "ada", amount: 1 })
      return plain
    }))
    expect(yield* Fiber.join(plain)).toBe(12)
  })

  test("fails without a retry if its own code is too slow", function* () {
    const bank = yield* Bank.client
    const slow = Effect.andThen(bank.Add({ name: "ada", amount: 1 }), Effect.sleep("2 seconds"))
    expect(yield* Effect.flip(Transaction.run(slow, { timeout: "1 second" }))).toMatchObject({ reason: "TooLong" })
    expect(yield* bank.Size()).toBe(0)
  })

  test("gives up on a lock that it does not get, and lists who waits for whom meanwhile", function* () {
    const bank = yield* Bank.client
    const add = bank.Add({ name: "ada", amount: 1 })
    yield* Effect.forkChild(Transaction.run(Effect.andThen(add, Effect.never), { timeout: "1 minute" }))
    yield* Effect.sleep("100 millis")
    const waiting = yield* Effect.forkChild(Transaction.run(add, { timeout: "1 second", retryFor: "2 seconds" }))
    yield* Effect.sleep("500 millis")
    const [holder, waiter] = yield* Transaction.list
    expect([holder?.services, waiter?.waitsFor]).toEqual([["Bank"], [holder?.name]])
    expect((yield* Effect.flip(Fiber.join(waiting))).message).toMatch(
      /none of its 2 attempts .* waited .*for a lock/,
    )
  })

  test("does not commit after an interrupted call, or a nested transaction that failed", function* () {
    const bank = yield* Bank.client
    const add = bank.Add({ name: "ada", amount: 1 })
    const locked = bank.Add({ name: "bob", amount: 1 })
    yield* Effect.forkChild(Transaction.run(Effect.andThen(locked, Effect.never)))
    yield* Effect.sleep("100 millis")
    const raced = Effect.timeoutOption(locked, "100 millis")
    const nested = Effect.ignore(Transaction.run(Effect.andThen(add, Effect.fail("no"))))
    for (const body of [raced, nested]) {
      expect(yield* Effect.flip(Transaction.run(body))).toMatchObject({ reason: "Incomplete" })
    }
    expect(yield* bank.Size()).toBe(0)
  })

  test("blames its timeout, and no lock, if its calls are slow only in sum", function* () {
    const bank = yield* bankAt("100 millis")
    const calls = Effect.replicateEffect(bank.Add({ name: "ada", amount: 1 }), 12)
    const { message } = yield* Effect.flip(Transaction.run(calls, { timeout: 950, retryFor: 0 }))
    expect(message).toMatch(/950 ms were over after 9 calls of up to 100 ms; .* "timeout"/)
  })

  test("blames its timeout if its commit arrives too late", function* () {
    const add = (yield* bankAt("600 millis")).Add({ name: "ada", amount: 1 })
    const { message } = yield* Effect.flip(Transaction.run(add, { timeout: 1000, retryFor: 0 }))
    expect(message).toMatch(/its time was over; .* "timeout"/)
  })

  test("returns its own error over a slow link", function* () {
    const overdraw = (yield* bankAt("1500 millis")).Add({ name: "ada", amount: -1 })
    expect(yield* Effect.flip(Transaction.run(overdraw))).toEqual(new Overdrawn())
  })

  it.effect.each(
    [
      [{ timeout: "2 minutes" }, `"timeout" of a transaction is "2 minutes"`],
      [{ retryFor: "soon" }, `"retryFor" must be a duration, such as "10 seconds" or "500 millis", but got "soon"`],
      [10_000, "the options must be an object such as { timeout, retryFor }, but got a number"],
      [{ retries: 3 }, "retries"],
    ] as const,
  )("refuses the options %j", ([options, problem]) =>
    Effect.gen(function* () {
      const run = Transaction.run(Effect.void, options as Transaction.Options)
      expect(Cause.pretty(yield* Effect.flip(Effect.sandbox(run)))).toContain(problem)
    }))
})

describe("within a transaction", () => {
  test("locks are taken at once: no token is given twice, and a holder keeps its lease", function* () {
    const tokens: Array<number> = []
    const hold = <E>(body: Effect.Effect<unknown, E>) =>
      LockServer.withLock("q", { timeToLive: "1 second" })(({ token }) => (tokens.push(token), body))
    const holder = yield* Effect.forkChild(hold(Effect.sleep("2 seconds")))
    yield* Effect.sleep("100 millis")
    expect(yield* Effect.flip(Transaction.run(hold(Effect.fail("no"))))).toBe("no")
    yield* Fiber.join(holder)
    yield* hold(Effect.void)
    expect(new Set(tokens).size).toBe(3)
  })

  test("a job is offered only at the commit, but a rate limit counts at once", function* () {
    const [queues, limits] = [yield* Queues.client, yield* RateLimits.client]
    const job = { queue: "q", id: "1", isNamed: true, json: "1", delayMs: 0, replacesEnded: false }
    const use = limits.FixedWindow({ key: "k", tokens: 1, refillMs: 60_000, limit: null })
    yield* Effect.flip(Transaction.run(Effect.all([queues.Add(job), use, Effect.fail("no")])))
    expect([yield* queues.Claim({ queue: "q", maxAttempts: 1, leaseMs: 1000 }), (yield* use)[0]]).toEqual([null, 2])
  })
})

describe("a transaction with a mistake in its client", () => {
  const lost: Transport = { address: "ws://far", connect: ({ lost }) => (lost("it is down"), () => {}) }
  const put = Effect.flatMap(KeyValue.client, (store) => store.Put({ key: "k", value: "v" }))

  test("names the address that does not answer", function* () {
    const run = put.pipe(Transaction.run({ retryFor: 0 }), Effect.provide(ReplicatedClient.layer([lost])))
    expect((yield* Effect.flip(run)).message).toMatch(/its only attempt .*ws:\/\/far: it is down/)
  })

  test("names the cure if a node of a release takes its request for one of an unknown service", function* () {
    const client = yield* ReplicatedClient
    const query = ({ procedure, service }: Procedure) =>
      Effect.fail(new Rejected({ service, procedure, code: "NoService", problem: `there is no service "${service}"` }))
    const run = Transaction.run(Effect.provideService(put, ReplicatedClient, { ...client, query }))
    expect((yield* Effect.flip(run)).message).toContain("a version without transactions: upgrade all nodes")
  })

  test("fails at once if the client closes before the commit", function* () {
    const client = yield* ReplicatedClient
    let attempts = 0
    const closing = {
      ...client,
      call: (call: Procedure) =>
        call.procedure === "Call" ? (attempts++, client.call(call)) : Effect.fail(clientClosed),
    }
    const error = yield* Effect.flip(Transaction.run(Effect.provideService(put, ReplicatedClient, closing)))
    expect([attempts, error.message]).toEqual([1, expect.stringContaining("provide the client around Transaction.run")])
  })
})
