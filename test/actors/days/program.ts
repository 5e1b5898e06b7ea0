/** Two types of actors that carry out orders, and use each other for that. Each actor notes in a diary what it has run. */
import { Effect, Result, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, ReadOnly, type ReplicatedService, Table } from "@synod/synod"

const { Boolean, Int, String } = Schema

export const Side = Schema.Literals(["Left", "Right"])
export type Side = typeof Side.Type

/** An actor. */
export const Place = Schema.Struct({ side: Side, key: Int })
export type Place = typeof Place.Type

export const nameOf = ({ key, side }: Place): string => `${side}/${key}`

/** The actor that another one calls directly. */
export const partnerOf = ({ key, side }: Place): Place => ({ key, side: side === "Left" ? "Right" : "Left" })

/** What one handler does. If it `fails`, it does so after its steps. */
export interface Order {
  readonly id: string
  readonly steps: ReadonlyArray<Step>
  readonly fails: boolean
}
const order = Schema.suspend((): Schema.Codec<Order> => Order)

/** Its worker fails in the first attempts, and then dies if the job is doomed. A long attempt is often lost in a crash. */
const Errand = Schema.Struct({ id: String, failures: Int, isDoomed: Boolean, takesMs: Int })

export const Step = Schema.TaggedUnion({
  Send: { to: Place, afterMs: Schema.NullOr(Int), order },
  Timer: { name: String, afterMs: Int, repeats: Boolean, order },
  Cancel: { name: String },
  Enqueue: { errand: Errand, orderBy: Schema.NullOr(Int), name: String },
  CancelJobs: { name: String },
  Call: { order },
  Fill: { count: Int },
  Delete: {},
})
export type Step = typeof Step.Type

const Order: Schema.Codec<Order> = Schema.Struct({ id: String, steps: Schema.Array(Step), fails: Boolean })

/** An order with what its actor held before it, the result of a job, or an attempt at one. */
export const Note = Schema.TaggedUnion({
  Ran: { id: String, dateMs: Schema.Finite, runs: Int, rows: Int },
  Ended: { id: String, result: String },
  Tried: { id: String, attempt: Int },
})
export type Note = typeof Note.Type

const Line = Schema.Struct({ at: Int, note: Note })

/** It outlasts its actor. The workers of jobs write that of "workers/0". */
export const Diary = Actor.make("Diary", {
  key: String,
  partitionKey: (name) => Number(name.split("/")[1]),
  rpcs: RpcGroup.make(
    Rpc.make("Write", { payload: { note: Note } }),
    Rpc.make("Read", { payload: { from: Int }, success: Schema.Array(Note) }).annotate(ReadOnly, true),
    Rpc.make("Date", { success: Schema.Finite }).annotate(ReadOnly, true),
  ),
})

const diary = Actor.implement(Diary, {
  state: Int,
  initial: 0,
  tables: { lines: Table.schema(Line, { key: ({ at }) => at }) },
  handlers: {
    Write: ({ note }, self) => Effect.flatMap(self.update((at) => at + 1), (at) => self.lines.set({ at, note })),
    Read: ({ from }, self) =>
      Effect.map(self.lines.range({ gt: from, limit: 1000 }), (all) => all.map((it) => it.note)),
    Date: (_, self) => self.date,
  },
})

export const Work = Job.make("Work", {
  payload: Errand,
  success: String,
  retry: Schedule.spaced("300 millis"),
  concurrency: 4,
  run: Effect.fnUntraced(function* ({ failures, id, isDoomed, takesMs }, { attempt }) {
    yield* (yield* Diary.client)("workers/0").Write({ note: { _tag: "Tried", id, attempt } })
    yield* Effect.sleep(takesMs)
    if (attempt <= failures) return yield* Effect.fail("flaky")
    return isDoomed ? yield* Effect.die(new Error("doomed")) : id
  }),
})

export class Failed extends Schema.TaggedError<Failed>()("Failed", {}) {}

