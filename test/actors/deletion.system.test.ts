/** An actor that is written again while its old rows are still being removed. */
import { expect, it } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { mencius } from "@synod/synod/variants"
import type { State } from "../../src/actors/Type.ts"
import { LeaderEvaluator } from "../../src/replicated/machine/LeaderEvaluator.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import { procedures } from "../../src/replicated/wire/rows.ts"
import { Dice } from "../../src/testing/faults/Dice.ts"
import * as F from "./fixture.ts"
import { hall, Inbox, inbox, inCluster, Lines, look, Refused, room, run, script } from "./fixture.ts"

const fill = (room: F.Room, count: number, by = "old") =>
  Effect.forEach(Array(count).keys(), (at) => room.lines.set({ id: `${at}`, by }), { discard: true })
const tell = (text: string) => script(() => Inbox.send("ann").Put({ text }))

/** A leader that takes only as many steps of a purge as the test allows. */
class Leader extends LeaderEvaluator {
  constructor() {
    const fail = (_: string, defect: unknown) => expect.fail(String(defect))
    const empty = new StateMachine([room(), inbox()].map((one) => compile(one)), fail, () => {})
    super(empty, new Map(), { overrunOf: () => undefined, isDeploying: () => false })
    this.purge(0)
  }

  get state() {
    return this.inner.named("Room").value as State
  }

  purge(steps: number) {
    const { dueWork } = this.inner.named("Room")
    dueWork.isSuspended = false
    const head = { origin: "a", number: this.batches, seen: this.batches, nowMs: this.nowMs + 1, seed: 1, rules: 3 }
    this.evaluate({ ...head, length: 0, entries: [] }, {
      order: (services) => services,
      hasRows: () => false,
      nextRow: () => steps-- > 0 ? dueWork.rows.firstAt(this) : undefined,
      takes: () => true,
      left: () => {},
      beganMsOf: () => undefined,
      isForSlowRow: () => false,
      resumes: () => true,
      resumesRow: () => false,
      sweepsAgain: () => false,
      freeRows: () => false,
      maxRows: () => Infinity,
      finish: () => {},
      begin: () => {},
    })
    dueWork.isSuspended = true
  }

  call(procedure: string, payload: Schema.Json) {
    const call = { _tag: "Call", session: "", request: 0, settled: 0, service: "Room", procedure, payload } as const
    return Reflect.get(this.schedule(call, 1), "exit")
  }

  run(code: Parameters<typeof script>[0]) {
    return this.call("Run", { key: hall, payload: script(code) }).value
  }
}

it.effect.each([1, 2, 3, 4])(
  "an actor has the rows of a plain map at each step of a purge (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const dice = new Dice(yield* Random.Random)
      const leader = new Leader()
      const plain = new Map<string, string>()
      for (let step = 0; step < 150; step++) {
        const id = `${dice.below(200)}`
        const by = `step ${step}`
        const kind = dice.oneOf("set", "set", "remove", "purge", "purge", "purge", "fill", "delete")
        if (kind === "set") leader.run((room) => room.lines.set({ id, by })), plain.set(id, by)
        if (kind === "remove") leader.run((room) => room.lines.remove(id)), plain.delete(id)
        if (kind === "delete") leader.run((room) => room.delete), plain.clear()
        if (kind === "purge") leader.purge(dice.oneOf(1, 2))
        if (kind === "fill") {
          leader.run((room) => fill(room, Number(id), by))
          for (const at of Array(Number(id)).keys()) plain.set(`${at}`, by)
        }
        const expected = [...plain.keys()].sort().map((id) => ({ id, by: plain.get(id) }))
        expect(JSON.stringify(leader.run((room) => room.lines.range()))).toBe(JSON.stringify(expected))
      }
      leader.purge(256)
      expect([Table.size(leader.state.lines!), Table.size(leader.state.system.deletions)]).toEqual([plain.size, 0])
    }).pipe(Random.withSeed(seed)),
)

it("a deletion removes large rows a few at a time", () => {
  const leader = new Leader()
  leader.run((room) => fill(room, 8, "x".repeat(800_000)))
  leader.purge(0)
  const left = () => Table.size(leader.state.lines!)
  leader.run((room) => room.delete)
  expect([left(), leader.run((room) => room.lines.count())]).toEqual([5, 0])
  leader.purge(1)
  expect(left()).toBe(2)
  leader.purge(1)
  expect([left(), Table.size(leader.state.system.deletions)]).toEqual([0, 0])
})

const midway = () => {
  const leader = new Leader()
  leader.run((room) => Effect.andThen(fill(room, 200), room.delete))
  leader.run((room) => fill(room, 1, "new"))
  return leader
}

