/**
 * The group that keeps the stores: inside the processes of the application, or as a cluster beside it.
 *
 * @module
 */
import process from "node:process"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Context, Effect, Exit, Layer, Schema, Scope } from "effect"
import { cautionsOf } from "../serve/settings/cautions.ts"
import { load } from "../serve/settings/load.ts"
import * as Node from "../serve/node.ts"
import { run } from "../cli/serve.ts"
import { OwnServices } from "../serve/services.ts"
import { settings as known } from "../serve/settings/settings.ts"
import { messageOf } from "../internal/messageOf.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import { ReplicatedClient, type ReplicatedService } from "../replicated/mod.ts"
import { services } from "./services.ts"

export { layer as layerClient } from "../replicated/client/mod.ts"

const NodeFailedBase: TaggedErrorClass<NodeFailed, "NodeFailed", { readonly problem: Schema.String }> = Schema
  .TaggedError<NodeFailed>()("NodeFailed", { problem: Schema.String })

/** The node of this process could not start, or cannot go on. */
export class NodeFailed extends NodeFailedBase {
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

const failed = (cause: unknown) => new NodeFailed({ problem: messageOf(cause) })

const settingsOf = Effect.fnUntraced(function* ({ settings: flags = {} }: EmbeddedOptions) {
  const unknown = Object.keys(flags).find((name) => !Object.hasOwn(known, name))
  if (unknown !== undefined) {
    return yield* Effect.fail(new Error(`there is no setting "${unknown}": use ${Object.keys(known).join(", ")}`))
  }
  const settings = yield* load({ flags, environment: process.env })
  const cautions = settings.join.length > 0 ? [] : cautionsOf(settings, yield* Node.selfOf(settings))
  for (const caution of cautions) yield* Effect.logWarning(caution)
  return settings
})

const embed = Effect.fnUntraced(function* (options: EmbeddedOptions) {
  const { onFailure = () => Effect.sync(() => process.exit(1)), services: own = [] } = options
  const settings = yield* settingsOf(options)
  const scope = yield* Scope.fork(yield* Effect.scope)
  const node = yield* Layer.buildWithScope(Node.layer(settings, false), scope).pipe(
    Effect.provideService(OwnServices, [...services, ...own]),
  )
  const stop = (error: NodeFailed) =>
    Effect.andThen(Effect.all([Effect.logFatal(error.message), Scope.close(scope, Exit.void)]), () => onFailure(error))
  yield* run(settings).pipe(
    Effect.provideContext(node),
    Effect.catchDefect(Effect.fail),
    Effect.catch((cause) => stop(failed(cause))),
    Effect.forkScoped,
  )
  return Context.get(node, ReplicatedClient)
})

/**
 * Runs one node of the group in this process, and provides a client of the group. It is the node of `synod serve`, so the
 * commands of `synod` work on it.
 */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<ReplicatedClient, NodeFailed> =>
  Layer.provide(Layer.effect(ReplicatedClient, Effect.mapError(embed(options), failed)), NodeFileSystem.layer)
