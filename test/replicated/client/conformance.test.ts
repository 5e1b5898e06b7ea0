/** What clients do, whichever transport carries their requests. The client of a page does the same. */
import { describe, expect, it } from "vitest"
import { Effect, Redacted, type Scope, Stream } from "effect"
import type { Host } from "../../../src/client/Host.ts"
import { socketUrlOf, webHost } from "../../../src/client/webHost.ts"
import { ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import * as Browser from "../../../src/connect/sockets/browserSockets.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import { asPage } from "../../../src/testing/cluster/pageClient.ts"
import { pageHost } from "../../../src/testing/cluster/pageHost.ts"
import { serve } from "../server/fixture.ts"
import { Counter, TooLittle } from "./counter.ts"
import { FakeCluster } from "./FakeCluster.ts"
import { withCluster } from "./fixture.ts"

type Test = (cluster: FakeCluster) => Effect.Effect<void, unknown, ReplicatedClient | Scope.Scope>

const overWebSockets = (test: Test) =>
  Effect.scoped(Effect.gen(function* () {
    const cluster = yield* FakeCluster.make("a", "b", "c")
    const urls = yield* Effect.forEach(cluster.names, (node) => serve(cluster, node))
    return yield* Effect.provide(test(cluster), WebSocketClient.layer({ urls }))
  }))

const token = Redacted.make("correct horse battery staple")

const overStandardWebSockets = (test: Test) =>
  Effect.scoped(Effect.gen(function* () {
    const cluster = yield* FakeCluster.make("a", "b", "c")
    const urls = yield* Effect.forEach(cluster.names, (node) => serve(cluster, node, { token }))
    return yield* Effect.provide(test(cluster), ReplicatedClient.layer(urls.map(yield* Browser.connector(token))))
  }))

/** What a page cannot do goes to the other client. */
const asPageOn = (host: Host, test: ReturnType<Test>) =>
  Effect.provideServiceEffect(test, ReplicatedClient, ReplicatedClient.use((other) => asPage(other, host, 10_000)))

const inSimulatedPage = (test: Test) =>
  withCluster(Effect.fnUntraced(function* (cluster) {
    const forwarding = cluster.transports.map((transport) => ({ ...transport, forwardedTo: cluster.transport }))
    yield* asPageOn(yield* pageHost({ transports: forwarding, transportTo: () => undefined }), test(cluster))
  }))

/** It has the address of the last node, which forwards to the others. */
const inPage = (test: Test) =>
  Effect.scoped(Effect.gen(function* () {
    const cluster = yield* FakeCluster.make("a", "b", "c")
    const urls: Array<string> = []
    const peers = {
      addressOf: (name: string) => urls[cluster.names.findIndex((node) => node === name)]?.slice("ws://".length),
    }
    for (const node of cluster.names) urls.push(yield* serve(cluster, node, { peers }))
    const host = webHost(socketUrlOf(String(urls.at(-1)), undefined), undefined)
    return yield* Effect.provide(asPageOn(host, test(cluster)), WebSocketClient.layer({ urls }))
  }))

const carriers: Record<string, (test: Test) => Effect.Effect<void, unknown>> = {
  "in memory": (test) => withCluster(test),
  "over WebSockets": overWebSockets,
  "over the WebSockets of browsers": overStandardWebSockets,
  "of a page, in memory": inSimulatedPage,
  "of a page, over WebSockets": inPage,
}

const increment = Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 }))

for (const [carrier, run] of Object.entries(carriers)) {
  const check = (what: string, test: Test) => it(what, () => Effect.runPromise(run(test)))

  describe(`Client ${carrier}`, () => {
    check("calls, reads and receives errors", () =>
      Effect.gen(function* () {
        const counter = yield* Counter.client
        expect(yield* counter.Increment({ by: 2 })).toBe(2)
        expect(yield* counter.Get()).toBe(2)
        expect(yield* counter.Reset()).toBe(undefined)
        expect(yield* Effect.flip(counter.Withdraw({ amount: 9 }))).toEqual(new TooLittle({ there: 0 }))
        const stale = yield* Counter.stale
        expect((yield* stale.Get()).value).toBe(0)
      }))

    check("follows the leader", (cluster) =>
      Effect.gen(function* () {
        for (const leader of cluster.names) {
          cluster.leader = leader
          yield* increment
        }
        expect(cluster.total).toBe(3)
      }))

    check("sends a thousand calls at once, and each takes effect once", (cluster) =>
      Effect.gen(function* () {
        const all = Array.from({ length: 1000 }, () => increment)
        const values = yield* Effect.all(all, { concurrency: "unbounded" })
        expect(new Set(values).size).toBe(1000)
        expect(cluster.total).toBe(1000)
      }))

    check("repeats a call whose outcome is unknown, and it takes effect once", (cluster) =>
      Effect.gen(function* () {
        cluster.script.push("Unknown", "Unavailable", "Unknown")
        expect([yield* increment, cluster.total]).toEqual([1, 1])
      }))

    check(
      "does not report a failure if an earlier attempt may have taken effect",
      (cluster) =>
        Effect.gen(function* () {
          cluster.script.push("Invalid", "Unknown", "Invalid")
          expect(yield* Effect.flip(increment)).toMatchObject({ _tag: "Rejected" })
          expect(yield* Effect.flip(increment)).toMatchObject({ _tag: "OutcomeUnknown" })
        }),
    )

    check("gives the present answer of a live query", () =>
      Effect.gen(function* () {
        yield* increment
        expect(yield* Stream.runCollect(Stream.take(Counter.live.Get(), 1))).toEqual([1])
      }))

    check("watches changes", (cluster) =>
      Effect.gen(function* () {
        for (const n of [0, 1, 2, 3]) cluster.change(10 * n)
        const seen = yield* Counter.watch({ from: 2 }).pipe(Stream.take(2), Stream.runCollect)
        expect(seen).toEqual([{ index: 2, changes: [20] }, { index: 3, changes: [30] }])
      }))

    check("reports the status of every node", () =>
      Effect.gen(function* () {
        const { status } = yield* ReplicatedClient
        expect((yield* status).map(({ status }) => status)).toMatchObject(
          ["a", "b", "c"].map((node) => ({ success: { node, leader: "a" } })),
        )
      }))
  })
}
