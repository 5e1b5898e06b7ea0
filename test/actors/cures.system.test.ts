/** What a deploy that does not fit tells the operator to do. */
import { expect } from "@effect/vitest"
import { Effect, identity, Schema } from "effect"
import { Actor, Migration } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { entries, Inbox, inbox, inCluster, room, run, textsOf } from "./fixture.ts"

const handlers = { Put: () => Effect.void, Texts: () => Effect.succeed([]) }

inCluster("a message whose procedure is gone asks for a version that has it", function* () {
  yield* run(() => Inbox.send("a", { after: "10 seconds" }).Ring({ text: "late" }))
  const Next = Actor.make("Inbox", { key: Schema.String, rpcs: Inbox.rpcs.omit("Ring") })
  const Sender = Actor.make("Room", {
    key: Schema.Struct({ team: Schema.String, name: Schema.String }),
    rpcs: Next.rpcs,
  })
  const sender = Actor.implement(Sender, { uses: [Next], handlers })
  yield* (yield* TestCluster).deploy([sender, Actor.implement(Next, { handlers })])
  yield* Effect.sleep("15 seconds")
  const error = 'service "Inbox" has no procedure "Ring"; deploy a version that has it'
  expect(yield* entries).toMatchObject([{ fault: { error } }])
})

inCluster("a changed key asks for no migration", function* () {
  yield* (yield* Inbox.client)("a").Put({ text: "kept" })
  const Next = Actor.make("Inbox", { key: Schema.Literals([1, 2]), rpcs: Inbox.rpcs })
  const next = Actor.implement(Next, { handlers: { ...handlers, Ring: () => Effect.void } })
  yield* (yield* TestCluster).deploy([room(), next])
  const { message } = yield* Effect.flip((yield* Next.client)(1).Texts())
  expect(message).toContain("a key can never change")
  expect(message).not.toContain("migration")
})

inCluster("a message to a type that no node can serve is listed, and arrives after the fix", function* () {
  yield* (yield* Inbox.client)("a").Put({ text: "kept" })
  yield* run(() => Inbox.send("a", { after: "10 seconds" }).Put({ text: "late" }))
  const migrations = [
    Migration.rows("m", { table: "state.actors", from: Schema.Any, to: Schema.Any, convert: identity }),
  ]
  const cluster = yield* TestCluster
  const migrated = Actor.implement(Inbox, {
    ...{ state: Schema.Array(Schema.String), initial: [], migrations },
    handlers: {
      Put: ({ text }, self) => Effect.asVoid(self.set([text])),
      Ring: () => Effect.void,
      Texts: (_, self) => self.state,
    },
  })
  yield* cluster.deploy([room(), migrated])
  expect(yield* textsOf("a")).toEqual(["kept"])
  yield* cluster.deploy([room(), inbox()])
  yield* Effect.sleep("30 seconds")
  expect(yield* entries).toMatchObject([{ fault: { error: expect.stringContaining('"Inbox"') } }])
  yield* cluster.deploy([room(), migrated])
  expect(yield* Effect.delay(textsOf("a"), "70 seconds")).toEqual(["late"])
})

inCluster("list has the keys of actors whose state the Schema refuses", function* () {
  const at = yield* Inbox.client
  for (const key of ["ann", "bob", "cy"]) yield* at(key).Put({ text: key })
  const state = Schema.Array(Schema.Literals(["ann", "cy"]))
  const next = Actor.implement(Inbox, { state, initial: [], handlers: { ...handlers, Ring: () => Effect.void } })
  yield* (yield* TestCluster).deploy([room(), next])
  expect((yield* Inbox.list({})).rows).toEqual(["ann", "bob", "cy"])
})
