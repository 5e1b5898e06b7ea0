/**
 * Why is it not enough to write to every replica? Two clients each send a write to both replicas. No message is lost and
 * nobody fails, but the replicas differ for ever, because each saw the writes in its own order. They need one agreed order
 * ("Implementing fault-tolerant services using the state machine approach", Schneider 1990, section 3). Run it with
 * `deno run examples/problems/replicas-without-order.ts`.
 *
 * Look at the last state: both replicas have handled both writes, no message is in flight, and they differ.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { broadcast, Message, Role } from "@synod/synod/role"
import { Model, Property } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const Write = Message.make("Write", { seat: Schema.String })
const Ordered = Message.make("Ordered", { place: Schema.Natural, seat: Schema.String })

/** Applies each write when it arrives, so the last one wins. */
const Eager = Role.make("Replica", {
  receives: [Write],
  state: { seat: Schema.String, handled: Schema.Natural },
  initial: () => ({ seat: "free", handled: 0 }),
  on: {
    *Write({ handled }, { seat }) {
      return { seat, handled: handled + 1 }
    },
  },
})

/** Applies the writes in the order of their places, and keeps those that come too early. */
const Orderly = Role.make("Replica", {
  receives: [Ordered],
  state: { seat: Schema.String, handled: Schema.Natural, early: Schema.Record(Schema.String, Schema.String) },
  initial: () => ({ seat: "free", handled: 0, early: {} }),
  on: {
    *Ordered({ early, handled, seat }, write) {
      const known = new Map([...Object.entries(early), [String(write.place), write.seat]])
      for (let next = known.get(String(handled)); next !== undefined; next = known.get(String(handled))) {
        known.delete(String(handled++))
        seat = next
      }
      return { seat, handled, early: Object.fromEntries(known) }
    },
  },
})

/** Gives each write the next place. */
const Sequencer = Role.make("Sequencer", {
  receives: [Write],
  sends: [Ordered],
  state: { next: Schema.Natural },
  initial: () => ({ next: 0 }),
  on: {
    *Write({ next }, { seat }) {
      yield* broadcast("Replica", Ordered({ place: next, seat }))
      return { next: next + 1 }
    },
  },
})

const Client = Role.make("Client", {
  receives: [],
  sends: [Write],
  state: { wrote: Schema.Boolean },
  initial: () => ({ wrote: false }),
  on: {},
})

/** Each client writes its own name, once, to all nodes with that role. */
const takeTheSeat = (role: "Replica" | "Sequencer") =>
  Model.action("take the seat", Client, function* ({ wrote }, { self }) {
    if (!wrote) yield* broadcast(role, Write({ seat: self.node }))
    return { wrote: true }
  })

const clients = Model.everywhere(["Ada", "Grace"], Client)

/** The properties that both models must have. */
const promises = (
  replicas: (view: Property.View) => ReadonlyArray<{ readonly seat: string; readonly handled: number }>,
) => {
  const areDone = (view: Property.View) => replicas(view).every(({ handled }) => handled === 2)
  return [
    Property.always(
      "replicas that have handled both writes are equal",
      (view) => !areDone(view) || new Set(replicas(view).map(({ seat }) => seat)).size === 1,
    ),
    Property.eventually("both replicas handle both writes", areDone),
  ]
}

export const unordered = Model.make<unknown>({
  name: "Each client writes to every replica",
  nodes: { ...clients, ...Model.everywhere(["r1", "r2"], Eager) },
  network: "multiset",
  actions: [takeTheSeat("Replica")],
  properties: promises(({ states }) => states(Eager)),
})

export const ordered = Model.make<unknown>({
  name: "Each client writes to a sequencer, which gives each write its place",
  nodes: { ...clients, s: [Sequencer], ...Model.everywhere(["r1", "r2"], Orderly) },
  network: "multiset",
  actions: [takeTheSeat("Sequencer")],
  properties: promises(({ states }) => states(Orderly)),
})

if (import.meta.main) {
  await main(
    [unordered, ordered],
    Effect.all([
      say("Ada and Grace want the same seat. The last write wins, but which one is last?"),
      explore(unordered),
      say("The same two writes, in one order for both replicas:"),
      explore(ordered),
      say("But now the sequencer must not fail. Consensus gives an order that survives any one node."),
    ]),
  )
}
