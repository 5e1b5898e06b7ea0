/**
 * The host of a client in a browser, on Node or on Deno. It uses only what the web's standards define.
 *
 * @module
 */
import type { Identity } from "../model/Identity.ts"
import { maxSharedFrameLength } from "../replicated/wire/limits.ts"
import type { Request, Response } from "../replicated/wire/messages.ts"
import { explainParameter, refusalStatusBase } from "../replicated/wire/refusals.ts"
import { type FailureCode, SynodError } from "./errors.ts"
import type { Cancel, Host, Socket, SocketListener } from "./Host.ts"
import { closeMs } from "./limits.ts"

const socketPath = "/synod/v1"

/** The only status from the standard that a page may close a WebSocket with. */
const normalClosure = 1000

const after: Host["after"] = (delayMs, run) => {
  const timer = setTimeout(run, delayMs)
  return () => clearTimeout(timer)
}

/** The URL of the WebSocket at an address. Throws if the address is of no use. */
export const socketUrlOf = (address: string, base: string | undefined): URL => {
  const url = URL.canParse(address, base) ? new URL(address, base) : undefined
  if (url === undefined || !/^(http|ws)s?:$/.test(url.protocol)) {
    throw new TypeError('createClient: the option "url" must be the URL of a node, such as "http://localhost:7200"')
  }
  if (url.username + url.password !== "") {
    throw new TypeError('createClient: the option "url" must not have a password; use the option "token"')
  }
  const path = url.pathname.replace(/\/+$/, "")
  return new URL(
    url.origin.replace(/^http/, "ws") + (path.endsWith(socketPath) ? path : path + socketPath) + url.search,
  )
}

/** A page cannot set headers, so it offers the nodes' token as a subprotocol (`replicated/wire/token.ts`). */
const protocolsOf = (nodeToken: string | undefined): Array<string> => {
  if (nodeToken === undefined) return []
  const base64 = btoa(String.fromCharCode(...new TextEncoder().encode(nodeToken.trim())))
  return ["synod", `synod.bearer.${base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`]
}

interface Welcome {
  readonly node: string
  readonly frameBytes: number
  readonly cluster?: Identity
}

const isWelcome = (json: unknown): json is Welcome =>
  typeof json === "object" && json !== null && "node" in json && typeof json.node === "string" &&
  "frameBytes" in json && typeof json.frameBytes === "number"

const isResponse = (json: unknown): json is Response =>
  typeof json === "object" && json !== null && "_tag" in json && "id" in json

const parse = (data: unknown): unknown => {
  try {
    return JSON.parse(String(data))
  } catch {
    return undefined
  }
}

const tokenRefused = "it wants the cluster's token, and was shown none or a wrong one. " +
  'For a page, make an actor "open". On a server, use the option "nodeToken"'

const unreachable = "no node can be reached there. Check the URL, and that a proxy forwards WebSockets on this path"

class WebSocketLine implements Socket {
  readonly closed: PromiseWithResolvers<void> = Promise.withResolvers()
  private welcome: Welcome | undefined
  /** The requests of this turn, as JSON. */
  private outbox: Array<string> = []
  private outboxBytes = 0
  private isOver = false
  private readonly socket: WebSocket
  private readonly address: string
  private readonly listener: SocketListener

  constructor(socket: WebSocket, address: string, listener: SocketListener) {
    this.socket = socket
    this.address = address
    this.listener = listener
    socket.onmessage = ({ data }) => this.receive(parse(data))
    socket.onclose = ({ code, reason }) => {
      this.closed.resolve()
      const problem = reason || (this.welcome === undefined ? unreachable : "the connection broke")
      if (code === refusalStatusBase + 401) this.lose(tokenRefused, "TokenRefused")
      else this.lose(problem, code === refusalStatusBase + 403 ? "OriginRefused" : "Unavailable")
    }
  }

