/** Server-sent events while the cluster cannot answer, in virtual time. */
import { expect, it } from "vitest"
import { Effect } from "effect"
import { make } from "../../../src/services/http/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { inShop, until, wait } from "../../client/fixture.ts"
import { services, Shelf } from "../../client/shop.ts"
import { requestOf } from "./fixture.ts"
import { readerOf } from "./sse.ts"

/** Collects the events of a stream, and `undefined` at its end. */
const collect = async (response: Promise<Response>, events: Array<unknown>) => {
  const next = readerOf(await response)
  do events.push(await next())
  while (events.at(-1) !== undefined)
}

it(
  "a stream outlasts a leader, and ends when no majority answers",
  inShop(function* () {
    const { crash, leader, nodes, partition, restart } = yield* TestCluster
    const handle = yield* make({ readyMade: [], own: services })
    // The first request loads the router.
    yield* wait(handle(requestOf("GET /nothing")))
    const events: Array<unknown> = []
    const collected = collect(handle(requestOf("GET /v1/actors/Shelf/corner/top/Count/live")), events)
    yield* until(() => events.length > 0)
    const first = yield* leader
    yield* crash(first)
    yield* Effect.sleep("20 seconds")
    yield* (yield* Shelf.client)({ shop: "corner", name: "top" }).Add({ count: 1 })
    yield* Effect.orDie(restart(first))
    yield* partition(...nodes.map((node) => [node]))
    yield* Effect.sleep("20 seconds")
    expect(events).toMatchObject([["answer", 0], ["answer", 1], ["ended", { status: 503 }], undefined])
    yield* wait(collected)
  }),
)
