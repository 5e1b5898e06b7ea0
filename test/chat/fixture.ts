/** The chat in a test cluster. */
import { it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import type { ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Room, Team, User } from "../../examples/chat/contracts.ts"
import { services } from "../../examples/chat/main.ts"
import { as } from "./as.ts"

export const [general, random] = [{ team: "acme", name: "general" }, { team: "acme", name: "random" }]

/** Lets the messages that are due arrive. */
export const settle = Effect.sleep("200 millis")

/** Ada owns "acme" with two rooms, and Bob is a member. Eve owns "other". */
const setUp = Effect.gen(function* () {
  const [user, team, room] = [yield* User.client, yield* Team.client, yield* Room.client]
  yield* Effect.forEach(["ada", "bob", "eve"], (name) => as(name, user(name).Register()))
  const acme = team("acme")
  yield* as("ada", Effect.all([acme.Create(), acme.Invite({ user: "bob" }), acme.AddRoom({ name: "random" })]))
  yield* as("eve", team("other").Create())
  yield* settle
  const posts = (key = general) =>
    Effect.map(as("ada", room(key).Latest({ limit: 100 })), ({ rows }) => rows.toReversed())
  return { user, team, room, acme, hall: room(general), posts }
})

/** A test in a chat of its own. `layer` is what the nodes see of the outside. */
export const inChat = (
  name: string,
  body: (
    chat: Effect.Success<typeof setUp>,
  ) => Generator<Effect.Effect<unknown, unknown, TestCluster | ReplicatedClient>>,
  layer: () => Layer.Layer<never> = () => Layer.empty,
) =>
  it.effect(name, () =>
    setUp.pipe(
      Effect.flatMap((chat) => Effect.gen(() => body(chat))),
      Effect.provide(Layer.provide(TestCluster.layer({ services }), layer())),
    ))
