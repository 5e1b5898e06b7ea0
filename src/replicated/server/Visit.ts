/**
 * The WebSocket of a guest. It marks each request as a guest's, so that the replica lets it reach only open services.
 *
 * @module
 */
import { randomBytes } from "node:crypto"
import * as JsonLength from "../../model/JsonLength.ts"
import { isOfGuest, maxHeadersLength } from "../wire/Caller.ts"
import { isLast } from "../wire/live.ts"
import { Invalid, needsToken, NoSession, type Request, type Response, Unavailable } from "../wire/messages.ts"
import { type Allowance, type Guests, nameOf } from "./Guests.ts"
import type { OpenSocket } from "./OpenSockets.ts"

/** The longest request of a guest, apart from its payload, in UTF-16 units of JSON. */
const maxEnvelopeLength = 2 * maxHeadersLength

/** The part of an allowance that one connection has taken, by request. */
class Taken {
  private readonly amounts = new Map<number, number>()
  private total = 0
  private readonly allowance: Allowance

  constructor(allowance: Allowance) {
    this.allowance = allowance
  }

  take(id: number, amount: number): boolean {
    if (!this.allowance.take(amount, this.total)) return false
    this.amounts.set(id, amount)
    this.total += amount
    return true
  }

  give(id: number): void {
    const amount = this.amounts.get(id)
    if (amount === undefined) return
    this.amounts.delete(id)
    this.total -= amount
    this.allowance.give(amount)
  }

  giveAll(): void {
    for (const id of this.amounts.keys()) this.give(id)
  }
}

const lengthOf = (request: object): number => JSON.stringify(request).length

/** Screens the requests of a guest's WebSocket. */
export class Visit {
  private readonly name: string
  private readonly requests: Taken
  private readonly watches: Taken
  /** The bytes of a frame that has not ended, and those of requests and unread responses. */
  private arriving = 0
  private kept = 0
  private readonly guests: Guests
  private readonly socket: OpenSocket

  constructor(guests: Guests, socket: OpenSocket) {
    this.guests = guests
    this.socket = socket
    this.name = nameOf(socket.address)
    this.requests = new Taken(guests.requests)
    this.watches = new Taken(guests.watches)
  }

  /** Why a request must not go on; `undefined` if it may. From then on it counts, until it is answered. */
  refusalOf(request: Request): Response | undefined {
    const { _tag, id } = request
    if (_tag === "Unwatch") return undefined
    if (_tag === "AskStatus") return needsToken(id)
    if ("session" in request && !isOfGuest(request.session)) return NoSession({ id })
    const envelope = lengthOf({ ...request, payload: null })
    if (envelope > maxEnvelopeLength) {
      return Invalid({ id, problem: `it has over ${maxEnvelopeLength} characters besides its payload; shorten it` })
    }
    if (_tag === "Watch" || (_tag === "Query" && request.isLive === true)) {
      const length = envelope + (_tag === "Query" ? JsonLength.of(request.payload) : 0)
      if (this.watches.take(id, Math.ceil(length / 1024))) return undefined
      const why = "this guest has as many watches and live queries as it may: end some"
      return Unavailable({ id, why, isFinal: true })
    }
    return this.requests.take(id, 1) ? undefined : Unavailable({ id, why: "too many requests of this guest wait" })
  }

  /** A request as the replica must get it. Whatever the guest says of itself is replaced. */
  marked(request: Request): Request {
    switch (request._tag) {
      case "Open":
        return { ...request, guest: { address: this.name, secret: randomBytes(12).toString("hex") } }
      case "Call":
      case "Query":
      case "Watch":
        return { ...request, guest: this.name }
      default:
        return request
    }
  }

  /** Call it for each response. */
  answered(response: Response): void {
    if (!isLast(response)) return
    this.requests.give(response.id)
    this.watches.give(response.id)
  }

  /** Call it when the guest ends a watch. */
  unwatched(id: number): void {
    this.watches.give(id)
  }

  /** Notes bytes that have arrived. */
  receives(bytes: number): void {
    this.arriving += bytes
    this.guests.hold(this.socket, this.arriving + this.kept)
  }

  /** Notes that a frame has ended. */
  received(): void {
    this.arriving = 0
  }

  /** Notes the length of the guest's requests and unread responses. */
  keeps(length: number): void {
    this.kept = length
    this.guests.hold(this.socket, this.arriving + this.kept)
  }

  end(): void {
    this.requests.giveAll()
    this.watches.giveAll()
  }
}
