/** Two-phase commit between two test clusters, and what others see of it. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Stream } from "effect"
import { Live, Transaction } from "../../../../src/mod.ts"
import { identify, send } from "../../../../src/replicated/client/transactions/requests.ts"
import type { ReplicatedClientService } from "../../../../src/replicated/mod.ts"
import { Bank } from "../services.ts"
import { bankOf, clusters, pair, type Side } from "./pair.ts"

type Pair = Effect.Success<typeof pair>

const test = (name: string, body: (pair: Pair) => Generator<Effect.Effect<unknown, unknown>, void, never>) =>
  it.effect(name, () => Effect.provide(Effect.flatMap(pair, Effect.fnUntraced(body)), clusters))

const ada = { name: "ada" }
const pay = ({ bank }: Pick<Side, "bank">) => bank.Add({ ...ada, amount: 1 })
const balances = ({ paris, tokyo }: Pair) => Effect.all([paris.bank.Balance(ada), tokyo.bank.Balance(ada)])
const records = ({ paris, tokyo }: Pair) => Effect.delay(Effect.all([paris.list, tokyo.list]), "2 seconds")

/** Pays in both clusters, and then does something before the commit. */
const payBoth = ({ paris, tokyo }: Pair, then: Effect.Effect<unknown, unknown> = Effect.void) =>
  Transaction.run(Effect.all([pay(paris), pay(tokyo), then]))

/** Commits, but Tokyo does not hear of it. Returns the transaction's name. */
const untold = Effect.fnUntraced(function* (both: Pair) {
  yield* payBoth(both)
  yield* records(both)
  yield* payBoth(both, both.tokyo.nodes.isolate)
  return (yield* Effect.fromNullishOr((yield* both.tokyo.list)[0])).name
})

/** Leaves a transaction open in both clusters, whose client then sends nothing more. Returns its name. */
const abandoned = Effect.fnUntraced(function* ({ paris, tokyo }: Pair, timeout: "2 seconds" | "1 minute") {
  let isDead = false
  const mortal = (client: ReplicatedClientService) =>
    bankOf({ ...client, call: (procedure) => isDead ? Effect.never : client.call(procedure) })
  const [here, there] = [yield* mortal(paris.client), yield* mortal(tokyo.client)]
  const die = Effect.andThen(Effect.sync(() => isDead = true), Effect.never)
  yield* Effect.forkChild(Transaction.run(Effect.all([pay({ bank: here }), pay({ bank: there }), die]), { timeout }))
  yield* Effect.sleep("100 millis")
  return (yield* Effect.fromNullishOr((yield* tokyo.list)[0])).name
})

/** Follows Ada's balance, into the array that it returns. */
const balancesAt = Effect.fnUntraced(function* ({ cluster }: Side) {
  const seen: Array<number> = []
  const balances = Stream.runForEach(Bank.live.Balance(ada), (balance) => Effect.sync(() => seen.push(balance)))
  yield* Effect.forkChild(Effect.provide(balances, cluster))
  return yield* Effect.delay(Effect.succeed(seen), "100 millis")
})

