/** A connection whose client has much left to read gets no further answers to reads until it has caught up. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema, type Scope } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { Replica } from "../../../src/replicated/mod.ts"
import type { ReplicaService } from "../../../src/replicated/wire/Connection.ts"
import { Query } from "../../../src/replicated/wire/messages.ts"
import { founder, machines, simulate } from "../../serve/simulated.ts"

const page = "x".repeat(2 ** 20)

const Books = ReplicatedService.make("Books", {
  rpcs: RpcGroup.make(
    Rpc.make("Read", { payload: { name: Schema.String }, success: Schema.Array(Schema.String) }).annotate(
      ReadOnly,
      true,
    ),
  ),
  state: Schema.Null,
  initial: null,
  handlers: {
    *Read(state, { name }) {
      if (name === "short") busyFor(30)
      return [state, Array(name === "short" ? 0 : name.startsWith("huge") ? 12 : 3).fill(page)]
    },
  },
})

/** A client that needs so long to read each answer. With `repeats`, it then asks again. */
const reader = Effect.fnUntraced(function* (replica: ReplicaService, readMs: number, repeats = false) {
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const asked: Array<string> = []
  const answered: Array<string> = []
  const unread = { now: 0, most: 0 }
  const ask = (name: string, isLive = false) => {
    const id = asked.push(name) - 1
    const query = { id, service: "Books", procedure: "Read", payload: { name }, consistency: "stale" } as const
    connection.request(Query({ ...query, ...isLive && { isLive } }))
  }
  const onRead = (name: string) => {
    connection.setCongested!(--unread.now > 0)
    if (repeats) ask(name)
  }
  const connection = replica.connect(({ _tag, id }) => {
    if (_tag !== "Answered") return
    answered.push(asked[id]!)
    unread.most = Math.max(unread.most, ++unread.now)
    connection.setCongested!(true)
    run(Effect.delay(Effect.sync(() => onRead(asked[id]!)), readMs))
  })
  return { answered, ask, connection, unread }
})

const onNode = (test: (replica: ReplicaService) => Effect.gen.Return<void, never, Scope.Scope>) =>
  simulate(Effect.gen(function* () {
    const { on } = yield* machines({ a: founder("a", "a", { services: [Books], timeLimits: true }) })
    const replica = yield* on("a")(Effect.service(Replica))
    yield* Effect.gen(() => test(replica))
  }))

const names = [..."abcdefgh"]

it.effect("the actors that one connection reads take turns, also if one is known to be slow", () =>
  onNode(function* (replica) {
    const { answered, ask } = yield* reader(replica, 300, true)
    ask("a")
    yield* Effect.sleep("2 seconds")
    for (const name of names.slice(1)) ask(name)
    answered.length = 0
    while (answered.length < 2 * names.length) yield* Effect.sleep(100)
    expect([...new Set(answered)].sort()).toEqual(names)
  }))

it.effect("the first answers of live queries wait until their client has read the earlier ones", () =>
  onNode(function* (replica) {
    const { answered, ask, unread } = yield* reader(replica, 2000)
    for (const name of names) ask(name, true)
    yield* Effect.sleep("20 seconds")
    expect(answered.sort()).toEqual(names)
    expect(unread.most).toBeLessThanOrEqual(3)
  }))

it.effect("a stalled client does not hold up another with the same live queries, nor get their answers", () =>
  onNode(function* (replica) {
    const [stalled, quick] = [yield* reader(replica, 3_600_000), yield* reader(replica, 1)]
    for (const [at, name] of names.entries()) {
      for (const { ask } of at % 2 === 0 ? [stalled, quick] : [quick, stalled]) ask(name, true)
    }
    yield* Effect.sleep("5 seconds")
    expect(quick.answered.sort()).toEqual(names)
    expect(stalled.answered.length).toBeLessThanOrEqual(3)
  }))

it.effect("a slow read with a short answer does not wait for a round of long answers", () =>
  onNode(function* (replica) {
    const healthy = yield* reader(replica, 0)
    healthy.ask("short")
    yield* Effect.sleep("1 second")
    const greedy = yield* Effect.forEach(names.slice(0, 5), () => reader(replica, 0, true))
    greedy.forEach(({ ask }, at) => ask(`huge ${at}`))
    const longAnswers = () => greedy.flatMap(({ answered }) => answered).length
    while (longAnswers() < 6) yield* Effect.sleep(1)
    healthy.ask("short")
    while (healthy.answered.length < 2) yield* Effect.sleep(1)
    expect(longAnswers()).toBeLessThanOrEqual(7)
  }))
