/**
 * What the rungs below the replica have in common. Each replicates texts from a fixed leader to two followers.
 *
 * @module
 */
import { type Effect, Schema, type Scope } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"

/** The top layers of these rungs. */
export const layers = ["floor", "sockets", "storage", "runtime", "protocol", "views"] as const

/** The settings of one node. It reads them as JSON from its first argument. */
export const Settings = Schema.Struct({
  layer: Schema.Literals(layers),
  self: NodeId,
  /** The first one leads. */
  members: Schema.NonEmptyArray(Schema.Struct({ node: NodeId, address: Schema.String })),
  peerPort: Schema.Int,
  directory: Schema.String,
})
export type Settings = typeof Settings.Type

/** Proposes a text. Only the leader may. */
export type Propose = (text: string) => void

/** Starts a node, and returns once it can work. It applies each text in order: at the leader, once a majority has synced it. */
export type Stack = (settings: Settings, apply: (text: string) => void) => Effect.Effect<Propose, unknown, Scope.Scope>
