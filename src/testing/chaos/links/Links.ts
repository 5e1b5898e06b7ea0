/**
 * The links between all nodes of a live cluster, each through a proxy, and their faults.
 *
 * @module
 */
import { Effect, Random, type Scope } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { Direction, type LinkFault } from "./Direction.ts"
import { listen } from "./Proxy.ts"

/** A link from one node to another. */
export type Link = readonly [from: NodeId, to: NodeId]

/** The links between nodes, each through a proxy. */
export interface Links {
  /** The port at which the first node can reach the second. */
  readonly port: (from: NodeId, to: NodeId) => number
  /** Every link. */
  readonly all: ReadonlyArray<Link>
  /** Begins a fault on these links, whichever node opened the connections. Returns a function that ends it. */
  readonly hinder: (links: ReadonlyArray<Link>, fault: LinkFault) => () => void
}

const keyOf = (from: NodeId, to: NodeId): string => `${from} ${to}`

const found = <A>(all: ReadonlyMap<string, A>, from: NodeId, to: NodeId): A => {
  const one = all.get(keyOf(from, to))
  if (one === undefined) throw new Error(`there is no link from ${from} to ${to}`)
  return one
}

/** Starts the proxies between nodes that listen on these ports. They stop when the scope closes. */
export const make: (
  ports: ReadonlyMap<NodeId, number>,
) => Effect.Effect<Links, never, Scope.Scope> = Effect.fnUntraced(function* (ports) {
  const random = yield* Random.Random
  const nodes = [...ports.keys()]
  const all = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to): Link => [from, to]))
  const directions = new Map(
    all.map(([from, to]) => [keyOf(from, to), new Direction(() => random.nextDoubleUnsafe())]),
  )
  const proxies = new Map<string, number>()
  for (const [from, to] of all) {
    const options = {
      port: ports.get(to) ?? 0,
      there: found(directions, from, to),
      back: found(directions, to, from),
    }
    proxies.set(keyOf(from, to), yield* listen(options))
  }
  return {
    all,
    port: (from, to) => found(proxies, from, to),
    hinder: (hindered, fault) => {
      const ends = hindered.map(([from, to]) => found(directions, from, to).begin(fault))
      return () => {
        for (const end of ends) end()
      }
    },
  }
})
