import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect } from "effect"
import { Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { BoxOffice } from "./holds.ts"
import { Theatre } from "./theatre.ts"

/** Runs the handler alone, on these bookings. */
const book = (bookings: typeof Theatre.initial) =>
  Effect.gen(() => Theatre.handlers.Book(bookings, { seat: "1A", guest: "Tony" }, { index: 1 }))

test("a guest gets a free seat", () => {
  const [bookings] = Effect.runSync(book(Theatre.initial))
  assert.deepEqual([...bookings], [{ seat: "1A", guest: "Tony" }])
})

test("a guest does not get a taken seat", () => {
  const bookings = Table.set(Theatre.initial, { seat: "1A", guest: "Edsger" })
  assert.equal(Effect.runSync(Effect.flip(book(bookings))).by, "Edsger")
})

const cluster = TestCluster.layer({ services: [Theatre, BoxOffice] })

test("a held seat is free again after 15 minutes", () =>
  Effect.gen(function* () {
    const office = yield* BoxOffice.client
    yield* office.Hold({ seat: "1A", guest: "Edsger" })
    const refused = yield* Effect.flip(office.Hold({ seat: "1A", guest: "Tony" }))
    assert.equal(refused._tag, "SeatTaken")
    yield* Effect.sleep("15 minutes")
    yield* office.Hold({ seat: "1A", guest: "Tony" })
  }).pipe(Effect.provide(cluster), Effect.runPromise))

test("a booking survives a partition, and a crash of every node", () =>
  Effect.gen(function* () {
    const theatre = yield* Theatre.client
    const { crash, heal, leader, nodes, partition, restart } = yield* TestCluster
    yield* partition([yield* leader])
    yield* theatre.Book({ seat: "1A", guest: "Edsger" })
    yield* heal
    yield* Effect.forEach(nodes, crash)
    yield* Effect.forEach(nodes, restart)
    assert.deepEqual(yield* theatre.Seated(), [{ seat: "1A", guest: "Edsger" }])
  }).pipe(Effect.provide(cluster), Effect.runPromise))
