/** What goes along in a split, and what a split survives. */
import { expect } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Fiber, Schedule, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished } from "vitest"
import { Actor, Live, Migration, ReplicatedClient, Table, Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { knobs } from "../../src/internal/knobs.ts"
import { Transfer } from "../../src/partitions/machine/Transfer.ts"
import { TableInfo } from "../../src/replicated/wire/rows.ts"
import type { Services } from "../../src/serve/services.ts"
import { Partitions } from "../../src/partitions/contract.ts"
import { contractOf } from "../../src/partitions/letters.ts"
import { beginSplit, clientOf } from "../../src/partitions/operator/splits.ts"
import {
  Account,
  accounts,
  at,
  crashAll,
  first,
  fourth,
  inCluster,
  keysIn,
  report,
  restartAll,
  rpcs,
  second,
  split,
  third,
} from "./fixture.ts"

const reaches = (phase: string) =>
  Effect.repeat(report, { until: ({ split }) => split?.phase === phase, schedule: Schedule.spaced("20 millis") })

/** The rows that a partition stores, whether it owns them or not. */
const rowsOf = Effect.fnUntraced(function* (service: string, table: string) {
  const { query } = yield* ReplicatedClient
  const { exit } = yield* query({ service, procedure: "~rows.Tables", payload: null, isLocal: true }, "linearizable")
  const tables = Schema.decodeUnknownSync(Schema.Struct({ value: Schema.Array(TableInfo) }))(exit).value
  return tables.find(({ name }) => name === `${service}.${table}`)?.rows
})

const stored = rowsOf("Account", "actors")

/** Begins a split, and keeps it frozen with an open transaction that adds 100. Returns an effect that waits for both. */
const freeze = Effect.fnUntraced(function* (key: string) {
  const account = yield* Account.client
  const slow = Effect.andThen(account(key).Add({ amount: 100 }), Effect.sleep("4 seconds"))
  const options = { timeout: "20 seconds", retryFor: "2 minutes" } as const
  // A split first waits for the transactions that are open. So this one begins while it waits for another.
  const earlier = yield* Effect.forkChild(
    Transaction.run(Effect.andThen(account("earlier").Add({ amount: 1 }), Effect.never), options),
  )
  const splitting = yield* Effect.forkChild(split)
  yield* Effect.repeat(report, { until: ({ problem }) => problem !== null, schedule: Schedule.spaced("100 millis") })
  const transaction = yield* Effect.forkChild(Transaction.run(slow, options))
  yield* Effect.delay(Fiber.interrupt(earlier), 100)
  yield* reaches("frozen")
  return Effect.andThen(Fiber.join(transaction), Fiber.join(splitting))
})

const deployAt = (number: number, ...services: Services) =>
  at(number, Effect.flatMap(TestCluster, ({ deploy }) => deploy(services)))

const deployAll = (...services: Services) => Effect.forEach([0, 1], (number) => deployAt(number, ...services))

inCluster("rows, timers, jobs and idempotency keys go along, and the old partition drops them", function* () {
  const [account, keys] = [yield* Account.client, [...keysIn(0, 128, 700), ...keysIn(128, 256, 900)]]
  yield* Effect.forEach(keys, (key) => account(key).Add({ amount: 1 }), { concurrency: 256 })
  const moving = account(fourth)
  yield* Effect.all([
    moving.Remind({ text: "timer", afterMs: 15_000 }),
    moving.Work({ text: "job" }),
    moving.AddOnce({ id: "x" }),
  ])
  yield* split
  expect([yield* stored, yield* at(1, stored)]).toEqual([700, 900])
  expect(yield* (yield* at(1, Account.client))(fourth).AddOnce({ id: "x" })).toBe(2)
  yield* Effect.sleep("40 seconds")
  expect([yield* moving.Heard(), yield* moving.Balance()]).toEqual([["timer", "JOB"], 2])
})

const Book = Actor.make("Book", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Fill"), Rpc.make("Count", { success: Schema.Int })),
})

const books = Actor.implement(Book, {
  tables: { words: Table.schema(Schema.Struct({ word: Schema.String }), { key: ({ word }) => word }) },
  handlers: {
    *Fill(_, { words }) {
      for (const end of ["a", "b"]) yield* words.set({ word: "x".repeat(1_100_000) + end })
    },
    Count: (_, { words }) => words.count(),
  },
})