it("an operator cannot write a row that the purge would take", () => {
  const leader = midway()
  const put = (actor: typeof hall) =>
    leader.call(procedures.put.name, { table: "Room.lines", row: { actor, id: "99", by: "old" } })
  expect(put(hall).error.problem).toContain("its old rows are still being removed")
  expect(put({ ...hall, name: "attic" })._tag).toBe("Success")
  leader.purge(256)
  expect(put(hall).value.outcome).toBe("inserted")
})

inCluster("a handler can delete a large actor and begin again, with rows and timers of the old names", function* () {
  yield* run(function* (room) {
    yield* fill(room, 300)
    for (const at of Array(100).keys()) yield* room.timer(`${at}`, { at: 0 }).Run(tell("old"))
    yield* room.delete
    yield* room.lines.set({ id: "99", by: "new" })
    yield* room.timer("99", { after: "1 second" }).Run(tell("new"))
  })
  yield* Effect.sleep("2 seconds")
  expect(yield* look((room) => room.lines.range())).toEqual([{ id: "99", by: "new" }])
  expect([yield* F.textsOf("ann"), yield* F.entries]).toEqual([["new"], []])
})

inCluster("the failures of a repeating timer share one entry, which goes with its actor", function* () {
  yield* run((room) => room.timer("a", { every: "1 second" }).Run(script(() => Effect.fail(new Refused()))))
  yield* Effect.sleep(5500)
  expect(yield* F.entries).toMatchObject([{ kind: "failed", fault: { attempts: 5 } }, { kind: "timer" }])
  yield* run((room) => room.delete)
  expect(yield* F.entries).toEqual([])
})

inCluster("where old calls run again, a write during a purge still dies", function* () {
  const write = (room: F.Room) => fill(room, 1)
  expect(yield* F.defectOf(run((room) => Effect.andThen(room.delete, write(room))))).toContain("after it had deleted")
  yield* run((room) => fill(room, 100))
  const both = () => Effect.forEach([script((room) => room.delete), script(write)], F.Room.local(hall).Run)
  expect(yield* F.defectOf(run(both, { ...hall, name: "attic" }))).toContain("still being removed")
}, { protocols: [mencius], protocol: "mencius" })

inCluster("a failed timer goes with its large actor, although a new timer takes its name", function* () {
  const bill = (room: F.Room, after: number) => room.timer("bill", { after }).Run(script(() => new Refused()))
  yield* run(function* (room) {
    for (let n = 0; n < 200; n++) yield* room.timer(`${n}`, { after: "1 day" }).Run(script(() => Effect.void))
  })
  yield* Effect.andThen(run((room) => bill(room, 10)), Effect.sleep(100))
  yield* run((room) => Effect.andThen(room.delete, bill(room, 3000)))
  expect(yield* Effect.delay(F.entries, 2000)).toMatchObject([{ kind: "timer", lane: "bill" }])
  expect(yield* Effect.delay(F.entries, 2000)).toMatchObject([{ kind: "failed", lane: "bill" }])
})

inCluster("a timer that is set again after a deletion, and fails as before, gets an entry that stays", function* () {
  const refuse = script(() => new Refused())
  const daily = (room: F.Room) => room.timer("daily", { at: 0, every: "1 day" }).Run(refuse)
  const idle = script(() => Effect.void)
  yield* run(function* (room) {
    for (let n = 0; n < 3000; n++) yield* room.timer(`${n}`, { after: "1 day" }).Run(idle)
  })
  yield* Effect.andThen(run(daily), Effect.sleep(100))
  yield* run((room) => Effect.andThen(room.delete, daily(room)))
  expect(yield* Effect.delay(F.entries, 5000)).toMatchObject([
    { kind: "failed", lane: "daily", fault: { attempts: 1 } },
    { kind: "timer", lane: "daily" },
  ])
})

const Shelf = Actor.make("Shelf", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Put", { payload: { ids: Schema.Array(Schema.Int), isAnew: Schema.Boolean } }),
    Rpc.make("Ids", { success: Schema.Array(Schema.Int) }),
  ),
})
const Stored = Table.schema(Schema.Struct({ actor: Schema.String, id: Schema.Int }), {
  key: ({ actor, id }) => [actor, id],
})
const rename = Migration.state("rename", {
  from: Schema.Struct({ books: Stored }),
  to: Schema.Struct({ items: Stored }),
  convert: ({ books }) => ({ items: books }),
})
const shelves = (name: "books" | "items", migrations: Array<Migration.Migration>) => {
  const table = Table.schema(Schema.Struct({ id: Schema.Int }), { key: ({ id }) => id })
  return Actor.implement(Shelf, {
    // The handlers use only the table that it has.
    tables: { [name]: table } as Record<typeof name, typeof table>,
    migrations,
    handlers: {
      *Put({ ids, isAnew }, self) {
        if (isAnew) yield* self.delete
        for (const id of ids) yield* self[name].set({ id })
      },
      Ids: (_, self) => Effect.map(self[name].range(), (rows) => rows.map(({ id }) => id)),
    },
  })
}

