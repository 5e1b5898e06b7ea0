/**
 * The views of a group: who is primary, and who is backup.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"

/** A node with its disk. A node that has lost its disk is another server, so no earlier view counts on it. */
export const ServerId = Schema.Struct({
  node: NodeId,
  /** A random number, drawn when the node found its disk empty. */
  disk: Schema.Natural,
})
export type ServerId = typeof ServerId.Type

/** Whether both name the same node on the same disk. */
export const isSame = (one: ServerId, other: ServerId | null): boolean =>
  one.node === other?.node && one.disk === other.disk

/** A view of a group. Servers that it does not name are idle. */
export const View = Schema.Struct({
  /** Views count from 1. A number names one view, for ever. */
  number: Schema.Natural,
  primary: Schema.NullOr(ServerId),
  backups: Schema.Array(ServerId),
})
export type View = typeof View.Type

/** A group before its first view. Only this view has no primary. */
export const none: View = { number: 0, primary: null, backups: [] }

/** The primary, then the backups. */
export const serversOf = ({ backups, primary }: View): ReadonlyArray<ServerId> =>
  primary === null ? [] : [primary, ...backups]

/** The nodes of the primary and the backups. */
export const nodesOf = (view: View): ReadonlyArray<NodeId> => serversOf(view).map(({ node }) => node)

/** Whether the server is primary or backup. */
export const includes = (view: View, server: ServerId): boolean => serversOf(view).some((one) => isSame(server, one))

/** Formats a view: `view 3: primary a, backup b, backup c`. */
export const format = ({ backups, number, primary }: View): string =>
  primary === null
    ? "no view yet"
    : [`view ${number}: primary ${primary.node}`, ...backups.map(({ node }) => `backup ${node}`)].join(", ")

/** How far a server has come. */
export const Viewstamp = Schema.Struct({
  /** The latest view in which it was in step: it held everything that the primary held when that view began. */
  view: Schema.Natural,
  /** The end of its log. */
  slot: Slot,
})
export type Viewstamp = typeof Viewstamp.Type
