/**
 * Asks the other nodes for their status, at their ports for clients.
 *
 * @module
 */
import { Clock, Effect, Record, type Scope } from "effect"
import { Deadlines } from "../internal/time/Deadlines.ts"
import { monotonicMs } from "../internal/time/monotonicMs.ts"
import { Timers } from "../internal/time/Timers.ts"
import { askOnce, probe } from "../replicated/client/Discovery.ts"
import { Unavailable } from "../replicated/client/errors.ts"
import { expireAll } from "../replicated/client/PendingRequest.ts"
import { Link } from "../replicated/client/Link.ts"
import * as Catalogs from "../replicated/machine/service/catalog.ts"
import { codeOfRejection } from "../replicated/wire/codes.ts"
import {
  type AskStatus,
  AwaitLeader,
  Query,
  type RejectionCode,
  type Request,
  type Response,
  type Status,
} from "../replicated/wire/messages.ts"
import type { Catalog, ServiceVersion } from "../replicated/wire/Status.ts"
import type { Reach } from "./membership/lookUp.ts"

/** Sends a request to the node. */
type Ask = (request: (id: number) => Request) => Effect.Effect<Response, Unavailable>

const all = { concurrency: "unbounded" } as const

/** The node's objection to a query of the procedure, if it has one. A query changes nothing. */
const objectionTo = (
  ask: Ask,
  service: string,
  procedure: string,
): Effect.Effect<RejectionCode | undefined, Unavailable> =>
  Effect.flatMap(
    ask((id) => Query({ id, service, procedure, payload: null, consistency: "stale" })),
    (response) =>
      response._tag === "Unavailable"
        ? new Unavailable({ problem: response.why })
        : Effect.succeed(response._tag === "Invalid" ? codeOfRejection(response) : undefined),
  )

const serviceAt = Effect.fnUntraced(function* (ask: Ask, { name, payloads = {} }: ServiceVersion) {
  const objections = yield* Effect.all(Record.map(payloads, (_, procedure) => objectionTo(ask, name, procedure)), all)
  if (Record.some(objections, (code) => code === "NoService")) return []
  const writing = Record.filter(objections, (code) => code === "NotReadOnly")
  return [{ name, version: "unknown", payloads: Record.map(writing, () => null) }]
})

/** The part of a catalog that a node has too, if it is too old to describe its services. Its payloads stay unknown. */
const olderCatalog = (ask: Ask, own: Catalog): Effect.Effect<Catalog, Unavailable> =>
  Effect.map(Effect.forEach(own, (service) => serviceAt(ask, service), all), (services) => services.flat())

const timeoutMs = 2000

/** Keeps a link to each of the present addresses. */
const linksTo = Effect.fnUntraced(function* (addresses: () => ReadonlyArray<string>, reach: Reach) {
  const clock = yield* Clock.Clock
  const { after } = yield* Timers
  const deadlines = new Deadlines(timeoutMs, { after, nowMs: () => monotonicMs(clock) }, expireAll)
  let links = new Map<string, Link>()
  const keepOnly = (wanted: ReadonlyArray<string>): Iterable<Link> => {
    for (const [address, link] of links) if (!wanted.includes(address)) link.close()
    links = new Map(wanted.map((address) => [address, links.get(address) ?? new Link(reach(address), after)]))
    return links.values()
  }
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      expireAll(deadlines.stopAll())
      keepOnly([])
    })
  )
  return { deadlines, present: () => keepOnly(addresses()) }
})

/** Makes an effect that asks the nodes at the present addresses. It leaves out those that do not answer in time. */
export const make: (
  addresses: () => ReadonlyArray<string>,
  reach: Reach,
  catalog: Catalog,
  wishes?: Pick<AskStatus, "isPeer" | "withTraffic">,
) => Effect.Effect<Effect.Effect<ReadonlyArray<Status>>, never, Scope.Scope> = Effect.fnUntraced(
  function* (addresses, reach, catalog, wishes = { isPeer: true }) {
    const { deadlines, present } = yield* linksTo(addresses, reach)
    const digest = Catalogs.digestOf(catalog)
    const statusAt = Effect.fnUntraced(function* (link: Link) {
      const status = yield* probe(link, deadlines, { ...wishes, catalog: digest })
      if (status.services !== undefined) return status
      const found = olderCatalog((request) => askOnce(link, deadlines, request), catalog)
      return { ...status, services: yield* Effect.orElseSucceed(found, () => undefined) }
    })
    const ask = (link: Link) => Effect.match(statusAt(link), { onFailure: () => [], onSuccess: (status) => [status] })
    return Effect.suspend(() => Effect.map(Effect.forEach(present(), ask, all), (found) => found.flat()))
  },
)

/** How long it counts that all nodes have answered. That is less than any election takes. */
const freshMs = 100

/** Makes an effect that finds out whether all these nodes answer. It costs them far less than a status. */
export const makePing = Effect.fnUntraced(function* (addresses: () => ReadonlyArray<string>, reach: Reach) {
  const { deadlines, present } = yield* linksTo(addresses, reach)
  const ping = (link: Link) => askOnce(link, deadlines, (id) => AwaitLeader({ id, other: null }))
  return yield* Effect.cachedWithTTL(
    Effect.suspend(() => Effect.isSuccess(Effect.forEach(present(), ping, all))),
    freshMs,
  )
})
