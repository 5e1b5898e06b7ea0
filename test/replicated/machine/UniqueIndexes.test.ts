/** Batches whose proposer had other unique indexes than this machine. */
import { describe, expect, it } from "vitest"
import { Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../src/model/Table.ts"
import { type Batch, Call } from "../../../src/replicated/machine/Batch.ts"
import { uniqueIndexesIn } from "../../../src/replicated/machine/commands/UniqueIndexes.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { batch, Bench } from "../Bench.ts"

const Guest = Schema.Struct({ name: Schema.String, room: Schema.Int, movesAtMs: Schema.NullOr(Schema.Int) })
const Guests = Table.schema(Guest, {
  key: ({ name }) => name,
  unique: { room: ({ room }) => room },
  due: ({ movesAtMs }) => movesAtMs,
})

/** A guest who gets no room is no error. A guest who is due moves to room 1. */
const hotel = <Name extends string>(name: Name) =>
  ReplicatedService.make(name, {
    rpcs: RpcGroup.make(Rpc.make("Admit", { payload: Guest })),
    state: Guests,
    initial: Table.empty(Guests),
    changes: Schema.String,
    handlers: {
      *Admit(guests, guest) {
        const next = Result.getOrElse(Table.insert(guests, guest), () => guests)
        return [next, undefined, [next === guests ? "full" : guest.name]]
      },
    },
    *onDue(guests, guest) {
      return [Table.set(guests, { ...guest, room: 1, movesAtMs: null })]
    },
  })

const [Hotel, Hostel] = [hotel("Hotel"), hotel("Hostel")]

const Agency = ReplicatedService.make("Agency", {
  rpcs: Hotel.rpcs,
  state: Schema.Null,
  initial: null,
  uses: [Hotel],
  handlers: {
    *Admit(state, guest) {
      return [state, yield* Hotel.local.Admit(guest)]
    },
  },
})

const ann = { name: "ann", room: 1, movesAtMs: null }
const bob = { ...ann, name: "bob" }

/** Applies one batch in which guests ask a service for rooms. */
const admit = (proposer: Partial<Batch>, service: string, ...guests: ReadonlyArray<typeof Guest.Type>) => {
  const bench = Bench.ofCommands(Hotel, Hostel, Agency)
  const session = bench.open()
  const calls = guests.map((payload, request) =>
    Call({ session, request, settled: 0, service, procedure: "Admit", payload })
  )
  const stop = Result.try({ try: () => bench.commands.apply({ ...batch(5, calls), ...proposer }), catch: String })
  return { stop: Result.getOrUndefined(Result.flip(stop)), changes: bench.changes.flatMap(([, , changes]) => changes) }
}

const conflict = expect.stringContaining(`the unique index "room" of service "Hotel" refuses a row`)
const cy = { ...ann, name: "cy", room: 3 }

describe("A unique index that the proposer lacked", () => {
  it("stops the machine even if the handler copes with the refusal, and watches hear nothing of that batch", () => {
    expect(admit({ unique: [] }, "Hotel", ann, bob, cy)).toEqual({ stop: conflict, changes: [] })
  })

  it("stops it in a batch of a version without tables", () => {
    expect(admit({ rules: 1 }, "Hotel", ann, bob).stop).toEqual(conflict)
  })

  it("stops it in a call from another service", () => {
    expect(admit({ unique: [] }, "Agency", ann, bob).stop).toEqual(conflict)
  })

  it("stops it at a due row", () => {
    expect(admit({ unique: [] }, "Hotel", ann, { ...bob, room: 2, movesAtMs: 1 }, cy).stop).toEqual(conflict)
  })

  it("changes nothing while it refuses no row", () => {
    expect(admit({ unique: [] }, "Hotel", ann, cy)).toEqual({ stop: undefined, changes: ["ann", "cy"] })
  })

  it("does not concern another service with the same table", () => {
    expect(admit({ unique: [["Hotel", "room"]] }, "Hotel", ann, bob)).toEqual({
      stop: undefined,
      changes: ["ann", "full"],
    })
  })
})

it("a unique index that only the proposer had stops the machine at a call to that service, and at no other", () => {
  const unique = [["Hotel", "room"], ["Hotel", "room"], ["Hostel", "room"]] as const
  expect(admit({ unique }, "Hotel", ann).stop).toContain(`the unique index "room", which this node lacks`)
  expect(admit({ unique }, "Hostel", ann).stop).toBeUndefined()
})

it("unique indexes are found in classes, in rows, and in tables that read an older form", () => {
  class Wing extends Schema.Class<Wing>("Wing")({ name: Schema.String, guests: Guests }) {}
  const Wings = Table.schema(Wing, { key: ({ name }) => name, unique: { wing: ({ name }) => name } })
  const state = Schema.Struct({ wings: Table.migrate(Wings, Schema.Null, () => []) })
  expect(uniqueIndexesIn(state).map(({ name }) => name)).toEqual(["wing", "room"])
})
