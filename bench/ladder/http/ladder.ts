/**
 * From a bare HTTP server up to a user's counter on one node.
 *
 * @module
 */
import { Effect } from "effect"
import { start } from "../../../src/internal/Process.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import { at } from "../../../src/testing/compare/at.ts"
import { Ready } from "../../live/Load.ts"
import { startLoader } from "../../live/LoadedCluster.ts"
import { freePorts, hostname } from "../../live/ports.ts"
import { leader } from "../../live/standing.ts"
import { place } from "../../live/SynodCluster.ts"
import type { Ladder, Rung } from "../climb.ts"
import { commandOf } from "../program.ts"

type Way = "direct" | "router"

const startClient = (url: string, way: Way = "direct") => startLoader(commandOf("http/clientMain.ts", url, way))

const startServer = (layer: string): Rung["start"] =>
  Effect.gen(function* () {
    const port = at(yield* freePorts(1), 0)
    const server = yield* start(commandOf("http/serverMain.ts", layer, `${port}`))
    yield* server.hear(Ready)
    return { nodes: [server], loader: yield* startClient(`http://${hostname}:${port}`) }
  })

const startNode = (way: Way): Rung["start"] =>
  Effect.gen(function* () {
    const program = ["bench/ladder/http/Counter.ts", "serve", "--log-level", "warn"]
    const { members, serve, urls } = yield* place({ size: 1, program })
    const node = yield* serve(at(members, 0), "new")
    yield* Effect.provide(leader, WebSocketClient.layer({ urls }))
    return { nodes: [node], loader: yield* startClient(at(urls, 0), way) }
  })

export const http: Ladder = {
  title: "A counter over HTTP",
  description:
    "One process. The floor is `node:http`. The port reads plain calls without that, and adds admission and limits. The API " +
    "adds Schemas and a client, whose replica answers at once. The whole node has a log, and syncs each call. The last row adds web requests and Effect's " +
    "router, which `/v1/kv` and an author's own routes pass, and procedures usually do not.",
  rungs: [
    ...["floor", "port", "API"].map((layer) => ({ name: layer, start: startServer(layer) })),
    { name: "whole node", start: startNode("direct") },
    { name: "router", start: startNode("router") },
  ],
  manyClients: 64,
}
