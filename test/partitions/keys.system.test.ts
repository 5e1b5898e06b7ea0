/** Partition keys that are declared, rewritten, or sensitive to the order of fields, on a cluster that has split. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Result, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished, vi } from "vitest"
import { Actor, Live, Migration, ReadOnly, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { ActorKeys } from "../../src/model/ActorKey.ts"
import { LocalPartition } from "../../src/partitions/node/LocalPartition.ts"
import { synod, temporaryDirectory } from "../cli/program.ts"
import {
  contractWith,
  launch,
  type Node,
  purses,
  restore,
  resume,
  scenario,
  start,
  succeed,
  until,
} from "./deployment.ts"
import { at, first, fourth, inCluster, keysIn, second, third } from "./fixture.ts"
import { awaitSplit, beginSplit } from "../../src/partitions/operator/splits.ts"

const key = Schema.Struct({
  team: Schema.String,
  site: Schema.String.check(Schema.isPattern(/^home$/)),
  name: Schema.String,
})
const rpcs = RpcGroup.make(
  Rpc.make("Join", { success: Schema.Int }),
  Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
)
type PartitionKey = NonNullable<Actor.Options<typeof key.Type, never>["partitionKey"]>

const Room = Actor.make("Room", { key, rpcs, partitionKey: "team" })
const rooms = (partitionKey: PartitionKey, migrations: ReadonlyArray<Migration.Migration> = []) =>
  Actor.implement(Actor.make("Room", { key, rpcs, partitionKey }), {
    migrations,
    state: Schema.Int,
    initial: 0,
    handlers: { Join: (_, room) => room.update((count) => count + 1), Count: (_, room) => room.state },
  })

const hallOf = (team: string) => ({ team, site: "home", name: "hall" })
const joinAll = (teams: ReadonlyArray<string>) =>
  Effect.flatMap(Room.client, (room) => Effect.forEach(teams, (team) => room(hallOf(team)).Join()))

const deploy = (partitionKey: PartitionKey) =>
  Effect.forEach([0, 1], (number) => at(number, TestCluster.use(({ deploy }) => deploy([rooms(partitionKey)]))))

/** Earlier releases noted no exact fingerprint. */
const sampleAsEarlier = () => {
  const { sample } = LocalPartition.prototype
  const spy = vi.spyOn(LocalPartition.prototype, "sample").mockImplementation(function (this: LocalPartition) {
    return sample.call(this).map(({ accepted: _, ...rest }) => rest)
  })
  onTestFinished(() => spy.mockRestore())
}

const versions: Record<string, PartitionKey> = { names: "team", function: ({ team }) => team }

for (const [from, release] of [["function", "an earlier"], ["function", "this"], ["names", "this"]] as const) {
  inCluster(`after a split by ${from} under ${release} release, names and functions replace each other`, function* () {
    if (release === "an earlier") sampleAsEarlier()
    yield* TestCluster.split
    expect(yield* joinAll([first, fourth])).toEqual([1, 1])
    for (const [round, partitionKey] of (["team", (own) => own.team, "team"] satisfies Array<PartitionKey>).entries()) {
      yield* deploy(partitionKey)
      expect(yield* joinAll([first, fourth])).toEqual([round + 2, round + 2])
    }
    for (const other of ["name", ["team"], ["team", "site"]] as const) {
      yield* deploy(other)
      expect((yield* Effect.flip(joinAll([first]))).message).toContain("another partitionKey")
    }
  }, { services: [rooms(versions[from]!)] })
}

inCluster(
  "a client that was built with an earlier partition key still has transactions and live queries",
  function* () {
    const Count = Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true)
    const versionBy = (partitionKey: PartitionKey) => Actor.make("Room", { key, rpcs: rpcs.add(Count), partitionKey })
    const server = Actor.implement(versionBy("team"), {
      state: Schema.Int,
      initial: 0,
      handlers: { Join: (_, room) => room.update((count) => count + 1), Count: (_, room) => room.state },
    })
    yield* TestCluster.use(({ deploy }) => deploy([server]))
    yield* TestCluster.split
    const Earlier = versionBy("name")
    const [x, y] = [{ team: first, site: "home", name: fourth }, { team: fourth, site: "home", name: first }]
    const room = yield* Earlier.client
    expect(yield* Transaction.run(Effect.all([room(x).Join(), room(y).Join()]))).toEqual([1, 1])
    const counts = Live.all({
      x: Earlier.live({ ...x, name: third }).Count(),
      y: Earlier.live({ ...y, name: second }).Count(),
    })
    expect(yield* Stream.runCollect(Stream.take(counts, 1))).toEqual([{ x: 0, y: 0 }])
  },
  { services: [rooms("name")] },
)

