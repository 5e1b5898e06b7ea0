/** Many transactions on one connection to a deployed node. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, FileSystem, Layer, References } from "effect"
import { Transaction, WebSocketClient } from "../../../src/mod.ts"
import { freePorts } from "../../cli/program.ts"
import { deployed } from "../../serve/fixture.ts"
import { Bank } from "./services.ts"

it.live("calls that wait for a lock do not hold up its owner's commit on the same connection", () =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const port = freePorts()
    const settings = { node: "a", members: `a=127.0.0.1:0:${port}`, secret: "x".repeat(32), directory, disk: "new" }
    yield* Layer.build(deployed(settings, { services: [Bank] }))
    const connect = () => Layer.build(WebSocketClient.layer({ urls: [`ws://127.0.0.1:${port}`] }))
    const [bank, other] = [yield* Effect.provideContext(Bank.client, yield* connect()), yield* connect()]
    const add = bank.Add({ name: "ada", amount: 1 })
    const start = <A, E>(body: Effect.Effect<A, E>) => Effect.forkChild(Transaction.run(body, { timeout: "1 minute" }))
    // A node limits a connection only while another one is active, as this one is.
    const untilOpen = (count: number) =>
      Effect.provideContext(Effect.repeat(Transaction.list, { until: ({ length }) => length === count }), other)

    const mayCommit = yield* Deferred.make<void>()
    const owner = yield* start(Effect.tap(add, Deferred.await(mayCommit)))
    yield* untilOpen(1)
    const crowd = yield* Effect.replicateEffect(start(add), 80)
    yield* untilOpen(81)
    yield* Deferred.succeed(mayCommit, undefined)
    yield* Fiber.joinAll([owner, ...crowd])
    expect(yield* bank.Balance({ name: "ada" })).toBe(81)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), Effect.provide(NodeFileSystem.layer)))
