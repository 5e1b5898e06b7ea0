/** What an operator does to several partitions at once. Afterwards every actor is reachable, or the command has refused. */
import process from "node:process"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { expect } from "vitest"
import { Actor } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { awaitSplit, beginSplit, reportOf } from "../../src/services/partitions/operator.ts"
import { temporaryDirectory } from "../cli/program.ts"
import { restore, resume, scenario, start, startTwo, succeed, synod, until } from "./deployment.ts"
import { Account, accounts, at, first, fourth, inCluster, report, second } from "./fixture.ts"

scenario("of two splits whose new nodes share a number, one is undone", function* () {
  const sources = yield* startTwo
  const spares = [yield* start("x", { partition: 2 }), yield* start("y", { partition: 2 })]
  const homes = sources.map(({ client }) => client.partitions!.home)
  const ends = yield* Effect.forEach(
    homes,
    (home, at) =>
      Effect.flatMap(beginSplit(home, spares[at]!.client), (target) => awaitSplit(home, target)).pipe(
        Effect.match({ onFailure: ({ message }) => message, onSuccess: () => "done" }),
      ),
    { concurrency: 2 },
  )
  expect(ends.toSorted()).toEqual(["done", expect.stringContaining("another split has taken the number 2")])
})

scenario("a backup from before a split that another partition knows of is not resumed", function* () {
  const [[zero, one], set] = [yield* startTwo, `${temporaryDirectory()}/set`]
  yield* succeed("backup", set, ...zero.flags)
  const [home, two] = [one.client.partitions!.home, yield* start("two", { partition: 2 })]
  yield* awaitSplit(home, yield* beginSplit(home, two.client))
  yield* until(reportOf(zero.client.partitions!.home), ({ directory }) => directory.length === 3)
  yield* Effect.all([one.stop, two.stop])
  const { err } = yield* resume([zero, yield* restore(set, 1)], "--accept-loss")
  expect(err).toMatch(/nothing was resumed, because partition 0 knows of partition 2.*from one backup/)
})

scenario("partitions that have all moved say how to find each other, and then do", function* () {
  const [ofZero, ofOne] = [{ directory: temporaryDirectory() }, { directory: temporaryDirectory(), partition: 1 }]
  const before = [yield* start("zero", ofZero), yield* start("one", ofOne)] as const
  yield* awaitSplit(before[0].client, yield* beginSplit(before[0].client, before[1].client))
  yield* before[0].purse(fourth).Add({ amount: 5 })
  yield* Effect.forEach(before, ({ stop }) => stop)

  const zero = yield* start("zero", { ...ofZero, disk: "existing" })
  const one = yield* start("one", { ...ofOne, disk: "existing" })
  const { err } = yield* until(synod("partitions", ...zero.flags), ({ out }) => out.includes("missing"))
  process.exitCode = 0
  expect(err).toContain('Partition 1 may have moved. If so, run "synod partitions resume"')
  expect((yield* resume([zero, one])).code).toBe(0)
  expect(yield* zero.purse(fourth).Balance()).toBe(5)
})

const Trial = Actor.make("Trial", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Begin"), Rpc.make("End")) })
const trials = Actor.implement(Trial, {
  state: Schema.Boolean,
  initial: false,
  handlers: { Begin: (_, trial) => Effect.asVoid(trial.update(() => true)), End: (_, trial) => trial.delete },
})

inCluster("a type whose actors were all deleted before it was dropped holds up no split", function* () {
  const [trial, account] = [(yield* Trial.client)(first), (yield* Account.client)(second)]
  yield* Effect.all([trial.Begin(), trial.End(), account.Add({ amount: 1 }), TestCluster.split])
  yield* Effect.forEach([0, 1], (number) => at(number, TestCluster.use(({ deploy }) => deploy([accounts()]))))
  yield* TestCluster.split
  expect([(yield* report).directory.length, yield* account.Balance()]).toEqual([3, 1])
}, { services: [accounts(), trials] })
