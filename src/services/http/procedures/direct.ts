/**
 * Lets a node's port call procedures without the router. Only the plain spelling of a path leads here. The router takes all
 * others, and ends at the same checks and the same `call`.
 *
 * @module
 */
import { Effect } from "effect"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import { once } from "../../../internal/once.ts"
import type { Any } from "../../../replicated/machine/Service.ts"
import type { DirectResponse, DirectRoute, DirectRoutes } from "../../../replicated/wire/http.ts"
import { refusalOfBody, refusalOfHeaders } from "../elsewhere.ts"
import type { Access } from "./Access.ts"
import { call, type Cluster } from "./call.ts"
import * as Offer from "./Offer.ts"

/** No URL parser changes such a name. */
const isPlain = (name: string): boolean => /^\w[\w.-]*$/.test(name)

const toDirect = ({ body, headers, status }: HttpServerResponse): DirectResponse => {
  const text = body._tag === "Empty" ? "" : body._tag === "Uint8Array" ? body.text : undefined
  if (text === undefined) throw new Error("the answer of a procedure is not a text")
  return { status, headers, text }
}

/** The routes of these services. Each is prepared for its first request. */
export const directRoutes = (
  services: ReadonlyArray<Any>,
  cluster: Cluster,
  accessOf: (guest: string | undefined) => Access,
): DirectRoutes => {
  const routeTo = (offer: () => Offer.Offer, procedure: string): DirectRoute => ({ body, guest, headers }) => {
    const refusal = refusalOfHeaders("POST", headers) ?? refusalOfBody(body, headers)
    if (refusal !== undefined) return Effect.succeed(toDirect(refusal))
    const endpoint = offer().endpoints.get(procedure)
    if (endpoint === undefined) throw new Error(`${procedure} is declared, but has no endpoint`)
    return Effect.map(call(cluster, offer(), endpoint, { headers, body, access: accessOf(guest) }), toDirect)
  }
  const routes = new Map<string, DirectRoute>()
  for (const service of services.filter(({ name }) => isPlain(name))) {
    const offer = once(() => Offer.make(service))
    for (const name of service.rpcs.requests.keys().filter(isPlain)) {
      routes.set(`${Offer.root}/${service.name}/${name}`, routeTo(offer, name))
    }
  }
  return (method, target) => method === "POST" ? routes.get(target) : undefined
}