const picking: Record<string, PartitionKey> = {
  "takes its key apart": (own) => {
    const { team } = own
    return team
  },
  "allows for a missing key": (own) => own?.team,
}

for (const [what, partitionKey] of Object.entries(picking)) {
  inCluster(`a function that ${what} can be replaced by the name of its field`, function* () {
    expect(yield* joinAll([first, fourth])).toEqual([1, 1])
    yield* deploy("team")
    expect(yield* joinAll([first, fourth])).toEqual([2, 2])
  }, { services: [rooms(partitionKey)], partitions: 2 })

  inCluster(`after a split by the name of a field, a function that ${what} can come back`, function* () {
    expect(yield* joinAll([first, fourth])).toEqual([1, 1])
    yield* deploy(partitionKey)
    expect(yield* joinAll([first, fourth])).toEqual([2, 2])
  }, { services: [rooms("team")], partitions: 2 })
}

it("a name that is no field of the key is refused", () => {
  expect(() => rooms("tean" as never)).toThrow(/the partitionKey of "Room" names "tean".*Did you mean "team"/)
  expect(() => Actor.make("One", { key: Schema.String, rpcs, partitionKey: "length" as never })).toThrow(/no field/)
})

// ---------------------------------------------------------------------------------------------------------------------
// With real nodes, and the operator's commands.

const splitTwo = Effect.fnUntraced(function* (partitionKey: PartitionKey) {
  const services = [purses(), rooms(partitionKey)]
  const [zero, one] = [yield* start("zero", {}, services), yield* start("one", { partition: 1 }, services)]
  yield* awaitSplit(zero.client, yield* beginSplit(zero.client, one.client))
  return [zero, one] as const
})

const runWith = Effect.fnUntraced(function* (partitionKey: PartitionKey, node: Node, ...command: Array<string>) {
  const { fiber, said } = yield* launch([purses(), rooms(partitionKey)], ...command, ...node.flags)
  const code = Exit.isFailure(yield* Fiber.await(fiber)) ? 1 : process.exitCode ?? 0
  process.exitCode = 0
  return `${yield* said}\nexit ${code}`
})

scenario("an operator can accept a rewritten function, unless a stored actor would move", function* () {
  const [zero, one] = yield* splitTwo(({ team }) => team.trim())
  const teams = keysIn(0, 256, 20)
  yield* Effect.provide(joinAll([...teams, fourth]), zero.context)
  const rewritten: PartitionKey = ({ team }) => team.trimStart().trimEnd()
  const moving: PartitionKey = ({ team }) => team === fourth ? first : team.trim()

  expect(yield* runWith(moving, zero, "partitions", "accept")).toMatch(/nothing was accepted: in partition 1.*exit 1/s)
  expect(yield* runWith("name", zero, "partitions", "accept")).toMatch(/nothing was accepted.*exit 1/s)
  expect(yield* runWith(rewritten, zero, "preflight")).toMatch(/FAILS.*synod partitions accept.*exit 1/s)
  expect(yield* runWith(rewritten, zero, "partitions", "accept")).toMatch(/node a .* may still serve Room.*exit 1/s)
  expect(yield* runWith(rewritten, zero, "partitions", "accept", "--same-results")).toMatch(
    /of Room may serve now.\nexit 0/,
  )
  expect(yield* runWith(rewritten, zero, "preflight")).toMatch(/exit 0$/)
  expect(yield* runWith(moving, zero, "preflight")).toMatch(/exit 1$/)

  yield* Effect.andThen(one.stop, one.startAgain([purses(), rooms(rewritten)]))
  expect(yield* Effect.provide(joinAll([fourth]), zero.context)).toEqual([teams.includes(fourth) ? 3 : 2])
})

