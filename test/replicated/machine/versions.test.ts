/** Two versions of a service on one log. The older version must not ignore what the newer one adds. */
import { Effect, Schema, SchemaTransformation } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { describe, expect, it } from "vitest"
import { Call } from "../../../src/replicated/machine/Batch.ts"
import { UnsupportedEntry } from "../../../src/replicated/machine/log/UnsupportedEntry.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { Bench, success } from "../Bench.ts"
import { scriptedOn, world } from "../fixture.ts"

const Seat = Schema.Struct({ row: Schema.Int, number: Schema.Int })
const Old = ReplicatedService.make("Theatre", {
  rpcs: RpcGroup.make(
    Rpc.make("Book", { payload: { guest: Schema.String }, success: Schema.Int }),
    Rpc.make("Close", { payload: {}, success: Schema.Int }),
    Rpc.make("BookSeat", { payload: { guest: Schema.String, seat: Seat }, success: Schema.Int }),
  ),
  state: Schema.Struct({ booked: Schema.Int }),
  initial: { booked: 0 },
  handlers: {
    *Book({ booked }) {
      return [{ booked: booked + 1 }, booked + 1]
    },
    *Close(state) {
      return [state, 0]
    },
    *BookSeat({ booked }) {
      return [{ booked: booked + 1 }, booked + 1]
    },
  },
})

const call = { request: 0, settled: 0, service: "Theatre" }
const newer = [
  ["Book", { guest: "Ada", seats: 2 }, "seats"],
  ["BookSeat", { guest: "Ada", seat: { row: 1, number: 1, side: "left" } }, "side"],
  ["Close", { early: true }, "early"],
] as const

describe("StateMachine: an older version of a service", () => {
  for (const [procedure, payload, what] of newer) {
    it(`stops at a payload of ${procedure} with the unknown field "${what}", rather than differ from other replicas`, () => {
      const bench = Bench.ofCommands(Old)
      const session = bench.open()
      const apply = () => bench.apply(Call({ ...call, session, procedure, payload }))
      expect(apply).toThrow(UnsupportedEntry)
      expect(apply).toThrow(new RegExp(`payload does not match the Schema of Theatre.${procedure}.*${what}`, "s"))
    })
  }

  it("refuses a snapshot whose state has an unknown field, rather than lose that field", () => {
    const image = new Bench(Old).contents
    const services = image.services.map((service) => ({ ...service, state: { booked: 1, closed: true } }))
    expect(() => new Bench(Old).restore({ ...image, services }))
      .toThrow(
        /^the state of service "Theatre" does not match its Schema: .*closed.*; start this node with the version/s,
      )
  })

  it("accepts payloads whose fields it knows", () => {
    const bench = new Bench(Old)
    const session = bench.open()
    expect(bench.call(session, "Theatre.Book", { guest: "Ada" })).toEqual(success(1))
    expect(bench.call(session, "Theatre.Close", {})).toEqual(success(0))
    expect(bench.call(session, "Theatre.BookSeat", { guest: "Ada", seat: { row: 1, number: 1 } })).toEqual(success(2))
  })
})

describe("StateMachine: a state whose Schema also decodes an older form", () => {
  const Encoded = Schema.Struct({
    kind: Schema.Literal("booking"),
    seat: Schema.optionalKey(Schema.Int),
    seats: Schema.optionalKey(Schema.Array(Schema.Int)),
  })
  const Seats = Schema.Struct({ seats: Schema.Array(Schema.Int) })
  /** The older form is `{ seat }`. Decoding passes extra fields on, and encoding adds a tag that only the JSON has. */
  const Booking = Encoded.pipe(Schema.decodeTo(
    Seats,
    SchemaTransformation.transform<typeof Seats.Type, typeof Encoded.Type>({
      decode: (old) => ({ ...old, seats: old.seats ?? (old.seat === undefined ? [] : [old.seat]) }),
      encode: ({ seats }) => ({ seats, kind: "booking" }),
    }),
  ))
  const Bookings = ReplicatedService.make("Bookings", {
    rpcs: RpcGroup.make(Rpc.make("Get", { success: Schema.Array(Schema.Int) })),
    state: Schema.Struct({ bookings: Schema.Array(Booking) }),
    initial: { bookings: [{ seats: [7] }] },
    handlers: {
      *Get(state) {
        return [state, state.bookings.flatMap(({ seats }) => seats)]
      },
    },
  })
  const restored = (state?: Schema.Json) => {
    const { contents } = new Bench(Bookings)
    const bench = new Bench(Bookings)
    const services = contents.services.map((service) => ({ ...service, state: state ?? service.state }))
    bench.restore({ ...contents, services })
    return bench.call(bench.open(), "Bookings.Get")
  }

  it("is restored from its own image, and from one in the older form", () => {
    expect(restored()).toEqual(success([7]))
    expect(restored({ bookings: [{ kind: "booking", seat: 3 }] })).toEqual(success([3]))
  })

  it("is refused if it has a field that neither form has", () => {
    expect(() => restored({ bookings: [{ kind: "booking", seats: [], paid: true }] })).toThrow(/paid/)
  })
})

describe("Replica: a client with a newer version of a service", () => {
  world("is refused with the name of the field that the replica does not know", (log) =>
    Effect.gen(function* () {
      const scripted = yield* scriptedOn(log, { services: [Old] })
      const session = yield* scripted.open
      for (const [procedure, payload, what] of newer) {
        expect(yield* scripted.call(session, 0, `Theatre.${procedure}`, payload)).toMatchObject({
          _tag: "Invalid",
          problem: expect.stringMatching(new RegExp(`payload does not match its Schema: .*${what}`, "s")),
        })
      }
    }))
})
