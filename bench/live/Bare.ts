/**
 * The settings of a node that runs only a protocol. It reads them as JSON from its first argument.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { protocols } from "../protocols.ts"

/** The settings of one node. */
export const Bare = Schema.Struct({
  protocol: Schema.Literals(protocols.map(({ name }) => name)),
  self: NodeId,
  /** The address of every member, in their order. If the protocol has a leader, it is the first member. */
  peers: Schema.Record(Schema.String, Schema.String),
  port: Schema.Int,
  directory: Schema.String,
  /** The extra delay of every message, in milliseconds. */
  delayMs: Schema.Finite,
})
export type Bare = typeof Bare.Type
