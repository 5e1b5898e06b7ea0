/**
 * Lets web pages of permitted origins use a node, by the CORS protocol of the Fetch standard.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import { clusterHeader } from "./cluster.ts"
import { schemeOf } from "./web.ts"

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
export const share = (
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
