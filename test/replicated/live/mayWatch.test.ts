/** Watches that the state guards. */
import { expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "@synod/synod"
import { world } from "../fixture.ts"
import { as, Auth, byPassword, Caller, clientOn, Denied } from "../gate/till.ts"

const Member = Schema.Struct({ room: Schema.String, name: Schema.String })
const Members = Table.schema(Member, { key: ({ name, room }) => [room, name] })
const Post = Schema.Struct({ room: Schema.String, text: Schema.String })

const Chat = ReplicatedService.make("Chat", {
  rpcs: RpcGroup.make(
    Rpc.make("Join", { payload: Member }),
    Rpc.make("Leave", { payload: Member }),
    Rpc.make("Post", { payload: Post }),
  ).middleware(Auth),
  open: true,
  provided: { Caller: Schema.String },
  state: Members,
  initial: Table.make(Members, { room: "hall", name: "ann" }, { room: "hall", name: "bob" }),
  changes: Post,
  topics: ({ room }) => [room],
  handlers: {
    Join: (members, member) => Effect.succeed([Table.set(members, member), undefined]),
    Leave: (members, { name, room }) => Effect.succeed([Table.remove(members, [room, name]), undefined]),
    Post: (members, post) => Effect.succeed([members, undefined, [post]]),
  },
  *mayWatch(members, room) {
    if (room === "attic") throw new Error("a secret of the handler")
    return typeof room === "string" && Table.has(members, [room, yield* Caller])
  },
})

const follow = Effect.fnUntraced(function* (name: string, from?: number) {
  const seen: Array<string> = []
  const texts = Stream.flatMap(
    Chat.watch({ topics: "hall", from, ...as(name) }),
    (it) => Stream.fromIterable(it.changes),
  )
  const fiber = yield* Effect.forkScoped(Stream.runForEach(texts, ({ text }) => Effect.sync(() => seen.push(text))))
  yield* Effect.sleep(50)
  return { seen, error: Effect.flip(Fiber.join(fiber)) }
})

const post = (text: string) => Effect.flatMap(Chat.client, ({ Post }) => Post({ room: "hall", text }, as("ann")))

world(
  "a member who is removed gets no later change, even from the same batch",
  (log) =>
    Effect.flatMap(clientOn(log, Chat.provide(byPassword)), (context) =>
      Effect.gen(function* () {
        const [{ Leave }, ann, bob] = [yield* Chat.client, yield* follow("ann"), yield* follow("bob")]
        yield* Effect.andThen(Effect.forEach(["1", "2", "3"], post), Effect.sleep(50))
        yield* Effect.all([Leave({ room: "hall", name: "bob" }, as("ann")), post("secret")], { concurrency: 2 })
        expect(yield* bob.error).toMatchObject({ _tag: "Rejected", message: expect.stringContaining("does not let") })
        yield* Effect.sleep(50)
        expect([ann.seen, bob.seen]).toEqual([["1", "2", "3", "secret"], ["1", "2", "3"]])
      }).pipe(Effect.provide(context))),
)

world(
  "a stranger gets no old changes, no range of topics, and no message of a defect",
  (log) =>
    Effect.flatMap(clientOn(log, Chat.provide(byPassword)), (context) =>
      Effect.gen(function* () {
        yield* post("old")
        const eve = yield* follow("eve", 1)
        expect([(yield* eve.error)._tag, eve.seen]).toEqual(["Rejected", []])
        for (const topics of [undefined, { prefix: "" }, "attic"]) {
          const { message } = yield* Effect.flip(Stream.runDrain(Chat.watch({ topics, from: 1, ...as("ann") })))
          expect(message).toMatch(topics === "attic" ? /mayWatch died; the log says why/ : /does not let/)
        }
        yield* (yield* Chat.client).Join({ room: "hall", name: "eve" }, as("ann"))
        expect((yield* follow("eve", 1)).seen).toEqual(["old"])
      }).pipe(Effect.provide(context))),
)

world(
  "a watch whose credential has expired gets the denial in place of the next change",
  (log) =>
    Effect.gen(function* () {
      const expired = new Set<string>()
      const auth = Layer.succeed(Auth, (effect, { headers: { authorization = "" } }) => {
        const name = authorization.slice(-3)
        return expired.has(name)
          ? Effect.fail(new Denied({ why: "expired" }))
          : Effect.provideService(effect, Caller, name)
      })
      yield* Effect.gen(function* () {
        const bob = yield* follow("bob")
        yield* Effect.andThen(post("early"), Effect.sleep(50))
        expired.add("bob")
        yield* post("late")
        expect([yield* bob.error, bob.seen]).toEqual([new Denied({ why: "expired" }), ["early"]])
      }).pipe(Effect.provide(yield* clientOn(log, Chat.provide(auth))))
    }),
)
