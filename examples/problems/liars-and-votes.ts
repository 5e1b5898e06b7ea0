/**
 * How many replicas does it take to tolerate k faults? If faulty replicas are silent, k + 1: every answer that comes is
 * right. If they lie, 2k + 1: the honest ones must outvote them ("Implementing fault-tolerant services using the state
 * machine approach", Schneider 1990, section 3). Here k is 1. Run it with `deno run examples/problems/liars-and-votes.ts`.
 *
 * The same reader with the same number of replicas is right about one kind of fault, and wrong about the other.
 *
 * This is about reading a value that all honest replicas already hold. To agree on a value among themselves by unsigned
 * messages, they need 3k + 1 ("The Byzantine generals problem", Lamport, Shostak and Pease 1982, section 2).
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { broadcast, Message, randomInt, reply, Role } from "@synod/synod/role"
import { Model, Property } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const Read = Message.make("Read", {})
const Value = Message.make("Value", { value: Schema.String })

/** Holds the right value, which the reader does not know. */
const Honest = Role.make("Replica", {
  receives: [Read],
  sends: [Value],
  state: { value: Schema.String },
  initial: () => ({ value: "right" }),
  on: {
    *Read(state) {
      yield* reply(Value(state))
      return state
    },
  },
})

/** Answers right, wrong or not at all. The explorer tries each. */
const Liar = Role.make("Replica", {
  receives: [Read],
  sends: [Value],
  state: { said: Schema.String },
  initial: () => ({ said: "nothing" }),
  on: {
    *Read(state) {
      const said = ["right", "wrong"][yield* randomInt(3)]
      if (said === undefined) return state
      yield* reply(Value({ value: said }))
      return { said }
    },
  },
})

/** Asks all replicas, and believes a value once `votes` of them have given it. */
const makeReader = (votes: number) =>
  Role.make("Reader", {
    receives: [Value],
    sends: [Read],
    state: { heard: Schema.Record(Schema.String, Schema.String), believes: Schema.NullOr(Schema.String) },
    initial: () => ({ heard: {}, believes: null }),
    *onStart(state) {
      yield* broadcast("Replica", Read({}))
      return state
    },
    on: {
      *Value(state, { value }, { from }) {
        const heard = { ...state.heard, [from.node]: value }
        const isEnough = Object.values(heard).filter((one) => one === value).length >= votes
        return { heard, believes: state.believes ?? (isEnough ? value : null) }
      },
    },
  })

/** One reader that needs `votes` equal answers from these replicas. */
const register = (name: string, votes: number, replicas: Model.World["nodes"], faults: Model.Faults = {}) => {
  const Reader = makeReader(votes)
  const believes = ({ state }: Property.View) => state(Reader, "reader").believes
  return Model.make<unknown>({
    name,
    nodes: { reader: [Reader], ...replicas },
    network: "multiset",
    faults,
    properties: [
      Property.always("the reader believes only the right value", (view) => believes(view) !== "wrong"),
      Property.eventually("the reader comes to believe a value", (view) => believes(view) !== null),
    ],
  })
}

const two = { r1: [Honest], r2: [Honest] }
const withLiar = { r1: [Honest], liar: [Liar] }
const crash: Model.Faults = { stops: { times: 1, nodes: ["r1", "r2"] } }

export const silent = register("Two replicas, one may crash; one answer is enough", 1, two, crash)
export const believing = register("Two replicas, one lies; one answer is enough", 1, withLiar)
export const doubting = register("Two replicas, one lies; two equal answers are needed", 2, withLiar)
export const voting = register("Three replicas, one lies; two equal answers are needed", 2, {
  ...two,
  liar: [Liar],
})

if (import.meta.main) {
  await main(
    [silent, believing, doubting, voting],
    Effect.all([
      say("k + 1 = 2 replicas with silent faults:"),
      explore(silent),
      say("The same two, and one may lie:"),
      explore(believing),
      say("If the reader needs both answers to be equal, it is never wrong, but the liar can keep it waiting:"),
      explore(doubting),
      say("2k + 1 = 3 voters:"),
      explore(voting),
      say(
        "This is about reading a value that all honest replicas hold already. To agree on one among themselves, despite a",
        "liar, they need a fourth replica: 3k + 1.",
      ),
    ]),
  )
}
