/** The atoms of one client, while one of the actors that they follow does not answer. */
import { expect, it } from "@effect/vitest"
import { Effect, Latch, Layer, References, type Scope } from "effect"
import { AsyncResult, type Atom, AtomRegistry } from "effect/reactivity"
import { ReplicatedClient } from "@synod/synod"
import { Atoms } from "@synod/synod/atom"
import { TestCluster } from "@synod/synod/testing"
import { Account, accounts, at, crashAll, first, fourth, restartAll, second } from "../partitions/fixture.ts"

const add = (key: string) => Effect.flatMap(Account.client, (account) => account(key).Add({ amount: 1 }))

/** Follows two actors of partition 0, and one of partition 1. */
const page = Effect.gen(function* () {
  const layer = Layer.merge(
    Layer.succeed(ReplicatedClient, yield* ReplicatedClient),
    Layer.succeedContext(yield* Effect.context<never>()),
  )
  const synod = Atoms.make(layer)
  const registry = yield* Effect.acquireRelease(Effect.sync(AtomRegistry.make), (it) => Effect.sync(() => it.dispose()))
  const atoms = Object.fromEntries([first, second, fourth].map((key) => [key, synod.live(Account.live(key).Balance())]))
  const seen = Object.fromEntries(Object.keys(atoms).map((key) => [key, new Array<number>()]))
  for (const [key, atom] of Object.entries(atoms)) {
    const note = (result: Atom.Type<typeof atom>) =>
      AsyncResult.isSuccess(result) && seen[key]!.at(-1) !== result.value && seen[key]!.push(result.value)
    registry.subscribe(atom, note, { immediate: true })
  }
  const click = (key: string, call = add) => {
    const atom = synod.call(call, { optimistic: (_, update) => update(atoms[key]!, (balance) => balance + 1) })
    registry.mount(atom)
    registry.set(atom, key)
  }
  yield* Effect.sleep("1 second")
  return { click, seen, isWaiting: (key: string) => registry.get(atoms[key]!).waiting }
})

const test = (
  name: string,
  body: () => Generator<Effect.Effect<unknown, unknown, ReplicatedClient | TestCluster | Scope.Scope>>,
) =>
  it.effect(name, () =>
    Effect.scoped(Effect.gen(body)).pipe(
      Effect.provide(TestCluster.layer({ services: [accounts()], partitions: 2 })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ))

const balanceOf = (key: string) => Effect.flatMap(Account.client, (account) => account(key).Balance())

test("an atom whose partition is down holds up neither calls nor answers of other actors", function* () {
  const { click, isWaiting, seen } = yield* page
  yield* Effect.andThen(at(1, crashAll), Effect.sleep("1 second"))
  for (let clicks = 0; clicks < 3; clicks++) click(first)
  yield* Effect.andThen(add(second), Effect.sleep("3 seconds"))
  expect([yield* balanceOf(first), isWaiting(first)]).toEqual([3, false])
  expect(seen).toEqual({ [first]: [0, 1, 2, 3], [second]: [0, 1], [fourth]: [0] })
})

test("a call for that partition holds back other answers for two seconds", function* () {
  const { click, seen } = yield* page
  yield* at(1, crashAll)
  click(fourth)
  yield* Effect.andThen(add(second), Effect.sleep(2100))
  expect(seen).toMatchObject({ [second]: [0, 1], [fourth]: [0, 1] })
})

test("an update stays until its atom is back, if the partition goes down right after the call", function* () {
  const { click, isWaiting, seen } = yield* page
  const crash = Effect.provide(at(1, crashAll), yield* Effect.context<TestCluster>())
  const down = yield* Latch.make()
  click(fourth, (key) => Effect.tap(add(key), Effect.andThen(crash, down.open)))
  click(first)
  yield* Effect.andThen(down.await, Effect.sleep("3 seconds"))
  expect([yield* balanceOf(first), isWaiting(first), isWaiting(fourth)]).toEqual([1, false, true])
  click(fourth)
  yield* Effect.andThen(at(1, restartAll), Effect.sleep("8 seconds"))
  expect([seen[fourth], isWaiting(fourth), yield* balanceOf(fourth)]).toEqual([[0, 1, 2], false, 2])
})

test("a call for that partition holds up later calls of other actors for two seconds", function* () {
  const { click, isWaiting } = yield* page
  yield* at(1, crashAll)
  for (const key of [fourth, fourth, first]) click(key)
  yield* Effect.sleep(4500)
  expect([yield* balanceOf(first), isWaiting(first), isWaiting(fourth)]).toEqual([1, false, true])
})

test("calls that line up for that partition time out together, and none takes effect later", function* () {
  const { click, isWaiting, seen } = yield* page
  yield* Effect.andThen(at(1, crashAll), Effect.sleep("1 second"))
  const errors: Array<string> = []
  const call = (key: string) => Effect.tapError(add(key), ({ _tag }) => Effect.sync(() => errors.push(_tag)))
  for (let clicks = 0; clicks < 4; clicks++) {
    yield* Effect.andThen(Effect.sync(() => click(fourth, call)), Effect.sleep(100))
  }
  yield* Effect.sleep("9 seconds")
  expect(errors).toEqual([])
  yield* Effect.sleep("2 seconds")
  expect([errors, isWaiting(fourth), seen[fourth]?.at(-1)]).toEqual([Array(4).fill("Unavailable"), false, 0])
  yield* Effect.andThen(at(1, restartAll), Effect.sleep("8 seconds"))
  expect(yield* balanceOf(fourth)).toBe(0)
})