inCluster("the new rows of a deleted actor outlast a migration that renames their table", function* () {
  const shelf = (yield* Shelf.client)("big")
  yield* shelf.Put({ ids: [...Array(20_000).keys()], isAnew: false })
  yield* shelf.Put({ ids: [5, 19_999], isAnew: true })
  yield* (yield* TestCluster).deploy([shelves("items", [rename])])
  yield* shelf.Put({ ids: [19_998], isAnew: false })
  expect(yield* shelf.Ids()).toEqual([5, 19_998, 19_999])
  expect(yield* Effect.delay(shelf.Ids(), "10 seconds")).toEqual([5, 19_998, 19_999])
}, { services: [shelves("books", [])] })

const remaking = (table: "books" | "items", change: (row: { actor: string; id: number }) => typeof row) =>
  Migration.state("remake", {
    from: Schema.Struct({ [table]: Stored }),
    to: Schema.Struct({ [table]: Stored }),
    convert: (old) => ({ [table]: Table.fromIterable(Stored, Array.from(old[table]!, change)) }),
  })

/** Deploys these steps while the old rows of "big" are being removed. It has two new rows. */
const deployDuringPurge = Effect.fnUntraced(function* (table: "books" | "items", ...steps: Array<Migration.Migration>) {
  const shelf = yield* Shelf.client
  yield* shelf("other").Put({ ids: [1], isAnew: false })
  yield* shelf("big").Put({ ids: [...Array(4000).keys()], isAnew: false })
  yield* shelf("big").Put({ ids: [0, 3999], isAnew: true })
  yield* (yield* TestCluster).deploy([shelves(table, steps)])
  return (key: string) => Effect.delay(shelf(key).Ids(), "5 seconds")
})

for (const [when, table, earlier] of [["", "books", []], [" after a rename", "items", [rename]]] as const) {
  inCluster(`the new rows of a deleted actor outlast a migration that changes their keys${when}`, function* () {
    const idsOf = yield* deployDuringPurge(table, ...earlier, remaking(table, (row) => ({ ...row, id: 2 * row.id })))
    expect([yield* idsOf("big"), yield* idsOf("other")]).toEqual([[0, 7998], [2]])
  }, { services: [shelves("books", [])] })
}

inCluster("they also outlast a migration that folds over their table, and so may return it unchanged", function* () {
  const books = Schema.Struct({ books: Stored })
  const doubled = (table: typeof Stored.Type, row: { actor: string; id: number }) =>
    Table.set(Table.remove(table, [row.actor, row.id]), { ...row, id: row.id + 10_000 })
  const convert = (old: typeof books.Type) => ({ books: Array.from(old.books).reduce(doubled, old.books) })
  const idsOf = yield* deployDuringPurge("books", Migration.state("fold", { from: books, to: books, convert }))
  expect(yield* idsOf("big")).toEqual([10_000, 13_999])
}, { services: [shelves("books", [])] })

inCluster("a migration that renames actors does not bring back the rows of a deleted one", function* () {
  const idsOf = yield* deployDuringPurge(
    "books",
    remaking("books", (row) => ({ ...row, actor: row.actor.toUpperCase() })),
  )
  expect(yield* idsOf("BIG")).toEqual([0, 3999])
}, { services: [shelves("books", [])] })

inCluster("a migration during a purge ends the old timers of a deleted actor, and keeps its new one", function* () {
  yield* run(function* (room) {
    for (const at of Array(3000).keys()) yield* room.timer(`${at}`, { after: "10 seconds" }).Run(tell("old"))
  })
  yield* run((room) => Effect.andThen(room.delete, room.timer("2999", { after: "10 seconds" }).Run(tell("new"))))
  const [from, to] = [Schema.Struct({}), Schema.Struct({ lines: Actor.storedTable(F.Room, Lines) })]
  const step = Migration.state("anew", { from, to, convert: () => ({ lines: Table.empty(to.fields.lines) }) })
  yield* (yield* TestCluster).deploy([room([], { migrations: [step] }), F.inbox()])
  yield* Effect.sleep("15 seconds")
  expect([yield* F.textsOf("ann"), yield* F.entries]).toEqual([["new"], []])
})
