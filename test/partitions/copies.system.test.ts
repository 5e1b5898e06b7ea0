/** Restored copies beside their source, and old partitions that come back after a restore. */
import { mkdirSync, readdirSync } from "node:fs"
import { Effect } from "effect"
import { expect } from "vitest"
import { awaitSplit, beginSplit, reportOf } from "../../src/partitions/operator/splits.ts"
import { temporaryDirectory } from "../cli/program.ts"
import {
  type Node,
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
import { fourth } from "./fixture.ts"

const backUp = Effect.fnUntraced(function* ({ flags }: Node) {
  const set = `${temporaryDirectory()}/set`
  yield* succeed("backup", set, ...flags)
  return set
})

/** Restores both partitions and resumes them. Partition 0 takes the address of a stopped node, if one is given. */
const restoreBoth = Effect.fnUntraced(function* (set: string, inPlaceOf?: Node) {
  const both = [yield* restore(set, 0, undefined, inPlaceOf), yield* restore(set, 1)] as const
  expect((yield* resume(both)).out).toBe("All 2 partitions serve")
  return both
})

const directoriesOf = (nodes: ReadonlyArray<Node>) =>
  Effect.forEach(nodes, ({ client }) => Effect.map(reportOf(client), ({ directory }) => directory))

const stop = (...nodes: ReadonlyArray<Node>) => Effect.forEach(nodes, ({ stop }) => stop)

const expectNoWrite = Effect.fnUntraced(function* (node: Node) {
  const old = yield* node.startAgain([purses()])
  expect((yield* Effect.flip(old(fourth).Add({ amount: 1 }))).message).toContain("stop its nodes for good")
  expect((yield* Effect.promise(() => fetch(`http://${node.address}/ready`, { method: "HEAD" }))).status).toBe(503)
  return old
})

scenario("resume does not join a deployment with its copy", function* () {
  const [zero, one] = yield* startTwo
  const copies = yield* restoreBoth(yield* backUp(zero))
  const ofCopy = yield* restore(yield* backUp(copies[0]), 1)
  const all = [zero, one, ...copies, ofCopy]
  const before = yield* directoriesOf(all)
  for (const mixed of [[zero, copies[1]], [copies[0], one]]) {
    expect((yield* resume(mixed, "--accept-loss")).err).toMatch(/nothing was resumed.*not of one deployment.*name only/)
  }
  expect(yield* directoriesOf(all)).toEqual(before)
  expect((yield* resume([zero, one])).code).toBe(0)
  yield* one.stop
  expect((yield* resume([zero, ofCopy], "--accept-loss")).err).toContain("not of one deployment")
})

scenario("a restored partition neither watches nor undoes the split of its source", function* () {
  const [[zero], spare] = [yield* startTwo, yield* start("two", { partition: 2, secret: "y".repeat(32) })]
  yield* beginSplit(zero.client.partitions!.home, spare.client)
  const { flags } = yield* restore(yield* backUp(zero), 0)
  for (const more of [["--undo"], [], ["--to", spare.address]]) {
    expect((yield* synod("partitions", "split", "0", ...more, ...flags)).err).toContain("run synod partitions resume")
  }
})

scenario("an old partition takes no write after a restore of all, nor after a second one", function* () {
  const [zero, one] = yield* startTwo
  const set = yield* backUp(zero)
  yield* stop(zero, one)
  const next = yield* restoreBoth(set, zero)
  yield* expectNoWrite(one)
  expect((yield* resume([next[0], one], "--accept-loss")).err).toContain("not of one deployment")
  yield* stop(...next)
  yield* restoreBoth(set, zero)
  yield* expectNoWrite(next[1])
})

scenario("two old partitions take no write after a restore to before their splits", function* () {
  const zero = yield* start("zero")
  const file = yield* backUp(zero)
  const [one, two] = [yield* splitOff(zero), yield* start("two", { partition: 2 })]
  yield* awaitSplit(zero.client.partitions!.home, yield* beginSplit(zero.client.partitions!.home, two.client))
  yield* until(reportOf(one.client), ({ directory }) => directory.length === 3)
  yield* stop(zero, one, two)
  yield* (yield* restore(file, 0, undefined, zero)).purse(fourth).Balance()
  yield* Effect.forEach([two, one], expectNoWrite)
})

scenario("a partition starts while the restored cluster at its peer's address is not resumed", function* () {
  const [zero, one] = yield* startTwo
  const set = yield* backUp(zero)
  yield* stop(zero, one)
  yield* restore(set, 0, undefined, zero)
  yield* (yield* one.startAgain([purses()]))(fourth).Add({ amount: 1 })
})

scenario("a copy at the address of a partition that is down stops none that runs, or that hears one", function* () {
  const [[zero, one], two] = [yield* startTwo, yield* start("two", { partition: 2 })]
  const set = yield* backUp(zero)
  yield* awaitSplit(zero.client.partitions!.home, yield* beginSplit(zero.client.partitions!.home, two.client))
  yield* until(reportOf(one.client), ({ directory }) => directory.length === 3)
  yield* zero.stop
  yield* restoreBoth(set, zero)
  yield* one.purse(fourth).Add({ amount: 1 })
  yield* one.stop
  expect(yield* (yield* one.startAgain([purses()]))(fourth).Balance()).toBe(1)
})

scenario("a partition that has met a copy at its peer's old address serves once it finds that peer", function* () {
  const ofZero = { directory: temporaryDirectory() }
  const zero = yield* start("zero", ofZero)
  const one = yield* splitOff(zero)
  const set = yield* backUp(zero)
  yield* stop(zero, one)
  yield* restoreBoth(set, zero)
  const purse = yield* expectNoWrite(one)
  expect((yield* resume([yield* start("zero", { ...ofZero, disk: "existing" }), one])).code).toBe(0)
  yield* until(Effect.isSuccess(purse(fourth).Add({ amount: 1 })), (hasWorked) => hasWorked)
})

scenario("a backup of several partitions takes an empty directory, or a new one with a slash", function* () {
  const [zero, parent] = [yield* start("zero"), temporaryDirectory()]
  const paths = [`${parent}/new/`, `${parent}/empty`] as const
  mkdirSync(paths[1])
  expect((yield* synod("backup", paths[0], ...zero.flags)).err).toContain("it is not the name of a file")
  expect((yield* synod("backup", paths[1], ...zero.flags)).err).toContain("it is a directory")
  yield* splitOff(zero)
  for (const path of paths) {
    yield* succeed("backup", path, ...zero.flags)
    yield* succeed("backup", "verify", path)
    expect(readdirSync(path)).toHaveLength(3)
  }
})
