/**
 * Tells the operator that replicas differ, and what to do.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import type { Divergence } from "../wire/Digests.ts"

const where = ({ end, from, service }: Omit<Divergence, "nodes">): string => {
  const slots = end - from > 1 ? `slots ${from} to ${end - 1}` : end === 0 ? "its initial state" : `slot ${end - 1}`
  return `${service === null ? "in the log" : `in service "${service}"`}, because of ${slots}`
}

const causeOf = (service: string | null): string =>
  service === null
    ? "A disk has lost writes, or was replaced by a copy"
    : "Check the disks and the memory. Before rules 3, also check that all nodes run the same code, and that its " +
      "handlers use no Date.now, Math.random or other outside state"

/** The warning about two replicas that differ. */
export const warningOf = (divergence: Divergence): string =>
  `${divergence.nodes.join(" and ")} differ ${where(divergence)}. ${
    causeOf(divergence.service)
  }. A node that differs from ` +
  "a majority stops by itself; otherwise see docs/divergence.md"

/** This replica differs from a majority: in a service, or in its log (`null`). The cause lies in the slots from `from` up to `end`. */
export class Diverged extends Schema.TaggedError<Diverged>()("Diverged", {
  node: NodeId,
  majority: Schema.Array(NodeId),
  service: Schema.NullOr(Schema.String),
  from: Schema.Natural,
  end: Schema.Natural,
}) {
  override get message(): string {
    return `${this.node} differs from the majority (${this.majority.join(", ")}) ${where(this)}. ${
      causeOf(this.service)
    }. ` +
      `Then move its directory away, and start ${this.node} on an empty one with --disk replaced (docs/divergence.md)`
  }
}
