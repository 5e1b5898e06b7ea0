/**
 * Answers HTTP requests.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import { type Admission, isGuest, tooLarge, verdictOn } from "./admission.ts"
import type { OpenSocket } from "./OpenSockets.ts"
import type { Deadlines } from "./Deadlines.ts"
import type { Flow, Job } from "./Flow.ts"
import { type Guests, nameOf } from "./Guests.ts"
import type { Refusal } from "./metrics.ts"
import { answerPreflight, isPreflight, share } from "./pages.ts"
import type { Scheduler } from "./Scheduler.ts"
import type { Unread } from "./Unread.ts"
import type { Verdict } from "./Verdict.ts"
import { type Body, bodyOf, cancel, lengthOf, requestOf, send, sendProblem } from "./web.ts"

/** The common parts of all HTTP connections. */
export interface Dependencies extends Admission {
  readonly scheduler: Scheduler
  readonly deadlines: Deadlines<OpenSocket>
  readonly unread: Unread<OpenSocket>
  readonly guests: Guests
  /** Reports a refused request. */
  readonly refused: (why: Refusal, problem: string, from: string) => void
  /** Reports a route that threw. */
  readonly failed: (problem: string, cause: unknown) => void
}

/** A client that reads nothing of its answer for this long has left, or tries to fill the node's memory. */
const patienceMs = 15_000

/** How long a refused client may continue to send. */
const lingerMs = 5000

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0

/** Requests of one kind have answers of about the same length, for example `GET /v1/kv/*`. */
const kindOf = ({ method, url = "" }: IncomingMessage): string => {
  const [path = ""] = url.split("?")
  return `${method} ${path.split("/").map((part, index) => index < 3 ? part.slice(0, 16) : "*").join("/")}`
}

const noMemory: Verdict = {
  why: "Backlog",
  status: 503,
  problem: "this client's requests and unread answers fill its share of the memory: read the waiting answers",
}

/** Answers a request that has its turn on its connection. */
export const answer = (
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  client: OpenSocket,
  flow: Flow,
  dependencies: Dependencies,
): void => {
  const { deadlines, failed, guesses, guests, refused, scheduler, settings, unread } = dependencies
  const guest = isGuest(incoming, dependencies) ? nameOf(client.address) : undefined
  const { bodyBytes, handshakeMs, origins, routes } = settings
  const { address, socket } = client
  const expect = (ms: number, problem: string) =>
    deadlines.set(client, ms, () => {
      refused("TooSlow", problem, address)
      socket.destroy()
    })
  const noteUnread = (bytes: number) => {
    scheduler.setUnread(flow, bytes)
    if (guest !== undefined) guests.hold(client, bytes)
    for (const slow of unread.note(client, bytes)) {
      refused("Backlog", "it reads its answer too slowly, and other clients need the memory", slow.address)
      slow.socket.destroy()
    }
    if (bytes === 0) deadlines.clear(client)
    else expect(patienceMs, `it has read nothing of its answer for ${patienceMs} ms`)
  }
  outgoing.on("close", () => {
    noteUnread(0)
    // Skips what the route has not read, up to the next request.
    incoming.resume()
  })

  let isRefused = false
  const refuse = ({ isGuess, problem, status, why }: Verdict) => {
    isRefused = true
    refused(why, problem, address)
    const say = () => {
      sendProblem(outgoing, status, problem)
      if (!incoming.complete) deadlines.set(client, lingerMs, () => socket.destroy())
    }
    if (isGuess === true) guesses.wrong(address, say)
    else say()
  }
  share(incoming, outgoing, origins)
  const verdict = verdictOn(incoming, dependencies)
  if (verdict !== undefined) return refuse(verdict)
  if (isPreflight(incoming)) return answerPreflight(incoming, outgoing)

  const bounds = { bodyBytes, tooLong: () => refuse(tooLarge(bodyBytes)) }
  const respond = async (request: Request): Promise<readonly [Response, Body]> => {
    const response = await routes(request, guest, incoming.socket.remoteAddress)
    return [response, await bodyOf(response, incoming.method)]
  }
  const run = async (job: Job) => {
    if (hasBody(incoming) && !incoming.complete) {
      expect(handshakeMs, `the body of its request took over ${handshakeMs} ms`)
      incoming.on("end", () => deadlines.clear(client))
    }
    const request = requestOf(incoming, outgoing, bounds)
    const responding = respond(request)
    responding.then(([, body]) => lengthOf(body), () => 0).then((length) => scheduler.finish(flow, job, length))
    try {
      const [response, body] = await responding
      if (isRefused || request.signal.aborted) await cancel(body)
      else await send(response, body, outgoing, noteUnread)
    } catch (cause) {
      if (isRefused) return
      if (!request.signal.aborted && incoming.complete) failed("a route failed", cause)
      sendProblem(outgoing, 500, "the node failed to answer; its log says why")
    }
  }
  const length = Number(incoming.headers["content-length"] ?? 0)
  if (guest !== undefined && hasBody(incoming)) guests.hold(client, length > 0 ? length : bodyBytes)
  const job: Job = { kind: kindOf(incoming), likelyLength: 0, length, start: () => void run(job) }
  if (!scheduler.submit(flow, job)) refuse(noMemory)
}
