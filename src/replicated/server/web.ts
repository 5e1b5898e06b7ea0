/**
 * Reads requests from Node's HTTP server, and writes responses to it: those of web routes and direct routes, and
 * problems.
 *
 * @module
 */
import { Buffer, isAscii } from "node:buffer"
import * as http from "node:http"
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http"
import type { Duplex, Writable } from "node:stream"
import { TLSSocket } from "node:tls"
// @ts-types="@types/ws"
import type { WebSocketServer } from "ws"
import { memoizeLast } from "../../internal/memoize.ts"
import {
  type DirectRequest,
  type DirectResponse,
  type DirectRoute,
  type DirectRoutes,
  type HeaderFields,
  retryOfEventSource,
} from "../wire/http.ts"
import { blank } from "../wire/problem.ts"

/** What admission needs of a request. */
export type RequestHead = Pick<IncomingMessage, "method" | "url" | "httpVersion" | "headers" | "socket">

const hasNoBody = new Set(["GET", "HEAD"])

/** The scheme of a request. One port may serve both. */
export const schemeOf = ({ socket }: RequestHead): "http" | "https" => socket instanceof TLSSocket ? "https" : "http"

const originOf = memoizeLast((url) => URL.parse(url)?.origin)

/** The URL of a request, as its routes get it. It may be invalid. */
export const urlOf = (incoming: RequestHead): string => {
  const { headers: { host }, url: sent = "/" } = incoming
  // The parser of URLs would take a backslash for a slash. For a proxy it is part of a segment, as RFC 3986 has it.
  const url = sent.includes("\\") ? sent.replace(/^[^?]*/, (path) => path.replaceAll("\\", "%5C")) : sent
  const scheme = schemeOf(incoming)
  // The header may contain anything. A path inside it would not have passed admission.
  const origin = originOf(`${scheme}://${host}`) ?? `${scheme}://localhost`
  // Relative to the origin, a path that starts with two slashes would name another host.
  return url.startsWith("/") ? `${origin}${url}` : URL.parse(url, origin)?.href ?? url
}

/** The longest body, and a callback for a longer one. It is called once. */
interface Bounds {
  readonly bodyBytes: number
  readonly tooLong: () => void
}

/** Passes on the chunks of a body until it is too long. */
async function* within(
  { bodyBytes, tooLong }: Bounds,
  incoming: IncomingMessage,
): AsyncIterable<Uint8Array<ArrayBuffer>> {
  let left = bodyBytes
  // The connection must survive a body that is too long, because it carries the answer.
  for await (const chunk of incoming.iterator({ destroyOnReturn: false })) {
    left -= chunk.length
    if (left < 0) break
    yield chunk
  }
  if (left >= 0) return
  // Not earlier, because the rest of the body cannot be skipped while it is being read.
  tooLong()
  throw new Error(`the body of a request is longer than ${bodyBytes} bytes`)
}

/** The headers of a request, each as one text. */
export const headersOf = ({ headers }: IncomingMessage): HeaderFields => {
  const texts: Record<string, string> = {}
  for (const name in headers) {
    const value = headers[name]
    if (value !== undefined) texts[name] = Array.isArray(value) ? value.join(", ") : value
  }
  return texts
}

/** The usual reason of an abort. Making one for each request would capture a stack each time. */
const { reason: aborted } = AbortSignal.abort()

/**
 * Makes a web request. Its signal aborts when nobody waits for the response any more. Reading fails if the body is too
 * long.
 */
export const requestOf = (
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  bounds: Bounds,
): Request => {
  const { method = "GET" } = incoming
  const gone = new AbortController()
  const init = {
    method,
    headers: headersOf(incoming),
    body: hasNoBody.has(method) ? null : ReadableStream.from(within(bounds, incoming)),
    signal: gone.signal,
    // Node wants to be told that the response may begin before the request has ended.
    duplex: "half",
  } as const
  const request = new Request(urlOf(incoming), init)
  // On Node, a request's signal follows ours only while something holds the request.
  outgoing.on("close", () => request.signal.aborted || gone.abort(aborted))
  return request
}

/** The body of a response: complete, as a stream, or none. */
export type Body = Uint8Array | ReadableStream<Uint8Array> | null