/** Clients and direct calls use `Do`. Messages and timers use `Take`. */
const contractOf = (side: Side, readsMessages = true) =>
  Actor.make(side, {
    key: Int,
    partitionKey: (key) => key,
    rpcs: RpcGroup.make(
      Rpc.make("Do", { payload: { order }, error: Failed }),
      Rpc.make("Take", { payload: { order: Order.check(Schema.makeFilter(() => readsMessages)) }, error: Failed })
        .annotate(Internal, true),
    ),
  })

export const actors = { Left: contractOf("Left"), Right: contractOf("Right") }

const Row = Schema.Struct({ id: Int })
const Rows = Table.schema(Row, { key: ({ id }) => id })
const IndexedRows = Table.schema(Row, { key: ({ id }) => id, indexes: { third: ({ id }) => id % 3 } })

type Self = Actor.Self<typeof actors.Left, number, { rows: typeof Rows }>
type Uses = ReplicatedService.Using<Side | "Diary" | "Work">

const take = (step: Step, place: Place, self: Self): Effect.Effect<unknown, never, Uses> => {
  switch (step._tag) {
    case "Send": {
      const { afterMs, order, to } = step
      return actors[to.side].send(to.key, afterMs === null ? undefined : { after: afterMs }).Take({ order })
    }
    case "Timer":
      return self.timer(step.name, step.repeats ? { every: step.afterMs } : { after: step.afterMs }).Take(step)
    case "Cancel":
      return self.cancel(step.name)
    case "Enqueue":
      return Work.enqueue(step.errand, { orderBy: step.orderBy ?? undefined, name: step.name })
    case "CancelJobs":
      return Work.cancel(step.name)
    case "Call":
      return Effect.ignore(actors[partnerOf(place).side].local(place.key).Do(step))
    case "Fill":
      return Effect.forEach(Array(step.count).keys(), (id) => self.rows.set({ id }))
    case "Delete":
      return self.delete
  }
}

interface Version {
  readonly isIndexed?: boolean
  /** The side that cannot read its messages. */
  readonly deaf?: Side
  readonly hasJobs?: boolean
}

const implement = (side: Side, { deaf, hasJobs = true, isIndexed = false }: Version) => {
  const write = (key: number, note: Note) => Diary.local(nameOf({ side, key })).Write({ note })
  const carryOut = Effect.fnUntraced(function* ({ order }: { readonly order: Order }, self: Self) {
    const [dateMs, runs, rows] = [yield* self.date, yield* self.state, yield* self.rows.count()]
    yield* write(self.key, { _tag: "Ran", id: order.id, dateMs, runs, rows })
    yield* self.set(runs + 1)
    for (const step of order.steps) yield* take(step, { side, key: self.key }, self)
    if (order.fails) return yield* new Failed()
  })
  return Actor.implement(contractOf(side, side !== deaf), {
    state: Int,
    initial: 0,
    tables: { rows: isIndexed ? IndexedRows as Schema.Top as typeof Rows : Rows },
    uses: [actors[partnerOf({ side, key: 0 }).side], Diary, ...hasJobs ? [Work] : []],
    handlers: { Do: carryOut, Take: carryOut },
    onResult: !hasJobs ? {} : {
      Work: ({ payload: { id }, result }, { key }) =>
        write(key, { _tag: "Ended", id, result: Result.getOrElse(result, ({ message, reason }) => reason ?? message) }),
    },
  })
}

const programOf = (version: Version) => [implement("Left", version), implement("Right", version), diary] as const

const versions = [{}, { isIndexed: true }, { deaf: "Right" } as const, { deaf: "Left", isIndexed: true } as const].map(
  programOf,
)

/** In versions 2 and 3, and in every fourth after them, one side cannot read its messages. */
export const servicesOf = (version: number) => versions[version % versions.length]!

/** PBFT refuses a program with jobs. */
export const withoutWork = programOf({ hasJobs: false })
