/** What a deploy that does not fit tells the operator to do. */
import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Actor } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { entries, Inbox, inCluster, room, run } from "./fixture.ts"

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
