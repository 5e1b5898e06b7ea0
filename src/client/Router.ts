/**
 * Chooses the partition of each request. The client cannot compute that, since it has no `partitionKey`. So it first asks
 * the partition at its own address, and remembers the hints that come with refusals.
 *
 * @module
 */
import { Recent } from "../internal/Recent.ts"
import type { Moved } from "../replicated/wire/ownership.ts"
import type { Invocation } from "./Invocation.ts"
import { maxOwners } from "./limits.ts"
import { Route, type RouteParts } from "./Route.ts"

export class Router {
  readonly home: Route
  /** The first bucket of the home, once a hint has told it. */
  private homeFrom: number | undefined
  /** By their first buckets. */
  private readonly others = new Map<number, Route>()
  /** The first bucket of each target's partition. */
  private readonly owners = new Recent<number>(maxOwners)
  private readonly with: RouteParts

  constructor(parts: RouteParts) {
    this.with = parts
    this.home = new Route(undefined, parts)
  }

  get routes(): ReadonlyArray<Route> {
    return [this.home, ...this.others.values()]
  }

  routeOf({ target }: Invocation): Route {
    const from = this.owners.get(target)
    return from === undefined ? this.home : this.routeTo(from)
  }

  /** Learns from the refusal of a request at this route. */
  learn({ target }: Invocation, { bucket, by, directory }: Moved, at: Route): void {
    if (at === this.home) this.homeFrom = by
    // A service without keys lives in the first partition.
    const owner = directory.findLast(({ from }) => from <= (bucket ?? 0))
    this.owners.set(target, owner?.from ?? 0)
    if (owner !== undefined) this.routeTo(owner.from).pin.hinted = owner.id
  }

  /** Makes the next request ask the home again. After a restore, a partition may be gone. */
  forget({ target }: Invocation): void {
    this.owners.delete(target)
  }

  private routeTo(from: number): Route {
    if (from === this.homeFrom) return this.home
    const route = this.others.get(from) ?? new Route(from, this.with)
    this.others.set(from, route)
    return route
  }
}
