/**
 * A service moves from a record to a table with its data. Run it with `deno run examples/moving-to-a-table.ts`.
 *
 * @module
 */
import { Console, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { NodeId, ReplicatedClient, ReplicatedService, Table } from "@synod/synod"
import { MultiPaxos } from "@synod/synod/protocols"
import { makeDisk, Network, Replica, Storage } from "@synod/synod/serve"

const Booking = Schema.Struct({ seat: Schema.String, guest: Schema.String })

/** Returns how many seats are booked. */
const rpcs = RpcGroup.make(Rpc.make("Book", { payload: Booking, success: Schema.Int }))

const Guests = Schema.Record(Schema.String, Schema.String)

const WithRecord = ReplicatedService.make("Theatre", {
  rpcs,
  state: Guests,
  initial: {},
  handlers: {
    *Book(guests, { guest, seat }) {
      const next = { ...guests, [seat]: guest }
      return [next, Object.keys(next).length]
    },
  },
})

const Bookings = Table.schema(Booking, { key: "seat" })
const toRows = (guests: typeof Guests.Type) => Object.entries(guests).map(([seat, guest]) => ({ seat, guest }))

const WithTable = ReplicatedService.make("Theatre", {
  rpcs,
  state: Table.migrate(Bookings, Guests, toRows),
  initial: Table.empty(Bookings),
  handlers: {
    *Book(bookings, booking) {
      const next = Table.set(bookings, booking)
      return [next, Table.size(next)]
    },
  },
})

const id = NodeId.NodeId.make("ada")
const disk = makeDisk()

/** Starts the node with a version of the service, books the seats of a row, and stops it again. */
const sell = (service: ReplicatedService.Any, row: string) =>
  Effect.gen(function* () {
    const client = ReplicatedClient.layerMemory({ [id]: yield* Replica })
    const book = (seat: number) =>
      Effect.flatMap(WithTable.client, ({ Book }) => Book({ seat: row + seat, guest: "Tony" }))
    const counts = yield* Effect.provide(Effect.forEach([1, 2, 3, 4, 5, 6], book), client)
    yield* Console.log(`After row ${row}, ${counts.at(-1)} seats are booked`)
  }).pipe(Effect.provide(
    // Early snapshots, so that the disk holds the old form of the state.
    Replica.layer({ id, services: [service], compactAfterLength: 1024 }).pipe(
      Layer.provide(MultiPaxos.layer({ id, members: [id] })),
      Layer.provide([Layer.succeed(Storage, disk.storage), Network.layerMemory()]),
    ),
  ))

await Effect.runPromise(Effect.all([sell(WithRecord, "A"), sell(WithTable, "B"), sell(WithTable, "C")]))
