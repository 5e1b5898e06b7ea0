/** Backups of several partitions, and the commands that read them. */
import { copyFileSync, readdirSync } from "node:fs"
import process from "node:process"
import { Effect, Fiber, Latch, Result } from "effect"
import { expect } from "vitest"
import { Transaction } from "@synod/synod"
import { resume as resumeAll } from "../../src/partitions/operator/resume.ts"
import { each } from "../../src/partitions/client/each.ts"
import * as Rows from "../../src/partitions/client/Rows.ts"
import { placementOf } from "../../src/replicated/machine/service/Placement.ts"
import { awaitSplit, beginSplit, reportOf } from "../../src/partitions/operator/splits.ts"
import { summaryOf, survey } from "../../src/partitions/operator/survey.ts"
import { temporaryDirectory } from "../cli/program.ts"
import {
  contractWith,
  launch,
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
import { first, fourth, keysIn, second, third } from "./fixture.ts"

const newPath = () => `${temporaryDirectory()}/backup`
const filesIn = (set: string) => readdirSync(set).sort().map((name) => `${set}/${name}`)

/** Waits until no message is under way. The partitions are not read at one moment, so it looks twice. */
const settle = ({ context }: Node) =>
  until(
    Effect.replicateEffect(Effect.provide(each(() => Rows.tables), context), 2),
    (looks) =>
      looks.flat().flatMap(({ tables }) => tables).every(({ name, rows }) =>
        !/letters|outbox/.test(name) || rows === 0
      ),
  )

scenario("money that is under way in messages and transactions adds up after a restore", function* () {
  const [[zero, one], set, keys] = [yield* startTwo, newPath(), [first, second, third, fourth]]
  const { purse } = zero
  const move = Effect.andThen(purse(second).Add({ amount: -7 }), purse(third).Add({ amount: 7 }))
  const flows: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
    purse(first).Pay({ to: fourth, amount: 1000 }),
    purse(fourth).Pay({ to: first, amount: 1 }),
    Effect.provide(Transaction.run(move), zero.context),
  ]
  yield* Effect.all(flows)
  const load = Effect.forEach(flows, (flow) => Effect.forever(flow), { concurrency: "unbounded" })
  yield* Effect.raceFirst(load, Effect.forEach([zero, one], ({ flags }) => succeed("backup", set, ...flags)))
  expect(filesIn(set)).toHaveLength(3)
  const copies = [yield* restore(set, 0), yield* restore(set, 1)] as const
  expect((yield* resume([copies[0]])).err).toContain("with spaces between them")
  expect((yield* resume([copies[1], one])).err).toContain("the buckets 0 to 127 have no owner")
  expect((yield* resume([...copies, one])).err).toContain("bucket 128 has two owners")
  // The partitions that a copy still lists are those of its source.
  const row = JSON.stringify({ actor: fourth, balance: 1 })
  for (const args of [["backup", newPath()], ["rows", "put", "Purse.actors", row], ["messages", "list"], ["tables"]]) {
    expect((yield* synod(...args, ...copies[0].flags)).err).toContain("run synod partitions resume")
  }
  for (const _ of ["once", "again"]) {
    expect(yield* resume(copies)).toEqual({ code: 0, out: "All 2 partitions serve", err: "" })
  }
  yield* settle(copies[0])
  const balances = yield* Effect.forEach(keys, (key) => copies[1].purse(key).Balance())
  expect(balances).not.toContain(0)
  expect(balances.reduce((a, b) => a + b)).toBe(0)
})

