import { expect, it } from "vitest"
import { Effect } from "effect"
import { emittedIn, Explore, isStepOf, sentIn } from "../../../src/testing/explore/mod.ts"
import * as Model from "../../../src/testing/explore/Model.ts"
import * as Property from "../../../src/testing/explore/Property.ts"
import { emit, send } from "../../../src/role/Command.ts"
import { at, Lister, makeSource, Number, Ping, Pong } from "./roles.ts"

// `deno check` fails if a line marked with @ts-expect-error compiles.

it("A client can send only messages that the role receives", () => {
  const good = Model.client("asks", { node: "n", role: Lister, message: Ping({ n: 1 }) })
  // @ts-expect-error: a Lister does not receive a Pong.
  const bad = Model.client("asks", { node: "n", role: Lister, message: Pong({}) })
  expect([good.message._tag, bad.message._tag]).toEqual(["Ping", "Pong"])
})

it("An action returns the state of its role, and uses nothing but the role's commands", () => {
  const good = Model.action("good", Number, function* ({ n }) {
    yield* send(at("n", "Number"), Ping({ n }))
    return { n: n + 1 }
  })
  // @ts-expect-error: the state of a Number is a number.
  const bad = Model.action("bad", Number, function* () {
    return { n: "one" }
  })
  expect([good.name, bad.name]).toEqual(["good", "bad"])
})

it("A predicate gets states and history with their types", () => {
  const good = Property.always<number>("good", ({ history, state }) => state(Number, "n").n === history)
  // @ts-expect-error: the state of a Number has no such field.
  const bad = Property.always("bad", ({ state }) => state(Number, "n").missing === 1)
  // @ts-expect-error: this history is a string.
  const worse: Model.Model<string> = { name: "m", nodes: {}, network: "set", properties: [good] }
  expect([good.name, bad.name, worse.name]).toEqual(["good", "bad", "m"])
})

it("Events, messages and the history have their types without annotations", async () => {
  const Source = { ...makeSource(1), emits: Ping.schema }
  const model = Model.make({
    name: "m",
    nodes: { r: [Lister], s: [Source] },
    network: "multiset",
    actions: [Model.action("tell", Source, function* (state) {
      yield* emit(Ping({ n: 2 }))
      return state
    })],
    history: {
      initial: { sent: 0, emitted: 0, got: 0 },
      record: ({ emitted, got, sent }, event) => ({
        sent: sentIn(event, Ping)[0]?.message.n ?? sent,
        emitted: emittedIn(event, Ping)[0]?.n ?? emitted,
        got: isStepOf(event, Lister) && event.stimulus._tag === "Message"
          ? event.stimulus.message.n + event.after.got.length
          : got,
      }),
    },
    properties: ({ always, sometimes }) => [
      sometimes("recorded", ({ history }) => history.sent === 1 && history.emitted === 2 && history.got === 2),
      sometimes("in flight", ({ messagesOf }) => messagesOf(Ping)[0]?.message.n === 1),
      // @ts-expect-error: a Pong has no number.
      always("no Pong", ({ messagesOf }) => messagesOf(Pong)[0]?.message.n === undefined),
      // @ts-expect-error: the history has no such field.
      always("misspelt", ({ history }) => history.snet === undefined),
    ],
  })
  expect(await Effect.runPromise(Explore.check(model))).toMatchObject({ verdict: "holds" })
})
