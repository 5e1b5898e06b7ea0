/** The state of a service. It can always be stored whole, and only successful calls change it. */
import { Effect, Random, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { describe, expect, it } from "vitest"
import { ReadOnly } from "../../../src/replicated/machine/service/annotations.ts"
import * as ClusterVersion from "../../../src/replicated/machine/log/ClusterVersion.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { UnsupportedEntry } from "../../../src/replicated/machine/log/UnsupportedEntry.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { Bench, exitOf, success } from "../Bench.ts"

const amount = { payload: { amount: Schema.Finite }, success: Schema.Finite }

/** An account that must not be overdrawn, but does not check this itself. */
const Account = ReplicatedService.make("Account", {
  rpcs: RpcGroup.make(
    Rpc.make("Deposit", amount),
    Rpc.make("Sign", { payload: { owner: Schema.Unknown }, success: Schema.Void }),
    Rpc.make("Look", { success: Schema.Finite }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ balance: Schema.Natural, owner: Schema.optionalKey(Schema.Struct({ name: Schema.String })) }),
  initial: { balance: 100 },
  changes: Schema.Finite,
  handlers: {
    *Deposit(account, { amount }) {
      const balance = account.balance + amount
      return [{ ...account, balance }, balance, [amount]]
    },
    *Sign(account, { owner }) {
      return [{ ...account, owner: owner as { name: string } }, undefined]
    },
    *Look(account) {
      return [account, account.balance]
    },
  },
})

const died = (...words: ReadonlyArray<string>) => ({
  _tag: "Died",
  code: "Thrown",
  defect: expect.toSatisfy((defect: string) => words.every((word) => defect.includes(word)), words.join(" … ")),
})

describe("a call whose new state cannot be stored", () => {
  it("dies with the place and the cure, and changes nothing", () => {
    const bench = new Bench(Account)
    const session = bench.open()
    const image = bench.contents
    const deposit = (amount: number) => exitOf(bench.call(session, "Account.Deposit", { amount }))
    const sign = (owner: Schema.Json) => exitOf(bench.call(session, "Account.Sign", { owner }))
    expect(deposit(-150)).toEqual(died("nothing has changed: state.balance is -50", "greater than or equal to 0"))
    expect(deposit(0.5)).toEqual(died("state.balance is 100.5", "integer"))
    expect(sign({ name: "Ada", age: 36 })).toEqual(died("state.owner.age is not in the Schema", "add it to the Schema"))
    expect(sign({ name: null })).toEqual(died("state.owner.name is null", "Expected string"))
    expect(bench.contents.services).toEqual(image.services)
    expect(bench.changes).toEqual([])
    expect(deposit(5)).toEqual({ _tag: "Success", value: 105 })
  })
})

/** A state without `readonly`, as code that changes it in place sees it. */
type Mutable<A> = A extends ReadonlyMap<infer K, infer V> ? Map<K, V>
  : A extends object ? { -readonly [K in keyof A]: Mutable<A[K]> }
  : A

const Shelf = Schema.Struct({
  books: Schema.Array(Schema.Struct({ title: Schema.String, loans: Schema.Array(Schema.Int) })),
  readers: Schema.ReadonlyMap(Schema.String, Schema.Int),
  fines: Schema.Record(Schema.String, Schema.Int),
})
type Shelf = typeof Shelf.Type
type Change = (shelf: Mutable<Shelf>, n: number) => void

/** Ways to change a shelf in place. */
const changes: { readonly [way: string]: Change } = {
  "a nested push": ({ books }, n) => books[0]?.loans.push(n),
  "a sort": ({ books }) => books.sort((a, b) => a.title < b.title ? -1 : 1),
  "an assignment": ({ books: [, book] }, n) => book && (book.title = `volume ${n}`),
  "a Map's set": ({ readers }, n) => readers.set(`reader ${n}`, n),
  "a delete": ({ fines }) => delete fines["Ada"],
  "a new list": (shelf, n) => shelf.books = [{ title: `only ${n}`, loans: [] }],
}

/** How a handler ends after it has changed its state in place. */
const endings = ["the same state", "a shallow copy", "a failure", "an exception"] as const

const payload = { way: Schema.String, n: Schema.Int, ending: Schema.Literals(endings) }

/** A library whose handlers change the state that `shelfOf` returns: their own, or a copy of it. */
const library = (name: string, shelfOf: (shelf: Shelf) => Shelf) =>
  ReplicatedService.make(name, {
    rpcs: RpcGroup.make(
      Rpc.make("Change", { payload, success: Shelf, error: Schema.Int }),
      Rpc.make("Look", { success: Shelf }).annotate(ReadOnly, true),
      Rpc.make("Sorted", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    ),
    state: Shelf,
    initial: {
      books: [{ title: "Summa", loans: [1] }, { title: "Organon", loans: [] }],
      readers: new Map([["Ada", 1]]),
      fines: { Ada: 3 },
    },
    handlers: {
      *Change(state, { ending, n, way }) {
        const shelf = shelfOf(state)
        changes[way]?.(shelf as Mutable<Shelf>, n)
        if (ending === "a failure") return yield* Effect.fail(n)
        if (ending === "an exception") throw new Error("no")
        return [ending === "the same state" ? shelf : { ...shelf }, shelf]
      },
      *Look(shelf) {
        return [shelf, shelf]
      },
      *Sorted(shelf) {
        const { books } = shelfOf(shelf) as Mutable<Shelf>
        return [shelf, books.sort((a, b) => a.title < b.title ? -1 : 1).map(({ title }) => title)]
      },
    },
  })

describe("a handler that changes its state in place", () => {
  const InPlace = library("Library", (shelf) => shelf)
  const ByCopy = library("Library", (shelf) => structuredClone(shelf))

  for (const way of Object.keys(changes)) {
    it(`has the effect of changing a copy, and is reported: ${way}`, () => {
      const [inPlace, byCopy] = [new Bench(InPlace), new Bench(ByCopy)]
      const answers = [inPlace, byCopy].map((bench) => {
        const session = bench.open()
        return endings.flatMap((ending, n) => [
          exitOf(bench.call(session, "Library.Change", { way, ending, n })),
          bench.query("Library.Look"),
        ])
      })
      expect(answers[0]).toEqual(answers[1])
      expect(inPlace.contents).toEqual(byCopy.contents)
      const named = inPlace.defects.filter(([, defect]) => String(defect).includes("changed its state in place"))
      expect(new Set(named.map(([where]) => where))).toEqual(new Set(["Library.Change"]))
    })
  }

  it("does not make its replica differ from others if it only reads", () => {
    const bench = new Bench(InPlace)
    expect(bench.query("Library.Sorted")).toEqual({ _tag: "Success", value: ["Organon", "Summa"] })
    expect(bench.query("Library.Look")).toMatchObject({ value: { books: [{ title: "Summa" }, { title: "Organon" }] } })
    expect(bench.defects.map(([where]) => where)).toEqual(["Library.Sorted"])
  })

  it("draws the same random numbers and gets the same payload when it runs again", () => {
    const Draw = Rpc.make("Draw", { payload: { tags: Schema.Json }, success: Schema.Json })
    const drawing = (isInPlace: boolean) =>
      ReplicatedService.make("Lots", {
        rpcs: RpcGroup.make(Draw),
        state: Schema.Array(Schema.Json),
        initial: [],
        handlers: {
          *Draw(state, { tags }) {
            const all = (isInPlace ? state : [...state]) as Array<Schema.Json>
            const drawn = yield* Random.next
            ;(tags as Array<Schema.Json>).push(drawn)
            all.push(tags)
            return [all, all]
          },
        },
      })
    const entry = { tags: ["a"] }
    const answers = [true, false].map((isInPlace) => {
      const bench = new Bench(drawing(isInPlace))
      const session = bench.open()
      return [bench.call(session, "Lots.Draw", entry), bench.call(session, "Lots.Draw", entry)]
    })
    expect(answers[0]).toEqual(answers[1])
    // The handler has not changed the entry of the log.
    expect(entry).toEqual({ tags: ["a"] })
  })

  it("works in deadlines too", () => {
    const Alarm = ReplicatedService.make("Alarm", {
      rpcs: RpcGroup.make(Rpc.make("Set", { payload: { atMs: Schema.Int }, success: Schema.Void })),
      state: Schema.Array(Schema.Int),
      initial: [],
      changes: Schema.Int,
      handlers: {
        *Set(times, { atMs }) {
          return [[...times, atMs], undefined]
        },
      },
      deadlines: {
        next: (times) => (times as Array<number>).sort((a, b) => a - b)[0],
        *onDue(times) {
          const sorted = (times as Array<number>).sort((a, b) => a - b)
          return [times, [sorted.shift() ?? 0]]
        },
      },
    })
    const bench = new Bench(Alarm)
    const session = bench.open()
    for (const atMs of [20, 10, 30]) bench.call(session, "Alarm.Set", { atMs })
    expect(bench.machine.due).toBe(10)
    bench.nowMs = 25
    bench.apply()
    expect(bench.changes.map(([, , changes]) => changes)).toEqual([[10], [20]])
    expect(bench.machine.due).toBe(30)
  })
})

/** Sells seats of any name. `find` looks one up, as in any record. */
const theatre = (find: (guests: { readonly [seat: string]: string }, seat: string) => string | undefined) =>
  ReplicatedService.make("Theatre", {
    rpcs: RpcGroup.make(
      Rpc.make("Book", { payload: { seat: Schema.String, guest: Schema.String }, success: Schema.String }),
    ),
    state: Schema.Record(Schema.String, Schema.String),
    initial: {},
    handlers: {
      *Book(guests, { guest, seat }) {
        const by = find(guests, seat)
        return by === undefined ? [{ ...guests, [seat]: guest }, "sold"] : [guests, `taken by ${by}`]
      },
    },
  })

/** The batches of the first release name no rules. */
const asReleased = (...services: ReadonlyArray<ReplicatedService.Any>) => {
  const bench = new Bench(...services)
  bench.rules = undefined
  return bench
}

describe("an entry from the first release has the effect that it had then:", () => {
  it("a call may leave a state that its Schema refuses, for a later one to repair", () => {
    const bench = asReleased(Account)
    const session = bench.open()
    const deposit = (amount: number) => exitOf(bench.call(session, "Account.Deposit", { amount }))
    expect(deposit(-150)).toEqual({ _tag: "Success", value: -50 })
    expect(deposit(170)).toEqual({ _tag: "Success", value: 120 })
    bench.rules = ClusterVersion.latest
    expect(deposit(-150)).toEqual(died("state.balance is -30"))
    expect(bench.query("Account.Look")).toEqual({ _tag: "Success", value: 120 })
    expect(bench.defects).toHaveLength(1)
  })

  it("a call that changed its state in place and then failed keeps its change", () => {
    const bench = asReleased(library("Library", (shelf) => shelf))
    const change = { way: "a nested push", ending: "a failure", n: 7 }
    expect(exitOf(bench.call(bench.open(), "Library.Change", change))).toEqual({ _tag: "Failure", error: 7 })
    expect(bench.query("Library.Look")).toMatchObject({ value: { books: [{ loans: [1, 7] }, {}] } })
    expect(bench.defects).toEqual([])
  })

  it("a lookup in a record finds inherited properties", () => {
    const bench = asReleased(theatre((guests, seat) => guests[seat]))
    const answer = bench.call(bench.open(), "Theatre.Book", { seat: "constructor", guest: "Ada" })
    expect(answer).toEqual(success(`taken by ${Object}`))
  })

  it("this also holds when a node of the first release leads again", () => {
    const bench = Bench.ofCommands(library("Library", (shelf) => shelf))
    const session = bench.open()
    const change = (n: number) =>
      bench.call(session, "Library.Change", { way: "a nested push", ending: "a failure", n })
    for (const [n, rules] of [undefined, ClusterVersion.withCommands, undefined].entries()) {
      bench.rules = rules
      change(n)
    }
    expect(bench.query("Library.Look")).toMatchObject({ value: { books: [{ loans: [1, 0, 2] }, {}] } })
  })

  it("a batch with rules that this version does not know stops the replica", () => {
    const bench = new Bench(Account)
    bench.rules = ClusterVersion.latest + 1
    expect(() => bench.open()).toThrow(UnsupportedEntry)
  })
})

describe("a state from an older version that its Schema refuses", () => {
  const Loose = ReplicatedService.make("Loose", {
    rpcs: RpcGroup.make(
      Rpc.make("Put", { payload: { value: Schema.NullOr(Schema.Number) }, success: Schema.Void }),
      Rpc.make("Look", { success: Schema.String }).annotate(ReadOnly, true),
    ),
    state: Schema.Struct({ value: Schema.Natural }),
    initial: { value: 0 },
    handlers: {
      *Put(_, { value }) {
        return [{ value: value ?? NaN }, undefined]
      },
      *Look(state) {
        return [state, String(state.value)]
      },
    },
  })

  it.each([[-1, "-1"], [null, "NaN"]])(
    "does not prevent snapshots, and is in them unchanged: %s",
    (value, text) => {
      const before = asReleased(Loose, Account)
      const session = before.open()
      expect(before.call(session, "Loose.Put", { value })).toEqual(success(null))
      before.call(session, "Account.Deposit", { amount: 1 })
      const after = new Bench(Loose, Account)
      after.restore(Image.decode(before.image))
      for (const bench of [before, after]) {
        bench.rules = ClusterVersion.withCommands
        const session = bench.open()
        expect(bench.query("Loose.Look")).toEqual({ _tag: "Success", value: text })
        expect(bench.query("Account.Look")).toEqual({ _tag: "Success", value: 101 })
        expect(bench.defects).toEqual([[
          "Loose",
          expect.objectContaining({ message: expect.stringMatching(/older version/) }),
        ]])
        expect(exitOf(bench.call(session, "Loose.Put", { value: 0.5 }))).toEqual({
          ...died("state.value is 0.5"),
          code: undefined,
        })
        expect(bench.call(session, "Loose.Put", { value: 5 })).toEqual(success(null))
        expect(bench.contents.services[1]).toMatchObject({ state: { value: 5 } })
      }
    },
  )
})

describe("a record in a state", () => {
  const ways = {
    "by its key": theatre((guests, seat) => guests[seat]),
    // deno-lint-ignore no-prototype-builtins -- programs do it all the same
    "by its own method": theatre((guests, seat) => guests.hasOwnProperty(seat) ? guests[seat] : undefined),
  }
  for (const [way, Theatre] of Object.entries(ways)) {
    it(`holds what was put into it, and nothing else: a seat is found ${way}`, () => {
      const before = new Bench(Theatre)
      const seats = ["1A", "constructor", "toString", "__proto__"]
      const book = (bench: Bench, guest: string) => {
        const session = bench.open()
        return seats.map((seat) => bench.call(session, "Theatre.Book", { seat, guest }))
      }
      expect(book(before, "Ada")).toEqual(seats.map(() => success("sold")))
      const after = new Bench(Theatre)
      after.restore(Image.decode(before.image))
      for (const bench of [before, after]) expect(book(bench, "Bob")).toEqual(seats.map(() => success("taken by Ada")))
    })
  }
})
