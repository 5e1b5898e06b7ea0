/** The moment at which the backups of all partitions begin. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Fiber, FileSystem, Option, Stdio } from "effect"
import { Transaction } from "@synod/synod"
import { atOneCut } from "../../src/cli/backup/cut.ts"
import { Account, first, fourth, inCluster } from "./fixture.ts"

const none = Option.none()
const access = { nodes: "", token: none, authority: none, keys: none, signingKey: none, cluster: none }

/** `capture` stands for a node that takes hold of its backup. */
const cut = <A>(capture: (partition: number) => Effect.Effect<A, Error>) =>
  atOneCut(
    { ...access, timeout: Duration.seconds(10) },
    (_, { onBegun = Effect.void }, { number }) => Effect.tap(capture(number), onBegun),
  ).pipe(Effect.provide([Stdio.layerTest({}), FileSystem.layerNoop({})]))

inCluster("no message passes until the last download has begun, and a lapsed hold repeats them all", function* () {
  const account = yield* Account.client
  let round = 0
  const slow = Effect.gen(function* () {
    yield* account(first).Tell({ to: fourth, text: `round ${++round}` })
    return yield* Effect.delay(account(fourth).Heard(), "6 seconds")
  })
  expect(yield* cut((partition) => partition === 0 ? slow : Effect.succeed([]))).toEqual([["round 1"], []])
  expect(yield* Effect.delay(account(fourth).Heard(), "1 second")).toEqual(["round 1", "round 2"])
}, { partitions: 2 })

inCluster("a transaction that the hold stops halfway is in no backup, and commits afterwards", function* () {
  const account = yield* Account.client
  const add = (key: string, amount: number) => Effect.delay(account(key).Add({ amount }), "300 millis")
  const mover = yield* Effect.forkChild(Transaction.run(Effect.all([add(first, -5), add(fourth, 2), add(fourth, 3)])))
  const balanceAt = (partition: number) => account(partition === 0 ? first : fourth).Balance()
  expect(yield* Effect.delay(cut(balanceAt), "750 millis")).toEqual([0, 0])
  yield* Fiber.join(mover)
  expect(yield* Effect.forEach([0, 1], balanceAt)).toEqual([-5, 5])
}, { partitions: 2 })
