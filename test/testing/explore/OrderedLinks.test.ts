/** Checks the faults of ordered links. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Message, randomInt, Role, send } from "../../../src/role/mod.ts"
import { draw, Explore, Model, Property, Transcript } from "../../../src/testing/explore/mod.ts"
import { at, Lister, makeSource, Ping } from "./roles.ts"

const Data = Message.make("Data", { bit: Schema.Int, value: Schema.Int })
const Ack = Message.make("Ack", { bit: Schema.Int })

const Sender = Role.make("Sender", {
  receives: [Ack],
  sends: [Data],
  state: { bit: Schema.Int, ack: Schema.Int, value: Schema.Int },
  initial: () => ({ bit: 0, ack: 0, value: 0 }),
  *onStart() {
    const bit = yield* randomInt(2)
    return { bit, ack: bit, value: yield* randomInt(2) }
  },
  on: {
    *Ack(state, { bit }) {
      return { ...state, ack: bit }
    },
  },
})

const Receiver = Role.make("Receiver", {
  receives: [Data],
  sends: [Ack],
  state: { bit: Schema.Int, value: Schema.Int },
  initial: () => ({ bit: 0, value: 0 }),
  *onStart() {
    return { bit: yield* randomInt(2), value: yield* randomInt(2) }
  },
  on: {
    *Data(_, { bit, value }) {
      return { bit, value }
    },
  },
})

it.effect("The alternating-bit protocol has 240 states, as TLC finds for Lamport's MCAlternatingBit", () =>
  Effect.gen(function* () {
    const offer = Model.action("send", Sender, function* (state) {
      const next = state.ack === state.bit ? { ...state, bit: 1 - state.bit, value: yield* randomInt(2) } : state
      yield* send(at("r", "Receiver"), Data({ bit: next.bit, value: next.value }))
      return next
    })
    const acknowledge = Model.action("acknowledge", Receiver, function* (state) {
      yield* send(at("s", "Sender"), Ack({ bit: state.bit }))
      return state
    })
    const report = yield* Explore.check(Model.make({
      name: "alternating bit",
      nodes: { s: [Sender], r: [Receiver] },
      network: "ordered",
      faults: { loss: Infinity },
      actions: [offer, acknowledge],
      constraint: ({ messagesOf, state }) => {
        const { ack, bit } = state(Sender, "s")
        // The two roles draw their first bits apart, but the specification begins with equal ones.
        const isInStep = ack !== bit || state(Receiver, "r").bit === bit
        return isInStep && messagesOf(Data).length <= 2 && messagesOf(Ack).length <= 2
      },
      properties: [],
    }))
    expect(report).toMatchObject({ verdict: "holds", states: 240 })
  }))

/** The shortest way to a state with these numbers received, and these still in the link. */
const wayTo = (sent: ReadonlyArray<number>, faults: Model.Faults, got: string, waiting: string) =>
  Explore.check({
    name: "a link",
    nodes: { s: [makeSource(...sent)], r: [Lister] },
    network: "ordered",
    faults,
    properties: [
      Property.always("not there", ({ messagesOf, state }) =>
        state(Lister, "r").got.join() !== got || messagesOf(Ping).map(({ message }) =>
            message.n
          ).join() !== waiting),
    ],
  }).pipe(Effect.flatMap(({ counterexamples: [way] }) => way ? Effect.succeed(way) : Effect.die("there is no way")))

/** What became of the messages in a picture. They are numbered from 1, in the order in which they were sent. */
const fates = (way: Parameters<typeof draw>[0]) =>
  draw(way).events.flatMap((event) =>
    event._tag === "Received" || event._tag === "Lost" ? `${event._tag} ${event.id}` : []
  )

it.effect("A link can lose the later of two equal messages, and the transcript and the picture say which", () =>
  Effect.gen(function* () {
    const way = yield* wayTo([1, 2, 1], { loss: 1 }, "", "1,2")
    expect(Transcript.format(way)).toMatch(/the network loses .* with 2 messages ahead of it/)
    expect(fates(way)).toEqual(["Lost 3"])
  }))

it.effect("In a picture, a duplicate does not overtake: it belongs to its original, not to a later equal message", () =>
  Effect.gen(function* () {
    const way = yield* wayTo([1, 2, 1], { duplication: 1 }, "1,1,2,1", "")
    expect(fates(way)).toEqual(["Received 1", "Received 1", "Received 2", "Received 3"])
  }))