/** Reads a body completely if its length is known. Reading it as a stream takes a hundred times as long. */
export const bodyOf = async (response: Response, method: string | undefined): Promise<Body> => {
  if (method === "HEAD") {
    await response.body?.cancel()
    return null
  }
  return response.headers.has("content-length") ? new Uint8Array(await response.arrayBuffer()) : response.body
}

/** How much of a body is already there. */
export const lengthOf = (body: Body): number => body instanceof Uint8Array ? body.length : 0

/** Cancels a body that nobody will read. */
export const cancel = async (body: Body): Promise<void> => {
  if (body instanceof ReadableStream) await body.cancel()
}

/** A longer body is sent in parts, which show how fast the client reads. */
export const partBytes = 65_536

/** Waits until the written data has left, or the client has disconnected. */
const drained = (outgoing: Writable): Promise<void> =>
  new Promise((resolve) => {
    const done = () => {
      outgoing.off("drain", done).off("close", done)
      resolve()
    }
    outgoing.on("drain", done).on("close", done)
  })

/** Hears how much of a response its client has yet to read. */
type OnUnread = (bytes: number) => void

/** Writes a body no faster than the client reads it. Returns its last part, unless the client has disconnected. */
export const writeAllButLast = async (
  body: Uint8Array,
  outgoing: Writable,
  onUnread: OnUnread,
): Promise<Uint8Array | undefined> => {
  let at = 0
  for (; at + partBytes < body.length; at += partBytes) {
    onUnread(body.length - at)
    if (!outgoing.write(body.subarray(at, at + partBytes))) await drained(outgoing)
    if (outgoing.destroyed) return undefined
  }
  return body.subarray(at)
}

/** Sends a complete body, after its head. */
const sendWhole = async (body: Uint8Array, outgoing: ServerResponse, onUnread: OnUnread): Promise<void> => {
  const last = body.length > partBytes ? await writeAllButLast(body, outgoing, onUnread) : body
  if (last === undefined || outgoing.destroyed) return
  onUnread(last.length)
  outgoing.end(last)
}

const sendStream = async (body: ReadableStream<Uint8Array>, outgoing: ServerResponse, onUnread: OnUnread) => {
  // The first part may take long, and clients wait for the headers before they listen.
  outgoing.flushHeaders()
  const reader = body.getReader()
  const leave = () => void reader.cancel().catch(() => {})
  outgoing.on("close", leave)
  for (let next = await reader.read(); !next.done && !outgoing.destroyed; next = await reader.read()) {
    if (outgoing.write(next.value)) continue
    onUnread(outgoing.writableLength)
    await drained(outgoing)
    onUnread(0)
  }
  outgoing.off("close", leave).end()
}

/** Sends a response no faster than the client reads it. Reports the number of unread bytes whenever it changes. */
export const send = async (
  { headers, status }: Response,
  body: Body,
  outgoing: ServerResponse,
  onUnread: OnUnread,
): Promise<void> => {
  // The only header whose values cannot be joined.
  const cookies = headers.has("set-cookie") ? { "set-cookie": headers.getSetCookie() } : {}
  outgoing.writeHead(status, { ...Object.fromEntries(headers), ...cookies })
  if (body === null) outgoing.end()
  else if (body instanceof Uint8Array) await sendWhole(body, outgoing, onUnread)
  else await sendStream(body, outgoing, onUnread)
}

/** Adds headers to an answer that has not begun. */
export const setHeaders = (outgoing: ServerResponse, headers: HeaderFields): void => {
  for (const [name, value] of Object.entries(headers)) outgoing.setHeader(name, value)
}

/** A problem (RFC 9457) in the format of the API. The connection ends with it. */
const problemOf = (status: number, detail: string) => {
  const body = JSON.stringify(blank(status, detail))
  return { body, headers: { connection: "close", "content-type": "application/problem+json" } }
}

/** Further headers that answers with this status need (RFC 9110: 15.5.2, 15.5.22, 15.6.4; RFC 6585, 4). */
const ofStatus: { readonly [status: number]: HeaderFields } = {
  401: { "www-authenticate": "Bearer" },
  426: { connection: "upgrade, close", upgrade: "websocket" },
  429: { "retry-after": "1" },
  503: { "retry-after": "1" },
}

/**
 * Answers with a problem, and closes the connection. If an answer has already begun, only closes the connection. A
 * client that still sends may finish first; otherwise the connection would be reset, and the client would never read
 * the answer (RFC 9112, 9.6).
 */