scenario(
  "a key that is accepted after its deploy is the only one that may serve, and live queries wait for it",
  function* () {
    const earlier: PartitionKey = ({ team }) => team.replace(/^www\./, "")
    const [zero, one] = yield* splitTwo(earlier)
    yield* Effect.provide(joinAll([first, fourth]), zero.context)
    const deploy = (node: Node) => Effect.andThen(node.stop, node.startAgain([purses(), rooms("team")]))
    yield* deploy(zero)
    const counts = Stream.runHead(Room.live(hallOf(first)).Count())
    const followed = yield* Effect.forkScoped(Effect.provide(counts, zero.newClient))
    const accept = runWith("team", zero, "partitions", "accept")
    expect(yield* accept).toMatch(/of partition 1 may still serve Room.*--same-results.*exit 1/s)
    yield* deploy(one)
    expect(yield* until(accept, (said) => said.endsWith("exit 0"))).toContain("of Room may serve now")
    expect(yield* Fiber.join(followed)).toMatchObject({ value: 1 })
    expect(yield* Effect.provide(joinAll([first, fourth]), zero.newClient)).toEqual([2, 2])
    expect(yield* runWith(earlier, zero, "preflight")).toMatch(/FAILS.*synod partitions accept.*exit 1/s)
  },
)

scenario(
  "a partition that has no such actor yet accepts a key too, since the earlier version may create one",
  function* () {
    const [zero, one] = yield* splitTwo(({ team }) => team.trim())
    const rewritten: PartitionKey = ({ team }) => team.trimStart().trimEnd()
    const deploy = (node: Node) => Effect.andThen(node.stop, node.startAgain([purses(), rooms(rewritten)]))
    yield* Effect.provide(joinAll([first]), zero.context)
    yield* deploy(zero)
    const accept = (...flags: Array<string>) => runWith(rewritten, zero, "partitions", "accept", ...flags)
    expect(yield* accept()).toMatch(/of partition 1 may still serve Room.*exit 1/s)
    expect(yield* accept("--same-results")).toMatch(/of Room may serve now.\nexit 0/)
    expect(yield* Effect.provide(joinAll([fourth]), zero.newClient)).toEqual([1])
    yield* deploy(one)
    expect(yield* Effect.provide(joinAll([first, fourth]), zero.newClient)).toEqual([2, 2])
  },
)

scenario("an operator can accept a name in place of a function that a factory has made", function* () {
  const by = (field: "team" | "name"): PartitionKey => (own) => own[field]
  const [zero] = yield* splitTwo(by("team"))
  yield* Effect.provide(joinAll([first, fourth]), zero.context)
  expect(yield* runWith("team", zero, "preflight")).toMatch(/FAILS.*synod partitions accept.*exit 1/s)
  expect(yield* runWith("team", zero, "partitions", "accept", "--same-results")).toMatch(
    /of Room may serve now.\nexit 0/,
  )
  expect(yield* runWith("team", zero, "preflight")).toMatch(/exit 0$/)
})

scenario(
  "a function that would move an actor which is not stored yet is refused, with the key of that actor",
  function* () {
    const services = [purses(contractWith())]
    const [zero, one] = [yield* start("zero", {}, services), yield* start("one", { partition: 1 }, services)]
    yield* awaitSplit(zero.client, yield* beginSplit(zero.client, one.client))
    yield* zero.purse(first).Add({ amount: 1 })
    const trimming = [purses(contractWith((key) => key.trim()))]
    const { fiber, said } = yield* launch(trimming, "partitions", "accept", ...zero.flags)
    expect(yield* Effect.andThen(Fiber.await(fiber), said)).toMatch(
      /nothing was accepted.*another result for the key " Bob ".*may still create/s,
    )
    process.exitCode = 0
  },
)

const Count = Schema.Struct({ value: Schema.Int })
const tenfold = Migration.rows("tenfold", {
  table: "state.actors",
  from: Count,
  to: Count,
  convert: ({ value }) => ({ value: 10 * value }),
})

