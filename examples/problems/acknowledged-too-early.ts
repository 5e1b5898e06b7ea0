/**
 * When may a coordinator acknowledge a write? It sends the write to three replicas. If it acknowledges after one copy, the
 * write can be lost with that replica. After a majority, the write survives the loss of any one replica, but not always of
 * two: to survive f crashes takes 2f + 1 replicas ("Sharing memory robustly in message-passing systems", Attiya, Bar-Noy
 * and Dolev 1995). Run it with `deno run examples/problems/acknowledged-too-early.ts`.
 *
 * Look at the last state of each counterexample: the client has its acknowledgement, and no replica has the write.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { broadcast, Message, reply, Role } from "@synod/synod/role"
import { Model, Property } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const Write = Message.make("Write", { text: Schema.String })
const Written = Message.make("Written", {})

const Replica = Role.make("Replica", {
  receives: [Write],
  sends: [Written],
  state: { text: Schema.NullOr(Schema.String) },
  durable: ["text"],
  initial: () => ({ text: null }),
  on: {
    *Write(_, { text }) {
      yield* reply(Written({}))
      return { text }
    },
  },
})

/** Keeps no copy itself. It counts the replicas that have one. */
const Coordinator = Role.make("Coordinator", {
  receives: [Written],
  sends: [Write],
  state: { hasSent: Schema.Boolean, writtenBy: Schema.ReadonlySet(Schema.String) },
  initial: () => ({ hasSent: false, writtenBy: new Set<string>() }),
  on: {
    *Written(state, _, { from }) {
      return { ...state, writtenBy: new Set([...state.writtenBy, from.node]) }
    },
  },
})

const write = Model.action("write", Coordinator, function* (state) {
  if (!state.hasSent) yield* broadcast("Replica", Write({ text: "paid" }))
  return { ...state, hasSent: true }
})

const replicas = ["r1", "r2", "r3"]

/** Acknowledges a write once `after` of three replicas have it. `lost` replicas fail for good, with their disks. */
export const acknowledged = (name: string, after: number, lost: number): Model.Model =>
  Model.make<unknown>({
    name,
    nodes: { c: [Coordinator], ...Model.everywhere(replicas, Replica) },
    network: "multiset",
    faults: { loss: Infinity, stops: { times: lost, nodes: replicas } },
    actions: [write],
    symmetry: [replicas],
    properties: [
      Property.always("a write that is acknowledged is somewhere", ({ down, messages, state }) => {
        const isDone = state(Coordinator, "c").writtenBy.size >= after
        const isKept = replicas.some((replica) => !down(replica) && state(Replica, replica).text !== null)
        return !isDone || isKept || messages.some(({ message, to }) => message._tag === "Write" && !down(to.node))
      }),
      Property.sometimes("the write is acknowledged", ({ state }) => state(Coordinator, "c").writtenBy.size >= after),
    ],
  })

export const afterOne = acknowledged("Acknowledged after one of three, and one replica is lost", 1, 1)
export const afterTwo = acknowledged("Acknowledged after two of three, and one replica is lost", 2, 1)
export const bothLost = acknowledged("Acknowledged after two of three, and two replicas are lost", 2, 2)

if (import.meta.main) {
  await main(
    [afterOne, afterTwo, bothLost],
    Effect.all([
      say(
        "One coordinator, three replicas; the network may lose messages. Acknowledge as soon as one replica has the write:",
      ),
      explore(afterOne),
      say("Acknowledge as soon as two have it:"),
      explore(afterTwo),
      say("Acknowledge as soon as two have it, and then lose both:"),
      explore(bothLost),
      say("This is safe, not live: nobody repeats a lost message here, so some writes are never acknowledged."),
    ]),
  )
}
