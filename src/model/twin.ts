/**
 * The name of a twin: a second copy of a simulated node. Its peers take it for the node itself, so only faults and
 * traces use this name.
 *
 * @module
 */
import { NodeId } from "./NodeId.ts"

const suffix = ".twin"

/** The name of a node's twin, such as `a.twin`. */
export const twinOf = (node: NodeId): NodeId => NodeId.make(node + suffix)

/** Replaces a twin with its node, in a name or an address. */
export const withoutTwin = (name: string): string => name.endsWith(suffix) ? name.slice(0, -suffix.length) : name
