/** The simulated clusters of a day, their addresses, and the version that each node runs. */
import { Context, Effect, Random, type Scope } from "effect"
import { make } from "../../../src/connect/ReplicatedClient.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { atClientPort } from "../../../src/replicated/client/Discovery.ts"
import type { ReplicatedClientService as Client } from "../../../src/replicated/client/ReplicatedClientService.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import { calm } from "../../../src/testing/campaign/chance.ts"
import { FaultyTransport } from "../../../src/testing/campaign/node/transports.ts"
import { names } from "../../../src/testing/campaign/watchedCluster.ts"
import * as Site from "../../../src/testing/cluster/Site.ts"
import type { Disk } from "../../../src/testing/simulation/Disk.ts"
import { servicesOf, type Version } from "./program.ts"
import type { Story } from "./Story.ts"

export interface Cluster {
  readonly name: string
  /** Its setting `partition`. */
  readonly number: number
  readonly site: Site.Site
  /** A node without a version does not run. */
  readonly versions: Map<NodeId, Version>
  /** Its hosts are `NODE.PLACE`. */
  readonly at: { place: string }
}

export interface Hardware {
  readonly nodes: ReadonlyArray<NodeId>
  readonly protocol: string
  readonly latencyMs: number
  readonly snapshotBytes: number
}

export const drawHardware = Effect.all({
  // A day of three nodes per cluster takes five times as long.
  nodes: Effect.map(Random.next, (drawn) => names(drawn < 0.1 ? 3 : 1)),
  protocol: Random.choice(["multi-paxos", "raft", "viewstamped"]),
  latencyMs: Random.choice([2, 10, 30]),
  snapshotBytes: Random.choice([20_000, 1_000_000]),
})

export interface NewCluster {
  readonly number: number
  readonly version: Version
  /** Default: one that no cluster has had. */
  readonly place?: string | undefined
  /** Fills the disk of a node before its first start. */
  readonly install?: (disk: Disk, node: NodeId) => Effect.Effect<void>
}

const hostOf = (place: string) => (node: NodeId): string => `${node}.${place}`

/** The name of a balancer that leads to the nodes of a partition, wherever those are. */
export const entranceOf = (number: number): string => `entrance-${number}`

export class Machines {
  /** The clusters that have not been stopped for good. */
  readonly running = new Set<Cluster>()
  /** The cluster behind each entrance. */
  readonly entrances = new Map<string, Cluster>()
  readonly hardware: Hardware
  private readonly story: Story
  private readonly link: FaultyTransport
  private readonly context: Context.Context<Scope.Scope>
  private names = 0

  constructor(hardware: Hardware, story: Story, link: FaultyTransport, context: Context.Context<Scope.Scope>) {
    this.hardware = hardware
    this.story = story
    this.link = link
    this.context = context
  }

  static readonly make = Effect.fnUntraced(function* (hardware: Hardware, story: Story) {
    const link = yield* FaultyTransport.make("anybody", "a node", hardware.latencyMs)
    return new Machines(hardware, story, link, yield* Effect.context<Scope.Scope>())
  })

  readonly start = Effect.fnUntraced({ self: this }, function* ({ install, number, place, version }: NewCluster) {
    const { nodes, protocol, snapshotBytes } = this.hardware
    const name = `cluster-${++this.names}`
    const at = { place: place ?? `place-${this.names}` }
    const versions = new Map<NodeId, Version>()
    const programOf = (node: NodeId): Site.Program | undefined => {
      const own = versions.get(node)
      const members = Site.membersOf(nodes, hostOf(at.place))
      const settings = { cluster: name, members, partition: number, protocol, snapshotBytes }
      return own && { node, settings, services: servicesOf(own), references: Context.empty() }
    }
    const site = yield* Site.make({
      nodes,
      links: calm,
      syncTime: 1,
      hostOf: hostOf(at.place),
      programOf,
      elsewhere: this.reach,
      onFailure: (node, { error }) => this.story.violated(`node ${node} of ${name} stopped: ${error.message}`),
    })
    const cluster: Cluster = { name, number, site, versions, at }
    for (const node of nodes) {
      yield* install?.(site.hardware(node).disk, node) ?? Effect.void
      versions.set(node, version)
    }
    this.running.add(cluster)
    yield* this.restart(cluster)
    yield* site.until(() => nodes, Site.isFounded)
    return cluster
  }, (effect) => Effect.setContext(effect, this.context))

  /** Starts nodes from their disks, after killing them if they run. */
  restart({ site }: Cluster, nodes = site.nodes): Effect.Effect<void> {
    const one = (node: NodeId) => Effect.andThen(site.restart(node), site.started(node))
    // Another restart may overtake this one, and a node that fails is reported anyway.
    const all = Effect.forEach(nodes, (node) => Effect.ignore(one(node)), { concurrency: "unbounded", discard: true })
    return Effect.setContext(all, this.context)
  }

  kill({ site }: Cluster): Effect.Effect<void> {
    return Effect.forEach(site.nodes, site.crash, { discard: true })
  }

  stopForGood(cluster: Cluster): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.running.delete(cluster)
      return this.kill(cluster)
    })
  }

  /** Gives the nodes of a stopped cluster new hosts, and edits their setting `members`. */
  move({ at, site }: Cluster): void {
    for (const node of site.nodes) site.assign(hostOf(at.place)(node), undefined)
    at.place = `place-${++this.names}`
    for (const node of site.nodes) site.assign(hostOf(at.place)(node), node)
  }

  /** A client of the nodes at a place, or behind an entrance. */
  connect(place: string, timeoutMs: number): Effect.Effect<Client, never, Scope.Scope> {
    const transports = this.hardware.nodes.map((node) => this.reach(Site.clientPortOf(hostOf(place)(node))))
    return make(transports, { transportTo: atClientPort(this.reach), timeout: timeoutMs })
  }

  private readonly reach = (address: string): Transport =>
    this.link.carrying({
      address,
      connect: (listener) => {
        const [, node, place = ""] = /^(\w+)\.(.+):\d+$/.exec(address) ?? []
        const cluster = this.entrances.get(place) ?? this.running.values().find(({ at }) => at.place === place)
        const found = cluster?.site.reach(Site.clientPortOf(`${node}.${cluster.at.place}`))
        return (found ?? Site.unreachable(address)).connect(listener)
      },
    })
}
