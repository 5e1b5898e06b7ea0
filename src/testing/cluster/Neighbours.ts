/**
 * Lets the clusters of one test reach each other. Each has its own site, whose nodes are known to the others as
 * `NODE.CLUSTER`.
 *
 * @module
 */
import type { Transport } from "../../replicated/client/Transport.ts"
import type { Server } from "../../serve/mod.ts"
import { clientPortOf, type Site } from "./Site.ts"

/** The clusters of one test. */
export class Neighbours {
  private readonly names: ReadonlyArray<string>
  private readonly sites = new Map<string, Site>()

  constructor(names: ReadonlyArray<string>) {
    this.names = names
  }

  /** The settings by which a cluster has its name, and knows the others. */
  settingsOf(cluster: string): Server.Settings {
    const entryOf = (name: string) => `${name}=${["a", "b", "c"].map((node) => clientPortOf(`${node}.${name}`)).join()}`
    const others = this.names.filter((name) => name !== cluster)
    return others.length === 0 ? { cluster } : { cluster, clusters: others.map(entryOf).join(";") }
  }

  add(cluster: string, site: Site): void {
    this.sites.set(cluster, site)
  }

  /** The transport to a node of a cluster that has started. */
  reach(address: string): Transport | undefined {
    const [, node = "", cluster = ""] = /^(\w+)\.(.+):\d+$/.exec(address) ?? []
    return this.sites.get(cluster)?.reach(clientPortOf(node))
  }
}
