/**
 * A guarded table of seats. Callers book them through middleware, while an operator imports and deletes rows.
 *
 * @module
 */
import {
  Array,
  Context,
  Effect,
  identity,
  Layer,
  Metric,
  Option,
  Request,
  RequestResolver,
  Schema,
  Stream,
} from "effect"
import { Rpc, RpcClient, RpcGroup, RpcMiddleware } from "effect/rpc"
import * as Table from "../../../model/Table.ts"
import type { CallError } from "../../../replicated/client/errors.ts"
import * as Rows from "../../../partitions/client/Rows.ts"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { ReplicatedClient, ReplicatedService } from "../../../replicated/mod.ts"
import { Batch } from "../../../replicated/wire/rows.ts"
import { oneOf } from "../../campaign/chance.ts"
import { ignoringUndeclared } from "../../campaign/claims.ts"
import { drawDeploymentConfig } from "../../campaign/node/config.ts"
import { start } from "../../campaign/node/trial.ts"
import { loadOn, setupOf, UnderlyingProtocol } from "../../campaign/services/subject.ts"
import { Operations, type Workload } from "../../campaign/services/Workload.ts"
import type { Setup, Stage } from "../../campaign/Subject.ts"
import type { Model } from "../../checking/mod.ts"
import type { Dice } from "../../faults/Dice.ts"
import { withDice } from "./shape.ts"

const { Int } = Schema

const Seat = Schema.Struct({ id: Int, holder: Int })
type Seat = typeof Seat.Type

class Caller extends Context.Service<Caller, number>()("Caller") {}
class Auth
  extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: Schema.TaggedStruct("Denied", {}) }) {}

/** It denies caller 0. It takes longer for some callers, so requests overtake each other. */
const AuthLive = Layer.succeed(Auth, (handler, { headers }) => {
  const caller = Number(headers.caller)
  if (caller === 0) return Effect.fail({ _tag: "Denied" })
  return Effect.delay(Effect.provideService(handler, Caller, caller), 40 * (caller % 3))
})

const asCaller = (caller: number) => RpcClient.withHeaders({ caller: `${caller}` })

const table = Table.schema(Seat, { key: ({ id }) => id, unique: { holder: ({ holder }) => holder } })

const Seats = ReplicatedService.make("GuardedSeats", {
  rpcs: RpcGroup.make(Rpc.make("Book", { payload: { id: Int }, success: Schema.Literals(["done", "Conflict"]) }))
    .middleware(Auth),
  provided: { Caller: Int },
  state: Schema.Struct({ seats: table, bookings: Int }),
  initial: { seats: Table.empty(table), bookings: 0 },
  changes: Int,
  handlers: {
    Book: Effect.fn("Book")(function* (state, { id }) {
      const [holder, bookings] = [yield* Caller, state.bookings + 1]
      if (Option.isSome(Table.first(state.seats, { index: "holder", equals: holder }))) {
        return [state, "Conflict"] as const
      }
      yield* Effect.andThen(Effect.annotateCurrentSpan({ holder }), Metric.update(Metric.counter("bookings"), 1))
      return [{ seats: Table.set(state.seats, { id, holder }), bookings }, "done", [bookings]] as const
    }),
  },
  /** Caller n may see the first n bookings. */
  *mayWatch({ bookings }) {
    return bookings <= (yield* Caller)
  },
}).provide(AuthLive)

// ---------------------------------------------------------------------------------------------------------------------
// The model.

const Input = Schema.Union([
  Schema.TaggedStruct("Book", { row: Seat }),
  Schema.TaggedStruct("Import", { rows: Schema.Array(Seat), mode: Batch.fields.mode }),
  Schema.TaggedStruct("Delete", { id: Int }),
  Schema.TaggedStruct("Get", { id: Int }),
])
type Input = typeof Input.Type

type Step = readonly [seats: ReadonlyArray<Seat>, output: string]

const hasOneEach = (seats: Iterable<Seat>): boolean =>
  Map.groupBy(seats, ({ holder }) => holder).values().every(({ length }) => length === 1)

const imported = (before: ReadonlyArray<Seat>, rows: ReadonlyArray<Seat>, mode: Batch["mode"]): Step => {
  let seats = before
  for (const row of rows) {
    const isTaken = seats.some(({ holder, id }) => id === row.id && holder !== row.holder)
    if (isTaken && mode === "skip") continue
    seats = [...seats.filter(({ id }) => id !== row.id), row].sort((a, b) => a.id - b.id)
    if ((isTaken && mode === "insert") || !hasOneEach(seats)) return [before, "Conflict"]
  }
  return [seats, "done"]
}

const step = (seats: ReadonlyArray<Seat>, input: Input): Step => {
  if (input._tag === "Import") return imported(seats, input.rows, input.mode)
  if (input._tag === "Book") {
    if (input.row.holder === 0) return [seats, "Denied"]
    return hasOneEach([...seats, input.row]) ? imported(seats, [input.row], "replace") : [seats, "Conflict"]
  }
  const seat = seats.find(({ id }) => id === input.id)
  if (seat === undefined) return [seats, "NotFound"]
  return input._tag === "Get" ? [seats, JSON.stringify(seat)] : [seats.filter((other) => other !== seat), "done"]
}

