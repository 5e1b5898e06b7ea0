/** Actors whose data 64d52d36 has written: see `fleet.system.test.ts`. That release runs this file too. */
import { Effect, Result, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, ReadOnly, Table } from "@synod/synod"

export const Stop = Schema.Struct({ number: Schema.Int, town: Schema.String, kg: Schema.Int })
export const key = Schema.Struct({ depot: Schema.String, van: Schema.Int })
const State = Schema.Struct({ isAwake: Schema.Boolean, heard: Schema.Array(Schema.String) })

const rpcs = RpcGroup.make(
  Rpc.make("Plan", { payload: { stops: Schema.Int, greets: key } }),
  Rpc.make("Wake"),
  Rpc.make("Hear", { payload: { text: Schema.String } }).annotate(Internal, true),
  Rpc.make("Heard", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
  Rpc.make("Count", { payload: { town: Schema.String }, success: Schema.Int }).annotate(ReadOnly, true),
)

export const Van = Actor.make("Van", { key, rpcs, partitionKey: ({ depot }) => depot })
export const Stops = Table.schema(Stop, { key: ({ number }) => number, indexes: { town: ({ town }) => town } })
export const depots = ["Aachen", "Bergen", "Cádiz", "Delft"]

/** Messages to a van die until it is awake. Without `hasRadio`, jobs fail, and so they wait too. */
export const vans = (hasRadio: boolean, contract = Van, stops = Stops) => {
  const Report = Job.make("Report", {
    payload: Schema.String,
    success: Schema.String,
    retry: Schedule.spaced("1 second"),
    run: (text) => hasRadio ? Effect.succeed(text) : Effect.fail("no radio"),
  })
  return Actor.implement(contract, {
    state: State,
    initial: { isAwake: false, heard: [] },
    tables: { stops },
    uses: [Report],
    handlers: {
      *Plan({ greets, stops }, van) {
        for (let number = 0; number < stops; number++) {
          yield* van.stops.set({ number, town: number % 3 === 0 ? "Ulm" : "Wien", kg: number })
        }
        for (const text of ["hello", "goodbye"]) yield* contract.send(greets).Hear({ text })
        yield* van.timer("horn", { after: "5 seconds" }).Hear({ text: "timer" })
        yield* Report.enqueue("job")
      },
      Wake: (_, van) => Effect.asVoid(van.update((state) => ({ ...state, isAwake: true }))),
      *Hear({ text }, van) {
        if (!(yield* van.state).isAwake) return yield* Effect.die("asleep")
        yield* van.update((state) => ({ ...state, heard: [...state.heard, text] }))
      },
      Heard: (_, van) => Effect.map(van.state, ({ heard }) => heard),
      Count: ({ town }, van) => van.stops.count({ index: "town", equals: town }),
    },
    onResult: { Report: ({ result }, van) => contract.send(van.key).Hear({ text: Result.getOrThrow(result) }) },
  })
}
