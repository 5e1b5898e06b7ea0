/**
 * The group that keeps the stores: inside the processes of the application, or as a cluster beside it.
 *
 * @module
 */
import process from "node:process"
import { Effect, Layer, Predicate, Record, Schema } from "effect"
import { checkOptions } from "../internal/options.ts"
import { ReplicatedClient, type ReplicatedService } from "../replicated/mod.ts"
import { Server, ServerDisk, ServerNetwork } from "../serve/mod.ts"

export { layer as layerClient } from "../replicated/client/mod.ts"

/** The node of this process could not start, or cannot go on. */
export class NodeFailed extends Schema.TaggedError<NodeFailed>()("NodeFailed", { problem: Schema.String }) {
  override get message(): string {
    return `the Synod node of this process cannot run: ${this.problem}`
  }
}

/** The options of a node inside an application. */
export interface EmbeddedOptions {
  /** Settings of `synod serve`, by their names in its file. They override the variables `SYNOD_*`. Default: none. */
  readonly settings?: { readonly [name: string]: string }
  /** Replicated services of your own. They must be the same in all processes. Default: none. */
  readonly services?: ReadonlyArray<ReplicatedService.Any>
  /**
   * Runs after the node has failed and stopped, for example because of its disk. The stores of this process no longer
   * work then. Default: ends the process with exit code 1, so that its supervisor restarts it.
   */
  readonly onFailure?: (error: NodeFailed) => Effect.Effect<void>
}

const failed = ({ message }: Server.ServerFailed) => new NodeFailed({ problem: message })

const serverOf = Effect.fnUntraced(function* (options: EmbeddedOptions) {
  const { onFailure = () => Effect.sync(() => process.exit(1)), services = [], settings = {} } = options
  return Server.layer({
    settings: { ...yield* Server.readSettings(), ...Record.filter(settings, Predicate.isNotUndefined) },
    services,
    onFailure: (cause) => Effect.andThen(Effect.logFatal(failed(cause).message), () => onFailure(failed(cause))),
  })
})

/**
 * Runs one node of the group in this process, and provides a client of the group. It is the node of `synod serve`, so the
 * commands of `synod` work on it.
 */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<ReplicatedClient, NodeFailed> => {
  checkOptions("Group.layerEmbedded", options, { settings: "object", services: "array", onFailure: "function" })
  return Layer.unwrap(serverOf(options)).pipe(
    Layer.provide([ServerNetwork.layerWebSocket, ServerDisk.layerSqlite]),
    Layer.catchTag("ServerFailed", (cause) => Layer.effect(ReplicatedClient, failed(cause))),
  )
}
