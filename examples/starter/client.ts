/** A client of the cluster that `main.ts dev` or `main.ts start` runs. Set SYNOD_NODES to reach other nodes, and SYNOD_TOKEN if they need one. */
import { existsSync } from "node:fs"
import process from "node:process"
import { Config, Console, Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Stock } from "./service.ts"

// The tasks `dev` and `start` take the nodes' token from this file too.
if (existsSync(".env")) process.loadEnvFile()

const visit = Effect.gen(function* () {
  const chairs = (yield* Stock.client)("chair")
  yield* chairs.Add({ count: 3 })
  yield* chairs.Take({ count: 1 })
  yield* Console.log(`${yield* chairs.Count()} chairs are left`)
})

await Effect.runPromise(Effect.gen(function* () {
  const nodes = yield* Config.withDefault(Config.String("SYNOD_NODES"), "localhost:7200,localhost:7201,localhost:7202")
  const urls = nodes.split(",").map((node) => node.includes("://") ? node : `ws://${node}`)
  const token = yield* Config.withDefault(Config.Redacted("SYNOD_TOKEN"), undefined)
  yield* Effect.provide(visit, WebSocketClient.layer({ urls, ...token && { token } }))
}))
