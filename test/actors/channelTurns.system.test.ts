/** After a partition was down, the messages that one actor has piled up for it do not hold up those of others. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { contractOf } from "../../src/actors/contract.ts"

const Post = Actor.make("Post", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Send", { payload: { to: Schema.Array(Schema.String), from: Schema.Int } }),
    Rpc.make("Take", { payload: { sender: Schema.String, number: Schema.Int, text: Schema.String } }),
  ),
})

const { bucketOf } = contractOf(Post, "Post")
const keys = Array.from(Array(200_000).keys(), String)
const keysIn = (isWanted: (bucket: number) => boolean, count: number) =>
  keys.values().filter((key) => isWanted(bucketOf(key))).take(count).toArray()

const [bad = "", neighbour = ""] = keysIn((bucket) => bucket === 3, 2)
const [stranger = ""] = keysIn((bucket) => bucket === 100, 1)
const [last = ""] = keysIn((bucket) => bucket === 255, 1)

/** Each of the calls sends to some receivers. Returns the share of those messages that arrive before one of `good`. */
const shareBefore = (calls: ReadonlyArray<ReadonlyArray<string>>, good: string) => {
  const taken = new Map<string, { sender: string; key: string; number: number }>()
  const server = Actor.implement(Post, {
    handlers: {
      Send: ({ from, to }, { key: sender }) =>
        Effect.forEach(to, (key, at) => Post.send(key).Take({ sender, number: from + at, text: "x".repeat(8000) }), {
          discard: true,
        }),
      Take: ({ number, sender }, { key }) =>
        Effect.sync(() => void taken.set(`${sender} ${number}`, { sender, key, number })),
    },
  })
  return Effect.gen(function* () {
    const [at, total] = [yield* Post.client, calls.flat().length]
    const other = yield* Effect.provide(TestCluster, (yield* TestCluster).other("partition-1"))
    yield* Effect.forEach(other.nodes, other.crash)
    for (const [call, to] of calls.entries()) yield* at(bad).Send({ to, from: call * to.length })
    yield* Effect.delay(at(good).Send({ to: [last], from: 0 }), "3 seconds")
    yield* Effect.forEach(other.nodes, other.restart)
    yield* Effect.timeout(Effect.repeat(Effect.sleep(500), { until: () => taken.size > total }), "1 minute")
    const all = [...taken.values()]
    for (const own of Map.groupBy(all, ({ key, sender }) => `${sender} ${key}`).values()) {
      expect(own).toEqual(own.toSorted((a, b) => a.number - b.number))
    }
    return all.findIndex(({ sender }) => sender === good) / total
  }).pipe(
    Effect.provide(TestCluster.layer({ services: [server], partitions: 2 })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )
}

const fanOut = [keysIn((bucket) => bucket >= 240, 600)]
const toOneBucket = [keysIn((bucket) => bucket === 255, 600)]
const singleSends = Array(600).fill([last])

it.effect.each(
  [
    ["a fan-out", "another bucket", fanOut, stranger],
    ["a fan-out", "the same bucket", fanOut, neighbour],
    ["a fan-out to one bucket", "the same bucket", toOneBucket, neighbour],
    ["many single sends", "the same bucket", singleSends, neighbour],
  ] as const,
)(
  "after %s, a message from %s is not held up, and all arrive in order",
  ([, , calls, good]) => Effect.map(shareBefore(calls, good), (share) => expect(share).toBeLessThan(1 / 3)),
)