scenario("a backup is resumed under a migration and a rewritten function, which is then accepted", function* () {
  const [[zero], backup] = [yield* splitTwo("team"), `${temporaryDirectory()}/set`]
  yield* Effect.provide(joinAll([first, fourth]), zero.context)
  yield* succeed("backup", backup, ...zero.flags)
  const newer = [purses(), rooms(({ team }) => String(team), [tenfold])]
  const copies = [yield* restore(backup, 0, newer), yield* restore(backup, 1, newer)] as const
  const accept = Effect.flatMap(
    launch(newer, "partitions", "accept", ...copies[0].flags),
    ({ fiber, said }) => Effect.andThen(Fiber.await(fiber), said),
  )
  expect(yield* accept).toContain("run synod partitions resume")
  process.exitCode = 0
  const followed = yield* Effect.forkScoped(
    Effect.provide(Stream.runHead(Room.live(hallOf(first)).Count()), copies[0].context),
  )
  const { code, err, out } = yield* resume(copies)
  expect(code, err).toBe(0)
  expect(out).toMatch(/Partition 1 cannot serve all its actors.*run "synod partitions accept"/s)
  expect(yield* accept).toContain("of Room may serve now")
  expect(yield* Fiber.join(followed)).toMatchObject({ value: 10 })
  expect(yield* Effect.provide(joinAll([first, fourth]), copies[0].context)).toEqual([11, 11])
})

scenario("a partition is not resumed alone from before its partition key has changed", function* () {
  const [[zero, one], backup] = [yield* splitTwo("team"), `${temporaryDirectory()}/set`]
  yield* succeed("backup", backup, ...zero.flags)
  for (const node of [zero, one]) yield* Effect.andThen(node.stop, node.startAgain([purses(), rooms("name")]))
  yield* Effect.provide(until(Effect.isSuccess(joinAll([first])), Boolean), zero.newClient)
  const copy = yield* restore(backup, 1, [purses(), rooms("team")])
  const { err } = yield* resume([zero, copy], "--accept-loss")
  expect(err).toMatch(/nothing was resumed.*different partition keys for "Room".*from one backup/)
})

/** Its result has the fields in the order of its argument. */
const withoutName = (({ name: _, ...rest }: typeof key.Type) => rest) as never

const joinBothWays = (node: Node) =>
  Effect.forEach(
    ["a", "b", "c", "d", "e", "f"],
    (team) =>
      Effect.forEach([{ team, site: "home", name: "hall" }, { site: "home", name: "hall", team }], (key) =>
        Effect.map(node.client.call({ service: "Room", procedure: "Join", payload: { key, payload: null } }), (exit) =>
          Object(exit).value)),
  )

scenario("the order of a key's fields does not choose the partition", function* () {
  const [zero] = yield* splitTwo(withoutName)
  expect(yield* joinBothWays(zero)).toEqual(Array(6).fill([1, 2]))
})

scenario("actors that an earlier release has doubled by that order are reported, and kept", function* () {
  sampleAsEarlier()
  const unordered = vi.spyOn(ActorKeys.prototype, "inOrder").mockImplementation((key) => key)
  onTestFinished(() => unordered.mockRestore())
  const [zero] = yield* splitTwo(withoutName)
  const doubled = (yield* joinBothWays(zero)).filter(([, second]) => second === 1).length
  expect(doubled).toBeGreaterThan(0)
  unordered.mockRestore()

  const warnings = Effect.map(
    zero.client.status,
    (all) => all.flatMap(({ status }) => Result.getOrThrow(status).warnings),
  )
  expect(yield* warnings).toEqual([expect.stringContaining("some actors may have a second state")])
  const report = yield* runWith(withoutName, zero, "preflight")
  expect(report.match(/FAILS {2}Room: the row \[.*"hall"\] of actors belongs to another/g)).toHaveLength(doubled)

  expect(yield* runWith(withoutName, zero, "partitions", "accept")).toMatch(/exit 0$/)
  yield* until(warnings, ({ length }) => length === 0)
  expect(yield* runWith(withoutName, zero, "preflight")).toMatch(/note {3}Room: the row .*exit 0$/s)
  const rewritten = (({ site, team }: typeof key.Type) => ({ team, site })) as never
  expect(yield* runWith(rewritten, zero, "partitions", "accept", "--same-results")).toMatch(/may serve now.\nexit 0$/)
  const backup = `${temporaryDirectory()}/set`
  yield* succeed("backup", backup, ...zero.flags)
  const { code, out } = yield* Effect.promise(() => synod("export", "Room.actors", "--from", backup))
  expect([code, out.trim().split("\n").length]).toEqual([0, 6 + doubled])
})
