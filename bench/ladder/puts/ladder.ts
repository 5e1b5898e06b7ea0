/**
 * From the least that a durable put can cost on this runtime, up to the whole node and its typed client.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { start } from "../../../src/internal/Process.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import { at } from "../../../src/testing/compare/at.ts"
import { membersOf } from "../../../src/testing/compare/cluster.ts"
import { temporaryDirectory } from "../../harness/temporaryDirectory.ts"
import { startLoader } from "../../live/LoadedCluster.ts"
import { freePorts, hostname } from "../../live/ports.ts"
import { leader } from "../../live/standing.ts"
import { place, startSynod } from "../../live/SynodCluster.ts"
import type { Ladder, Rung } from "../climb.ts"
import { commandOf } from "../program.ts"
import { layers, type Settings } from "./Stack.ts"

const startClient = (url: string) => startLoader(commandOf("puts/clientMain.ts", url))

const startStack = (layer: Settings["layer"]): Rung["start"] =>
  Effect.gen(function* () {
    const [data, ports] = [yield* temporaryDirectory, yield* freePorts(3)]
    const members = membersOf(3).map((node, index) => ({ node, address: `ws://${hostname}:${at(ports, index)}` }))
    const nodes = yield* Effect.forEach(members, ({ node: self }, index) => {
      const settings = { layer, self, members, peerPort: at(ports, index), directory: `${data}/${self}` }
      return start(commandOf("puts/nodeMain.ts", JSON.stringify(settings)))
    })
    const urls = yield* Effect.forEach(nodes, (node) => node.hear(Schema.String))
    return { nodes, loader: yield* startClient(at(urls, 0)) }
  })

/** The least client cannot follow a change of leader, so the nodes are slow to make one. */
const startReplicas: Rung["start"] = Effect.gen(function* () {
  const settings = { electionTimeoutMin: "2 seconds", electionTimeoutMax: "3 seconds" }
  const { members, serve, urls } = yield* place({ settings })
  const nodes = yield* Effect.forEach(members, (member) => serve(member, "new"))
  const found = yield* Effect.provide(leader, WebSocketClient.layer({ urls }))
  return { nodes, loader: yield* startClient(at(urls, members.indexOf(found))) }
})

export const puts: Ladder = {
  title: "Puts",
  description:
    "Three processes sync each put of 256 bytes. The floor has only the package ws, SQLite and a Map, and each further row " +
    "adds one layer of Synod. From the protocol on, a leader needs only one follower at once, so that row can save time. " +
    "The replica brings the port for clients, sessions, the service and snapshots.",
  rungs: [
    ...layers.map((layer) => ({ name: layer, start: startStack(layer) })),
    { name: "replica", start: startReplicas },
    { name: "typed client", start: startSynod() },
  ],
  manyClients: 256,
}
