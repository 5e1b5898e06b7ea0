/** The program of a day, in all its versions. Every actor keeps lists of numbers, so that each call leaves a trace of its own. */
import { Effect, Result, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, ReadOnly } from "@synod/synod"
import type { Services } from "../../../src/serve/services.ts"

export const Key = Schema.Struct({ region: Schema.String, team: Schema.String, name: Schema.String })
export type Key = typeof Key.Type

const Ids = Schema.Array(Schema.Int)

export const State = Schema.Struct({
  /** The calls of clients. */
  calls: Ids,
  /** The messages that have arrived. */
  heard: Ids,
  /** The jobs of this actor that are done, and the calls that the jobs of others have made. */
  done: Ids,
  booked: Ids,
})
export type State = typeof State.Type

const id = Schema.Int

const rpcs = RpcGroup.make(
  Rpc.make("Note", { payload: { id } }),
  Rpc.make("Tell", { payload: { id, to: Key } }),
  Rpc.make("Hear", { payload: { id } }).annotate(Internal, true),
  Rpc.make("Order", { payload: { id, to: Key } }),
  Rpc.make("Book", { payload: { id } }),
  Rpc.make("Close"),
  Rpc.make("Read", { success: State }).annotate(ReadOnly, true),
)

/** Accounts never change. Rooms are new, and get a wrong partition key. That of carts is a function. Trials are retired. */
export const types = ["Account", "Room", "Cart", "Trial"] as const
export type Type = typeof types[number]

export interface Version {
  /** The partition key of rooms, if it has rooms. */
  readonly roomKey: "team" | "name" | undefined
  /** Whether a variable in the partition key of carts has another name. */
  readonly isRenamed: boolean
  readonly hasTrials: boolean
}

export const typesOf = ({ hasTrials, roomKey }: Version): ReadonlyArray<Type> =>
  types.filter((type) => type === "Room" ? roomKey !== undefined : type !== "Trial" || hasTrials)

export const describe = ({ hasTrials, isRenamed, roomKey }: Version): string =>
  [roomKey ? `rooms by ${roomKey}` : "no rooms", hasTrials ? "trials" : "no trials", ...isRenamed ? ["renamed"] : []]
    .join(", ")

type PartitionKey = NonNullable<Actor.Options<Key, never>["partitionKey"]>

// The types forbid an object as a result, but programs in JavaScript have one.
const ofCarts: (key: Key) => unknown = ({ name: _, ...rest }) => [
  rest,
  rest.team.split(":").map((s) => s.trim()).find((s) => s !== ""),
]
const renamed: (key: Key) => unknown = ({ name: _, ...rest }) => [
  rest,
  rest.team.split(":").map((part) => part.trim()).find((s) => s !== ""),
]

const contractOf = (type: Type, partitionKey: PartitionKey) => Actor.make(type, { key: Key, rpcs, partitionKey })

/** What clients call. They keep these, whatever the nodes run. */
export const contracts = {
  Account: contractOf("Account", "team"),
  Room: contractOf("Room", "team"),
  Cart: contractOf("Cart", ofCarts as PartitionKey),
  Trial: contractOf("Trial", "team"),
}

const Deliver = Job.make("Deliver", {
  payload: Schema.Struct({ id, to: Key }),
  retry: Schedule.spaced("1 second"),
  run: ({ id, to }) => Effect.flatMap(contracts.Account.client, (account) => account(to).Book({ id })),
})

const initial: State = { calls: [], heard: [], done: [], booked: [] }

const adding = (list: keyof State, id: number) => (state: State): State => ({ ...state, [list]: [...state[list], id] })

type Contract = typeof contracts[Type]

const withoutJobs = (contract: Contract) =>
  Actor.implement(contract, {
    state: State,
    initial,
    handlers: {
      Note: ({ id }, self) => Effect.asVoid(self.update(adding("calls", id))),
      Tell: ({ id, to }, self) => Effect.andThen(self.update(adding("calls", id)), contract.send(to).Hear({ id })),
      Hear: ({ id }, self) => Effect.asVoid(self.update(adding("heard", id))),
      Order: () => Effect.die("only accounts have jobs"),
      Book: () => Effect.die("only accounts have jobs"),
      Close: (_, self) => self.delete,
      Read: (_, self) => self.state,
    },
  })

const accounts = Actor.implement(contracts.Account, {
  state: State,
  initial,
  uses: [Deliver],
  handlers: {
    Note: ({ id }, self) => Effect.asVoid(self.update(adding("calls", id))),
    *Tell({ id, to }, self) {
      yield* self.update(adding("calls", id))
      yield* contracts.Account.send(to).Hear({ id })
    },
    Hear: ({ id }, self) => Effect.asVoid(self.update(adding("heard", id))),
    *Order(order, self) {
      yield* self.update(adding("calls", order.id))
      yield* Deliver.enqueue(order)
    },
    // A job runs at least once.
    *Book({ id }, self) {
      if (!(yield* self.state).booked.includes(id)) yield* self.update(adding("booked", id))
    },
    Close: (_, self) => self.delete,
    Read: (_, self) => self.state,
  },
  onResult: {
    *Deliver({ payload, result }, self) {
      if (Result.isSuccess(result)) yield* self.update(adding("done", payload.id))
    },
  },
})

export const roomsByName = contractOf("Room", "name")

const rooms = { team: withoutJobs(contracts.Room), name: withoutJobs(roomsByName) }
const carts = withoutJobs(contracts.Cart)
const renamedCarts = withoutJobs(contractOf("Cart", renamed as PartitionKey))
const trials = withoutJobs(contracts.Trial)

export const servicesOf = ({ hasTrials, isRenamed, roomKey }: Version): Services => [
  accounts,
  isRenamed ? renamedCarts : carts,
  ...roomKey === undefined ? [] : [rooms[roomKey]],
  ...hasTrials ? [trials] : [],
]
