import { expect, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option } from "effect"
import { TestClock } from "effect/testing"
import { NodeId, Slot, View } from "../../../src/model/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import { Replica } from "../../../src/replicated/mod.ts"
import { AddressBook } from "../../../src/serve/membership/AddressBook.ts"
import { NodeIdentity, type NodeIdentityService } from "../../../src/serve/membership/Members.ts"
import { routes } from "../../../src/serve/network/routes.ts"

const slot = Slot.Slot.make(9)

/** A node that follows a leader, and can read. */
const follower = (votes: boolean, applied: number = slot) =>
  Layer.merge(
    Layer.mock(ReplicatedLog, {
      readIndex: Effect.succeed(slot),
      status: Effect.succeed({
        votes,
        leader: Option.some(NodeId.NodeId.make("a")),
        reign: "",
        first: slot,
        decided: slot,
        snapshotEnd: slot,
      }),
    }),
    Layer.mock(Replica, {
      applied: Effect.succeed(applied),
      fitsData: () => true,
      isUnconfirmed: () => false,
      connect: () => expect.unreachable(),
    }),
  )

it.effect.each(
  [
    ["/ready", "without", 200],
    ["/ready?vote", "without", 503],
    ["/ready?vote", "with", 200],
  ] as const,
)("%s at a node that serves %s a vote answers %i", ([path, vote, status]) =>
  Effect.gen(function* () {
    const answer = routes(yield* ReplicatedLog, yield* Replica, Context.empty(), () => expect.unreachable())
    expect((yield* Effect.promise(() => answer(new Request(`http://localhost${path}`)))).status).toBe(status)
  }).pipe(Effect.provide(follower(vote === "with"))))

it.effect("/ready at a node that still replays its log answers 503", () =>
  Effect.gen(function* () {
    const answer = routes(yield* ReplicatedLog, yield* Replica, yield* Effect.context(), () => expect.unreachable())
    const asking = yield* Effect.forkChild(Effect.promise(() => answer(new Request("http://localhost/ready"))))
    while (asking.pollUnsafe() === undefined) yield* TestClock.adjust("100 millis")
    const response = yield* Fiber.join(asking)
    expect(`${response.status} ${yield* Effect.promise(() => response.text())}`).toMatch(/^503 .* catching up/)
  }).pipe(Effect.provide(follower(true, slot - 1))))

it.effect("/ready at a node whose program does not fit its data answers 503", () =>
  Effect.gen(function* () {
    const replica = { ...yield* Replica, fitsData: () => false }
    const answer = routes(yield* ReplicatedLog, replica, Context.empty(), () => expect.unreachable())
    const response = yield* Effect.promise(() => answer(new Request("http://localhost/ready")))
    expect(`${response.status} ${yield* Effect.promise(() => response.text())}`).toMatch(/^503 .* does not fit/)
  }).pipe(Effect.provide(follower(true))))

it.effect("/ready at a node that was removed says so", () =>
  Effect.gen(function* () {
    const view = View.first([{ node: NodeId.NodeId.make("a"), address: "h:1:2" }], "raft")
    const members = { book: new AddressBook(view, []), self: { id: NodeId.NodeId.make("b") } } as NodeIdentityService
    const answer = routes(yield* ReplicatedLog, yield* Replica, Context.make(NodeIdentity, members), () =>
      expect.unreachable())
    const response = yield* Effect.promise(() =>
      answer(new Request("http://localhost/ready"))
    )
    expect([
      response.status,
      yield* Effect.promise(() =>
        response.text()
      ),
    ]).toEqual([503, expect.stringContaining("was removed")])
  }).pipe(Effect.provide(follower(false))))

it.effect("a built-in route does not answer in the place of another node", () =>
  Effect.gen(function* () {
    const context = Context.make(NodeIdentity, { self: { id: NodeId.NodeId.make("b") } } as NodeIdentityService)
    const answer = routes(yield* ReplicatedLog, yield* Replica, context, () => Promise.resolve(new Response()))
    const statusOf = (path: string) => Effect.promise(async () => (await answer(new Request(`http://b${path}`))).status)
    const paths = ["/v1/kv/k?node=c", "/docs?node=c", "/v1/kv/k?node=b", "/own?node=c"]
    expect(yield* Effect.forEach(paths, statusOf)).toEqual([421, 421, 200, 200])
  }).pipe(Effect.provide(follower(true))))