scenario("a restore that does not fit is noticed, and later messages arrive once the loss is accepted", function* () {
  const [[zero, one], early, late] = [yield* startTwo, newPath(), newPath()]
  const pay = (from: string, to: string, amount: number) =>
    Effect.andThen(zero.purse(from).Pay({ to, amount }), settle(zero))
  yield* pay(first, third, 1)
  yield* succeed("backup", early, ...zero.flags)
  yield* Effect.all([pay(first, third, 1), pay(first, third, 1), pay(fourth, second, 1)])
  yield* succeed("backup", late, ...zero.flags)
  const alone = yield* restore(early, 1)
  const loss = "2 messages between partitions may be lost, and 1 may repeat"
  // This program has gained a type of actor since the backup.
  const newer = yield* restore(late, 0, [purses(), purses(contractWith(undefined, "Till"))])
  expect((yield* resume([newer, alone])).err).toContain(`the backups are of different moments: ${loss}`)
  expect((yield* resume([zero, alone], "--accept-loss")).err).toContain("cluster one still serves as partition 1")
  yield* one.stop
  expect(yield* resume([zero, alone])).toMatchObject({
    code: 1,
    err: expect.stringContaining(`restored alone: ${loss}`),
  })
  expect((yield* Effect.flip(alone.purse(third).Balance())).message).toContain("run synod partitions resume")
  expect(yield* resume([zero, alone], "--accept-loss")).toMatchObject({
    err: "",
    out: `All 2 partitions serve. ${loss}`,
  })
  yield* alone.purse(first).Pay({ to: third, amount: 10 })
  yield* alone.purse(fourth).Pay({ to: second, amount: 20 })
  yield* settle(alone)
  expect([yield* alone.purse(third).Balance(), yield* alone.purse(second).Balance()]).toEqual([11, 21])

  const [own = "", other = ""] = [early, late].map((set) => filesIn(set).at(-1))
  expect(yield* succeed("backup", "verify", early)).toContain("partition 1: buckets 128 to 255")
  copyFileSync(other, own)
  expect((yield* synod("backup", "verify", early)).err).toContain("it belongs to another backup")
  const target = ["--cluster", "next", "--node", "a", "--directory", newPath()]
  expect((yield* synod("restore", "--from", late, ...target)).err).toContain("name one of them with --partition")
  expect((yield* synod("backup", late, ...zero.flags)).err).toContain("a backup of other clusters")
})

scenario("two backups with a transaction between them are noticed, although no message shows it", function* () {
  const [[{ context, flags, purse }], early, late] = [yield* startTwo, newPath(), newPath()]
  const move = Effect.andThen(purse(second).Add({ amount: -7 }), purse(third).Add({ amount: 7 }))
  yield* succeed("backup", early, ...flags)
  yield* Effect.provide(Transaction.run(move), context)
  yield* succeed("backup", late, ...flags)
  expect((yield* resume([yield* restore(late, 0), yield* restore(early, 1)])).err).toContain("of different moments")
})

/** Leaves a transaction open in partition 0, and restores its home from an earlier backup. */
const restoreHome = Effect.gen(function* () {
  const [[zero, one], set, isOpen] = [yield* startTwo, newPath(), yield* Latch.make()]
  yield* succeed("backup", set, ...zero.flags)
  const calls = Effect.forEach([third, second], (key) => one.purse(key).Add({ amount: 7 }))
  const endless = Transaction.run(Effect.all([calls, isOpen.open, Effect.never]))
  yield* Effect.forkScoped(Effect.provide(endless, one.context))
  yield* Effect.andThen(isOpen.await, one.stop)
  return [zero, yield* restore(set, 1)] as const
})

scenario("orders about a transaction reach the partition that has replaced its home", function* () {
  const [zero, restored] = yield* restoreHome
  yield* resumeAll([zero.client, restored.client], true)
  const listed = succeed("transactions", "--json", "--partition", "0", ...zero.flags)
  expect(yield* until(listed, (text) => /no longer knows|does not list/.test(text))).toContain("no longer knows")
})

scenario("resume aborts a transaction whose restored home has no commit, so its actors serve again", function* () {
  const [zero, restored] = yield* restoreHome
  expect((yield* resume([zero, restored], "--accept-loss")).out).toContain("Ended 1 transaction")
  expect(yield* zero.purse(second).Add({ amount: 1 }).pipe(Effect.andThen(zero.purse(second).Balance()))).toBe(1)
  expect((yield* resume([zero, restored], "--accept-loss")).out).not.toContain("Ended")
})

