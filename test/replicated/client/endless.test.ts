/** Watches and live queries have no timeout. They must still get through, or tell somebody. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Option, Stream } from "effect"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { watchSilence } from "../../../src/connect/sockets/silence.ts"
import type * as Heartbeat from "../../../src/network/websocket/Heartbeat.ts"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import { Answered, type Request } from "../../../src/replicated/wire/messages.ts"
import { loggedTo } from "../../support/loggedTo.ts"
import { simulate } from "../../support/simulate.ts"
import { FakeCluster } from "./FakeCluster.ts"

const query = { service: "Counter", procedure: "Get", payload: null }

/** A node that says nothing while it runs a query, which takes this long. */
const busyNode = Effect.fnUntraced(function* (node: string, queryMs: number) {
  const [timers, clock] = [yield* Timers, yield* Clock.Clock]
  let freeAtMs = 0
  const whenFree = (then: () => void) => timers.after(Math.max(1, freeAtMs - clock.currentTimeMillisUnsafe()), then)
  const connect: Transport["connect"] = (listener) => {
    const { lost, opened, responded } = listener
    const heartbeat: Heartbeat.Heartbeat = watchSilence(timers, listener, {
      ping: () => whenFree(() => heartbeat.heard()),
      giveUp: () => lost("it has fallen silent"),
    })
    const run = ({ _tag, id }: Request) => {
      if (_tag !== "Query") return
      freeAtMs = Math.max(freeAtMs, clock.currentTimeMillisUnsafe()) + queryMs
      whenFree(() => responded(Answered({ id, exit: { _tag: "Success", value: 7 }, ageMs: 0 })))
    }
    whenFree(() => opened(NodeId.make(node), run))
    return heartbeat.stop
  }
  return { address: node, connect }
})

it.effect.each([["a"], ["a", "b", "c"]])(
  "a live query that keeps each node silent for long gets its answer",
  (nodes) =>
    simulate(
      Effect.gen(function* () {
        const client = yield* ReplicatedClient.make(yield* Effect.forEach(nodes, (node) => busyNode(node, 5000)))
        const first = yield* Effect.timeoutOption(Stream.runHead(client.live(query)), "1 minute")
        expect(Option.flatten(first)).toMatchObject({ value: { value: 7 } })
      }),
      { seed: 1 },
    ),
)

it.effect.each([["a"], ["a", "b", "c"]])(
  "a read that keeps its node silent for long gets the answer of its first run",
  (nodes) =>
    simulate(
      Effect.gen(function* () {
        const client = yield* ReplicatedClient.make(yield* Effect.forEach(nodes, (node) => busyNode(node, 9000)))
        expect(yield* client.query(query, "stale")).toMatchObject({ exit: { value: 7 } })
      }),
      { seed: 1 },
    ),
)

it.effect.each(["a watch of Counter", "the live query Counter.Get"])("%s that waits long warns once", (name) => {
  const lines: Array<string> = []
  const program = Effect.gen(function* () {
    const cluster = yield* FakeCluster.make("a")
    const { live, watch } = yield* ReplicatedClient.make(cluster.transports)
    yield* Effect.forkChild(
      Stream.runDrain<unknown, unknown, never>(name.includes("watch") ? watch("Counter", null) : live(query)),
    )
    yield* Effect.sleep("40 seconds")
    expect(lines).toEqual([])
    cluster.names.forEach((node) => cluster.crash(node))
    yield* Effect.sleep("70 seconds")
    expect(lines).toEqual([expect.stringMatching(`^Warn: ${name} has had no answer .*connection refused`)])
  })
  return simulate(loggedTo(lines, program), { seed: 1 })
})

it.effect("watches and live queries that wait for different reasons each warn of their own", () => {
  const lines: Array<string> = []
  const program = Effect.gen(function* () {
    const { after } = yield* Timers
    const connect: Transport["connect"] = ({ opened, responded }) => {
      const pause = (request: Request) => {
        if (request._tag !== "Query" && request._tag !== "Watch") return
        after(
          1,
          () => responded({ _tag: "Unavailable", id: request.id, why: `${request.service} waits`, isPause: true }),
        )
      }
      return after(1, () => opened(NodeId.make("a"), pause))
    }
    const { live, watch } = yield* ReplicatedClient.make([{ address: "a", connect }])
    for (const service of ["P", "Q"]) yield* Effect.forkChild(Stream.runDrain(watch(service, null)))
    for (const service of ["R", "S"]) yield* Effect.forkChild(Stream.runDrain(live({ ...query, service })))
    yield* Effect.sleep("70 seconds")
    expect(lines.length).toBeGreaterThan(0)
    for (const line of lines) expect(line).toMatch(/(?:watch of|live query) (\w)\b.*: \1 waits/)
  })
  return simulate(loggedTo(lines, program), { seed: 1 })
})

it.effect("a live query that ends during a pause is not sent again", () => {
  let asked = 0
  const program = Effect.gen(function* () {
    const { after } = yield* Timers
    const connect: Transport["connect"] = ({ opened, responded }) => {
      const pause = ({ _tag, id }: Request) => {
        if (_tag !== "Query") return
        asked++
        after(1, () => responded({ _tag: "Unavailable", id, why: "a split is under way", isPause: true }))
      }
      return after(1, () => opened(NodeId.make("a"), pause))
    }
    const client = yield* ReplicatedClient.make([{ address: "a", connect }])
    yield* Effect.timeoutOption(Stream.runDrain(client.live(query)), 10)
    const before = asked
    yield* Effect.sleep("5 seconds")
    expect([before > 0, asked]).toEqual([true, before])
  })
  return simulate(program, { seed: 1 })
})