inCluster("a split removes the moved rows even if their keys fit into no call, and only those", function* () {
  const book = yield* Book.client
  yield* Effect.all([book(first).Fill(), book(fourth).Fill()])
  yield* Effect.timeout(split, "1 minute")
  expect([yield* book(first).Count(), yield* book(fourth).Count()]).toEqual([2, 2])
  expect([yield* rowsOf("Book", "words"), yield* at(1, rowsOf("Book", "words"))]).toEqual([2, 2])
}, { services: [books] })

inCluster("calls and messages in all directions take effect once and in order across three splits", function* () {
  const [account, keys] = [yield* Account.client, [first, third, fourth]]
  const splitting = yield* Effect.forkChild(
    Effect.andThen(split, Effect.all([split, at(1, split)], { concurrency: 2 })),
  )
  let rounds = 0
  for (; splitting.pollUnsafe() === undefined; yield* Effect.sleep("50 millis")) {
    rounds++
    yield* Effect.forEach(
      keys,
      Effect.fnUntraced(function* (key) {
        expect(yield* account(key).Add({ amount: 1 })).toBe(rounds)
        for (const to of keys) yield* account(key).Tell({ to, text: `${key} ${rounds}` })
      }),
      { concurrency: 3 },
    )
  }
  yield* Effect.andThen(Fiber.join(splitting), Effect.sleep("2 seconds"))
  for (const [key, to] of Arr.cartesian(keys, keys)) {
    const heard = (yield* account(to).Heard()).filter((text) => text.startsWith(`${key} `))
    expect(heard).toEqual(Arr.range(1, rounds).map((round) => `${key} ${round}`))
  }
  for (const number of [0, 1, 2, 3]) {
    expect((yield* at(number, report)).directory.map(({ from }) => from)).toEqual([0, 64, 128, 192])
  }
})

inCluster("a live query follows its actor, and caughtUp waits for the new owner", function* () {
  const seen: Array<number> = []
  yield* Effect.forkChild(Stream.runForEach(Account.live(fourth).Balance(), (one) => Effect.sync(() => seen.push(one))))
  yield* split
  yield* Effect.andThen((yield* Account.client)(fourth).Add({ amount: 1 }), Live.caughtUp)
  expect(seen).toEqual([0, 1])
})

inCluster("an open transaction ends before the cut, and only writes to the moving half wait for it", function* () {
  const [account, done] = [yield* Account.client, yield* freeze(fourth)]
  const startMs = yield* Clock.currentTimeMillis
  const waiting = yield* Effect.forkChild(account(third).Add({ amount: 1 }), { startImmediately: true })
  expect([yield* account(first).Add({ amount: 1 }), yield* account(third).Balance()]).toEqual([1, 0])
  expect((yield* Clock.currentTimeMillis) - startMs).toBeLessThan(20)
  expect(yield* Fiber.join(waiting)).toBe(1)
  expect((yield* Clock.currentTimeMillis) - startMs).toBeLessThan(1000)
  yield* done
  expect([yield* account(fourth).Balance(), yield* account(third).Balance()]).toEqual([100, 1])
})

for (const [number, name] of ["source", "target"].entries()) {
  inCluster(`a split finishes after all nodes of its ${name} have died in the freeze`, function* () {
    const done = yield* freeze(fourth)
    yield* at(number, Effect.all([crashAll, Effect.sleep("3 seconds"), restartAll]))
    yield* done
    expect([yield* (yield* Account.client)(fourth).Balance(), yield* stored]).toEqual([100, 0])
  })
}

inCluster(
  "the source serves while the target is down, and an undone split can begin again without old rows",
  function* () {
    const [account, { Undo }] = [yield* Account.client, yield* Partitions.client]
    const done = yield* Effect.andThen(account(fourth).Add({ amount: 7 }), freeze(first))
    yield* at(1, crashAll)
    yield* account(fourth).Close()
    const target = (yield* report).split!.target.id
    yield* Undo({ target, problem: "enough" })
    expect((yield* Effect.flip(done)).message).toContain("was undone, and nothing has moved: enough")
    yield* at(1, restartAll)
    const atSpare = (yield* at(1, Account.client))(fourth)
    const refusal = { code: "CannotServe", problem: expect.stringContaining("has no actors yet") }
    expect(yield* Effect.flip(atSpare.Balance())).toMatchObject(refusal)
    expect(yield* Effect.flip(atSpare.Close())).toMatchObject(refusal)
    yield* beginSplit(yield* ReplicatedClient, yield* at(1, Effect.service(ReplicatedClient)))
    yield* Effect.sleep("3 seconds")
    expect([(yield* at(1, report)).mode, yield* at(1, stored)]).toEqual(["serving", 0])
    expect((yield* Effect.flip(Undo({ target, problem: "" }))).message).toContain("can only finish")
  },
)

