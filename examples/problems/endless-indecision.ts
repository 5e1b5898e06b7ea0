/**
 * No protocol can be safe, tolerate a crash and always end ("Impossibility of distributed consensus with one faulty
 * process", Fischer, Lynch and Paterson 1985, theorem 1). This one uses registers instead of messages. It is the protocol of
 * "On processor coordination using asynchronous hardware" (Chor, Israeli and Li 1987) without its coin. Run it with
 * `deno run examples/problems/endless-indecision.ts`.
 *
 * Each of two processes writes its preference, then reads the other's. It decides if the two are equal, or if the other has
 * not written yet. Otherwise it adopts the other's preference and starts again.
 *
 * Look at the cycle: both processes take steps, nobody crashes, and every message arrives. The adversary only chooses who
 * is next.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Address, Message, NodeId, reply, Role, send } from "@synod/synod/role"
import { Model, Property } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const Put = Message.make("Put", { value: Schema.String })
const Written = Message.make("Written", {})
const Get = Message.make("Get", {})
const Value = Message.make("Value", { value: Schema.NullOr(Schema.String) })

/** Holds a register for each process, which the other process reads. It never fails. */
const Memory = Role.make("Memory", {
  receives: [Put, Get],
  sends: [Written, Value],
  state: { A: Schema.NullOr(Schema.String), B: Schema.NullOr(Schema.String) },
  initial: () => ({ A: null, B: null }),
  on: {
    *Put(state, { value }, { from }) {
      yield* reply(Written({}))
      return { ...state, [from.node]: value }
    },
    *Get(state, _, { from }) {
      yield* reply(Value({ value: from.node === "A" ? state.B : state.A }))
      return state
    },
  },
})

const memory = Address.make(NodeId.NodeId.make("memory"), "Memory")

const Process = Role.make("Process", {
  receives: [Written, Value],
  sends: [Put, Get],
  state: { prefers: Schema.String, hasDecided: Schema.Boolean },
  initial: ({ self }) => ({ prefers: self.node === "A" ? "x" : "y", hasDecided: false }),
  *onStart(state) {
    yield* send(memory, Put({ value: state.prefers }))
    return state
  },
  on: {
    *Written(state) {
      yield* send(memory, Get({}))
      return state
    },
    *Value(state, { value }) {
      if (value === null || value === state.prefers) return { ...state, hasDecided: true }
      yield* send(memory, Put({ value }))
      return { ...state, prefers: value }
    },
  },
})

const decisions = ({ states }: Property.View) => states(Process).filter(({ hasDecided }) => hasDecided)

export const indecision = Model.make<unknown>({
  name: "Two processes that adopt each other's preference",
  nodes: { A: [Process], B: [Process], memory: [Memory] },
  network: "ordered",
  faults: { stops: { times: 1, nodes: ["A", "B"] } },
  properties: [
    Property.always(
      "all decisions are equal",
      (view) => new Set(decisions(view).map(({ prefers }) => prefers)).size <= 1,
    ),
    Property.sometimes("both decide", (view) => decisions(view).length === 2),
  ],
})

export const endless: typeof indecision = {
  ...indecision,
  name: "The same two processes, which must decide",
  properties: [Property.eventually("somebody decides", (view) => decisions(view).length > 0)],
}

if (import.meta.main) {
  await main(
    [indecision, endless],
    Effect.all([
      say("Two processes and two registers. Is the protocol safe if either process may crash?"),
      explore(indecision),
      say("It is. Does it end?"),
      explore(endless),
      say(
        "Chor, Israeli and Li toss a coin to adopt the other's preference or keep their own. The adversary cannot foresee the",
        "coins, so the cycle lasts only as long as they fall badly, and the protocol ends with probability 1.",
      ),
    ]),
  )
}
