/**
 * Keeps a route to one cluster, whoever answers at the client's address. It follows a restore, and never goes back.
 *
 * @module
 */
import { describe, describeReported, maySucceed } from "../model/clusters.ts"
import type { Identity } from "../model/Identity.ts"

export class ClusterPin {
  /** The id that the latest hint has given for a partition. Without one, it trusts its first node. */
  hinted: string | undefined
  private chosen: Identity | undefined
  /** The ids of the clusters that it has moved away from. */
  private readonly left = new Set<Identity["id"]>()

  /** Takes the cluster that a node names. Returns the reason if that node must not be used. */
  judge(cluster: Identity | undefined): string | undefined {
    const { chosen } = this
    if (!this.accepts(cluster)) {
      const own = chosen === undefined ? `the partition ${this.hinted}` : describe(chosen)
      return `the node belongs to ${describeReported(cluster)}, not to ${own}; to change to it, load the page again`
    }
    if (chosen !== undefined && chosen.id !== null && chosen.id !== cluster?.id) this.left.add(chosen.id)
    this.chosen = cluster ?? chosen
    return undefined
  }

  private accepts(cluster: Identity | undefined): boolean {
    const { chosen, hinted } = this
    if (chosen === undefined && hinted === undefined) return true
    if (chosen?.id === null) return cluster === undefined || cluster.name === chosen.name
    if (cluster === undefined || this.left.has(cluster.id)) return false
    if (hinted !== undefined && (cluster.id === hinted || cluster.ancestors.includes(hinted))) return true
    return chosen !== undefined && (cluster.id === chosen.id || maySucceed(cluster, chosen, this.left))
  }
}
