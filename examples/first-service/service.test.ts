import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect, Option } from "effect"
import { type ReplicatedClient, Table } from "@synod/synod"
import { Simulation, TestCluster } from "@synod/synod/testing"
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

/** Runs a client of both services on three nodes, in virtual time. */
const simulate = async <A, E>(visit: Effect.Effect<A, E, ReplicatedClient | TestCluster>) => {
  const program = Effect.provide(visit, TestCluster.layer({ services: [Theatre, BoxOffice] }))
  const { value } = await Effect.runPromise(Simulation.run(program, { seed: 1 }))
  return Option.getOrThrow(value)
}

test("a held seat is free again after 15 minutes", async () => {
  const visit = Effect.gen(function* () {
    const office = yield* BoxOffice.client
    yield* office.Hold({ seat: "1A", guest: "Edsger" })
    const refused = yield* Effect.flip(office.Hold({ seat: "1A", guest: "Tony" }))
    yield* Effect.sleep("15 minutes")
    yield* office.Hold({ seat: "1A", guest: "Tony" })
    return refused._tag
  })
  assert.equal(await simulate(visit), "SeatTaken")
})

test("a booking survives a crash of every node", async () => {
  const visit = Effect.gen(function* () {
    const [theatre, cluster] = [yield* Theatre.client, yield* TestCluster]
    yield* theatre.Book({ seat: "1A", guest: "Edsger" })
    yield* Effect.forEach(cluster.nodes, cluster.crash)
    yield* Effect.forEach(cluster.nodes, cluster.restart)
    return (yield* theatre.Seated())[0]?.guest
  })
  assert.equal(await simulate(visit), "Edsger")
})