describe("a cluster that has not heard of a commit", () => {
  test(
    "holds back plain reads, shows the old state to live queries and watches, and then catches up",
    function* (both) {
      const { bank, cluster, nodes } = both.tokyo
      const [live, watched]: [Array<number>, Array<string>] = [[], []]
      const streams = Stream.merge(
        Stream.map(Bank.live.Balance(ada), (balance) => live.push(balance)),
        Stream.map(Bank.watch(), ({ changes }) => watched.push(...changes)),
      )
      yield* Effect.forkChild(Effect.provide(Stream.runDrain(streams), cluster))
      yield* Effect.sleep("100 millis")
      yield* untold(both)
      const read = yield* Effect.forkChild(bank.Balance(ada))
      yield* Effect.sleep("7 seconds")
      expect([read.pollUnsafe(), live, watched]).toEqual([undefined, [0, 1], ["ada 1"]])
      expect([yield* both.paris.bank.Balance(ada), yield* bank.Balance({ name: "bob" })]).toEqual([2, 0])
      yield* nodes.heal
      expect(yield* Fiber.join(read)).toBe(2)
      expect([yield* records(both), live, watched]).toEqual([[[], []], [0, 1, 2], ["ada 1", "ada 2"]])
    },
  )

  test("lets a client wait until its live queries show the commit", function* (both) {
    const { cluster, nodes } = both.tokyo
    const [live, caughtUp] = [yield* balancesAt(both.tokyo), Effect.provide(Live.caughtUp, cluster)]
    yield* untold(both)
    const shown = yield* Effect.forkChild(Effect.map(caughtUp, () => live.at(-1)))
    yield* Effect.delay(nodes.heal, "3 seconds")
    expect(yield* Fiber.join(shown)).toBe(2)
  })

  test("commits after all nodes of both clusters have restarted", function* (both) {
    yield* untold(both)
    for (const { nodes } of [both.paris, both.tokyo]) {
      yield* Effect.forEach(nodes.nodes, nodes.crash)
      yield* Effect.forEach(nodes.nodes, nodes.restart)
    }
    yield* both.tokyo.nodes.heal
    expect([yield* balances(both), yield* records(both)]).toEqual([[2, 2], [[], []]])
  })
})

test("steady transactions starve no read, and no read sees a part of one", function* (both) {
  const { paris, tokyo } = both
  yield* payBoth(both)
  const steady = Effect.forever(payBoth(both, Effect.sleep("20 millis")))
  yield* Effect.forEach([1, 2, 3], () => Effect.forkChild(steady))
  for (let round = 0; round < 10; round++) {
    const before = yield* Effect.delay(paris.bank.Balance(ada), "7 millis")
    const there = yield* Effect.timeout(tokyo.bank.Balance(ada), "100 millis")
    expect([before <= there, there <= (yield* paris.bank.Balance(ada))]).toEqual([true, true])
  }
  expect(yield* paris.bank.Balance(ada)).toBeGreaterThan(3)
})

test("once a client has caught up, its live queries in each cluster show its transaction", function* (both) {
  const sides = [both.tokyo, both.paris]
  const seen = yield* Effect.forEach(sides, balancesAt)
  for (const balance of [1, 2, 3]) {
    yield* payBoth(both)
    for (const [at, { cluster }] of sides.entries()) {
      yield* Effect.provide(Live.caughtUp, cluster)
      expect(seen[at]?.at(-1)).toBe(balance)
    }
  }
})

test("the locks of a dead client are free within a second of its timeout, in both clusters", function* (both) {
  const startMs = yield* Clock.currentTimeMillis
  yield* abandoned(both, "2 seconds")
  const freed = (side: Side) => Effect.andThen(pay(side), Clock.currentTimeMillis)
  for (const ms of yield* Effect.forEach([both.paris, both.tokyo], freed, { concurrency: "unbounded" })) {
    expect(ms - startMs).toBeGreaterThanOrEqual(2000)
    expect(ms - startMs).toBeLessThanOrEqual(3000)
  }
  expect([yield* balances(both), yield* records(both)]).toEqual([[1, 1], [[], []]])
})

