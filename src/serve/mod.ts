/**
 * Run a node inside your own program: the whole server, or a protocol on a network and a disk of your choice.
 *
 * @example A node with its settings in the environment
 * ```ts
 * import { Server, ServerDisk, ServerNetwork } from "@synod/synod/serve"
 * import { Effect, Layer } from "effect"
 *
 * const node = Layer.unwrap(Effect.map(Server.readSettings(), (settings) => Server.layer({ settings })))
 * await Effect.runPromise(Layer.launch(Layer.provide(node, [ServerNetwork.layerWebSocket, ServerDisk.layerSqlite])))
 * ```
 * @module
 */

// The node of `synod serve`
export * as Server from "./Server.ts"
export type { Application, Routes, RouteServices, Run, Singleton } from "./Application.ts"
export { ServerDisk } from "./ServerDisk.ts"
export { ServerNetwork } from "./network/ServerNetwork.ts"
export { Version } from "./version.ts"

// The parts of a node
export { Ed25519, Node, RestartPolicy } from "../runtime/mod.ts"
export { Replica } from "../replicated/mod.ts"
export { ReplicaServer } from "../replicated/server/mod.ts"

// Networks and disks
export { Link, MemoryNetwork, Network } from "../network/mod.ts"
export { WebSocketNetwork } from "../network/websocket/mod.ts"
export { makeDisk, type MemoryDisk, Storage, StorageError } from "../storage/mod.ts"
export { SqliteDisk, SqliteStorage } from "../storage/sqlite/mod.ts"