scenario("resume commits the part of a transaction whose restored home has its commit", function* () {
  const [zero, one] = yield* startTwo
  const calls = Effect.forEach([third, second], (key) => one.purse(key).Add({ amount: 7 }))
  yield* Effect.forkScoped(Effect.provide(Transaction.run(Effect.andThen(calls, zero.stop)), one.context))
  yield* until(Effect.provide(Transaction.list, one.newClient), ([listed]) => listed?.state === "committed")
  yield* one.stop
  const both = [yield* restore(zero.directory, 0), yield* restore(one.directory, 1)] as const
  expect((yield* resume(both, "--accept-loss")).code).toBe(0)
  expect(yield* Effect.forEach([third, second], (key) => both[0].purse(key).Balance())).toEqual([7, 7])
  expect(yield* Effect.forEach(both, ({ context }) => Effect.provide(Transaction.list, context))).toEqual([[], []])
})

/** Waits until `synod partitions` shows a state, which must make it exit with 1. */
const notesInState = Effect.fnUntraced(function* (state: string, { flags }: Node) {
  const { err } = yield* until(synod("partitions", ...flags), ({ out }) => out.includes(state))
  expect(process.exitCode).toBe(1)
  process.exitCode = 0
  return err
})

const readinessOf = ({ address }: Node) =>
  Effect.promise(async () => {
    const response = await fetch(`http://${address}/ready`)
    return `${response.status} ${await response.text()}`
  })

scenario("a partition that a restore has replaced takes no write when its nodes come back", function* () {
  const [[zero, one], set] = [yield* startTwo, newPath()]
  yield* Effect.andThen(succeed("backup", set, ...zero.flags), one.stop)
  const next = yield* restore(set, 1)
  expect(yield* until(readinessOf(next), (said) => said.startsWith("200"))).toMatch(/operator only.*resume/)
  expect((yield* resume([zero, next], "--accept-loss")).code).toBe(0)
  const old = yield* one.startAgain([purses()])
  expect((yield* Effect.flip(old(fourth).Add({ amount: 1 }))).message).toContain("stop its nodes for good")
  expect(yield* notesInState("replaced", one)).toContain("stop its nodes for good")
  expect(yield* readinessOf(one)).toMatch(/^503 this partition was replaced/)
  expect(yield* readinessOf(next)).toBe("200 ready\n")
  const row = JSON.stringify({ actor: fourth, balance: 1 })
  expect((yield* synod("rows", "put", "Purse.actors", row, ...one.flags)).err).toContain("stop its nodes for good")
  expect((yield* resume([zero, one], "--accept-loss")).err).toContain("stop its nodes for good")
  yield* zero.purse(fourth).Add({ amount: 5 })
  expect(yield* next.purse(fourth).Balance()).toBe(5)
})

scenario("status and partitions say that a version does not fit the actors", function* () {
  const [zero, one] = yield* startTwo
  yield* Effect.andThen(zero.purse(fourth).Add({ amount: 5 }), one.stop)
  yield* one.startAgain([purses(contractWith(() => first))])
  expect(yield* notesInState("wrong program", zero)).toContain("another partitionKey")
  expect(JSON.stringify(yield* synod("status", ...one.flags))).toContain("another partitionKey")
  expect(process.exitCode).toBe(1)
  process.exitCode = 0
})

scenario("a partition that has not replayed its log shows as missing, and not as spare", function* () {
  const [[zero], spare] = [yield* startTwo, yield* start("two", { partition: 2 })]
  const { entry } = (yield* survey(zero.client))[1]!
  const nodes = (yield* spare.client.status).map((node) => ({
    ...node,
    status: Result.map(node.status, (status) => ({ ...status, leader: null })),
  }))
  expect([summaryOf({ nodes })?.state, summaryOf({ entry: entry!, nodes })?.state]).toEqual(["spare", "missing"])
})

const preflight = Effect.fnUntraced(function* (moved: ReadonlyArray<string>, ...flags: ReadonlyArray<string>) {
  const { fiber, said } = yield* launch(
    [moved.length === 0 ? purses() : purses(contractWith((key) => moved.includes(key) ? first : key))],
    "preflight",
    ...flags,
  )
  yield* Fiber.join(fiber)
  const code = process.exitCode
  process.exitCode = 0
  return `${yield* said}\nexit ${code}`
})

