/**
 * The error of a node whose program lacks a protocol.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"

/** The cluster runs a protocol that the program does not have, or has run one whose state is still on the disk. */
export class ProtocolMissing extends Schema.TaggedError<ProtocolMissing>()("ProtocolMissing", {
  node: NodeId,
  protocol: Schema.String,
  isPast: Schema.Boolean,
}) {
  override get message(): string {
    const { isPast, node, protocol } = this
    return `the cluster ${isPast ? "has run" : "runs"} "${protocol}", which this program does not know. ` +
      `For node ${node}, use a program that has it among its "protocols"` +
      (isPast ? ", or replace its disk, which still holds the state of that protocol" : "")
  }
}
