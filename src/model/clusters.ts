/**
 * How clusters are named and related. It needs no Effect, so that a page's client can use it too.
 *
 * @module
 */

/** What the Schema `Identity` decodes to. */
interface Identity {
  readonly name: string
  readonly id: string | null
  readonly ancestors: ReadonlyArray<string>
}

/** Names a cluster in a message. */
export const describe = ({ id, name }: Identity): string => `cluster "${name}" (${id ?? "no id yet"})`

/** Names the cluster of a node. Nodes with disk format 5 or less report none. */
export const describeReported = (cluster: Identity | undefined): string =>
  cluster === undefined ? "a cluster without an id" : describe(cluster)

/**
 * Whether a client may move from its present cluster to another, which must have been restored from that one or from one of its
 * ancestors. An operator may restore once more, from an older backup. `left` has the ids of the clusters that the client has
 * moved away from: it never goes back.
 */
export const maySucceed = (
  { ancestors, id }: Identity,
  present: Identity,
  left: ReadonlySet<Identity["id"]>,
): boolean => {
  if (id === present.id || left.has(id) || present.ancestors.some((ancestor) => ancestor === id)) return false
  return ancestors.some((ancestor) => ancestor === present.id || present.ancestors.includes(ancestor))
}