inCluster("a cluster that is not spare gets no actors", function* () {
  const other = yield* Effect.provide(Effect.service(ReplicatedClient), (yield* TestCluster).other("other"))
  expect((yield* Effect.flip(beginSplit(yield* ReplicatedClient, other))).message).toContain("are not spare")
}, { others: { other: { services: [accounts()] } } })

const changes = {
  "moves all actors": (key: string) => key.length,
  "moves one actor that is no sample": (key: string) => key === fourth ? first : key,
}

for (const [change, partitionKey] of Object.entries(changes)) {
  inCluster(`after a split, a version that ${change} is refused, and loses nothing`, function* () {
    const account = (yield* Account.client)(fourth)
    yield* Effect.all([account.Add({ amount: 5 }), account.Remind({ text: "timer", afterMs: 1000 })])
    yield* deployAll(
      accounts(Actor.make("Account", { key: Schema.String, rpcs, partitionKey })),
    )
    yield* Effect.sleep("5 seconds")
    expect((yield* Effect.flip(account.Balance())).message).toContain("another partitionKey")
    yield* Effect.andThen(deployAll(accounts()), Effect.sleep("5 seconds"))
    expect([yield* account.Balance(), yield* account.Heard()]).toEqual([5, ["timer"]])
  }, { partitions: 2 })
}

/** All versions have the same source of their partition key. */
const withHelper = (homeOf: (key: string) => string) =>
  accounts(Actor.make("Account", { key: Schema.String, rpcs, partitionKey: (key) => homeOf(key) }))

const [unchanged, movingOne] = [withHelper((key) => key), withHelper((key) => key === fourth ? first : key)]

inCluster("a changed helper is refused, although its actor does not exist yet and its partition is down", function* () {
  const account = yield* Account.client
  yield* Effect.andThen(at(1, crashAll), deployAt(0, movingOne))
  expect((yield* Effect.flip(account(first).Tell({ to: fourth, text: "hello" }))).message).toContain(
    "another partitionKey",
  )
  yield* deployAt(0, withHelper((same) => same))
  expect(yield* account(first).Add({ amount: 1 })).toBe(1)
}, { partitions: 2, services: [unchanged] })

const homes = new Map([["vip", first]])
let suffix = ""

inCluster("a table or variable that changes while the program runs moves no actor", function* () {
  const account = yield* Account.client
  const keys = [first, second, third, fourth]
  for (const key of keys) yield* account(key).Add({ amount: 5 })
  homes.set(fourth, first)
  suffix = "!"
  for (const key of keys) expect(yield* account(key).Add({ amount: 1 })).toBe(6)
}, { partitions: 2, services: [withHelper((key) => homes.get(key) ?? key + suffix)] })

const teams = new Map([["vip", first]])
const Member = Actor.make("Member", {
  key: Schema.String,
  partitionKey: (key) => teams.get(key) ?? key,
  rpcs: RpcGroup.make(Rpc.make("Poke", { payload: { next: Schema.NullOr(Schema.String) } })),
})
const members = Actor.implement(Member, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    Poke: ({ next }, self) => next === null ? self.set(1) : Member.local(next).Poke({ next: null }),
  },
})

inCluster("such a change allows no direct call to an actor of another partition", function* () {
  const member = (yield* Member.client)(first)
  yield* member.Poke({ next: "vip" })
  teams.set(fourth, first)
  expect(String(yield* Effect.exit(member.Poke({ next: fourth })))).toContain("has changed since the node started")
}, { partitions: 2, services: [members] })