const model: Model<ReadonlyArray<Seat>, Input, string> = {
  name: "seats",
  input: Input,
  output: Schema.String,
  initial: [],
  step: (seats, input, output) => {
    const [next, expected] = step(seats, input)
    return output === undefined || output === expected ? [next] : []
  },
  key: JSON.stringify,
  show: (seats) => JSON.stringify(seats),
  describe: (input, output) => `${JSON.stringify(input)}: ${output ?? "unknown"}`,
  isRead: ({ _tag }) => _tag === "Get",
}

// ---------------------------------------------------------------------------------------------------------------------
// The clients.

const ids = [1, 2, 3] as const

const drawInput = (dice: Dice): Input => {
  const [id, seat] = [dice.oneOf(...ids), () => ({ id: dice.oneOf(...ids), holder: dice.below(7) })]
  const batch = { rows: Array.makeBy(dice.oneOf(1, 2, 3), seat), mode: dice.oneOf(...Batch.fields.mode.literals) }
  if (dice.isDrawn(1 / 3)) return { _tag: "Book", row: seat() }
  return dice.oneOf<Input>({ _tag: "Import", ...batch }, { _tag: "Delete", id }, { _tag: "Get", id })
}

const asOperator = Effect.fnUntraced(function* (input: Exclude<Input, { readonly _tag: "Book" }>) {
  const seats = yield* Rows.open(`${Seats.name}.seats`)
  if (input._tag === "Get") return JSON.stringify((yield* seats.get({ key: `${input.id}` })).row)
  if (input._tag === "Delete") return yield* Effect.as(seats.delete({ key: `${input.id}` }), "done")
  const batch = { rows: input.rows, mode: input.mode }
  return yield* Effect.as(Effect.andThen(seats.check(batch), seats.write(batch)), "done")
}, Effect.catchTag("RowsRefused", ({ reason }) => Effect.succeed(reason)))

const book = ({ holder, id }: Seat): Effect.Effect<string, CallError, ReplicatedClient> =>
  Effect.flatMap(Seats.client, ({ Book }) => Book({ id })).pipe(
    asCaller(holder),
    Effect.catchTag("Denied", ({ _tag }) => Effect.succeed(_tag)),
  )

class Booking extends Request.Class<Seat, string, CallError, ReplicatedClient> {}

const clientsOf = (
  operations: Operations<ReadonlyArray<Seat>, Input, string>,
  { violated }: Stage,
): Pick<Workload, "act" | "look"> => {
  const bookings = RequestResolver.fromEffect(({ context, request }: Request.Entry<Booking>) =>
    Effect.provideService(book(request), ReplicatedClient, Context.get(context, ReplicatedClient))
  ).pipe(RequestResolver.setDelay(50), Transaction.resolver)
  const bookInBatch = (row: Seat) => Transaction.run(Effect.request(new Booking(row), bookings), { retryFor: 1000 })
  let seen = 0
  const watch = (caller: number) =>
    Stream.runForEach(
      Stream.flatMap(Seats.watch(), ({ changes }) => Stream.fromArray(changes)),
      (booking) =>
        Effect.sync(() => {
          seen = Math.max(seen, booking)
          if (booking > caller) violated(`caller ${caller} saw booking ${booking}, which mayWatch forbids`)
        }),
    ).pipe(asCaller(caller))
  const send = (
    input: Input,
    dice: Dice,
  ): Effect.Effect<string, CallError | Transaction.TransactionError, ReplicatedClient> =>
    input._tag !== "Book" ? asOperator(input) : dice.isDrawn(1 / 3) ? bookInBatch(input.row) : book(input.row)
  const run = (client: string, input: Input) => withDice((dice) => operations.note(client, input, send(input, dice)))
  const burst = (client: string) => Effect.replicateEffect(withDice((dice) => run(client, drawInput(dice))), 3)
  return {
    act: (client) =>
      withDice((dice) =>
        Effect.andThen(Effect.forkScoped(Effect.ignore(watch(seen + dice.oneOf(1, 2, 1000)))), burst(client))
      ),
    look: (client) => Effect.forEach(ids, (id) => run(client, { _tag: "Get", id })),
  }
}

/** Draws a day of seats. It has no audit, which replays only the procedures of a service. */
export const drawDayOfSeats: Effect.Effect<Setup> = Effect.gen(function* () {
  const protocol = yield* UnderlyingProtocol
  const config = { ...yield* drawDeploymentConfig(protocol), accident: null, mishaps: yield* oneOf(0, 0.1) }
  const software = { protocol, services: [Seats], machine: StateMachine, tampering: undefined, log: identity }
  return setupOf(
    config,
    Effect.fnUntraced(function* (given) {
      const [stage, operations] = [ignoringUndeclared(given), new Operations(model)]
      const clients = { ...clientsOf(operations, stage), recording: identity }
      const trial = yield* start(config, software, stage, (deployment) => loadOn(deployment, clients, config, stage))
      const told = () => operations.told()
      const judged = () => ({ "a guarded call or an operator's request, against a model": told().operations.length })
      return { ...trial, told, judged, verdict: Effect.sync(() => operations.verdict()) }
    }),
  )
})
