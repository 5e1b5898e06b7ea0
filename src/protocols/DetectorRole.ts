/**
 * A failure detector as a role. Any protocol can run it on its nodes, beside its own roles.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../model/NodeId.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import * as Message from "../role/Message.ts"
import type { Role } from "../role/Role.ts"

/** Event: the members that the detector suspects. It emits this at its start, and whenever the members change. */
export interface Suspecting {
  readonly _tag: "Suspecting"
  /** In the order of the members. */
  readonly nodes: ReadonlyArray<NodeId>
}
export const Suspecting: Message.Message<Suspecting> = Message.make("Suspecting", { nodes: Schema.Array(NodeId) })

/** A failure detector that can run on a node: a role that emits only `Suspecting`. */
export interface Detector extends Role {}

const InvalidDetectorBase: TaggedErrorClass<InvalidDetector, "InvalidDetector", { readonly problem: Schema.String }> =
  Schema.TaggedError<InvalidDetector>()("InvalidDetector", { problem: Schema.String })

/** With these settings a detector would suspect a member that is on time, or no member at all. */
export class InvalidDetector extends InvalidDetectorBase {
  override get message(): string {
    return `invalid failure detector: ${this.problem}`
  }
}
