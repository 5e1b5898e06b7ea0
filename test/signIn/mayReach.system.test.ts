/** No way leads from outside to an actor past its `mayReach`. None of these handlers checks its caller. */
import { expect, it } from "@effect/vitest"
import { Actor, Forbidden, Live, NeedsToken, ReadOnly, Table, Transaction } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"
import { TestActor, TestCluster } from "@synod/synod/testing"
import { Cause, Effect, Fiber, Option, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"

const Member = Schema.Struct({ id: Schema.String })

const Team = Actor.make("Team", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Found"),
    Rpc.make("Admit", { payload: Member }),
    Rpc.make("Expel", { payload: Member }),
    Rpc.make("Recommend", { payload: { to: Schema.String, id: Schema.String } }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Members", { payload: Table.Paging, success: Table.Page(Member) }).annotate(ReadOnly, true),
  ).middleware(Oidc.Auth).add(Rpc.make("Audit", { success: Schema.Int }).annotate(NeedsToken, true)),
})

const TeamServer = Actor.implement(Team, {
  open: true,
  provided: Oidc.provided,
  tables: { members: Table.schema(Member, { key: "id" }) },
  *mayReach(team, procedure) {
    if (procedure === "Found") return !(yield* team.exists)
    return yield* team.members.has((yield* Oidc.User).id)
  },
  handlers: {
    Found: (_, team) => Effect.flatMap(Oidc.User, ({ id }) => team.members.set({ id })),
    Admit: (member, team) => team.members.set(member),
    Expel: ({ id }, team) => team.members.remove(id),
    Recommend: ({ id, to }) => Team.send(to).Admit({ id }),
    Count: (_, team) => team.members.count(),
    Members: (paging, team) => team.members.page(paging),
    Audit: (_, team) => team.members.count(),
  },
})

const [ann, eve] = [Oidc.as("ann"), Oidc.as("eve")]

const founded = (key: string) =>
  Effect.tap(Effect.map(Team.client, (of) => of(key)), (team) => team.Found(undefined, ann))

const services = [TeamServer.provide(Oidc.layer({ issuer: undefined, audience: undefined }))]

it.effect("a stranger is refused on every way in, and changes nothing", () =>
  Effect.gen(function* () {
    const team = yield* founded("red")
    const live = Team.live("red")
    const ways: ReadonlyArray<Effect.Effect<unknown, unknown, Effect.Services<typeof Team.client>>> = [
      team.Found(undefined, eve),
      team.Admit({ id: "eve" }, eve),
      team.Count(undefined, eve),
      Effect.flatMap(Team.stale, (of) => of("red").Count(undefined, eve)),
      Stream.runHead(live.Count(undefined, eve)),
      Stream.runHead(Live.all({ own: live.Count(undefined, ann), other: live.Count(undefined, eve) })),
      Stream.runHead(Live.pages((paging) => live.Members(paging, eve), { size: 5 })),
      Transaction.run(team.Admit({ id: "eve" }, eve)),
      Transaction.run(team.Count(undefined, eve)),
    ]
    for (const way of ways) expect(yield* Effect.flip(way)).toEqual(new Forbidden())
    expect(yield* Effect.flip(team.Count())).toMatchObject({ _tag: "Unauthenticated", code: "NoToken" })
    expect([yield* team.Count(undefined, ann), yield* team.Audit()]).toEqual([1, 1])
  }).pipe(Effect.provide(TestCluster.layer({ services }))))

it.effect("an equal live query of a member gives a stranger nothing, and it ends when that member is expelled", () =>
  Effect.gen(function* () {
    const team = yield* founded("blue")
    yield* team.Admit({ id: "bob" }, ann)
    const ofBob = yield* Effect.forkChild(
      Effect.flip(Stream.runDrain(Team.live("blue").Count(undefined, Oidc.as("bob")))),
    )
    expect(yield* Stream.runHead(Team.live("blue").Count(undefined, ann))).toEqual(Option.some(2))
    expect(yield* Effect.flip(Stream.runHead(Team.live("blue").Count(undefined, eve)))).toEqual(new Forbidden())
    yield* team.Expel({ id: "bob" }, ann)
    expect(yield* Fiber.join(ofBob)).toEqual(new Forbidden())
  }).pipe(Effect.provide(TestCluster.layer({ services }))))

const as = (id: string) => Effect.provideService(Oidc.User, { id })

it.effect("a message comes from a handler, and so is not checked", () =>
  Effect.gen(function* () {
    const team = yield* Team.client
    yield* as("ann")(team("red").Found())
    yield* as("eve")(Effect.andThen(team("black").Found(), team("black").Recommend({ to: "red", id: "bob" })))
    yield* TestClock.adjust("1 second")
    expect(yield* team("red").Audit()).toBe(2)
  }).pipe(Effect.provide(TestActor.layer({ services: [TeamServer] }))))

const Box = Actor.make("Box", { rpcs: RpcGroup.make(Rpc.make("Open", { error: Forbidden })) })

it.effect.each(
  [
    ["returned an Effect", () => Effect.succeed(Effect.succeed(false))],
    ["return true or false", () => Effect.succeed(Option.none())],
    ['"mayReach" returned undefined', () => {}],
    ['"mayReach" returned a promise', () => Promise.resolve(true)],
    ["read-only", (box: Actor.Self<typeof Box>) => Effect.as(box.delete, true)],
  ] as const,
)("a faulty check lets nobody in: %s", ([words, mayReach]) =>
  Effect.gen(function* () {
    const cause = yield* Effect.flip(Effect.sandbox((yield* Box.client)().Open()))
    expect(Cause.pretty(cause)).toContain(words)
  }).pipe(Effect.provide(TestActor.layer({
    services: [Actor.implement(Box, { mayReach: mayReach as never, handlers: { Open: () => Effect.void } })],
  }))))

it.effect.each([true, false])("a check may simply return %s", (isLetIn) =>
  Effect.gen(function* () {
    const open = Effect.catchTag(
      Effect.as((yield* Box.client)().Open(), true),
      "Forbidden",
      () => Effect.succeed(false),
    )
    expect(yield* open).toBe(isLetIn)
  }).pipe(Effect.provide(TestActor.layer({
    services: [Actor.implement(Box, { mayReach: () => isLetIn, handlers: { Open: () => Effect.void } })],
  }))))

it("an actor is refused if a procedure could not tell its caller of a refusal", () => {
  const Bare = Actor.make("Bare", { rpcs: RpcGroup.make(Rpc.make("Open")) })
  expect(() => Actor.implement(Bare, { mayReach: () => Effect.succeed(true), handlers: { Open: () => Effect.void } }))
    .toThrow('its procedure "Open" cannot fail with Forbidden')
})
