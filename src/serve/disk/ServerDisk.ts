/**
 * Where a server keeps its data.
 *
 * @module
 */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Context, Layer } from "effect"
import type { ServerDiskService } from "./contract.ts"
import * as Sqlite from "./sqlite.ts"

/** Where a server keeps its data. Only Synod's own layers implement it. */
export class ServerDisk extends Context.Service<ServerDisk, ServerDiskService>()("@synod/synod/serve/ServerDisk") {
  /** Files in the directory that the settings name. */
  static readonly layerSqlite: Layer.Layer<ServerDisk> = Layer.provide(
    Layer.effect(ServerDisk, Sqlite.make),
    NodeFileSystem.layer,
  )
}
