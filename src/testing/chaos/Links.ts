/**
 * The links between all live nodes, each through a proxy, and their faults.
 *
 * @module
 */
import { Effect, Random, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { withoutTwin } from "../../model/twin.ts"
import { type Twin, Twins } from "../simulation/FaultyNetwork.ts"
import type { Addresses } from "./Addresses.ts"
import { Direction, type LinkFault, listen } from "./Proxy.ts"

/** A link from one node to another. */
export type Link = readonly [from: NodeId, to: NodeId]

/** The links between nodes, each through a proxy. A twin shares the links of its node, and their faults. */
export interface Links {
  /** Every link. */
  readonly all: ReadonlyArray<Link>
  /** Begins a fault on these links, whichever node opened the connections. Returns a function that ends it. */
  readonly hinder: (links: ReadonlyArray<Link>, fault: LinkFault) => () => void
  /** Connects the peers that see a twin to it, and no longer to its node. Returns a function that ends that. */
  readonly divert: (fault: Twin) => () => void
}

/** Starts the proxies. They stop when the scope closes. */
export const make: (addresses: Addresses) => Effect.Effect<Links, never, Scope.Scope> = Effect.fnUntraced(
  function* (addresses) {
    const random = yield* Random.Random
    const { nodes, routes } = addresses
    const all = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to): Link => [from, to]))
    const directions = new Map(
      all.map(([from, to]) => [`${from} ${to}`, new Direction(() => random.nextDoubleUnsafe())]),
    )
    const direction = (from: NodeId, to: NodeId): Direction => {
      const found = directions.get(`${withoutTwin(from)} ${withoutTwin(to)}`)
      if (found === undefined) throw new Error(`there is no link from ${from} to ${to}`)
      return found
    }
    const [twins, diversions] = [new Twins(), new Set<Twin>()]
    const proxies = yield* Effect.forEach(routes, (route) => {
      const { from, side, to } = route
      return listen({
        port: addresses.ofProxy(route),
        target: () => twins.receivers(from, to).map((copy) => addresses.of(copy, side))[0],
        there: direction(from, to),
        back: direction(to, from),
      })
    })
    const follow = () => {
      twins.set([...diversions])
      for (const proxy of proxies) proxy.follow()
    }
    return {
      all,
      hinder: (hindered, fault) => {
        const ends = hindered.map(([from, to]) => direction(from, to).begin(fault))
        return () => {
          for (const end of ends) end()
        }
      },
      divert: (fault) => {
        const own = { ...fault }
        diversions.add(own)
        follow()
        return () => {
          if (diversions.delete(own)) follow()
        }
      },
    }
  },
)
