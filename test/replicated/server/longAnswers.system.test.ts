/** Long answers and changes on a real WebSocket. Each arrives, or ends its own request, and the connection goes on. */
import { Effect, Fiber, Layer, type Schema, Stream } from "effect"
import { expect, it } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import * as ReplicaServer from "../../../src/replicated/server/ReplicaServer.ts"
import { encodeWithinLimit } from "../../../src/replicated/wire/answers.ts"
import { maxAnswerBytes } from "../../../src/replicated/wire/limits.ts"
import { Answered } from "../../../src/replicated/wire/messages.ts"
import { counted, run, until } from "../../network/websocket/nodes.ts"
import { alone } from "../../services/http/fixture.ts"
import { Texts } from "../texts.ts"

const MiB = 2 ** 20

/** A client of a node that lets only two MiB wait for a reader. Its connection must never be cut. */
const overSocket = <E>(program: Effect.Effect<void, E, ReplicatedClient>) =>
  run(Effect.gen(function* () {
    const replica = yield* Layer.build(alone([Texts]))
    const options = {
      node: NodeId.make("a"),
      listen: { hostname: "127.0.0.1", port: 0 },
      limits: { unsentBytes: 2 * MiB },
    }
    const { url } = yield* Effect.provide(ReplicaServer.make(options), replica)
    yield* Effect.provide(program, WebSocketClient.layer({ urls: [url] }))
    expect(yield* counted("synod_clients_refused_total", { why: "Backlog" })).toBe(0)
  }))

const lengthOf = (texts: ReadonlyArray<string>) => texts.length

/** Follows a stream. It has begun once it has given something. */
const follow = Effect.fnUntraced(function* <A, E, R>(stream: Stream.Stream<A, E, R>) {
  const seen: Array<A> = []
  const fiber = yield* Effect.forkChild(Stream.runForEach(stream, (one) => Effect.sync(() => seen.push(one))))
  yield* until(() => seen.length > 0)
  return { seen, failure: Effect.flip(Fiber.join(fiber)) }
})

it("answers and changes beyond the limit for slow readers arrive once", () =>
  overSocket(Effect.gen(function* () {
    const { Read, Set } = yield* Texts.client
    const live = yield* follow(Stream.map(Texts.live.Current(), lengthOf))
    const watch = yield* follow(Stream.map(Texts.watch({ progress: true }), ({ changes }) => changes.length))
    expect(yield* Set({ count: 9, answers: 9, publishes: 0 })).toHaveLength(9)
    yield* until(() => live.seen.length === 2)
    yield* Set({ count: 9, answers: 0, publishes: 9 })
    yield* until(() => watch.seen.length === 2)
    expect(yield* Read({ count: 9 })).toHaveLength(9)
    expect([live.seen, watch.seen]).toEqual([[0, 9], [0, 9]])
  })))

it("one that is too large fails with the limit, and the other queries of its round go on", () =>
  overSocket(Effect.gen(function* () {
    const { Read, Set } = yield* Texts.client
    const tooLarge = { _tag: "Rejected", code: "TooLarge", problem: expect.stringContaining(`${maxAnswerBytes} bytes`) }
    const [long, short] = [yield* follow(Texts.live.Current()), yield* follow(Texts.live.Count())]
    expect(yield* Effect.flip(Read({ count: 1000 }))).toMatchObject(tooLarge)
    expect(yield* Effect.flip(Stream.runHead(Texts.live.Read({ count: 1000 })))).toMatchObject(tooLarge)
    yield* Set({ count: 1000, answers: 0, publishes: 0 })
    expect(yield* long.failure).toMatchObject(tooLarge)
    yield* until(() => short.seen.length === 2)
    yield* Set({ count: 1, answers: 0, publishes: 0 })
    yield* until(() => short.seen.length === 3)
    expect(short.seen).toEqual([0, 1000, 1])
  })))

it("a live query or a watch that a node could not read fails, and is not sent", () =>
  overSocket(Effect.gen(function* () {
    const { live, watch } = yield* ReplicatedClient
    const payload = Array.from({ length: 1100 }).reduce<Schema.Json>((inner) => [inner], null)
    const deep = yield* Effect.flip(Stream.runHead(live({ service: "Texts", procedure: "Read", payload })))
    expect(deep).toMatchObject({ _tag: "Rejected", problem: expect.stringContaining("nests deeper") })
    const malformed = yield* Effect.flip(Stream.runHead(watch("Texts", 1, { epoch: -1 })))
    expect(malformed).toMatchObject({ _tag: "Rejected", problem: expect.stringContaining("epoch") })
  })))

it("the limit counts bytes", () => {
  const value = "€".repeat(Math.ceil(maxAnswerBytes / 3))
  expect(encodeWithinLimit(Answered({ id: 1, exit: { _tag: "Success", value }, ageMs: 0 }))).toBeUndefined()
})

it("a burst of long answers that nothing has announced waits for its reader", () =>
  overSocket(Effect.gen(function* () {
    const { Read } = yield* Texts.client
    yield* Read({ count: 0 })
    const counts = yield* Effect.replicateEffect(Effect.map(Read({ count: 1 }), lengthOf), 50, { concurrency: 50 })
    expect(counts).toEqual(Array(50).fill(1))
  })))