  send(request: Request): void {
    const limit = this.welcome?.frameBytes ?? 0
    const text = JSON.stringify(request)
    // A UTF-16 unit takes at most three bytes. Two more are for the brackets.
    const bytes = 2 + (3 * text.length < maxSharedFrameLength ? 3 * text.length : new TextEncoder().encode(text).length)
    if (bytes > limit && new TextEncoder().encode(text).length + 2 > limit) return this.refuse(request, limit)
    if (this.outboxBytes + bytes > Math.min(limit, maxSharedFrameLength)) this.flush()
    if (this.outbox.length === 0) queueMicrotask(() => this.flush())
    this.outbox.push(text)
    this.outboxBytes += bytes
  }

  close(): void {
    this.flush()
    this.isOver = true
    this.socket.close(normalClosure)
    // The other side may never confirm it.
    this.closed.promise.then(after(closeMs, this.closed.resolve))
  }

  private flush(): void {
    if (this.outbox.length > 0 && this.socket.readyState === WebSocket.OPEN) this.socket.send(`[${this.outbox.join()}]`)
    this.outbox = []
    this.outboxBytes = 0
  }

  /** The node would close the connection. */
  private refuse({ id }: Request, limit: number): void {
    const problem = `it is longer than the ${limit} bytes that a node takes: split it into several calls`
    queueMicrotask(() => this.isOver || this.listener.received({ _tag: "Invalid", id, problem, code: "TooLarge" }))
  }

  private receive(json: unknown): void {
    if (this.isOver) return
    if (this.welcome === undefined && isWelcome(json)) {
      this.welcome = json
      return this.listener.opened(json.node, json.cluster)
    }
    if (this.welcome === undefined || !Array.isArray(json) || !json.every(isResponse)) {
      return this.lose("it does not speak Synod's protocol: is this a node's port for clients?")
    }
    for (const response of json) if (!this.isOver) this.listener.received(response)
  }

  private lose(problem: string, code: FailureCode = "Unavailable"): void {
    if (this.isOver) return
    this.isOver = true
    this.listener.lost(new SynodError(code, `${this.address}: ${problem}`))
  }
}

/** A socket that the browser has refused to open, as a page with TLS does for one without. */
const refusedSocket = (problem: string, listener: SocketListener): Socket => {
  let isClosed = false
  queueMicrotask(() => isClosed || listener.lost(new SynodError("OriginRefused", problem)))
  return { send: () => {}, close: () => void (isClosed = true) }
}

/** The events of a document reach its window too, if that captures them. */
const wakeEvents = ["online", "pageshow", "focus", "visibilitychange", "resume"]

const onWake = (listener: () => void): Cancel => {
  if (!("addEventListener" in globalThis)) return () => {}
  for (const event of wakeEvents) globalThis.addEventListener(event, listener, true)
  return () => wakeEvents.forEach((event) => globalThis.removeEventListener(event, listener, true))
}

export const webHost = (url: URL, nodeToken: string | undefined): Host => {
  // A query may hold a secret, so messages leave it out.
  const address = url.origin + url.pathname
  const open = new Set<Promise<void>>()
  const connect: Host["connect"] = (via, listener) => {
    const target = new URL(url)
    target.searchParams.set(explainParameter, "")
    if (via !== undefined) target.searchParams.set("node", via)
    try {
      const line = new WebSocketLine(new WebSocket(target, protocolsOf(nodeToken)), address, listener)
      open.add(line.closed.promise)
      line.closed.promise.then(() => open.delete(line.closed.promise))
      return line
    } catch (refusal) {
      return refusedSocket(`${address}: ${refusal}`, listener)
    }
  }
  return {
    connect,
    after,
    soon: (run) => queueMicrotask(run),
    nowMs: () => Date.now(),
    random: () => Math.random(),
    onWake,
    isHidden: () => Reflect.get(globalThis, "document")?.visibilityState === "hidden",
    closed: async () => void await Promise.all(open),
  }
}
