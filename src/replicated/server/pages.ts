/**
 * Lets web pages of permitted origins use a node, by the CORS protocol of the Fetch standard.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import * as Identity from "../../model/Identity.ts"
import { printable } from "../../network/websocket/throttledWarnings.ts"
import type { HeaderFields } from "../wire/http.ts"
import type { Verdict } from "./Verdict.ts"
import { schemeOf } from "./web.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The header `Synod-Cluster`. It lets clients of the HTTP API keep to one cluster, whoever answers at an address.

/** The name of the header. */
const clusterHeader = "synod-cluster"

/** The headers of every answer: the id of the node's cluster, once it has one. */
export const clusterHeadersOf = (own: Identity.Identity | undefined): HeaderFields =>
  own === undefined || own.id === null ? {} : { [clusterHeader]: own.id }

/** Refuses a request that names a cluster, unless the node knows that to be its own. */
export const onCluster = ({ headers }: IncomingMessage, own: Identity.Identity | undefined): Verdict | undefined => {
  const wanted = headers[clusterHeader]
  if (wanted === undefined || wanted === own?.id) return undefined
  if (own === undefined || own.id === null) {
    return { why: "Name", status: 503, problem: "this node does not know the id of its cluster yet: ask another node" }
  }
  const problem = `this node belongs to ${Identity.describe(own)}, not to "${printable(`${wanted}`)}" of the header ` +
    "Synod-Cluster: check the address. After a restore, send the new id"
  return { why: "Name", status: 421, problem }
}

// ---------------------------------------------------------------------------------------------------------------------
// Lets web pages of permitted origins use a node, by the CORS protocol of the Fetch standard.

/**
 * The origin in a text, in the form that browsers send: `https://Console.example:443/` gives `https://console.example`.
 */
export const originOf = (text: string): string | undefined => {
  const url = URL.parse(text)
  return url !== null && `${url.origin}/` === url.href ? url.origin : undefined
}

/**
 * Whether the request comes from the node's own page. The origin of that page has the scheme and host of the request.
 * Behind a proxy with TLS the node does not know these, but the browser does, and no script can set the header
 * `Sec-Fetch-Site`.
 */
const isOwn = (incoming: IncomingMessage, origin: string): boolean =>
  incoming.headers["sec-fetch-site"] === "same-origin" ||
  originOf(`${schemeOf(incoming)}://${incoming.headers.host}`) === origin

/** Whether a page of this origin may send requests. */
export const mayAsk = (
  incoming: IncomingMessage,
  origin: string,
  origins: ReadonlySet<string>,
): boolean => origins.has(origin) || isOwn(incoming, origin)

/** Whether a browser asks for permission on behalf of a page. Such a request cannot carry a token. */
export const isPreflight = ({ headers, method }: IncomingMessage): boolean =>
  method === "OPTIONS" && headers.origin !== undefined && headers["access-control-request-method"] !== undefined

/** How many seconds browsers may remember the permission. */
const maxAge = "600"

/** Headers that pages may need, and that browsers would otherwise hide. */
const exposed = `accept-encoding, retry-after, ${clusterHeader}, www-authenticate`

/** Lets a page of a permitted origin read the answer. */
export const shareWithOrigin = (
  { headers: { origin } }: IncomingMessage,
  outgoing: ServerResponse,
  origins: ReadonlySet<string>,
) => {
  if (origins.size === 0) return
  // Prevents caches from giving one origin's answer to another.
  outgoing.setHeader("vary", "origin")
  if (origin === undefined || !origins.has(origin)) return
  outgoing.setHeader("access-control-allow-origin", origin)
  outgoing.setHeader("access-control-allow-credentials", "true")
  outgoing.setHeader("access-control-expose-headers", exposed)
}

/** Grants the permission that a browser asks for. */
export const answerPreflight = ({ headers }: IncomingMessage, outgoing: ServerResponse): void => {
  const asked = headers["access-control-request-headers"]
  outgoing.writeHead(204, {
    "access-control-allow-methods": headers["access-control-request-method"],
    ...asked === undefined ? {} : { "access-control-allow-headers": asked },
    "access-control-max-age": maxAge,
  }).end()
}
