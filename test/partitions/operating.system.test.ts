/** What an operator does to several partitions at once. Afterwards every actor is reachable, or the command has refused. */
import process from "node:process"
import { Array as Arr, Effect, Fiber, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { expect } from "vitest"
import { Actor, Migration, ReplicatedClient, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { awaitSplit, beginSplit, reportOf } from "../../src/partitions/operator/splits.ts"
import { temporaryDirectory } from "../cli/program.ts"
import {
  contractWith,
  Purse,
  purses,
  restore,
  resume,
  scenario,
  splitOff,
  start,
  startTwo,
  succeed,
  synod,
  until,
} from "./deployment.ts"
import { Account, accounts, at, crashAll, first, fourth, inCluster, report, second } from "./fixture.ts"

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

scenario(
  "resume has nothing to do for a cluster that has never split, and needs all partitions of one that has",
  function* () {
    const zero = yield* start("zero")
    expect(yield* resume([zero])).toMatchObject({ code: 0, out: expect.stringContaining("is the only partition") })
    yield* splitOff(zero)
    expect((yield* resume([zero])).err).toContain("only one partition is named")
  },
)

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

scenario("partitions that have all moved find each other, although they cannot serve a type", function* () {
  const before = yield* startTwo
  yield* Effect.forEach([first, fourth], (key) => before[0].purse(key).Add({ amount: 5 }))
  yield* Effect.forEach(before, ({ stop }) => stop)
  const services = [purses(contractWith((key) => key.trim()))]
  const zero = yield* start("zero", { directory: before[0].directory, disk: "existing" }, services)
  const one = yield* start("one", { directory: before[1].directory, disk: "existing", partition: 1 }, services)
  expect(yield* resume([zero, one])).toMatchObject({
    code: 0,
    out: expect.stringContaining("cannot serve all its actors"),
  })
})

scenario("resume names a live partition that cannot compare its messages with a restored one", function* () {
  const [[zero, one], set] = [yield* startTwo, `${temporaryDirectory()}/set`]
  yield* Effect.forEach([first, fourth], (key) => zero.purse(key).Add({ amount: 5 }))
  yield* succeed("backup", set, ...zero.flags)
  yield* Effect.all([zero.stop, one.stop, zero.startAgain([purses(contractWith((key) => key.trim()))])])
  expect((yield* resume([zero, yield* restore(set, 1)], "--accept-loss")).err)
    .toMatch(/nothing was resumed, because partition 0 cannot serve "Purse".*start its nodes with a version that can/s)
})

scenario("a backup during a split that is stuck restores the partitions from before it", function* () {
  const [[zero, one], set] = [yield* startTwo, `${temporaryDirectory()}/set`]
  const spare = yield* start("two", { partition: 2, secret: "y".repeat(32) })
  yield* Effect.forEach([first, second, fourth], (key) => zero.purse(key).Add({ amount: 5 }))
  yield* beginSplit(zero.client.partitions!.home, spare.client)
  yield* succeed("backup", set, ...zero.flags)
  expect((yield* reportOf(zero.client.partitions!.home)).split).toMatchObject({ phase: "copying" })
  yield* Effect.all([zero.stop, one.stop])
  const copies = [yield* restore(set, 0), yield* restore(set, 1)] as const
  expect((yield* resume(copies)).out).toBe("All 2 partitions serve")
  expect(yield* Effect.forEach([first, second, fourth], (key) => copies[1].purse(key).Balance())).toEqual([5, 5, 5])
})

scenario("restored partitions resume under a program with a newer migration", function* () {
  const [[zero], set] = [yield* startTwo, `${temporaryDirectory()}/set`]
  yield* zero.purse(first).Pay({ to: fourth, amount: 5 })
  yield* succeed("backup", set, ...zero.flags)
  const Row = Schema.Struct({ balance: Schema.Int })
  const convert = ({ balance }: typeof Row.Type) => ({ balance: balance < 0 ? 100 * balance : balance })
  const newer = [purses(Purse, [Migration.rows("debts", { table: "state.actors", from: Row, to: Row, convert })])]
  const copies = [yield* restore(set, 0, newer), yield* restore(set, 1, newer)] as const
  expect((yield* resume(copies)).out).toBe("All 2 partitions serve")
  expect(yield* copies[1].purse(first).Balance()).toBe(-500)
  expect(yield* until(copies[0].purse(fourth).Balance(), (balance) => balance !== 0)).toBe(5)
})

scenario("backups of different moments are not resumed by a program that lacks a type", function* () {
  const [[zero], early, late] = [yield* startTwo, `${temporaryDirectory()}/set`, `${temporaryDirectory()}/set`]
  yield* zero.purse(first).Pay({ to: fourth, amount: 5 })
  yield* Effect.forEach([early, late], (set) => succeed("backup", set, ...zero.flags))
  const other = [purses(contractWith(undefined, "Till"))]
  const { err } = yield* resume([yield* restore(early, 0, other), yield* restore(late, 1, other)], "--accept-loss")
  expect(err).toContain('lacks the actors "Purse"')
})

const roomsBy = (partitionKey: "team" | "name", { dies = false } = {}) => {
  const key = Schema.Struct({ team: Schema.String, name: Schema.String })
  const Room = Actor.make("Room", { key, partitionKey, rpcs: RpcGroup.make(Rpc.make("Join", { success: Schema.Int })) })
  const Usher = Actor.make("Usher", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Send", { payload: key })) })
  const services = [
    accounts(),
    Actor.implement(Room, {
      state: Schema.Int,
      initial: 0,
      handlers: { Join: (_, room) => dies ? Effect.die("a bug") : room.update((n) => n + 1) },
    }),
    Actor.implement(Usher, { uses: [Room], handlers: { Send: (key) => Room.send(key).Join() } }),
  ]
  return {
    join: (team: string, name: string) => Effect.flatMap(Room.client, (room) => room({ team, name }).Join()),
    send: (team: string, name: string) => Effect.flatMap(Usher.client, (usher) => usher(first).Send({ team, name })),
    deployTo: (number: number) =>
      Effect.andThen(at(number, TestCluster.use(({ deploy }) => deploy(services))), Effect.sleep("3 seconds")),
  }
}

inCluster("an open transaction binds the partitionKey, and going back serves its rows", function* () {
  const [earlier, later] = [roomsBy("team"), roomsBy("name")]
  yield* Effect.forEach([0, 1], earlier.deployTo)
  const slow = Effect.andThen(earlier.join(first, fourth), Effect.sleep("15 seconds"))
  const open = yield* Effect.forkChild(Transaction.run(slow, { timeout: "1 minute" }))
  yield* Effect.delay(Effect.forEach([0, 1], later.deployTo), "1 second")
  yield* Fiber.join(open)
  expect((yield* Effect.flip(at(1, later.join(first, fourth)))).message).toContain("go back to the earlier")
  yield* Effect.forEach([0, 1], earlier.deployTo)
  expect(yield* earlier.join(first, fourth)).toBe(2)
}, { partitions: 2 })

inCluster("messages for a type whose partitionKey is refused wait, and arrive after going back", function* () {
  const [earlier, later] = [roomsBy("team"), roomsBy("name")]
  yield* Effect.forEach([0, 1], earlier.deployTo)
  yield* Effect.forEach([first, fourth], (team) => earlier.join(team, "hall"))
  yield* Effect.forEach([0, 1], later.deployTo)
  yield* Effect.all([later.send(fourth, first), later.send(first, fourth), Effect.sleep("3 seconds")])
  yield* Effect.forEach([0, 1], earlier.deployTo)
  yield* Effect.sleep("2 minutes")
  expect([yield* earlier.join(fourth, first), yield* earlier.join(first, fourth)]).toEqual([2, 2])
}, { partitions: 2 })

inCluster("a message from another partition binds the partitionKey, and arrives after going back", function* () {
  const [broken, mended, later] = [roomsBy("team", { dies: true }), roomsBy("team"), roomsBy("name")]
  yield* Effect.forEach([0, 1], broken.deployTo)
  yield* Effect.andThen(broken.send(fourth, first), Effect.sleep("3 seconds"))
  yield* Effect.forEach([0, 1], later.deployTo)
  expect((yield* Effect.flip(later.join(fourth, first))).message).toContain("go back to the earlier")
  yield* Effect.forEach([0, 1], mended.deployTo)
  expect(yield* Effect.delay(mended.join(fourth, first), "2 minutes")).toBe(2)
}, { partitions: 2 })

inCluster("the partitionKey of a canary that has stored nothing binds nobody", function* () {
  const fixed = roomsBy("team")
  yield* roomsBy("name").deployTo(1)
  yield* Effect.forEach([0, 1], fixed.deployTo)
  expect([yield* fixed.join(first, "hall"), yield* fixed.join(fourth, "hall")]).toEqual([1, 1])
  yield* TestCluster.split
}, { partitions: 2 })

inCluster("a node that is about to take another partitionKey does not warn that this is impossible", function* () {
  yield* Effect.forEach([0, 1], roomsBy("team").deployTo)
  yield* at(1, crashAll)
  yield* roomsBy("name").deployTo(0)
  const statuses = Arr.getSuccesses((yield* (yield* ReplicatedClient).status).map(({ status }) => status))
  const warnings = Arr.dedupe(statuses.flatMap(({ warnings }) => warnings))
  expect(warnings).toEqual([expect.stringContaining('serves "Room" once the others agree')])
}, { partitions: 2 })

inCluster("a partition without such actors takes no other partitionKey while another has some", function* () {
  const [earlier, later] = [roomsBy("team"), roomsBy("name")]
  yield* Effect.forEach([0, 1], earlier.deployTo)
  yield* earlier.join(first, fourth)
  yield* later.deployTo(1)
  expect((yield* Effect.flip(at(1, later.join(first, fourth)))).message).toContain(
    "go back to the earlier partitionKey",
  )
  yield* earlier.deployTo(1)
  expect([yield* earlier.join(first, fourth), yield* earlier.join(fourth, "hall")]).toEqual([2, 1])
}, { partitions: 2 })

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
