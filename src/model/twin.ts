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

/** The same name or address, with a node in place of its twin. */
export const withoutTwin = (name: string): string => name.endsWith(suffix) ? name.slice(0, -suffix.length) : name
