/** A migration whose rows are slow, beside an actor that reads none of them, and a message that waits for an index. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, Table } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"

const Shelf = Actor.make("Shelf", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Fill"), Rpc.make("Ping"), Rpc.make("Ask"), Rpc.make("Find")),
})

const Book = Schema.Struct({ id: Schema.Int })
const Stored = Schema.Struct({ actor: Schema.String, id: Schema.Int })
const convert = (book: typeof Stored.Type) => (busyFor(60), book)

const version = (isNew: boolean) =>
  Actor.implement(Shelf, {
    tables: { books: Table.schema(Book, { key: ({ id }) => id, indexes: { last: ({ id }) => isNew ? id % 10 : 0 } }) },
    migrations: isNew ? [Migration.rows("slow", { table: "state.books", from: Stored, to: Stored, convert })] : [],
    handlers: {
      Fill: (_, shelf) => Effect.forEach(Array(200).keys(), (id) => shelf.books.set({ id }), { discard: true }),
      Ping: () => Effect.void,
      Ask: (_, { key }) => Shelf.send(key).Find(),
      Find: (_, shelf) => Effect.asVoid(shelf.books.getBy("last", 1)),
    },
  })

it.effect.each([1, 2, 3, 6])("others wait for one slow row, and no message is called stuck (seed %i)", (seed) => {
  const lines: Array<string> = []
  return Effect.gen(function* () {
    const at = yield* Shelf.client
    yield* at("full").Fill()
    yield* (yield* TestCluster).deploy([version(true)])
    yield* at("empty").Ask()
    const waits = yield* Effect.replicateEffect(Effect.delay(Effect.timed(at("empty").Ping()), 37), 30)
    const [firstMs, ...laterMs] = waits.map(([took]) => Duration.toMillis(took))
    const [longestMs, nextMs] = laterMs.sort((a, b) => b - a)
    // At the start, each of the three nodes tries a row. Later, a follower's check may meet a row at the leader.
    expect(firstMs).toBeLessThan(3 * 60 + 40)
    expect(longestMs).toBeLessThan(2 * 60 + 40)
    expect(nextMs).toBeGreaterThan(20)
    expect(nextMs).toBeLessThan(60 + 40)
    expect(lines.filter((line) => line.includes("is stuck"))).toEqual([])
  }).pipe(
    Effect.provide(TestCluster.layer({ services: [version(false)], timeLimits: true, seed })),
    Effect.provide(Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])),
  )
})
