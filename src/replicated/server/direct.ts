/**
 * Reads the requests of direct routes, and sends their responses.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { DirectRequest, DirectResponse, DirectRoute, DirectRoutes } from "../wire/http.ts"
import { headersOf, partBytes, sendWhole } from "./web.ts"

/** A body in chunks has no length that admission could have checked, so it gets no direct route. */
export const routeOf = ({ headers, method, url }: IncomingMessage, routes: DirectRoutes): DirectRoute | undefined =>
  method === undefined || url === undefined || headers["transfer-encoding"] !== undefined
    ? undefined
    : routes(method, url)

/** Reads a request. It does not call back if the client leaves first. */
export const read = (
  incoming: IncomingMessage,
  guest: string | undefined,
  onRead: (request: DirectRequest) => void,
): void => {
  const chunks: Array<Uint8Array> = []
  incoming.on("data", (chunk) => chunks.push(chunk)).on("end", () => {
    const only = chunks.length === 1 ? chunks[0] : undefined
    onRead({ headers: headersOf(incoming), body: only ?? Buffer.concat(chunks), guest })
  })
}

/** Sends a response no faster than the client reads it. A short one leaves in one piece with its head. */
export const send = (
  { headers, status, text }: DirectResponse,
  outgoing: ServerResponse,
  onUnread: (bytes: number) => void,
): void => {
  outgoing.writeHead(status, headers)
  if (text.length > partBytes) return void sendWhole(Buffer.from(text), outgoing, onUnread)
  onUnread(text.length)
  outgoing.end(text)
}
