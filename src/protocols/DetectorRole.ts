/**
 * A failure detector as a role. Any protocol can run it on its nodes, beside its own roles.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../model/NodeId.ts"
import * as Message from "../role/Message.ts"
import type { Role } from "../role/Role.ts"

/** Event: the members that the detector suspects. It emits this at its start, and whenever the members change. */
export const Suspecting = Message.make("Suspecting", {
  /** In the order of the members. */
  nodes: Schema.Array(NodeId),
})
export type Suspecting = typeof Suspecting.Type

/** A failure detector that can run on a node: a role that emits only `Suspecting`. */
export interface Detector extends Role {}

/** With these settings a detector would suspect a member that is on time, or no member at all. */
export class InvalidDetector extends Schema.TaggedError<InvalidDetector>()("InvalidDetector", {
  problem: Schema.String,
}) {
  override get message(): string {
    return `invalid failure detector: ${this.problem}`
  }
}
