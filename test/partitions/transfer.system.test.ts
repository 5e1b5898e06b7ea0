/** The steps of a split, on two state machines. A copy in pages is held to its plain twin: all rows, filtered at once. */
import { expect, it, onTestFinished } from "vitest"
import { Effect, Random, Schema } from "effect"
import { Actor, ReplicatedService } from "@synod/synod"
import { RpcGroup } from "effect/rpc"
import { knobs } from "../../src/internal/knobs.ts"
import { bucketOf } from "../../src/model/Partition.ts"
import { reachOf } from "../../src/replicated/machine/run/InnerCalls.ts"
import { Transfer } from "../../src/partitions/machine/Transfer.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { tablesWithin } from "../../src/replicated/machine/stored/moves.ts"
import { toJson } from "../../src/replicated/machine/stored/Stored.ts"
import { PartitionsServer } from "../../src/partitions/owner.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { batch, Bench, exitOf, success } from "../replicated/Bench.ts"
import { Account, accounts, first, fourth, keysIn } from "./fixture.ts"

const server = accounts()
const credentials = { secret: "", token: "" }

const entry = (number: number) => ({
  number,
  from: 128 * number,
  name: `${number}`,
  id: `${number}`,
  members: [],
  version: 0,
})
const samples = [{ service: "Account", keys: [] }]

const cluster = (partition: number) => {
  const bench = new Bench(server, Queues, PartitionsServer)
  Object.assign(bench.machine.surroundings, { partition })
  const session = bench.open()
  const step = (name: string, payload: Schema.Json) => exitOf(bench.call(session, `~partitions.${name}`, payload))
  const call = (name: string, key: string, payload: Schema.Json = null, request?: number) =>
    bench.call(session, `Account.${name}`, { key, payload }, request === undefined ? {} : { request })
  const rows = () =>
    tablesWithin(bench.machine.recordOf("Account").data.stored).flatMap(({ path, rows }) =>
      Array.from(
        rows.entries(),
        ([key, row]) => ({ path, key, keys: row.keys, weight: row.weight, row: toJson(row.stored) }),
      )
    ).toArray()
  const transfer = (kind: "copy" | "remove") => {
    const [made, install] = [
      new Transfer(bench.machine, kind, { from: 128, to: 256 }),
      bench.machine.install.bind(bench.machine),
    ]
    bench.machine.install = (writeSet) => (install(writeSet), made.installed(writeSet))
    return made
  }
  return { bench, session, step, call, rows, transfer }
}

/** Two clusters at the start of a copy, whose epoch is 2. */
const splitting = () => {
  const [source, target] = [cluster(0), cluster(1)]
  source.step("Split", { source: entry(0), target: entry(1) })
  source.step("Copy", { target: "1", samples })
  target.step("Join", { source: entry(0), credentials, target: entry(1), epoch: 2, samples })
  return { source, target }
}

/** Every row of these tests begins with the key of its actor, which the outbox has as JSON. */
const moves = ({ key, path }: { key: unknown; path: ReadonlyArray<string> }) => {
  const [actor] = [key].flat()
  return bucketOf(path[0] === "system" ? String(actor) : JSON.stringify(actor)) >= 128
}

const keys = keysIn(0, 256, 12)

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "pages under drawn writes add up to the moving rows, and a sweep leaves the others (seed %i)",
  (seed) => {
    const before = { ...knobs }
    onTestFinished(() => void Object.assign(knobs, before))
    knobs.splitPageRows = 2 + seed
    const random = Effect.runSync(Random.withSeed(Effect.service(Random.Random), seed))
    const pick = <A>(all: ReadonlyArray<A>) => all[Math.floor(random.nextDoubleUnsafe() * all.length)]!
    const { source, target } = splitting()
    const write = () => {
      const [key, text] = [pick(keys), pick(["x", "y", "z"])]
      const [name, payload] = pick<[string, Schema.Json]>([["Add", { amount: 1 }], ["Tell", { to: pick(keys), text }], [
        "Remind",
        { text, afterMs: 9000 },
      ], ["Close", null]])
      expect(exitOf(source.call(name, key, payload))?._tag).toBe("Success")
    }
    const copy = source.transfer("copy")
    let number = 0
    const send = () => {
      const [page, isDone] = copy.next()
      expect(
        target.step("Receive", { epoch: 2, number: number++, text: JSON.stringify(page), isLast: true, nowMs: 0 })
          ?._tag,
      ).toBe("Success")
      if (isDone) expect(target.rows()).toEqual(source.rows().filter(moves))
      return isDone
    }
    for (let count = 0; count < 60; count++) write()
    for (let count = 0; count < 120; count++) count === 70 ? copy.startOver() : pick([write, send])()
    source.step("Freeze", { epoch: 2, forMs: 1000 })
    while (!send());
    const staying = source.rows().filter((row) => !moves(row))
    expect(Math.min(staying.length, target.rows().length)).toBeGreaterThan(0)
    source.step("Cut", { epoch: 3 })
    const sweep = source.transfer("remove")
    for (let isDone = false, page; !isDone; source.step("Sweep", { epoch: 3, text: JSON.stringify(page) })) {
      ;[
        page,
        isDone,
      ] = sweep.next()
    }
    expect(source.rows()).toEqual(staying)
  },
)

