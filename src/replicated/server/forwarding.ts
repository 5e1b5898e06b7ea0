/**
 * Forwards a request to the node that it names, and finds out where a forwarded request comes from.
 *
 * A node forwards a WebSocket as bytes, with the client's own token and address. So the other node admits and limits the
 * client as if it had connected there, and heartbeats and backpressure reach from end to end.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createHmac, timingSafeEqual } from "node:crypto"
import * as http from "node:http"
import * as https from "node:https"
import { type BlockList, isIP, isIPv6, type Socket } from "node:net"
import { Redacted } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import * as Port from "../../network/websocket/port.ts"
import { isPlain, secured } from "../../network/websocket/tls.ts"
import { clusterHeader, type HeaderFields } from "../wire/http.ts"
import { nodeIn, withoutNode, withoutQuery } from "../wire/urls.ts"
import { forwardTimeoutMs, maxForwardedProbes } from "./limits.ts"
import type { Settings } from "./settings.ts"
import { headersOf, problemText, type RequestHead, sendProblem } from "./web.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The address of a client. Limits count by it, so a client must not be able to choose it.

const addressHeader = "synod-forwarded-for"

/** An address, and the proof that a node has written it. */
const signed = (address: string, secret: Redacted.Redacted): string =>
  `${address} ${createHmac("sha256", Redacted.value(secret)).update(`${addressHeader} ${address}`).digest("base64")}`

const verified = (header: string, secret: Redacted.Redacted): string | undefined => {
  const address = header.slice(0, header.lastIndexOf(" "))
  const [shown, expected] = [Buffer.from(header), Buffer.from(signed(address, secret))]
  return shown.length === expected.length && timingSafeEqual(shown, expected) ? address : undefined
}

/** Each proxy appends the address that it sees. Anything before the last untrusted one may be forged. */
const beforeProxies = (remote: string, header: string, proxies: BlockList): string => {
  let address = remote
  for (const hop of header.split(",").map((hop) => hop.trim()).reverse()) {
    if (isIP(hop) === 0 || !proxies.check(address, isIPv6(address) ? "ipv6" : "ipv4")) break
    address = hop
  }
  return address
}

/** The address of a request's client, as a node or a trusted proxy reports it. Otherwise that of the connection. */
export const addressOf = ({ headers, socket }: RequestHead, { peers, proxies }: Settings): string => {
  const [byNode, byProxy, remote] = [headers[addressHeader], headers["x-forwarded-for"], Port.addressOf(socket)]
  return (peers?.secret && typeof byNode === "string" ? verified(byNode, peers.secret) : undefined) ??
    (proxies && typeof byProxy === "string" ? beforeProxies(remote, byProxy, proxies) : remote)
}

// ---------------------------------------------------------------------------------------------------------------------
// Forwarding. The other node gets no parameter `node`, so no request is forwarded twice.

/** The node that a request names, unless that is this one. */
export const otherNodeIn = ({ url = "" }: RequestHead, { node }: Settings): string | undefined => {
  const named = nodeIn(url)
  return named === node ? undefined : named
}

/** Whether an HTTP request is for another node. On all other routes, the parameter `node` belongs to the route. */
export const isForOtherNode = (incoming: RequestHead, settings: Settings): boolean =>
  otherNodeIn(incoming, settings) !== undefined && settings.nodePaths.includes(withoutQuery(incoming.url ?? ""))

/** This node has checked `Host` and `Origin`, which mean nothing to the other one. */
const isPassedOn = ([name]: readonly [string, string]): boolean => /^(authorization$|sec-websocket-)/.test(name)

const pageHeader = "synod-forwarded-page"

/** Whether a web page has opened a WebSocket, here or at a node that forwards it. Forging that gains nothing. */
export const isOfPage = ({ headers }: http.IncomingMessage): boolean => "origin" in headers || pageHeader in headers

/** Node's client throws at some characters that its server lets through. */
const encodedTarget = ({ url = "" }: http.IncomingMessage): string =>
  withoutNode(url).toWellFormed().replace(/[^!-~]+/g, encodeURIComponent)

/** Receives the outcome of a forwarded request. */
interface Outcomes {
  readonly answered: (answer: http.IncomingMessage) => void
  readonly upgraded?: (answer: http.IncomingMessage, socket: Socket, head: Uint8Array) => void
  readonly failed: (status: number, problem: string) => void
}

