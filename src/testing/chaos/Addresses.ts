/**
 * The ports of a run, and the settings that lead each node to the others through proxies.
 *
 * @module
 */
import { randomInt } from "node:crypto"
import { createServer } from "node:net"
import { Effect, Option, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import { NodeId } from "../../model/NodeId.ts"
import { twinOf, withoutTwin } from "../../model/twin.ts"
import type { Contact } from "../../model/View.ts"

/** The only address that proxies listen on and connect to. */
export const hostname = "127.0.0.1"

/** A cluster. No two nodes of a run have the same name. */
export interface Cluster {
  readonly name: string
  readonly nodes: ReadonlyArray<NodeId>
  /** Its number, if it is a partition. Partitions learn each other's true addresses, so no proxy is between them. */
  readonly partition?: number
}

/** One of the two ports of a node. */
export type Side = "peers" | "clients"

/** The way from a node or a twin to a port of another node. Each has a proxy. */
export interface Route {
  readonly from: NodeId
  readonly to: NodeId
  readonly side: Side
}

/** The names of `count` nodes: letters, from the one at index `first` on. */
export const namesOf = (count: number, first = 0): ReadonlyArray<NodeId> =>
  Array.from({ length: count }, (_, index) => NodeId.make(String.fromCharCode("a".charCodeAt(0) + first + index)))

/** Clusters of these names, with `size` nodes each. */
export const clustersOf = (names: ReadonlyArray<string>, size: number, arePartitions = false): ReadonlyArray<Cluster> =>
  names.map((name, at) => ({ name, nodes: namesOf(size, at * size), ...arePartitions && { partition: at } }))

const nameOf = ({ from, side, to }: Route): string => `${from} to the ${side} of ${to}`

/** Numbers the ports of nodes, twins and proxies. A copy is a node or a twin. */
export class Addresses {
  readonly nodes: ReadonlyArray<NodeId>
  readonly routes: ReadonlyArray<Route>
  readonly #clusters: ReadonlyArray<Cluster>
  readonly #liars: ReadonlyArray<NodeId>
  readonly #ports: ReadonlyMap<string, number>

  constructor(clusters: ReadonlyArray<Cluster>, liars: ReadonlyArray<NodeId>, firstPort: number) {
    this.#clusters = clusters
    this.#liars = liars
    this.nodes = clusters.flatMap(({ nodes }) => nodes)
    const copies = [...this.nodes, ...liars.map(twinOf)]
    this.routes = copies.flatMap((from) =>
      this.nodes.flatMap((to) => this.#sidesBetween(from, to).map((side) => ({ from, to, side })))
    )
    const names = [...copies.flatMap((copy) => [`peers of ${copy}`, `clients of ${copy}`]), ...this.routes.map(nameOf)]
    this.#ports = new Map(names.map((name, index) => [name, firstPort + index]))
  }

  /** How many ports the run takes. They follow each other. */
  get count(): number {
    return this.#ports.size
  }

  /** The true address of each node, without proxies. */
  get contacts(): ReadonlyArray<Contact> {
    return this.nodes.map((node) => ({
      node,
      address: `${hostname}:${this.of(node, "peers")}:${this.of(node, "clients")}`,
    }))
  }

  /** The port on which a copy listens. */
  of(copy: NodeId, side: Side): number {
    return this.#port(`${side} of ${copy}`)
  }

  ofProxy(route: Route): number {
    return this.#port(nameOf(route))
  }

  /** Where clients reach a node. No proxy is between them. */
  urlOf(node: NodeId): string {
    return `ws://${hostname}:${this.of(node, "clients")}`
  }

  /** The settings that tell a copy who it is, and where the others are. */
  settingsOf(copy: NodeId): { readonly [variable: string]: string } {
    const self = NodeId.make(withoutTwin(copy))
    const own = this.#clusterOf(copy)
    const port = (to: NodeId, side: Side) =>
      this.#sidesBetween(copy, to).includes(side)
        ? this.ofProxy({ from: copy, to, side })
        : this.of(to === self ? copy : to, side)
    const others = this.#clusters.filter((cluster) => cluster !== own && own.partition === undefined)
      .map(({ name, nodes }) => `${name}=${nodes.map((node) => `${hostname}:${port(node, "clients")}`).join(",")}`)
    return {
      SYNOD_NODE: self,
      SYNOD_CLUSTER: own.name,
      SYNOD_MEMBERS: own.nodes.map((node) => `${node}=${hostname}:${port(node, "peers")}:${port(node, "clients")}`)
        .join(),
      ...own.partition !== undefined && { SYNOD_PARTITION: `${own.partition}` },
      ...others.length === 0 ? {} : { SYNOD_CLUSTERS: others.join(";") },
    }
  }

  /** The ports that a copy reaches through proxies. Peers also pass requests to a liar, and its twin must get its share. */
  #sidesBetween(from: NodeId, to: NodeId): ReadonlyArray<Side> {
    if (withoutTwin(from) === to) return []
    if (this.#clusterOf(from) !== this.#clusterOf(to)) return "partition" in this.#clusterOf(to) ? [] : ["clients"]
    return this.#liars.includes(to) ? ["peers", "clients"] : ["peers"]
  }

  #clusterOf(copy: NodeId): Cluster {
    const found = this.#clusters.find(({ nodes }) => nodes.some((node) => node === withoutTwin(copy)))
    return found ?? violated(`there is no node ${copy}; the nodes are ${this.nodes.join(", ")}`)
  }

  #port(name: string): number {
    return this.#ports.get(name) ?? violated(`there is no port for the ${name}`)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds free ports on this computer.

/** The system does not assign these ports by itself; programs must ask for them by number. */
const [minPort, maxPort] = [10_000, 32_000]

const lastPort = 65_535

const isFree = (port: number): Effect.Effect<boolean> =>
  Effect.callback((resume) => {
    const server = createServer()
    server.once("error", (cause) => {
      const isTaken = "code" in cause && (cause.code === "EADDRINUSE" || cause.code === "EACCES")
      resume(isTaken ? Effect.succeed(false) : Effect.die(cause))
    })
    server.listen({ host: hostname, port }, () => server.close(() => resume(Effect.succeed(true))))
  })

/** The first of these ports that this process cannot listen on. */
const takenAmong = (first: number, count: number): Effect.Effect<Option.Option<number>> =>
  Effect.findFirst(
    Array.from({ length: count }, (_, index) => first + index),
    (port) => port > lastPort ? Effect.succeed(true) : Effect.map(isFree(port), (free) => !free),
  )

/** Finds `count` consecutive ports that are free right now. Returns the first. */
export const freePorts: (count: number) => Effect.Effect<number> = Effect.fnUntraced(function* (count) {
  while (true) {
    // Not drawn from the seed: two runs with the same seed would take the same ports.
    const first = randomInt(minPort, maxPort)
    if (Option.isNone(yield* takenAmong(first, count))) return first
  }
})

/** One of the ports that were asked for cannot be used. */
export class PortTaken extends Schema.TaggedError<PortTaken>()("PortTaken", {
  port: Schema.Int,
  first: Schema.Int,
  count: Schema.Int,
}) {
  override get message(): string {
    const { count, first, port } = this
    const last = first + count - 1
    return `this run needs the ports ${first} to ${last}, and cannot listen on ${port}; choose another --port`
  }
}

/** Checks that `count` ports from `first` on are free right now. Returns `first`. */
export const portsFrom = (first: number, count: number): Effect.Effect<number, PortTaken> =>
  Effect.flatMap(
    takenAmong(first, count),
    Option.match({ onNone: () => Effect.succeed(first), onSome: (port) => new PortTaken({ port, first, count }) }),
  )
