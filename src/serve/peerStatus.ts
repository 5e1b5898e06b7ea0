/**
 * Asks the other nodes for their status, at their ports for clients.
 *
 * @module
 */
import { Clock, Effect, type Scope } from "effect"
import { Deadlines } from "../internal/time/Deadlines.ts"
import { monotonicMs } from "../internal/time/monotonicMs.ts"
import { Timers } from "../internal/time/Timers.ts"
import { Link } from "../replicated/client/Link.ts"
import { askOnce, probe } from "../replicated/client/probe.ts"
import { expireAll } from "../replicated/client/Turns.ts"
import * as Catalogs from "../replicated/machine/catalog.ts"
import type { Catalog } from "../replicated/wire/Catalog.ts"
import type { Status } from "../replicated/wire/messages.ts"
import type { Reach } from "./membership/lookUp.ts"
import { olderCatalog } from "./olderCatalog.ts"

const timeoutMs = 2000

/** Makes an effect that asks the nodes at the present addresses. It leaves out those that do not answer in time. */
export const make: (
  addresses: () => ReadonlyArray<string>,
  reach: Reach,
  catalog: Catalog,
) => Effect.Effect<Effect.Effect<ReadonlyArray<Status>>, never, Scope.Scope> = Effect.fnUntraced(
  function* (addresses, reach, catalog) {
    const clock = yield* Clock.Clock
    const { after } = yield* Timers
    const deadlines = new Deadlines(timeoutMs, { after, nowMs: () => monotonicMs(clock) }, expireAll)
    let links = new Map<string, Link>()
    const keepOnly = (wanted: ReadonlyArray<string>) => {
      for (const [address, link] of links) if (!wanted.includes(address)) link.close()
      links = new Map(wanted.map((address) => [address, links.get(address) ?? new Link(reach(address), after)]))
    }
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        expireAll(deadlines.stopAll())
        keepOnly([])
      })
    )
    const digest = Catalogs.digestOf(catalog)
    const statusAt = Effect.fnUntraced(function* (link: Link) {
      const status = yield* probe(link, deadlines, digest)
      if (status.services !== undefined) return status
      const found = olderCatalog((request) => askOnce(link, deadlines, request), catalog)
      return { ...status, services: yield* Effect.orElseSucceed(found, () => undefined) }
    })
    const ask = (link: Link) => Effect.match(statusAt(link), { onFailure: () => [], onSuccess: (status) => [status] })
    return Effect.suspend(() => {
      keepOnly(addresses())
      return Effect.map(Effect.forEach(links.values(), ask, { concurrency: "unbounded" }), (all) => all.flat())
    })
  },
)