/** Sends an admitted request on, without a body. Returns a function that cancels it. */
const send = (incoming: http.IncomingMessage, settings: Settings, more: HeaderFields, on: Outcomes): () => void => {
  const { node: self, peers, tls } = settings
  const node = otherNodeIn(incoming, settings) ?? violated("a forwarded request names no other node")
  const address = peers?.addressOf(node)
  if (peers === undefined || address === undefined) {
    on.failed(421, `node "${self}" forwards to no node "${node}": check the name, or use that node's own address`)
    return () => {}
  }
  const cluster = peers.clusterOf?.(node)
  const named = peers.inWords?.(node) ?? `node "${node}"`
  const headers = {
    ...Object.fromEntries(Object.entries(headersOf(incoming)).filter(isPassedOn)),
    ...more,
    ...cluster !== undefined && { [clusterHeader]: cluster },
    ...isOfPage(incoming) && { [pageHeader]: "true" },
    ...peers.secret && { [addressHeader]: signed(addressOf(incoming, settings), peers.secret) },
  }
  const options = { method: incoming.method, path: encodedTarget(incoming), headers, agent: false }
  let isOver = false
  const start = (isSecure: boolean): http.ClientRequest => {
    const started = isSecure
      ? https.request(`https://${address}`, { ...options, ...secured(peers) })
      : http.request(`http://${address}`, options)
    if (on.upgraded !== undefined) started.on("upgrade", on.upgraded)
    return started.on("response", on.answered).on("error", (failure) => {
      if (isOver) return
      if (isSecure && tls?.optional === true && isPlain(failure)) request = start(false)
      // The failure has the node's address, which guests must not learn.
      else on.failed(502, `node "${self}" cannot reach the port for clients of ${named}`)
    }).end()
  }
  let request = start(tls !== undefined)
  return () => {
    isOver = true
    request.destroy()
  }
}

/** The other node may be faulty. It must not run scripts, set cookies or redirect under this node's origin. */
const harmlessHeadersOf = (answer: http.IncomingMessage): HeaderFields => ({
  ...Object.fromEntries(Object.entries(headersOf(answer)).filter(isPassedBack)),
  "content-security-policy": "sandbox",
})

const isPassedBack = ([name]: readonly [string, string]): boolean =>
  /^(content-|synod-|(allow|cache-control|connection|retry-after|www-authenticate)$)/.test(name)

/** Forwards an HTTP request, with further headers. Returns a function that cancels it. */
export const forwardRequest = (outgoing: http.ServerResponse, settings: Settings, more: HeaderFields): () => void => {
  const cancel = send(outgoing.req, settings, more, {
    answered: (answer) => {
      const { statusCode = 0 } = answer
      if (statusCode < 200 || statusCode > 599) return sendProblem(outgoing, 502, "the node gave no valid answer")
      try {
        outgoing.writeHead(statusCode, harmlessHeadersOf(answer))
      } catch {
        // A runtime may refuse to write a header that it has read.
        return void outgoing.destroy()
      }
      answer.on("error", () => outgoing.destroy()).pipe(outgoing)
    },
    failed: (status, problem) => sendProblem(outgoing, status, problem),
  })
  outgoing.on("close", cancel)
  return cancel
}

/** Forwards a request that needs no token. */
export type ForwardProbe = (outgoing: http.ServerResponse, more: HeaderFields) => void

/** Anybody may send probes, so their number and their time are limited. */
export const probeForwarder = (settings: Settings, after: Timers["after"]): ForwardProbe => {
  let running = 0
  return (outgoing, more) => {
    if (running >= maxForwardedProbes) {
      return sendProblem(outgoing, 503, "too many probes wait for other nodes: ask again")
    }
    running++
    const cancel = forwardRequest(outgoing, settings, more)
    const cancelTimeout = after(forwardTimeoutMs, () => {
      cancel()
      // The answer would wait for the rest of the request, and keep its place.
      if (!outgoing.req.complete) return void outgoing.destroy()
      sendProblem(outgoing, 504, `the node gave no answer within ${forwardTimeoutMs} ms`)
    })
    outgoing.on("close", () => {
      running--
      cancelTimeout()
    })
  }
}

const headOf = (answer: http.IncomingMessage): string => {
  const lines = Object.entries(headersOf(answer)).map(([name, value]) => `${name}: ${value}\r\n`)
  return `HTTP/1.1 ${answer.statusCode} ${answer.statusMessage}\r\n${lines.join("")}\r\n`
}

/** Forwards a WebSocket, with further headers. `onOpen` gets the connection to the other node. */
export const forwardWebSocket = (
  incoming: http.IncomingMessage,
  settings: Settings,
  more: HeaderFields,
  onOpen: (upstream: Socket) => void,
): void => {
  const { socket } = incoming
  const cancel = send(incoming, settings, { ...more, connection: "upgrade", upgrade: "websocket" }, {
    upgraded: (answer, upstream, head) => {
      socket.write(Buffer.concat([Buffer.from(headOf(answer), "latin1"), head]))
      upstream.setNoDelay().on("error", () => {}).pipe(socket).pipe(upstream)
      onOpen(upstream)
    },
    answered: (answer) => {
      socket.write(headOf(answer), "latin1")
      answer.on("error", () => socket.destroy()).pipe(socket)
    },
    failed: (status, problem) => socket.end(problemText(status, problem)),
  })
  socket.on("error", () => {}).on("finish", () => socket.destroy()).on("close", cancel)
}
