/** The days of an author's service whose workload runs transactions. */
import assert from "node:assert/strict"
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Option, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Invariant, ReadOnly, type ReplicatedClient, ReplicatedService, Table, Transaction } from "@synod/synod"
import { Day, ofService, Plan, withNodeCount } from "../../../../src/testing/campaign/mod.ts"

const Jar = Schema.Struct({ name: Schema.String, beans: Schema.Int, openUntil: Schema.NullOr(Schema.Int) })
const Jars = Table.schema(Jar, { key: ({ name }) => name, due: ({ openUntil }) => openUntil })
const name = Schema.String

/** Its jars close by themselves soon after each change, so due work meets locks too. */
const pantry = (spill: (beans: number) => number = (beans) => beans) =>
  ReplicatedService.make("Pantry", {
    rpcs: RpcGroup.make(
      Rpc.make("Add", { payload: { name, beans: Schema.Int } }),
      Rpc.make("Count", { payload: { name }, success: Schema.Int }).annotate(ReadOnly, true),
    ),
    state: Jars,
    initial: Table.empty(Jars),
    handlers: {
      *Add(jars, { beans, name }) {
        const before = Option.getOrUndefined(Table.get(jars, name))?.beans ?? 0
        const openUntil = (yield* Clock.currentTimeMillis) + 30
        return [Table.set(jars, { name, beans: spill(before + beans), openUntil }), undefined]
      },
      *Count(jars, { name }) {
        return [jars, Option.getOrUndefined(Table.get(jars, name))?.beans ?? 0]
      },
    },
    *onDue(jars, jar) {
      return [Table.set(jars, { ...jar, openUntil: null })]
    },
  })
const Pantry = pantry()

const balanced = Invariant.make(
  "no bean is lost",
  [Pantry],
  (jars) => [...Table.range(jars, {})].reduce((sum, { beans }) => sum + beans, 0) === 0,
)

/** Takes one bean from a jar, and puts this many into the other. */
const move = Effect.fnUntraced(function* (beans: number) {
  const [{ Add, Count }, [from = "", to = ""]] = [yield* Pantry.client, yield* Random.shuffle(["left", "right"])]
  yield* Add({ name: from, beans: -1 })
  yield* Effect.sleep(50)
  yield* Effect.andThen(Count({ name: to }), Add({ name: to, beans }))
})

/** A short day of one node without faults. */
const dayOf = Effect.fnUntraced(
  function* (service: ReplicatedService.Any, act: Effect.Effect<unknown, unknown, ReplicatedClient>) {
    const workload = () => ({ act: () => act, look: () => act, verdict: () => [] })
    const subject = yield* withNodeCount(ofService(service, { workload, invariants: [balanced] }), 1)
    const { verdict } = yield* Day.live(yield* Plan.plan(subject, 1, { schedule: { faulty: [], strikes: [] } }))
    return { ...verdict, said: verdict.violations[0]?.what }
  },
)

it.effect("transactions that wound each other, plain calls that wait, and rollbacks raise no alarm", () =>
  Effect.gen(function* () {
    const touch = Effect.flatMap(
      Pantry.client,
      ({ Add, Count }) => Effect.delay(Effect.andThen(Add({ name: "left", beans: 0 }), Count({ name: "left" })), 30),
    )
    const undone = Effect.ignore(Transaction.run(Effect.andThen(move(5), Effect.fail("no"))))
    const all = [Transaction.run(move(1)), Transaction.run(move(1)), undone, touch]
    const { judged = {}, violations } = yield* dayOf(Pantry, Effect.all(all, { concurrency: "unbounded" }))
    expect(violations).toEqual([])
    expect(Object.keys(judged).filter((what) => judged[what] === 0)).toEqual([])
    expect(judged["a committed transaction"]).toBeGreaterThan(1)
  }))

it.effect("an invariant is checked after each commit, and the report keeps a transaction whole", () =>
  Effect.map(
    dayOf(Pantry, Effect.andThen(Transaction.run(move(2)), Transaction.run(move(0)))),
    ({ said }) =>
      expect(said).toMatch(
        /^the invariant "no bean is lost" is broken\n.*\n {2}at \d+ ms: a transaction runs\n( {4}Pantry\..*\n){3} {4}it commits\nThe state/,
      ),
  ))

it.effect("if no transaction commits, the day says that it has not judged their calls", () =>
  Effect.gen(function* () {
    const undone = Effect.ignore(Transaction.run(Effect.andThen(move(5), Effect.fail("no"))))
    const { judged, violations } = yield* dayOf(Pantry, undone)
    expect(violations).toEqual([])
    expect(judged).toMatchObject({ "a committed transaction": 0, "a successful call of Pantry.Add": 0 })
  }))

it.effect("a handler that is not deterministic is found, although only the commit shows it", () =>
  Effect.gen(function* () {
    let runs = 0
    const Odd = ReplicatedService.make("Pantry", {
      ...{ rpcs: Pantry.rpcs, state: Jars, initial: Pantry.initial },
      handlers: {
        Add: (jars, { name }) =>
          Effect.sync(() => [Table.set(jars, { name: `${name}${runs++}`, beans: 0, openUntil: null }), undefined]),
        Count: (jars) => Effect.succeed([jars, 0]),
      },
      onDue: () => assert.fail("nothing is due"),
    })
    expect((yield* dayOf(Odd, Transaction.run(move(1)))).said).toMatch(/^a transaction is not deterministic/)
  }))

it.effect("a defect shows with the earlier calls of its transaction", () =>
  Effect.gen(function* () {
    const Small = pantry((beans) => beans < 3 ? beans : assert.fail("it spills"))
    const fill = Effect.flatMap(Pantry.client, ({ Add }) => Effect.replicateEffect(Add({ name: "left", beans: 2 }), 2))
    expect((yield* dayOf(Small, Transaction.run(fill))).said).toMatch(
      /^a defect in Pantry.Add: .*a transaction runs\n {4}Pantry.Add .*: ok\n {4}Pantry.Add .*: dies/s,
    )
  }))
