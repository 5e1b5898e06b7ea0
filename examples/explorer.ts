/**
 * Two workers share a lock. The explorer shows that the lock is safe, that a worker can starve, and which fairness
 * prevents that. Run it with `deno run examples/explorer.ts`; docs/explorer.md explains it.
 *
 * @module
 */
import process from "node:process"
import { Effect, Schema } from "effect"
import { Address, decline, Message, NodeId, reply, Role, send } from "@synod/synod/role"
import { Explore, isStepOf, Model, printReport } from "@synod/synod/testing"

const Acquire = Message.make("Acquire", {})
const Granted = Message.make("Granted", {})
const Release = Message.make("Release", {})

const Lock = Role.make("Lock", {
  receives: [Acquire, Release],
  sends: [Granted],
  state: { isHeld: Schema.Boolean },
  initial: () => ({ isHeld: false }),
  on: {
    *Acquire({ isHeld }) {
      if (isHeld) return yield* decline
      yield* reply(Granted({}))
      return { isHeld: true }
    },
    *Release() {
      return { isHeld: false }
    },
  },
})

const Worker = Role.make("Worker", {
  receives: [Granted],
  sends: [Acquire, Release],
  state: { phase: Schema.Literals(["idle", "waiting", "working"]) },
  initial: () => ({ phase: "idle" }),
  on: {
    *Granted() {
      return { phase: "working" }
    },
  },
})

const lock = Address.make(NodeId.NodeId.make("server"), "Lock")

const ask = Model.action("ask", Worker, function* () {
  yield* send(lock, Acquire({}))
  return { phase: "waiting" }
}, { when: ({ phase }) => phase === "idle", optional: true })

const finish = Model.action("finish", Worker, function* () {
  yield* send(lock, Release({}))
  return { phase: "idle" }
}, { when: ({ phase }) => phase === "working" })

const world: Model.World = {
  name: "A lock",
  nodes: { server: [Lock], ...Model.everywhere(["a", "b"], Worker) },
  network: "multiset",
  actions: [ask, finish],
}

const safe = Model.make({
  ...world,
  history: {
    initial: { grants: 0 },
    record: ({ grants }, event) => ({ grants: isStepOf(event, Lock) && event.after.isHeld ? grants + 1 : grants }),
  },
  constraint: ({ history }) => history.grants <= 3,
  properties: ({ always, sometimes }) => [
    always("at most one works", ({ states }) => states(Worker).filter(({ phase }) => phase === "working").length <= 1),
    sometimes(
      "a third grant is sent",
      ({ history, messagesOf }) => history.grants > 2 && messagesOf(Granted).length > 0,
    ),
  ],
})

const live = (messages: Model.Strength) =>
  Model.make({
    ...world,
    name: `A lock with ${messages} fairness`,
    fairness: { actions: "weak", messages },
    properties: ({ leadsTo }) => [
      leadsTo(
        "a gets the lock",
        ({ state }) => state(Worker, "a").phase === "waiting",
        ({ state }) => state(Worker, "a").phase === "working",
      ),
    ],
  })

const { constraint: _, ...runaway } = safe

await Effect.runPromise(Effect.gen(function* () {
  yield* printReport(yield* Explore.check(safe), process.argv.slice(2))
  yield* printReport(yield* Explore.check(live("weak")), process.argv.slice(2))
  yield* printReport(yield* Explore.check(live("strong")), process.argv.slice(2))
  yield* printReport(yield* Explore.check(runaway, { maxBytes: 2 ** 20 }), process.argv.slice(2))
}))
