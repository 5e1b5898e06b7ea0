/**
 * Finds out which procedures a node has that is too old to describe its services.
 *
 * @module
 */
import { Effect, Record } from "effect"
import { Unavailable } from "../replicated/client/errors.ts"
import type { Catalog, ServiceVersion } from "../replicated/wire/Catalog.ts"
import { Query, type Request, type Response } from "../replicated/wire/messages.ts"
import { saysItWrites, saysNoService } from "../replicated/wire/wording.ts"

/** Sends a request to the node. */
export type Ask = (request: (id: number) => Request) => Effect.Effect<Response, Unavailable>

const all = { concurrency: "unbounded" } as const

/** The node's objection to a query of the procedure; "" if it has none. A query changes nothing. */
const objectionTo = (ask: Ask, service: string, procedure: string): Effect.Effect<string, Unavailable> =>
  Effect.flatMap(
    ask((id) => Query({ id, service, procedure, payload: null, consistency: "stale" })),
    (response) =>
      response._tag === "Unavailable"
        ? new Unavailable({ problem: response.why })
        : Effect.succeed(response._tag === "Invalid" ? response.problem : ""),
  )

const serviceAt = Effect.fnUntraced(function* (ask: Ask, { name, payloads = {} }: ServiceVersion) {
  const objections = yield* Effect.all(Record.map(payloads, (_, procedure) => objectionTo(ask, name, procedure)), all)
  if (Record.some(objections, saysNoService)) return []
  return [{ name, version: "unknown", payloads: Record.map(Record.filter(objections, saysItWrites), () => null) }]
})

/** The part of a catalog that the node has too. Its payloads stay unknown. */
export const olderCatalog = (ask: Ask, own: Catalog): Effect.Effect<Catalog, Unavailable> =>
  Effect.map(Effect.forEach(own, (service) => serviceAt(ask, service), all), (services) => services.flat())
