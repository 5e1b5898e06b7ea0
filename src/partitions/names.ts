/**
 * The names and words for partitions that nodes, clients and commands share.
 *
 * @module
 */
import { maxNodeIdLength } from "../model/limits.ts"
import { NodeId } from "../model/NodeId.ts"
import type { Mode } from "../replicated/wire/ownership.ts"

/** The service that says what a partition owns. */
export const serviceName = "~partitions"

/** Completes "partition 1 …". */
export const whyIdle: Record<Exclude<Mode, "serving">, string> = {
  spare: "has no actors yet: give it some with synod partitions split",
  restored: "was restored from a backup: run synod partitions resume",
  replaced: "was replaced by a restored cluster: stop its nodes for good, and use the new ones",
}

/** The name under which a node forwards to a node of another partition, or to any of them if `node` is empty. */
export const forwardingName = (from: number, node: string): NodeId =>
  NodeId.make(`_p${from}.${node}`.slice(0, maxNodeIdLength))

/** The node that a request is forwarded to, for people. */
export const forwardedInWords = (name: string): string => {
  const [, from, node] = /^_p(\d+)\.(.*)/.exec(name) ?? []
  return from === undefined
    ? `node "${name}"`
    : `${node ? `node "${node}"` : "a node"} in the partition of bucket ${from}`
}
