/**
 * Keeps the live queries and watches of one connection signed in. It stands between a client and its socket: it adds the
 * user's token to each, and sends the node every new one (`replicated/wire/live.ts`).
 *
 * Whatever else is needed, it gets by telling the client to ask again, as a node might.
 *
 * @module
 */
import type { Query, Request, Response, Watch } from "../replicated/wire/messages.ts"
import type { Token, Tokens } from "./Tokens.ts"

export interface Ends {
  /** Sends a request to the node. */
  readonly send: (request: Request) => void
  /** Gives the client a response. */
  readonly receive: (response: Response) => void
}

/** A live query or a watch. */
interface Lasting {
  readonly request: Query | Watch
  /** The token with which it was sent. It has none while it waits for one. */
  token: Token | undefined
  cancelWait: () => void
}

/** Renewals are numbered from here on, far above the client's own requests. */
const firstRenewal = 2 ** 52

/** A request without headers meets no middleware, and one with a token of its own keeps that. */
export const takesToken = ({ headers }: Pick<Query, "headers">): boolean =>
  headers !== undefined && !("authorization" in headers)

const isLasting = (request: Request): request is Query | Watch =>
  request._tag === "Watch" || (request._tag === "Query" && request.isLive === true)

const goesOn = (response: Response): boolean =>
  response._tag === "Watching" || response._tag === "Changed" ||
  (response._tag === "Answered" && response.isLive === true)

const isDenial = (response: Response): boolean =>
  response._tag === "Answered" && response.exit._tag === "Failure" && response.exit.isDenial === true

const askAgain = ({ _tag, id }: Query | Watch): Response =>
  _tag === "Query" ? { _tag: "Outdated", id } : { _tag: "Unavailable", id, why: "its token has changed", isPause: true }

export class TokenConnection {
  private readonly lasting = new Map<number, Lasting>()
  private nextRenewal = firstRenewal
  private readonly unsubscribe: () => void
  private readonly tokens: Tokens
  private readonly ends: Ends

  constructor(tokens: Tokens, ends: Ends) {
    this.tokens = tokens
    this.ends = ends
    this.unsubscribe = tokens.subscribe((token, isNewUser) => isNewUser ? this.restart() : this.renew(token))
  }

  /** Takes a request of the client. */
  send(request: Request): void {
    if (request._tag === "Unwatch") this.forget(request.id)
    if (!isLasting(request) || !takesToken(request)) return this.ends.send(request)
    const one: Lasting = { request, token: undefined, cancelWait: () => {} }
    this.lasting.set(request.id, one)
    one.cancelWait = this.tokens.get((token) => {
      if (token === undefined) return this.end(request.id, askAgain(request))
      one.token = token
      this.ends.send({ ...request, headers: { ...request.headers, ...token.headers } })
    })
  }

  /** Takes a response of the node. */
  receive(response: Response): void {
    const { id } = response
    // An older node refuses a renewal. It ends each query once its token is refused, and the client asks again.
    if (id >= firstRenewal) return
    const one = this.lasting.get(id)
    if (one?.token === undefined || goesOn(response)) return this.ends.receive(response)
    if (!isDenial(response)) return this.end(id, response)
    one.cancelWait = this.tokens.replace(one.token, (token) => this.end(id, token ? askAgain(one.request) : response))
  }

  close(): void {
    this.unsubscribe()
    for (const id of this.lasting.keys()) this.forget(id)
  }

  private renew({ headers }: Token): void {
    const payload = this.sent().map(({ id }) => id)
    if (payload.length === 0) return
    const address = { service: "Synod.LiveQueries", procedure: "Renew" }
    this.ends.send({ _tag: "Query", id: this.nextRenewal++, ...address, payload, consistency: "stale", headers })
  }

  private restart(): void {
    for (const request of this.sent()) {
      if (!this.lasting.has(request.id)) continue
      this.ends.send({ _tag: "Unwatch", id: request.id })
      this.end(request.id, askAgain(request))
    }
  }

  private sent(): ReadonlyArray<Query | Watch> {
    return [...this.lasting.values()].filter(({ token }) => token !== undefined).map(({ request }) => request)
  }

  private end(id: number, response: Response): void {
    this.forget(id)
    this.ends.receive(response)
  }

  private forget(id: number): void {
    this.lasting.get(id)?.cancelWait()
    this.lasting.delete(id)
  }
}
