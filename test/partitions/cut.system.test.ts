/** The moment at which the backups of all partitions begin. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Fiber, FileSystem, Option, Stdio } from "effect"
import { type ReplicatedClient, Transaction } from "@synod/synod"
import { atOneCut } from "../../src/cli/backup/cut.ts"
import { Account, first, fourth, inCluster, keysIn, report, split } from "./fixture.ts"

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
    yield* Effect.forkDetach(account(first).Tell({ to: fourth, text: `round ${++round}` }))
    return yield* Effect.delay(account(fourth).Heard(), "3 seconds")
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

inCluster(
  "a client that writes to two partitions in turn has no later write in the backup without the earlier one",
  function* () {
    const account = yield* Account.client
    const round = Effect.forEach([first, fourth], (key) => Effect.delay(account(key).Add({ amount: 1 }), 10))
    yield* Effect.forkChild(Effect.forever(round))
    const balanceAt = (partition: number) =>
      partition === 0 ? account(first).Balance() : Effect.delay(account(fourth).Balance(), "1 second")
    const [earlier = 0, later = 0] = yield* Effect.delay(cut(balanceAt), "1 second")
    expect(later).toBeGreaterThan(0)
    expect(earlier - later).toBeOneOf([0, 1])
  },
  { partitions: 2 },
)

inCluster("backups go on during a split, and the split ends between them", function* () {
  const [account, keys] = [yield* Account.client, keysIn(0, 256, 20)]
  yield* Effect.forEach(keys, (key) => account(key).Add({ amount: 1 }))
  // An open transaction keeps the split from its cut.
  const open = yield* Effect.forkChild(
    Transaction.run(Effect.andThen(account(first).Add({ amount: 1 }), Effect.sleep(400))),
  )
  const splitting = yield* Effect.forkChild(split)
  // A split cannot begin while a backup does.
  yield* Effect.repeat(Effect.delay(report, 1), { until: ({ split }) => split !== null })
  const context = yield* Effect.context<ReplicatedClient>()
  const phases = new Set<string | undefined>()
  while (splitting.pollUnsafe() === undefined) {
    for (const { split } of yield* Effect.delay(cut(() => Effect.provide(report, context)), 20)) {
      phases.add(split?.phase)
    }
  }
  yield* Fiber.joinAll([open, splitting])
  expect(phases).toContain("copying")
  expect((yield* report).directory).toHaveLength(3)
}, { partitions: 2 })