describe.each(["paris", "tokyo"] as const)("if the leader of %s crashes", (victim) => {
  test("before, during or after any step, a transaction takes effect once in both clusters", function* (both) {
    const { nodes } = both[victim]
    const phases = [0, 1, 2].flatMap((step) => ["before", "during", "after"].map((when) => `${when} ${step}`))
    for (const [count, phase] of phases.entries()) {
      const leader = yield* nodes.leader
      let step = 0
      const crashing = (client: ReplicatedClientService) =>
        bankOf({
          ...client,
          call: Effect.fnUntraced(function* (procedure) {
            const own = step++
            const crash = (when: string) => phase === `${when} ${own}` ? nodes.crash(leader) : Effect.void
            yield* crash("before")
            const answer = yield* Effect.forkChild(client.call(procedure), { startImmediately: true })
            yield* Effect.andThen(Effect.repeat(Effect.yieldNow, { times: 3 }), crash("during"))
            return yield* Effect.tap(Fiber.join(answer), crash("after"))
          }),
        })
      const [here, there] = [yield* crashing(both.paris.client), yield* crashing(both.tokyo.client)]
      yield* Transaction.run(Effect.andThen(pay({ bank: here }), pay({ bank: there })))
      expect([phase, yield* balances(both)]).toEqual([phase, [count + 1, count + 1]])
      yield* nodes.restart(leader)
    }
    expect(yield* records(both)).toEqual([[], []])
  })
})

test("a name from the list settles no transaction", function* (both) {
  const name = yield* abandoned(both, "1 minute")
  for (const { client } of [both.paris, both.tokyo]) {
    const { cluster, nowMs } = yield* identify(client)
    const attempt = { id: name.replace(".1", ""), number: 1, deadlineMs: nowMs + 1000 }
    yield* send(client, cluster.id, { _tag: "Commit", attempt, others: [] })
    yield* send(client, cluster.id, { _tag: "Ask", attempts: [{ attempt, aborts: true }] })
    yield* send(client, cluster.id, { _tag: "Finish", committed: [name], aborted: [] })
  }
  expect(yield* records(both)).toMatchObject([[{ name, state: "open" }], [{ name, state: "open" }]])
})

describe("an operator", () => {
  const refusal = (ending: Effect.Effect<void, Error>) => Effect.map(Effect.flip(ending), ({ message }) => message)

  test("sees why a commit is stuck, and ends it in each cluster if the other is gone", function* (both) {
    const { paris, tokyo } = both
    const name = yield* untold(both)
    yield* Effect.sleep("4 seconds")
    const problem = expect.stringContaining("the test has cut it off")
    expect([yield* paris.list, yield* tokyo.list]).toMatchObject([
      [{ name, state: "committed", untold: [{ name: "tokyo" }], problem }],
      [{ name, state: "open", home: { name: "synod" }, services: ["Bank"], problem }],
    ])
    expect(yield* refusal(paris.end(name, "aborted"))).toContain("it is committed")
    yield* Effect.all([tokyo.end(name, "committed"), paris.end(name, "committed")])
    expect([yield* balances(both), yield* records(both)]).toEqual([[2, 2], [[], []]])
    expect(yield* refusal(tokyo.end(name, "committed"))).toContain("no such transaction")
  })

  test("loses no commit by giving up a cluster that returns after all", function* (both) {
    yield* both.paris.end(yield* untold(both), "committed")
    yield* Effect.delay(both.tokyo.nodes.heal, "10 seconds")
    expect([yield* balances(both), yield* records(both)]).toEqual([[2, 2], [[], []]])
  })

  test("cannot commit a transaction whose call still waits", function* (both) {
    const { paris, tokyo } = both
    yield* abandoned(both, "1 minute")
    yield* Effect.forkChild(Transaction.run(Effect.andThen(paris.bank.Name(), pay(tokyo))))
    yield* Effect.delay(tokyo.nodes.isolate, "100 millis")
    const { name } = yield* Effect.fromNullishOr((yield* tokyo.list)[1])
    expect(yield* refusal(tokyo.end(name, "committed"))).toContain("one of its calls still waits")
  })

  test("cannot overrule a home that answers, but can have it abort", function* (both) {
    const name = yield* abandoned(both, "1 minute")
    for (const { end } of [both.paris, both.tokyo]) {
      expect(yield* refusal(end(name, "committed"))).toContain("only its client can commit it")
    }
    yield* both.tokyo.end(name, "aborted")
    expect([yield* both.paris.list, yield* both.tokyo.list, yield* balances(both)]).toEqual([[], [], [0, 0]])
  })
})
