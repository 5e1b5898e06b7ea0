/** Watches of some topics, on nodes of this version and older ones. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Schema, Stream } from "effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import type { WatchOptions } from "../../../src/replicated/client/TypedClient.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import type { ReplicaService } from "../../../src/replicated/wire/Connection.ts"
import * as messages from "../../../src/replicated/wire/messages.ts"
import { simulate } from "../../support/simulate.ts"
import { withCluster } from "./fixture.ts"

/** The topic of a change is its last digit. */
const Digits = ReplicatedService.make("Digits", {
  rpcs: RpcGroup.make(),
  state: Schema.Int,
  initial: 0,
  changes: Schema.Int,
  topics: (change) => [`${change}`.slice(-1)],
  handlers: {},
})

it.effect("a watch of some topics selects its own changes if an older node sends all", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const seen = (options: WatchOptions, count: number) =>
        Effect.forkChild(Digits.watch({ from: 1, topics: "7", ...options }).pipe(Stream.take(count), Stream.runCollect))
      cluster.change(0)
      const [own, all] = [yield* seen({}, 2), yield* seen({ progress: true }, 4)]
      yield* Effect.sleep(10)
      for (const value of [7, 8, 17]) {
        cluster.change(value)
        yield* Effect.sleep(10)
      }
      expect(yield* Fiber.join(own)).toEqual([{ index: 1, changes: [7] }, { index: 3, changes: [17] }])
      expect(yield* Fiber.join(all)).toEqual([
        { index: 0, changes: [] },
        { index: 1, changes: [7] },
        { index: 2, changes: [] },
        { index: 3, changes: [17] },
      ])
    })
  ))

/** A replica that answers a client's watches with these responses, one after the other. */
const scripted = (...answers: ReadonlyArray<(id: number) => ReadonlyArray<messages.Response>>) => {
  const asked: Array<messages.Request> = []
  const replica: ReplicaService = {
    connect: (respond) => ({
      request: (request) => {
        const answer = answers[asked.length]
        asked.push(request)
        answer?.(request.id).forEach(respond)
      },
      close: () => {},
    }),
  }
  return { asked, client: ReplicatedClient.layerMemory({ a: replica }) }
}

it.effect("a watch resumes from the last position that a node reported, even if no change concerned it", () =>
  simulate(Effect.gen(function* () {
    const { asked, client } = scripted(
      (id) => [
        messages.Watching({ id, next: 4, epoch: 1 }),
        messages.Watching({ id, next: 5000, epoch: 2 }),
        messages.Unavailable({ id, why: "it stops" }),
      ],
      (id) => [messages.Changed({ id, index: 5001, epoch: 2, changes: [7] })],
    )
    const first = Stream.runHead(Digits.watch({ topics: "7" }))
    expect(yield* Effect.provide(first, client)).toMatchObject({ value: { index: 5001, changes: [7] } })
    expect(asked).toMatchObject([{ from: null, topics: "7" }, { from: 5000, epoch: 2, topics: "7" }, {
      _tag: "Unwatch",
    }])
  })))

it.effect("a watch fails with the reason if a node says that retrying does not help", () =>
  Effect.gen(function* () {
    const { client } = scripted((id) => [messages.Unavailable({ id, why: "too many watches", isFinal: true })])
    const error = yield* Effect.flip(Effect.provide(Stream.runDrain(Digits.watch()), client))
    expect(error).toMatchObject({ _tag: "Unavailable", problem: "too many watches" })
  }))