export const sendProblem = (outgoing: ServerResponse, status: number, detail: string): void => {
  if (outgoing.headersSent) {
    outgoing.destroy()
    return
  }
  const request = { headers: headersOf(outgoing.req), url: outgoing.req.url ?? "" }
  const retry = status === 429 || status === 503 ? retryOfEventSource(request, blank(status, detail)) : undefined
  if (retry !== undefined) {
    return void outgoing.writeHead(200, { ...retry.headers, connection: "close" }).end(retry.text)
  }
  const { body, headers } = problemOf(status, detail)
  const told = { ...headers, ...ofStatus[status], "content-length": Buffer.byteLength(body) }
  outgoing.writeHead(status, told).write(body)
  const { req } = outgoing
  if (req.complete) return void outgoing.end()
  req.on("end", () => outgoing.end()).resume()
}

/** A problem response as raw text, for a connection without a parsed request. */
export const problemText = (status: number, detail: string, more: HeaderFields = {}): string => {
  const { body, headers } = problemOf(status, detail)
  const all = { ...headers, "content-length": `${Buffer.byteLength(body)}`, ...more }
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`)
  return `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join("")}\r\n${body}`
}

// ---------------------------------------------------------------------------------------------------------------------
// Reads the requests of direct routes, and sends their responses.

/** A body in chunks has no length that admission could have checked, so it gets no direct route. */
export const directRouteOf = (
  { headers, method, url }: IncomingMessage,
  routes: DirectRoutes,
): DirectRoute | undefined =>
  method === undefined || url === undefined || headers["transfer-encoding"] !== undefined
    ? undefined
    : routes(method, url)

/** Reads a request. It does not call back if the client leaves first. */
export const readDirect = (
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
export const sendDirect = (
  { bytes, headers, status, text }: DirectResponse,
  outgoing: ServerResponse,
  onUnread: OnUnread,
): void => {
  outgoing.writeHead(status, headers)
  if (bytes !== undefined) return void sendWhole(bytes, outgoing, onUnread)
  if (text.length > partBytes) return void sendWhole(Buffer.from(text), outgoing, onUnread)
  onUnread(text.length)
  outgoing.end(text)
}

// ---------------------------------------------------------------------------------------------------------------------
// Answers malformed requests with a problem, as all routes do. Node's server and ws have other formats.

/** Node's error for bytes that it cannot parse. */
interface ParseError {
  readonly code?: string
  /** The received bytes around the error. */
  readonly rawPacket?: Buffer
}

const answerTo = ({ code, rawPacket }: ParseError, headers: HeaderFields): string => {
  if (code === "HPE_HEADER_OVERFLOW") {
    return problemText(431, `the path and the headers of a request have at most ${http.maxHeaderSize} bytes`, headers)
  }
  const line = rawPacket?.subarray(0, rawPacket.indexOf("\n"))
  return line !== undefined && /^[A-Z]+ \//.test(line.toString("latin1")) && !isAscii(line)
    ? problemText(
      400,
      "a path may contain only ASCII: percent-encode the UTF-8 bytes of other characters, as in caf%C3%A9",
      headers,
    )
    : problemText(400, "this is not an HTTP/1.1 request", headers)
}

/**
 * Whether an answer is under way. The client would take a further answer for a part of it, or for the answer to an
 * earlier request.
 */
const isUnderWay = ({ headersSent, req }: ServerResponse): boolean => headersSent || req.complete

/** Makes both servers answer with problems. */
export const answerByProblems = (
  server: http.Server,
  webSockets: WebSocketServer,
  answersOn: (socket: Duplex) => ReadonlyArray<ServerResponse>,
  headers: () => HeaderFields,
): void => {
  server.on("checkExpectation", (_, outgoing) => {
    setHeaders(outgoing, headers())
    sendProblem(outgoing, 417, "nothing but 100-continue can be expected")
  })
  server.on("clientError", (error: ParseError, socket) => {
    // The connection is broken, or TLS has not opened it.
    if (error.code?.startsWith("HPE_") !== true || !socket.writable) return socket.destroy()
    const isWithin = answersOn(socket).some(isUnderWay)
    socket.end(isWithin ? "" : answerTo(error, headers()), () => socket.destroy())
  })
  webSockets.on("wsClientError", ({ message }, socket) => {
    socket.end(problemText(400, message, { ...headers(), "sec-websocket-version": "13" }), () => socket.destroy())
  })
}
