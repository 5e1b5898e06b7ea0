/**
 * Lets the clusters of one test reach each other. Each has its own site, whose nodes are known to the others as
 * `NODE.CLUSTER`.
 *
 * @module
 */
import type { Transport } from "../../replicated/client/Transport.ts"
import type { Server } from "../../serve/mod.ts"
import { clientPortOf, type Site } from "./Site.ts"

/** An open connection between two clusters. */
interface Line {
  readonly ends: ReadonlyArray<string>
  readonly cut: () => void
}

const cutOff = "the test has cut it off"

/** The clusters of one test. */
export class Neighbours {
  private readonly names: ReadonlyArray<string>
  private readonly sites = new Map<string, Site>()
  private readonly isolated = new Set<string>()
  private readonly lines = new Set<Line>()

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

  /** Breaks the connections between a cluster and the others, and refuses new ones. */
  isolate(cluster: string): void {
    this.isolated.add(cluster)
    for (const line of [...this.lines]) if (line.ends.includes(cluster)) line.cut()
  }

  heal(cluster: string): void {
    this.isolated.delete(cluster)
  }

  /** The transport from a cluster to a node of another one, once that has started. */
  reach(from: string, address: string): Transport | undefined {
    const [, node = "", to = ""] = /^(\w+)\.(.+):\d+$/.exec(address) ?? []
    const transport = this.sites.get(to)?.reach(clientPortOf(node))
    return transport && { address, connect: this.between([from, to], transport) }
  }

  private between(ends: Line["ends"], transport: Transport): Transport["connect"] {
    return (listener) => {
      if (ends.some((end) => this.isolated.has(end))) {
        listener.lost(cutOff)
        return () => {}
      }
      const lost: typeof listener.lost = (problem) => {
        if (this.lines.delete(line)) listener.lost(problem)
      }
      const cut = () => {
        close()
        lost(cutOff)
      }
      const line: Line = { ends, cut }
      this.lines.add(line)
      const close = transport.connect({ ...listener, lost })
      return () => {
        this.lines.delete(line)
        close()
      }
    }
  }
}
