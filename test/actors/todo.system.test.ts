/** The manual's lists, what middleware provides to messages, and the types of handlers. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal } from "@synod/synod"
import { List, ListServer, User, UserServer } from "../../examples/actors/todo.ts"
import { contractOf } from "../../src/actors/admin.ts"
import { as, Auth, byPassword, Caller } from "../replicated/gate/till.ts"
import { defectOf, inCluster, run } from "./fixture.ts"

inCluster("a task has a timer until it is finished", function* () {
  const [list, { _messages }] = [(yield* List.client)({ user: "ann", name: "home" }), yield* contractOf("List").client]
  yield* list.Finish({ id: yield* list.Add({ text: "shop" }) })
  yield* list.Add({ text: "cook" })
  expect(yield* list.Tasks()).toEqual([{ id: 2, text: "cook" }])
  expect((yield* _messages({ limit: 9, onlyFaulty: false })).rows).toMatchObject([{ lane: "task 2" }])
}, { services: [ListServer, UserServer] })

const Diary = Actor.make("Diary", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Ask"),
    Rpc.make("Sign").annotate(Internal, true),
    Rpc.make("Names", { success: Schema.Array(Schema.String) }),
  ).middleware(Auth),
})

const diary = Actor.implement(Diary, {
  state: Schema.Array(Schema.String),
  initial: [],
  provided: { Caller: Schema.String },
  handlers: {
    Ask: (_, self) => Effect.andThen(Diary.send(self.key).Sign(), self.timer("later", { after: "1 second" }).Sign()),
    *Sign(_, self) {
      yield* self.set([...yield* self.state, yield* Caller])
    },
    Names: (_, self) => self.state,
  },
}).provide(byPassword)

inCluster("messages and timers keep the caller of their sender", function* () {
  const one = (yield* Diary.client)("one")
  yield* Effect.forEach(
    ["ann", "bob"],
    (name) => Effect.andThen(one.Ask(undefined, as(name)), Effect.sleep("2 seconds")),
  )
  expect(yield* one.Names(undefined, as("ann"))).toEqual(["ann", "ann", "bob", "bob"])
}, { services: [diary] })

inCluster("an update that returns nothing dies, and does not empty the state", function* () {
  expect(yield* defectOf(run((room) => room.update((() => {}) as never)))).toContain("must be an object")
})

it("the types refuse a wrong result, an undeclared error, and an actor that is not in uses", () => {
  const none = () => Effect.succeed(null)
  const make = () => [
    // @ts-expect-error: the result is a string or null
    Actor.implement(User, { handlers: { Tell: () => Effect.void, LastError: () => Effect.succeed(1) } }),
    // @ts-expect-error: Tell declares no error
    Actor.implement(User, { handlers: { Tell: () => Effect.fail("no"), LastError: none } }),
    Actor.implement(User, {
      // @ts-expect-error: List is not in uses
      handlers: { Tell: () => List.send({ user: "", name: "" }).Finish({ id: 1 }), LastError: none },
    }),
  ]
  expect(make()).toHaveLength(3)
})
