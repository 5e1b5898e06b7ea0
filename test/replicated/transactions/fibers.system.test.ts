/** Calls that other fibers make for a transaction. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber, Logger, Request, RequestResolver, Scheduler } from "effect"
import { runsBatch } from "../../../src/internal/private/effect.ts"
import { type ReplicatedClient, Transaction } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { early } from "../../guest/earlyResolver.ts"
import { Bank } from "./services.ts"

interface Stage {
  readonly bank: Effect.Success<typeof Bank.client>
  readonly pay: (name: string) => Effect.Effect<unknown, unknown>
  readonly paid: Effect.Effect<ReadonlyArray<string>, unknown>
  readonly logged: ReadonlyArray<string>
}

const test = (
  name: string,
  body: (stage: Stage) => Generator<Effect.Effect<unknown, unknown, ReplicatedClient>, void, never>,
) =>
  it.effect(name, () =>
    Effect.flatMap(Bank.client, (bank) => {
      const logged: Array<string> = []
      const stage = {
        bank,
        logged,
        pay: (name: string) => bank.Add({ name, amount: 1 }),
        paid: bank.Above({ amount: 0 }),
      }
      return Effect.provide(
        Effect.gen(() => body(stage)),
        Logger.layer([Logger.make(({ message }) => logged.push(String(message)))]),
      )
    }).pipe(Effect.provide(TestCluster.layer({ services: [Bank] }))))

const defectOf = (exit: Exit.Exit<unknown, unknown>) => Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "none"

describe("a fork that nobody joins", () => {
  test("rolls its transaction back if it makes a call", function* ({ paid, pay }) {
    for (const late of [pay("bob"), Effect.delay(pay("bob"), "500 millis")]) {
      for (const fork of [Effect.forkChild(late), Effect.forkDetach(late)]) {
        const error = yield* Effect.flip(Transaction.run(Effect.andThen(pay("ada"), fork)))
        expect(error).toMatchObject({ reason: "Incomplete", problem: expect.stringContaining("join the fiber") })
      }
    }
    expect(yield* paid).toEqual([])
  })

  test("is logged if it outlasts the commit, and so is its call", function* ({ logged, paid, pay }) {
    const late = yield* Transaction.run(
      Effect.andThen(pay("ada"), Effect.forkDetach(Effect.delay(pay("bob"), "2 seconds"))),
    )
    expect(defectOf(yield* Fiber.await(late))).toContain("after its transaction had ended")
    expect(logged).toEqual([expect.stringContaining("a fork that did not end"), expect.stringContaining("Bank.Add")])
    expect(yield* paid).toEqual(["ada"])
  })

  test("does no harm if it ends, or runs outside", function* ({ logged, paid, pay }) {
    const outside = Transaction.outside(Effect.never)
    const preempted = Effect.andThen(Effect.replicateEffect(Effect.yieldNow, 20), outside)
    const forks = Effect.forEach([Effect.sleep(10), outside, preempted], (one) => Effect.forkChild(one))
    yield* Effect.timeout(Transaction.run(Effect.andThen(pay("ada"), forks)), "100 millis")
    expect([yield* paid, logged]).toEqual([["ada"], []])
  })
})

test("races and promises with the transaction's context take part", function* ({ logged, paid, pay }) {
  const promised = Effect.flatMap(
    Effect.context<never>(),
    (context) => Effect.promise(() => Effect.runPromiseWith(context)(pay("bob"))),
  )
  yield* Transaction.run(Effect.andThen(Effect.timeout(pay("ada"), "1 second"), promised))
  expect([yield* paid, logged]).toEqual([["ada", "bob"], []])
})

describe("a resolver", () => {
  interface Named extends Request.Request<unknown, unknown> {
    readonly name: string
  }
  type Resolver = RequestResolver.RequestResolver<Named>
  const ask = (resolver: Resolver, name: string) => Effect.request(Request.of<Named>()({ name }), resolver)
  const serving = (call: Stage["pay"]): Resolver["runAll"] => (entries) =>
    Effect.forEach(entries, (entry) => Request.completeEffect(entry, call(entry.request.name)), { discard: true })
  const unhurried = RequestResolver.setDelay("10 millis")
  const usual = (runAll: Resolver["runAll"]): Resolver => unhurried(RequestResolver.make(runAll))

  // The resolvers from here on are like those that were created before Synod was imported.
  const batching = (call: Stage["pay"]): Resolver => early(usual(serving(call)), serving(call))
  const ofTwo = (resolver: Resolver) => early(RequestResolver.batchN(resolver, 2), resolver.runAll)
  const split = Transaction.resolver

  /** Makes the calls in forks, and answers only when all have ended. */
  const inForks = (call: Stage["pay"]): Resolver["runAll"] => (entries) =>
    Effect.forEach(entries, ({ request }) => call(request.name), { concurrency: "unbounded" }).pipe(
      Effect.map((answers) => entries.forEach((entry, at) => entry.completeUnsafe(Exit.succeed(answers[at])))),
    )
  const forking = (call: Stage["pay"]): Resolver => early(usual(inForks(call)), inForks(call))

  /** One batch with the requests of these callers, in this order. */
  const share = (resolver: Resolver, ...callers: ReadonlyArray<"plain" | "commits" | "fails">) => {
    const all = {
      plain: ask(resolver, "plain"),
      commits: Transaction.run(ask(resolver, "commits")),
      fails: Transaction.run(Effect.andThen(ask(resolver, "fails"), Effect.delay(Effect.fail("no"), 50))),
    }
    return Effect.forEach(callers, (caller, at) => Effect.exit(Effect.delay(all[caller], at)), { concurrency: 3 })
  }

  test(
    "keeps the callers of a batch apart",
    function* ({ bank, logged, paid, pay }) {
      const each = RequestResolver.fromEffect<Named>(({ request }) => pay(request.name))
      for (
        const resolver of [
          usual(serving(pay)),
          usual(inForks(pay)),
          RequestResolver.batchN(usual(inForks(pay)), 2),
          split(batching(pay)),
          RequestResolver.batchN(split(batching(pay)), 2),
          split(forking(pay)),
          split(unhurried(each)),
          // It runs each request in the context of its caller.
          unhurried(each),
        ]
      ) {
        for (const callers of [["fails", "plain", "commits"], ["plain", "commits", "fails"]] as const) {
          yield* Effect.andThen(bank.Clear(), share(resolver, ...callers))
          expect([yield* paid, logged]).toEqual([["commits", "plain"], []])
        }
      }
    },
  )

  test("still batches the requests of one transaction, and those of plain callers", function* ({ paid, pay }) {
    const sizes: Array<number> = []
    const resolver = split(RequestResolver.around(
      batching(pay),
      ({ length }) => Effect.sync(() => sizes.push(length)),
      () => Effect.void,
    ))
    const askAll = (...names: Array<string>) => Effect.forEach(names, (name) => ask(resolver, name), { concurrency: 3 })
    yield* Effect.all([Transaction.run(askAll("a", "b")), askAll("c", "d", "e")], { concurrency: 2 })
    expect([sizes.toSorted(), yield* paid]).toEqual([[2, 3], ["a", "b", "c", "d", "e"]])
  })

  test("may run another one in a transaction of its own", function* ({ paid, pay }) {
    const regretting = RequestResolver.make<Named>((entries, key) =>
      Transaction.run(Effect.andThen(split(batching(pay)).runAll(entries, key), Effect.fail("no")))
    )
    yield* share(split(regretting), "plain")
    expect(yield* paid).toEqual([])
  })

  test(
    "runs a plain batch in that batch's own fiber, while a transaction waits for another",
    function* ({ paid, pay }) {
      const isOwn: Array<boolean> = []
      const noting = (name: string) => Effect.withFiber((fiber) => (isOwn.push(runsBatch(fiber)), pay(name)))
      const slow = usual(serving((name) => Effect.delay(pay(name), 100)))
      yield* Effect.all([Transaction.run(ask(slow, "ada")), ask(usual(serving(noting)), "bob")], { concurrency: 2 })
      expect([yield* paid, isOwn]).toEqual([["ada", "bob"], [true]])
    },
  )

  describe("that is older than the import of Synod, and not wrapped", () => {
    test("cannot write in a batch that a transaction has begun, or has joined", function* ({ paid, pay }) {
      for (const resolver of [batching(pay), ofTwo(batching(pay))]) {
        const exits = [...yield* share(resolver, "fails", "plain"), ...yield* share(resolver, "plain", "fails")]
        for (const exit of exits) expect(defectOf(exit)).toContain("Transaction.resolver")
      }
      for (const exit of yield* share(forking(pay), "fails", "plain")) {
        expect(defectOf(exit)).toContain("Transaction.resolver")
      }
      expect(yield* paid).toEqual([])
    })

    test("is logged if it reads in a transaction's own batch", function* ({ bank, logged }) {
      expect(yield* share(batching((name) => bank.Balance({ name })), "commits")).toEqual([Exit.succeed(0)])
      expect(logged).toEqual([expect.stringMatching(/Bank.Balance .*Transaction.resolver/)])
    })

    test("keeps a transaction from committing on what it has read in another's batch", function* ({ bank }) {
      for (const resolver of [batching, forking].map((make) => make((name) => bank.Balance({ name })))) {
        for (const first of ["plain", "fails"] as const) {
          const [, second] = yield* share(resolver, first, "commits")
          expect(defectOf(second!)).toMatch(/TransactionAborted.*Bank.Balance outside it.*Transaction.resolver/)
        }
      }
    })

    test(
      "cannot write from its forks in a plain caller's batch that a transaction has joined",
      function* ({ paid, pay }) {
        const spanned = forking((name) => Effect.withSpan(pay(name), "in a context of its own"))
        for (const resolver of [forking(pay), ofTwo(forking(pay)), spanned]) {
          for (const exit of yield* share(resolver, "plain", "fails")) {
            expect(defectOf(exit)).toContain(
              "Transaction.resolver",
            )
          }
        }
        expect(yield* paid).toEqual([])
      },
    )

    test(
      "cannot write from forks that start while a transaction's request fills their batch",
      function* ({ paid, pay }) {
        const atOnce = Effect.provideService(
          share(ofTwo(forking(pay)), "plain", "fails"),
          Scheduler.PreventSchedulerYield,
          true,
        )
        for (const exit of yield* atOnce) expect(defectOf(exit)).toContain("Transaction.resolver")
        expect(yield* paid).toEqual([])
      },
    )

    test("cannot write from its forks for a transaction that is interrupted meanwhile", function* ({ paid, pay }) {
      const resolver = forking(pay)
      const impatient = Effect.delay(Effect.timeout(Transaction.run(ask(resolver, "impatient")), 100), 1)
      yield* Effect.all([Effect.exit(ask(resolver, "plain")), Effect.exit(impatient)], { concurrency: 2 })
      expect(yield* paid).toEqual([])
    })

    test(
      "only delays other writes if it calls no service, and not at all once it is wrapped",
      function* ({ paid, pay }) {
        const slow = (ms: number) => batching((name) => Effect.delay(Effect.succeed(name), ms))
        for (const [name, resolver] of [["ada", slow(200)], ["bob", split(slow(3000))]] as const) {
          const write = Effect.provideService(
            Effect.delay(pay(name), 50),
            Scheduler.Scheduler,
            yield* Scheduler.Scheduler,
          )
          yield* Effect.all([Transaction.run(ask(resolver, "unrelated")), write], { concurrency: 2 })
        }
        expect(yield* paid).toEqual(["ada", "bob"])
      },
    )

    test("serves plain callers while a transaction waits for something else", function* ({ logged, paid, pay }) {
      const slow = Transaction.run(Effect.delay(pay("ada"), 100))
      yield* Effect.all([slow, share(batching(pay), "plain")], { concurrency: 2 })
      expect([yield* paid, logged]).toEqual([["ada", "plain"], []])
    })

    test("may write outside all transactions if it says so", function* ({ paid, pay }) {
      yield* share(batching((name) => Transaction.outside(pay(name))), "plain", "fails")
      expect(yield* paid).toEqual(["fails", "plain"])
    })

    test("is left alone if it calls no service", function* ({ logged }) {
      const exits = yield* share(batching(Effect.succeed), "plain", "commits")
      expect([exits, logged]).toEqual([[Exit.succeed("plain"), Exit.succeed("commits")], []])
    })
  })
})
