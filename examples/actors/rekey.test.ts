import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, ReadOnly, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

const Book = Schema.Struct({ isbn: Schema.String, title: Schema.String })

const Branch = Actor.make("Branch", {
  key: Schema.Struct({ city: Schema.String, name: Schema.String }),
  rpcs: RpcGroup.make(
    Rpc.make("Stock", { payload: Book }),
    Rpc.make("Find", { payload: { key: Schema.String }, success: Schema.Option(Book) }).annotate(ReadOnly, true),
  ),
})

const [ByTitle, ByIsbn] = [Table.schema(Book, { key: "title" }), Table.schema(Book, { key: "isbn" })]

const serverWith = (books: typeof ByIsbn, ...migrations: Array<Migration.Migration>) =>
  Actor.implement(Branch, {
    tables: { books },
    migrations,
    handlers: { Stock: (book, branch) => branch.books.set(book), Find: ({ key }, branch) => branch.books.get(key) },
  })

const StoredByIsbn = Actor.storedTable(Branch, ByIsbn)

const rekey = Migration.state("by ISBN", {
  from: Schema.Struct({ books: Actor.storedTable(Branch, ByTitle) }),
  to: Schema.Struct({ books: StoredByIsbn }),
  convert: ({ books }) => ({ books: Table.fromIterable(StoredByIsbn, books) }),
})

test("a step gives the rows of each actor another key", () =>
  Effect.gen(function* () {
    const [branch, { deploy }] = [yield* Branch.client, yield* TestCluster]
    const [north, south] = [branch({ city: "Oslo", name: "north" }), branch({ city: "Oslo", name: "south" })]
    const book = { isbn: "0-14-044144-1", title: "Peer Gynt" }
    yield* north.Stock(book)
    yield* deploy([serverWith(ByIsbn, rekey)])
    assert.deepEqual(yield* north.Find({ key: book.isbn }), Option.some(book))
    assert.deepEqual(yield* south.Find({ key: book.isbn }), Option.none())
  }).pipe(Effect.provide(TestCluster.layer({ services: [serverWith(ByTitle)] })), Effect.runPromise))