inCluster("a new type whose partition key is refused holds up no other new type", function* () {
  const cache: Record<string, string> = { vip: first }
  const [Fine, Caching, Local] = [undefined, (key: string) => cache[key] ??= key, () => Deno.pid].map((
    partitionKey,
    at,
  ) =>
    Actor.make(`New${at}`, {
      key: Schema.String,
      rpcs: RpcGroup.make(Rpc.make("Ping")),
      ...partitionKey && { partitionKey },
    })
  )
  yield* deployAll(
    accounts(),
    ...[Fine!, Caching!, Local!].map((one) => Actor.implement(one, { handlers: { Ping: () => Effect.void } })),
  )
  yield* (yield* Fine!.client)(first).Ping()
  for (const refused of [Caching!, Local!]) {
    expect((yield* Effect.flip((yield* refused.client)(first).Ping())).message).toContain("could change unnoticed")
  }
}, { partitions: 2 })

const seats = new Map([["vip", 0]])

inCluster("actors whose partition key fills its own table do not split", function* () {
  expect((yield* Effect.flip(split)).message).toMatch(/nothing has moved: .* has changed since the node started/)
}, { services: [withHelper((key) => `${seats.get(key) ?? seats.set(key, seats.size).size - 1}`)] })

inCluster("actors whose partition key could change unnoticed do not split", function* () {
  expect((yield* Effect.flip(split)).message).toMatch(/nothing has moved: .* it uses "Deno"/)
  expect(yield* (yield* Account.client)(fourth).Add({ amount: 1 })).toBe(1)
}, { services: [withHelper((key) => Deno.env.get("REGION") ?? key)] })

inCluster("a partition takes no letters from a cluster that is not in its directory", function* () {
  const client = yield* Effect.provideServiceEffect(contractOf("Account").client, ReplicatedClient, clientOf(0))
  const send = (id: string) => client["~letters.Accept"]({ sender: { from: 128, id }, letters: [] })
  expect(yield* send((yield* report).directory[1]!.id)).toEqual([])
  expect((yield* Effect.flip(send("replaced"))).message).toContain("another cluster")
}, { partitions: 2 })

inCluster("a type that is deployed after a split spreads over the partitions, and migrates in each", function* () {
  const Note = Actor.make("Note", {
    key: Schema.String,
    rpcs: RpcGroup.make(Rpc.make("Bump", { success: Schema.Int })),
  })
  const state = Schema.Struct({ count: Schema.Int })
  const notes = (...migrations: ReadonlyArray<Migration.Migration>) =>
    Actor.implement(Note, {
      state,
      initial: { count: 0 },
      migrations,
      handlers: {
        Bump: (_, self) => Effect.map(self.update(({ count }) => ({ count: count + 1 })), ({ count }) => count),
      },
    })
  const note = yield* Note.client
  yield* deployAll(accounts(), notes())
  expect([yield* note(first).Bump(), yield* note(fourth).Bump()]).toEqual([1, 1])
  const tenfold = Migration.rows("tenfold", {
    table: "state.actors",
    from: state,
    to: state,
    convert: ({ count }) => ({ count: 10 * count }),
  })
  yield* Effect.andThen(deployAll(accounts(), notes(tenfold)), at(1, split))
  expect([yield* note(first).Bump(), yield* note(fourth).Bump()]).toEqual([11, 11])
}, { partitions: 2 })

inCluster("a version without actors does not take a later partition for the first", function* () {
  expect((yield* Effect.flip(deployAll())).message).toContain("only a program with actors can have partitions")
}, { partitions: 2 })

inCluster("a split that a writer outruns says so, and ends once that writer stops", function* () {
  const [{ splitPageRows }, { next }] = [knobs, Transfer.prototype]
  onTestFinished(() => {
    knobs.splitPageRows = splitPageRows
    Transfer.prototype.next = next
  })
  // The copy sends 40 rows a second, and the writer adds more.
  knobs.splitPageRows = 2
  Transfer.prototype.next = function () {
    busyFor(50)
    return next.call(this)
  }
  const tell = (yield* Account.client)(fourth).Tell({ to: fourth, text: "busy" })
  const splitting = yield* Effect.forkChild(Effect.delay(split, 100))
  const problem = Effect.repeat(Effect.map(report, ({ problem }) => problem), {
    until: (problem) => problem !== null,
    schedule: Schedule.spaced("100 millis"),
  })
  const write = Effect.forever(Effect.delay(Effect.replicateEffect(tell, 12, { concurrency: 12 }), 50))
  expect(yield* Effect.raceFirst(problem, write)).toContain("change faster than they are copied")
  yield* Fiber.join(splitting)
  expect((yield* report).problem).toBeNull()
})
