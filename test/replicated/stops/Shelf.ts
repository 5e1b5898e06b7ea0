/** A service whose calls are lists of steps, which between them reach all that a handler shares with its node. */
import { Effect, Equal, HashSet, Iterable, Metric, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table, TimeLimit } from "../../../src/mod.ts"

class Label extends Schema.Class<Label>("Label")({ colours: Schema.Array(Schema.Struct({ hue: Schema.Int })) }) {}

const Notes = Table.schema(Schema.Struct({ number: Schema.Int }), { key: ({ number }) => number })

const Book = Schema.Struct({
  id: Schema.Int,
  group: Schema.Int,
  text: Schema.String,
  label: Label,
  notes: Notes,
  dueMs: Schema.NullOr(Schema.Int),
  reminders: Schema.Int,
})
type Book = typeof Book.Type

/** Keys sort as ids do. Some are longer than the binding's own buffer for keys. */
const keyOf = (id: number) => String(id).padStart(4, "0").padEnd(id % 7 === 0 ? 5000 : 0, "k")

const Books = Table.schema(Book, {
  key: ({ id }) => keyOf(id),
  indexes: { group: ({ group }) => group },
  unique: { code: ({ id }) => ["code", -id] },
  due: ({ dueMs }) => dueMs,
})

/** Handlers change these rows in place. */
const Dials = Table.schema(Schema.Struct({ id: Schema.Int, bytes: Schema.Uint8Array }), { key: ({ id }) => id })

const State = Schema.Struct({ serial: Schema.Int, books: Books, dials: Dials, labels: Schema.HashSet(Label) })
type State = typeof State.Type

export const writes = ["put", "remove", "note", "postpone", "mark", "set dial", "count up", "turn dial"] as const
export const reads = [
  "get",
  "by code",
  "range",
  "group",
  "count",
  "is marked",
  "compare",
  "dial",
  "total",
  "tell",
] as const

export const Step = Schema.Struct({
  does: Schema.Literals([...writes, ...reads]),
  id: Schema.Int,
  amount: Schema.Int,
  length: Schema.Int,
})
export type Step = typeof Step.Type

const Tally = ReplicatedService.make("Tally", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int }),
    Rpc.make("Total", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Add(total, { by }) {
      return [total + by, total + by]
    },
    *Total(total) {
      return [total, total]
    },
  },
})

const labelOf = (group: number) => new Label({ colours: Array.from({ length: 6 }, (_, at) => ({ hue: at * group })) })

const shown = ({ group, id, notes, reminders, text }: Book) =>
  [id, group, text.length, reminders, ...Table.keys(notes)].join()

const written = (state: State, { amount, does, id, length }: Step): State => {
  const change = (to: (book: Book) => Partial<Book>) => ({
    ...state,
    books: Table.modify(state.books, keyOf(id), (book) => ({ ...book, ...to(book) })),
  })
  switch (does) {
    case "put": {
      const rest = { label: labelOf(amount), notes: Table.empty(Notes), dueMs: null, reminders: 0 }
      return { ...state, books: Table.set(state.books, { id, group: amount, text: "é".repeat(length), ...rest }) }
    }
    case "remove":
      return { ...state, books: Table.remove(state.books, keyOf(id)) }
    case "note":
      return change(({ notes }) => ({ notes: Table.set(notes, { number: amount }) }))
    case "postpone":
      return change(() => ({ dueMs: 1 }))
    case "mark":
      return { ...state, labels: (id % 2 === 0 ? HashSet.add : HashSet.remove)(state.labels, labelOf(amount)) }
    case "set dial":
      return { ...state, dials: Table.set(state.dials, { id, bytes: new Uint8Array(1 + length % 999).fill(amount) }) }
    case "turn dial":
      Option.map(Table.get(state.dials, id), ({ bytes }) => bytes[0]!++)
      return state
    default:
      return state
  }
}

