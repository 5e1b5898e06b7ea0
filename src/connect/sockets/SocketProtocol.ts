/**
 * What a client says and hears on an open WebSocket, whichever library provides it.
 *
 * @module
 */
import { Option, Schema } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import { nestsAtMost } from "../../model/Json.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Closed } from "../../network/websocket/Closed.ts"
import { badRequest } from "../../replicated/wire/codes.ts"
import { decodeRequests, decodeResponses, decodeWelcome, Outbox } from "../../replicated/wire/frames.ts"
import { maxDepth, maxFrameDepth } from "../../replicated/wire/limits.ts"
import { Invalid, type Request } from "../../replicated/wire/messages.ts"
import { isLive } from "../../replicated/wire/watches.ts"
import { watchSilence } from "./silence.ts"
import type { Listener, Transport } from "../../replicated/client/Transport.ts"

/** How long a node may take to accept a connection, and then to send its welcome. */
export const welcomeMs = 3000

/** An open WebSocket. */
export interface Socket {
  readonly send: (frame: string) => void
  /** Asks the node for a sign of life. */
  readonly ping: () => void
  readonly close: (why: Closed) => void
}

/** The client's side of a connection. */
export interface SocketProtocol {
  /** Call this at every sign of life of the node. */
  readonly heard: () => void
  readonly receive: (frame: string) => void
  /** Sends the waiting requests now. */
  readonly flush: () => void
  readonly stop: () => void
}

/** Waits for the node's welcome, then passes on its responses. Closes the socket if the node is silent or makes no sense. */
export const start = (
  timers: Timers,
  listener: Listener,
  socket: Socket,
): SocketProtocol => {
  const { opened, responded } = listener
  const outbox = new Outbox(socket.send)
  const heartbeat = watchSilence(timers, listener, {
    ping: () => socket.ping(),
    giveUp: () => socket.close(new Closed({ end: "Silent", problem: "it has fallen silent" })),
  })
  const cancelTimeout = timers.after(
    welcomeMs,
    () =>
      socket.close(new Closed({ end: "TooSlow", problem: "it did not say who it is: is this a port for clients?" })),
  )
  const malformed = (problem: string) => socket.close(new Closed({ end: "Malformed", problem }))
  const hear = (frame: string) => {
    const decoded = decodeResponses(frame)
    if (typeof decoded === "string") return malformed(decoded)
    for (const response of decoded) responded(response)
  }
  let receive = (frame: string) => {
    const welcome = decodeWelcome(frame)
    if (typeof welcome === "string") return malformed(welcome)
    cancelTimeout()
    receive = hear
    opened(welcome.node, sender(outbox, welcome, responded), welcome.cluster)
  }
  return {
    heard: heartbeat.heard,
    receive: (frame) => receive(frame),
    flush: () => outbox.flush(),
    stop: () => {
      cancelTimeout()
      heartbeat.stop()
    },
  }
}

/**
 * Why a node could not read a request. Only watches and live queries get the whole check, because it takes time, and only
 * they would be sent again for ever.
 */
const refusalOfForm = (request: Request, text: string): Invalid | undefined => {
  const { id } = request
  const isEndless = request._tag === "Watch" || isLive(request)
  const isDeep = "payload" in request && text.length > maxFrameDepth && !nestsAtMost(request.payload, maxFrameDepth - 2)
  if (isDeep) {
    return Invalid({
      id,
      problem: `the payload nests deeper than ${maxDepth} levels; make it flatter`,
      code: "BadPayload",
    })
  }
  const decoded = isEndless ? decodeRequests(`[${text}]`) : undefined
  return typeof decoded === "string" ? badRequest(id, `it is malformed: ${decoded}`) : undefined
}

/** Sends requests. One that is too long or malformed fails here, because the node would close the connection. */
const sender = (
  outbox: Outbox,
  { frameBytes, node }: { readonly frameBytes: number; readonly node: NodeId },
  responded: Listener["responded"],
) =>
(request: Request): void => {
  const text = JSON.stringify(request)
  const refusal = refusalOfForm(request, text)
  if (refusal !== undefined) return responded(refusal)
  // A UTF-16 unit takes at most three bytes in UTF-8. Three times the length also covers the brackets around the
  // request.
  const maxBytes = 3 * text.length
  const bytes = maxBytes < frameBytes ? maxBytes : new TextEncoder().encode(text).length + 2
  if (bytes <= frameBytes) return outbox.push(text)
  const problem = `it takes ${bytes} bytes to send, and node "${node}" takes ${frameBytes}; split it into several calls`
  responded(badRequest(request.id, problem))
}

/** The problem of a connection that has ended without a close frame. */
export const cut = "the connection broke: the node or the network has failed, or a proxy has cut it"

/** So many cuts in a row, each at an address that then answers again, are hardly crashes. */
const suspiciousCuts = 3

/** Warns once if the connections of a transport are cut again and again. The client reconnects, so no call says it. */
export const warningOfCuts = (transport: Transport, warn: (warning: string) => void): Transport => {
  const { address, forwardedTo } = transport
  let [cuts, isWarned] = [0, false]
  const note = (problem: unknown) => {
    cuts = problem === cut ? cuts + 1 : 0
    if (cuts < suspiciousCuts || isWarned) return
    isWarned = true
    warn(
      `${cuts} connections to ${address} in a row were cut. Unless nodes have crashed, a proxy does that: raise its ` +
        "timeouts for WebSockets, also for idle ones (nginx: proxy_read_timeout). " +
        "A node does it too if a client reads long answers too slowly, and then says so in its log",
    )
  }
  const watched = ({ address, connect }: Transport): Transport => ({
    address,
    connect: (listener) => {
      const cutsBefore = cuts
      return connect({
        ...listener,
        lost: (problem) => {
          // One crash cuts all connections that the node has forwarded. They count once.
          if (problem !== cut || cuts <= cutsBefore) note(problem)
          listener.lost(problem)
        },
      })
    },
  })
  return { ...watched(transport), forwardedTo: forwardedTo && ((node) => watched(forwardedTo(node))) }
}

/** How much to read of an answer that explains why a connection was refused. */
export const problemLength = 1024

const decodeProblem = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ detail: Schema.String })))

/** Says why a connection was refused. Nodes send a problem (RFC 9457); a proxy in between may send text or a page. */
export const refusalOf = (status: number | undefined, body: string): string => {
  if (/^\s*(<|$)/.test(body)) {
    return `a proxy or another server answered ${status}: check the path of the URL, and that the proxy reaches a node`
  }
  const reason = Option.match(decodeProblem(body), { onNone: () => body, onSome: ({ detail }) => detail })
  return `it answered ${status}: ${reason.slice(0, problemLength).trim()}`
}
