/** The rules of examples/chat. */
import { expect } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Record, Stream } from "effect"
import { Internal } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Room, Team, User } from "../../examples/chat/contracts.ts"
import { as } from "./as.ts"
import { general, inChat, random, settle } from "./fixture.ts"

const outcomeOf = <R>(call: Effect.Effect<unknown, { readonly _tag: string }, R>) =>
  Effect.match(call, { onSuccess: () => "ok", onFailure: ({ _tag }) => _tag })

inChat("each procedure refuses strangers, and some refuse other members too", function* ({ acme, hall, user }) {
  yield* as("ada", hall.Post({ text: "secret" }))
  const forOwner = {
    Register: user("ada").Register(),
    Teams: user("ada").Teams(),
    Edit: hall.Edit({ id: 1, text: "changed" }),
    Invite: acme.Invite({ user: "bob" }),
    Remove: acme.Remove({ user: "nobody" }),
    SetWebhook: hall.SetWebhook({ url: null }),
    Webhook: hall.Webhook(),
  }
  const forMembers = {
    AddRoom: acme.AddRoom({ name: "new" }),
    Roster: acme.Roster(),
    Post: hall.Post({ text: "hello" }),
    Latest: hall.Latest({ limit: 10 }),
    MarkRead: hall.MarkRead({ id: 1 }),
    Unread: hall.Unread(),
    Remind: hall.Remind({ text: "later", minutes: 60 }),
  }
  const calls = Record.map({ ...forOwner, ...forMembers, Create: acme.Create() }, (call) => outcomeOf(call))
  const open = [...User.rpcs.requests, ...Team.rpcs.requests, ...Room.rpcs.requests]
    .filter(([, { annotations }]) => !Context.get(annotations, Internal))
  expect(Object.keys(calls).toSorted()).toEqual(open.map(([tag]) => tag).toSorted())

  const allowing = (allowed: object) => ({
    ...Record.map(calls, (_, tag) => tag in allowed ? "ok" : "Forbidden"),
    Create: "NameTaken",
  })
  expect(yield* Effect.all(calls)).toEqual(Record.map(calls, () => "Unauthenticated"))
  expect(yield* as("eve", Effect.all(calls))).toEqual(allowing({}))
  expect(yield* as("bob", Effect.all(calls))).toEqual(allowing(forMembers))
  expect(yield* as("ada", Effect.all(calls))).toEqual(allowing({ ...forOwner, ...forMembers }))
  yield* as("ada", acme.Remove({ user: "bob" }))
  expect(yield* as("bob", Effect.all(calls))).toEqual(allowing({}))
})

inChat("live queries and stale reads refuse a stranger, and end when a member is removed", function* ({ acme }) {
  const room = Room.live(general)
  const queries = Effect.all([
    outcomeOf(Stream.runDrain(room.Latest({ limit: 10 }))),
    outcomeOf(Stream.runDrain(room.Unread())),
    outcomeOf(Stream.runDrain(Team.live("acme").Roster())),
  ], { concurrency: "unbounded" })
  const refused = ["Forbidden", "Forbidden", "Forbidden"]
  expect(yield* as("eve", queries)).toEqual(refused)
  expect(yield* as("eve", outcomeOf((yield* Room.stale)(general).Latest({ limit: 10 })))).toBe("Forbidden")
  const following = yield* Effect.forkChild(as("bob", queries))
  yield* settle
  expect(following.pollUnsafe()).toBeUndefined()
  yield* as("ada", acme.Remove({ user: "bob" }))
  expect(yield* Fiber.join(following)).toEqual(refused)
})

inChat("a user's teams follow invitations, and an unknown id cannot stay a member", function* ({ acme, user }) {
  const teams = Effect.andThen(settle, as("eve", user("eve").Teams()))
  yield* as("ada", Effect.all([acme.Invite({ user: "eve" }), acme.Invite({ user: "nobody" })]))
  expect(yield* teams).toEqual(["acme", "other"])
  yield* as("ada", acme.Remove({ user: "eve" }))
  expect(yield* teams).toEqual(["other"])
  expect(yield* as("ada", outcomeOf(acme.Remove({ user: "ada" })))).toBe("Forbidden")
  expect((yield* as("ada", acme.Roster())).members).toEqual([{ id: "ada", name: "ADA" }, { id: "bob", name: "BOB" }])
})

inChat("the unread count only falls by reading, and never below zero", function* ({ hall }) {
  yield* as("ada", Effect.forEach(["a", "b", "c"], (text) => hall.Post({ text })))
  const after = (id: number) => as("bob", Effect.andThen(hall.MarkRead({ id }), hall.Unread()))
  expect(yield* Effect.forEach([0, 2, 1, 99], after)).toEqual([3, 1, 1, 0])
  yield* as("ada", hall.Post({ text: "d" }))
  expect([yield* as("ada", hall.Unread()), yield* as("bob", hall.Unread())]).toEqual([0, 1])
})

inChat("a post is edited in place, and tells each room that it mentions once", function* ({ hall, posts, room }) {
  const text = "See #random, #random, #general and #nowhere"
  const id = yield* as("bob", hall.Post({ text }))
  yield* as("bob", hall.Edit({ id, text: "Never mind" }))
  yield* settle
  expect(yield* posts()).toMatchObject([{ id, kind: "edited", by: { id: "bob", name: "BOB" }, text: "Never mind" }])
  expect(yield* posts(random)).toMatchObject([{
    kind: "mention",
    by: { id: "bob", name: "BOB" },
    from: "general",
    text,
  }])
  const refused = [room(random).Edit({ id, text }), room({ ...general, name: "nowhere" }).Post({ text })]
  expect(yield* as("bob", Effect.forEach(refused, (call) => outcomeOf(call)))).toEqual(["Forbidden", "Forbidden"])
})

inChat("a reminder fires once despite a crash, and not for a removed member", function* ({ acme, hall, posts }) {
  const { crash, nodes, restart } = yield* TestCluster
  const due = 60_000 + (yield* Clock.currentTimeMillis)
  yield* as("ada", Effect.replicateEffect(hall.Remind({ text: "Tea", minutes: 1 }), 2))
  yield* as("bob", hall.Remind({ text: "Coffee", minutes: 1 }))
  yield* as("ada", acme.Remove({ user: "bob" }))
  yield* Effect.andThen(Effect.forEach(nodes, crash), Effect.forEach(nodes, restart))
  yield* Effect.sleep("65 seconds")
  expect(yield* posts()).toMatchObject([{
    kind: "reminder",
    by: { id: "ada" },
    text: "Tea",
    date: expect.closeTo(due, -3),
  }])
})