/** Copies 20 moving actors in pages of 4 rows, and has these actors written before each page. */
const copyBeside = (busy: ReadonlyArray<string>) => {
  const { splitPageRows } = knobs
  onTestFinished(() => void (knobs.splitPageRows = splitPageRows))
  knobs.splitPageRows = 4
  const { source } = splitting()
  const addTo = (keys: ReadonlyArray<string>) => keys.forEach((key) => source.call("Add", key, { amount: 1 }))
  addTo(keysIn(128, 256, 20))
  const copy = source.transfer("copy")
  const ends = Array.from({ length: 30 }, () => (addTo(busy), copy.next()[1]))
  return { copy, isDone: ends.at(-1) }
}

it("a copy catches up, however fast the rows that stay are written", () => {
  const { copy, isDone } = copyBeside(keysIn(0, 128, 20))
  expect([isDone, copy.resent]).toEqual([true, 0])
})

it("a copy comes to the end of its tables, however fast the moving rows are written", () => {
  const { copy, isDone } = copyBeside(keysIn(128, 256, 20))
  expect([isDone, copy.progress, copy.backlog]).toEqual([false, 1, 16])
})

it("a call that is repeated across the cut gets its first answer, and a new one gets a hint", () => {
  const { source: { call, step } } = splitting()
  expect(call("Add", fourth, { amount: 1 }, 900)).toEqual(success(1))
  step("Freeze", { epoch: 2, forMs: 1000 })
  expect([call("Add", fourth, { amount: 1 }, 901), call("Add", first, { amount: 1 })]).toMatchObject([
    { isPause: true },
    success(1),
  ])
  step("Cut", { epoch: 3 })
  expect(call("Add", fourth, { amount: 1 }, 900)).toEqual(success(1))
  expect(call("Add", fourth, { amount: 1 }, 901)).toMatchObject({
    isFinal: true,
    moved: { directory: [entry(0), entry(1)] },
  })
})

it("a freeze that has run out allows no cut, nor does a later one allow that of a former leader", () => {
  const { source: { bench, call, step } } = splitting()
  step("Freeze", { epoch: 2, forMs: 1000 })
  bench.nowMs = 1000
  expect([call("Add", fourth, { amount: 1 }), step("Cut", { epoch: 3 })]).toMatchObject([success(1), { value: false }])
  step("Freeze", { epoch: 3, forMs: 1000 })
  expect(step("Cut", { epoch: 3 })?._tag).toBe("Failure")
})

it("a target refuses a page of a former leader, one after a gap, and any once it serves", () => {
  const { target: { step } } = splitting()
  const page = (epoch: number, number: number) =>
    step("Receive", { epoch, number, text: '{"changes":[],"remembered":[]}', isLast: true, nowMs: 0 })?._tag
  for (const epoch of [5, 2]) step("Join", { source: entry(0), credentials, target: entry(1), epoch, samples })
  expect([page(2, 0), page(5, 1), page(5, 0)]).toEqual(["Failure", "Failure", "Success"])
  step("Learn", { directory: [entry(0), entry(1)] })
  expect([page(5, 1), step("Join", { source: entry(0), credentials, target: entry(1), epoch: 9, samples })?._tag])
    .toEqual([
      "Failure",
      "Failure",
    ])
})

it("a cluster with data takes no copy, even if it is restarted as a spare one", () => {
  const { bench, call, rows, session } = cluster(0)
  call("Add", first, { amount: 1 })
  Object.assign(bench.machine.surroundings, { partition: 1 })
  bench.driver.evaluator = undefined
  const answer = bench.call(session, "~partitions.Join", {
    source: entry(0),
    credentials,
    target: entry(1),
    epoch: 2,
    samples,
  })
  expect([answer, rows().length]).toMatchObject([{ problem: expect.stringContaining('have data of "Account"') }, 1])
})

it("what would cross partitions is refused with one partition too", () => {
  const plain = compile(
    ReplicatedService.make("Plain", {
      rpcs: RpcGroup.make(),
      state: Schema.Int,
      initial: 0,
      uses: [server],
      handlers: {},
    }),
  )
  expect(() => reachOf(plain, [plain, compile(server), compile(Queues)])).toThrow("may live in other partitions")
  expect(() => Actor.implement(Account, { unique: {} } as never)).toThrow("would cross partitions")
})

it("a hold ends by itself, but a restored partition remembers which backup it is from", () => {
  const holdAfter = (restoration: object) => {
    const { source: { bench, step } } = splitting()
    step("Freeze", { epoch: 2, forMs: 1000 })
    for (const name of ["Cut", "Finish"]) step(name, { epoch: 3 })
    step("Hold", { backup: "monday", forMs: 1000 })
    bench.driver.apply({ ...batch(5000, []), rules: 3, ...restoration })
    return bench.query("~partitions.HeldFor")
  }
  expect([{}, { restoration: { source: "file", index: 9 } }].map(holdAfter)).toMatchObject([{ value: null }, {
    value: "monday",
  }])
})
