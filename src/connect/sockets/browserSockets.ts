/**
 * A client's WebSockets in a browser. Those have neither headers nor pings, do not say why they failed, and show a frame
 * only when it is complete.
 *
 * @module
 */
import { Clock, Effect, type Redacted } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { path } from "../../replicated/wire/frames.ts"
import { AskStatus } from "../../replicated/wire/messages.ts"
import { explainParameter, refusalStatusBase } from "../../replicated/wire/refusals.ts"
import * as Token from "../../replicated/wire/token.ts"
import { forwardedTo, nodeIn, routeAt, withoutQuery } from "../../replicated/wire/urls.ts"
import { TokenRefused } from "../../replicated/client/errors.ts"
import { withoutSecrets } from "./inClear.ts"
import * as SocketProtocol from "./SocketProtocol.ts"
import type { Listener, Transport } from "../../replicated/client/Transport.ts"
import { InvalidUrls, type Tls } from "../webSocketOptions.ts"

type Secret = Redacted.Redacted<string> | undefined

/** Every node answers this request at once. Links number theirs from 1. */
const ping = AskStatus({ id: 0 })

/** The only status from the standard that a page may close a WebSocket with. */
const normalClosure = 1000

/** The status of a WebSocket that has ended without a close frame. */
const abnormalClosure = 1006

const onlyHttp = "it answers HTTP, but the WebSocket failed"

/** Why an open socket has closed. If it has asked why it is refused, that is in its status (`wire/refusals.ts`). */
const problemOfClose = (code: number, reason: string, address: string, token: Secret): string | TokenRefused => {
  const status = code - refusalStatusBase
  if (status === 401) return new TokenRefused({ address, isShown: token !== undefined })
  if (status >= 400 && status < 600) return `it answered ${status}: ${reason}`
  return code === abnormalClosure ? SocketProtocol.cut : reason || `the connection ended with status ${code}`
}

/** Finds out by HTTP why a node has refused a WebSocket. */
const diagnose = async (address: string, token: Secret): Promise<string | TokenRefused> => {
  const ask = (path: string, init: RequestInit) =>
    fetch(routeAt(withoutQuery(address), path), {
      ...init,
      signal: AbortSignal.timeout(SocketProtocol.welcomeMs),
    })
  let problem = "it is down, or the browser does not let this page reach it"
  try {
    await ask("/health", { mode: "no-cors" })
    problem = "it runs, but does not let this page connect: add the page's origin to its setting allowOrigin. " +
      "If it is a proxy, check that it reaches a node"
    const answer = await ask(path, { headers: token === undefined ? {} : { authorization: Token.headerOf(token) } })
    const body = await answer.text()
    if (answer.status === 401) return new TokenRefused({ address, isShown: token !== undefined })
    return answer.ok || answer.status === 426 ? onlyHttp : SocketProtocol.refusalOf(answer.status, body)
  } catch {
    // The browser tells a page no more than that the request has failed.
    return problem
  }
}

/** Handles an open socket. `lose` ends it. */
const attach = (socket: WebSocket, listener: Listener, backoff: Backoff, lose: (problem: string) => void) => {
  /** The welcome answers the first ping. */
  let isPinged = true
  let isLate = false
  const protocol = SocketProtocol.start(backoff, {
    ...listener,
    opened: (...welcome) => {
      isPinged = false
      listener.opened(...welcome)
    },
    responded: (response) => {
      if (response.id === ping.id) isPinged = false
      else listener.responded(response)
    },
    silent: () => {
      isLate = true
      listener.silent()
    },
  }, {
    send: (frame) => socket.send(frame),
    ping: () => {
      if (!isPinged) socket.send(JSON.stringify([ping]))
      isPinged = true
    },
    close: ({ end, problem }) => {
      if (end === "Silent") backoff.grow()
      lose(problem)
    },
  })
  socket.onmessage = ({ data }) => {
    if (typeof data !== "string") return lose("it sent a binary frame")
    if (isLate) backoff.grow()
    isLate = false
    protocol.heard()
    protocol.receive(data)
  }
  return protocol
}

const open = (address: string, token: Secret, asksWhy: boolean) => {
  const url = routeAt(address, path)
  if (asksWhy) url.searchParams.set(explainParameter, "")
  return new WebSocket(url.href.replace(/^http/, "ws"), token === undefined ? [] : Token.protocolsOf(token))
}

/** What the connections of a client share. */
interface Dependencies {
  readonly token: Secret
  readonly timers: Timers
  readonly backoff: Backoff
  /** The addresses that have accepted a WebSocket, for any node. */
  readonly reached: Set<string>
  /**
   * The addresses at which a WebSocket has failed for no known reason. Later ones ask the node for it. A proxy that changes the
   * header Host has only WebSockets refused, and may not pass that refusal on.
   */
  readonly unexplained: Set<string>
}

