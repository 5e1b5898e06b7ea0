/**
 * What tells a cluster from all others, even from one with the same name and members.
 *
 * A leader draws a random id, and the log decides on it. A cluster that is restored from a backup draws a new one.
 *
 * @module
 */
import { Schema } from "effect"
import * as Clusters from "./clusters.ts"

const ancestors = Schema.Array(Schema.String)

/** The id of a cluster, and those of the clusters that it was restored from. */
export const Lineage = Schema.Struct({ id: Schema.String, ancestors })
export type Lineage = typeof Lineage.Type

/** The cluster of a node, as the node knows it. */
export const Identity = Schema.Struct({
  name: Schema.String,
  /** `null` until the log has decided on an id, and the node has learned it. */
  id: Schema.NullOr(Schema.String),
  ancestors,
})
export type Identity = typeof Identity.Type

/** Names a cluster in a message. */
export const describe: (cluster: Identity) => string = Clusters.describe

/** Whether two nodes may be of one cluster. */
export const mayBeSame = (one: Identity, other: Identity): boolean =>
  one.name === other.name && (one.id === null || other.id === null || one.id === other.id)

/** Whether a cluster was restored from a backup of another one, directly or not. */
export const descendsFrom = ({ ancestors }: Identity, { id }: Identity): boolean =>
  id !== null && ancestors.includes(id)

/**
 * Why a node must not be taken for one of this cluster; `undefined` if nothing speaks against it. Nodes with disk
 * format 5 or less report no identity.
 */
export const mismatch = (own: Identity, theirs: Identity | undefined): string | undefined => {
  if (theirs !== undefined && !mayBeSame(own, theirs)) {
    return `it belongs to ${describe(theirs)}, not to ${describe(own)}`
  }
  if (own.id === null || own.id === theirs?.id) return undefined
  return theirs === undefined
    ? `it runs a version whose clusters have no id, so it is no node of ${describe(own)}`
    : `it has not shown yet that it belongs to ${describe(own)}`
}