const seen = ({ books, dials, labels }: State, { amount, does, id }: Step): Schema.Json => {
  const [book, reverse] = [Option.getOrUndefined(Table.get(books, keyOf(id))), id % 2 === 1]
  const some = (rows: Iterable<Book>) => Array.from(Iterable.take(rows, 3 * amount), shown)
  switch (does) {
    case "get":
      return book ? shown(book) : null
    case "by code":
      return Option.getOrNull(Option.map(Table.getBy(books, "code", ["code", -id]), shown))
    case "range":
      return some(Table.range(books, reverse ? { lte: keyOf(id), reverse } : { gte: keyOf(id) }))
    case "group":
      return some(Table.range(books, { index: "group", equals: amount, reverse }))
    case "count":
      return [Table.count(books, { gt: keyOf(id) }), Table.count(books, { index: "group", lt: amount })]
    case "is marked":
      return book ? HashSet.has(labels, book.label) : null
    case "compare":
      return Array.from({ length: 8 }, (_, group) => Equal.equals(book?.label.colours, labelOf(group).colours))
    case "dial":
      return Array.from(Iterable.take(Table.range(dials, { gte: id }), 3 * amount), ({ bytes }) => bytes[0]!)
    default:
      return null
  }
}

const told = Metric.counter("told")

const tell = Effect.withSpan("tell")(Effect.gen(function* () {
  yield* Effect.logInfo("told")
  yield* Metric.update(told, 1)
  // Effect changes the length of stack traces while it makes this error.
  yield* Effect.ignore(Schema.decodeUnknownEffect(Label)({}))
}))

/** What the test and the handlers tell each other, outside the state. */
export interface Backstage {
  /** Whether a handler should do its work again. That makes sure of a stop, however late it comes. */
  readonly lingers: () => boolean
  /** Errors that handlers have caught. No step has a reason to throw. */
  readonly caught: Array<unknown>
}

const payload = { id: Schema.Int, steps: Schema.Array(Step), nonce: Schema.Int }
const success = Schema.Struct({ serial: Schema.Int, results: Schema.Array(Schema.Json) })

export const readLimitMs = 4000

export const servicesWith = ({ caught, lingers }: Backstage) => {
  function* perform(given: State, steps: ReadonlyArray<Step>) {
    let state = given
    const results: Array<Schema.Json> = []
    do {
      for (const step of steps) {
        if (step.does === "tell") yield* tell
        if (step.does === "count up") results.push(yield* Tally.local.Add({ by: step.amount }))
        else if (step.does === "total") results.push(yield* Tally.local.Total())
        else {
          try {
            state = written(state, step)
            results.push(seen(state, step))
          } catch (error) {
            caught.push(error)
          }
        }
      }
    } while (lingers())
    return [state, results] as const
  }
  const Shelf = ReplicatedService.make("Shelf", {
    rpcs: RpcGroup.make(
      Rpc.make("Do", { payload, success }),
      Rpc.make("Look", { payload, success }).annotate(ReadOnly, true).annotate(TimeLimit, readLimitMs),
    ),
    state: State,
    initial: { serial: 0, books: Table.empty(Books), dials: Table.empty(Dials), labels: HashSet.empty() },
    uses: [Tally],
    handlers: {
      *Do(given, { id, steps }) {
        // The prefetcher learns from this that the payload names a row.
        Table.has(given.dials, id)
        const [state, results] = yield* perform(given, steps)
        return [{ ...state, serial: state.serial + 1 }, { serial: state.serial, results }]
      },
      *Look(state, { id, steps }) {
        Table.has(state.dials, id)
        // It uses up its payload, so a second run needs a new one.
        const [_, results] = yield* perform(state, (steps as Array<Step>).splice(0))
        return [state, { serial: state.serial, results }]
      },
    },
    onDue: {
      *books(state, book) {
        const reminded = () => Table.set(state.books, { ...book, dueMs: null, reminders: book.reminders + 1 })
        while (lingers()) reminded()
        return [{ ...state, books: reminded() }]
      },
    },
  })
  return [Shelf, Tally]
}