const notForwarded = "the connection was not forwarded"

const noUpgradeAt = (address: string): string =>
  `${onlyHttp}: a proxy must forward the header Upgrade${
    nodeIn(address) === undefined ? "" : ", and the named node must run"
  }`

const connect = (address: string, dependencies: Dependencies, listener: Listener) => {
  const { backoff, reached, timers, token, unexplained } = dependencies
  const front = withoutQuery(address)
  const isFaultBehind = () => nodeIn(address) !== undefined && reached.has(front)
  const asksWhy = unexplained.has(front)
  const socket = open(address, token, asksWhy)
  let protocol: SocketProtocol.SocketProtocol | undefined
  let isOver = false
  const close = () => {
    isOver = true
    cancelTimeout()
    protocol?.flush()
    protocol?.stop()
    socket.onopen = socket.onmessage = socket.onclose = null
    socket.close(normalClosure)
  }
  const lose = (problem: string | TokenRefused) => {
    if (isOver) return
    close()
    listener.lost(problem)
  }
  const cancelTimeout = timers.after(SocketProtocol.welcomeMs, () => {
    unexplained.add(front)
    const hint = asksWhy && !reached.has(front) ? `; if it is a proxy, it must forward WebSockets at ${path}` : ""
    lose(`no answer came in time${hint}`)
  })
  const loseFor = (problem: string | TokenRefused) => {
    if (isFaultBehind()) return lose(notForwarded)
    if (problem !== onlyHttp) return lose(problem)
    unexplained.add(front)
    lose(asksWhy ? noUpgradeAt(address) : problem)
  }
  socket.onclose = () => {
    cancelTimeout()
    if (isFaultBehind()) lose(notForwarded)
    else diagnose(address, token).then(loseFor)
  }
  socket.onopen = () => {
    cancelTimeout()
    reached.add(front)
    protocol = attach(socket, listener, backoff, lose)
    socket.onclose = ({ code, reason }) => lose(problemOfClose(code, reason, address, token))
  }
  return close
}

/** Makes a function that returns the transport for a URL. */
export const connector: (token: Secret, tls?: Tls) => Effect.Effect<(url: string) => Transport, InvalidUrls> = Effect
  .fnUntraced(function* (token, tls = {}) {
    if (Object.keys(tls).length > 0) {
      return yield* new InvalidUrls({ problem: `a browser has its own settings for TLS: remove the option "tls"` })
    }
    const [timers, clock] = [yield* Timers, yield* Clock.Clock]
    const backoff = new Backoff(timers, () => monotonicMs(clock))
    const dependencies: Dependencies = { token, timers, backoff, reached: new Set(), unexplained: new Set() }
    const transportOf = (url: string): Transport => {
      const address = withoutSecrets(url)
      const refuse = ({ lost }: Listener, problem: string) => timers.after(0, () => lost(problem))
      return {
        address,
        forwardedTo: (node) => transportOf(forwardedTo(url, node)),
        connect: (listener, clusterId) => {
          if (clusterId !== undefined) return refuse(listener, "a page does not try addresses in its visitor's network")
          if (address !== url) return refuse(listener, `a page sends no password in a URL: use the option "token"`)
          try {
            return connect(address, dependencies, listener)
          } catch (refusal) {
            // For example, a page with TLS may not connect without it.
            return refuse(listener, messageOf(refusal))
          }
        },
      }
    }
    return transportOf
  })

/** The most that delays are multiplied by. */
const maxFactor = 16

/** How long after its last growth the factor returns to 1. */
const memoryMs = 60_000

/** Timers for a heartbeat that cannot tell a long answer from silence. Their delays double after each timeout that may
 * have come too early. Otherwise a client on a slow link would ask one node after another for a long answer, and never
 * wait for its end.
 */
class Backoff implements Timers {
  private factor = 1
  private grownMs = -Infinity
  private readonly timers: Timers
  private readonly nowMs: () => number

  constructor(timers: Timers, nowMs: () => number) {
    this.timers = timers
    this.nowMs = nowMs
  }

  readonly after: Timers["after"] = (delayMs, callback) => this.timers.after(this.current * delayMs, callback)

  grow(): void {
    this.factor = Math.min(2 * this.current, maxFactor)
    this.grownMs = this.nowMs()
  }

  private get current(): number {
    return this.nowMs() - this.grownMs < memoryMs ? this.factor : 1
  }
}