scenario(
  "the follower of a spare cluster warns of its later split, but not of the one that gives it actors",
  function* () {
    const [zero, one] = [yield* start("zero"), yield* start("one", { partition: 1 })]
    const follower = yield* launch([], "backup", "--follow", newPath(), ...one.flags)
    yield* until(follower.said, (text) => text.includes("Copied a base"))
    yield* awaitSplit(zero.client, yield* beginSplit(zero.client, one.client))
    yield* until(follower.said, (text) => text.includes("now serves as partition 1"))
    const two = yield* start("two", { partition: 2 })
    yield* awaitSplit(one.client, yield* beginSplit(one.client, two.client))
    const said = yield* until(follower.said, (text) => text.includes("NO LONGER COVERS"))
    expect(said.match(/actors of partition \d/g)).toEqual(["actors of partition 2"])
  },
)

scenario("preflight fails a program that drops a type, unless the operator names that type", function* () {
  const zero = yield* start("zero")
  yield* zero.purse(first).Add({ amount: 1 })
  const without = (...retired: ReadonlyArray<string>) =>
    succeed("preflight", ...retired.flatMap((name) => ["--retired", name]), ...zero.flags)
  expect(yield* without("Wallet", "Purse")).toMatch(/note {3}Purse: this program lacks.*can read all/s)
  expect(yield* without("Wallet")).toMatch(/FAILS {2}Purse: .*pass --retired Purse.*has not passed/s)
  expect(process.exitCode).toBe(1)
  process.exitCode = 0
})

scenario("followers and preflight cover all partitions, or say that they do not", function* () {
  const [zero, set, file, keys] = [yield* start("zero"), newPath(), newPath(), keysIn(0, 256, 20)]
  const follow = (...flags: ReadonlyArray<string>) => ["backup", "--follow", newPath(), ...zero.flags, ...flags]
  const follower = yield* launch([], ...follow())
  yield* until(follower.said, (text) => text.includes("Copied a base"))
  yield* splitOff(zero)
  yield* until(follower.said, (text) => text.includes("NO LONGER COVERS the actors of partition 1"))
  expect((yield* synod(...follow())).err).toContain("run one follower for each, with --partition")
  yield* until(
    (yield* launch([], ...follow("--partition", "1"))).said,
    (text) => /cluster one.*Copied a base/s.test(text),
  )

  yield* Effect.forEach(keys, (key) => zero.purse(key).Add({ amount: 1 }))
  yield* succeed("snapshot", "--partition", "1", ...zero.flags)
  yield* succeed("backup", set, ...zero.flags)
  yield* succeed("backup", file, "--partition", "1", ...zero.flags)
  expect(yield* preflight([], "--from", file)).toContain("only one partition")
  for (const source of [zero.flags, ["--from", set]]) {
    expect(yield* preflight([], ...source)).toMatch(/^Checked partition 0, .*\nChecked partition 1, .*\n.*\nexit 0$/)
    // No sample has this key, since it is younger than the split.
    expect(yield* preflight([fourth], ...source)).toMatch(
      /FAILS.*another partitionKey.*bound by the rows of Purse\.actors.*exit 1/s,
    )
  }
  expect(yield* preflight(["Ann"], "--from", set)).toMatch(/FAILS.*another partitionKey/)
})

scenario("nodes with another token or secret get no actors", function* () {
  const zero = yield* start("zero")
  for (const setting of ["token", "secret"]) {
    const spare = yield* start(setting, { partition: 1, [setting]: "y".repeat(32) })
    yield* beginSplit(zero.client, spare.client)
    const { problem } = yield* until(reportOf(zero.client), ({ problem, split }) => problem !== null || split === null)
    expect(problem).toContain(`the new nodes have another "${setting}"`)
    yield* succeed("partitions", "split", "0", "--undo", ...zero.flags)
  }
})

scenario("preflight finds a misplaced actor, even if the fingerprint is the same", function* () {
  const services = [purses(contractWith())]
  const [zero, one] = [yield* start("zero", {}, services), yield* start("one", { partition: 1 }, services)]
  yield* awaitSplit(zero.client, yield* beginSplit(zero.client, one.client))
  yield* zero.purse(fourth).Add({ amount: 1 })
  Object.assign(placementOf(services[0]!)!, { bucketOfRow: () => 0 })
  const { fiber, said } = yield* launch(services, "preflight", ...zero.flags)
  expect(yield* Effect.andThen(Fiber.join(fiber), said)).toContain(`"${fourth}" of actors in another partition`)
  process.exitCode = 0
})
