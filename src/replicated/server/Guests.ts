/**
 * Keeps guests within their share of a node. A guest is a caller without the node's token, and may be anybody.
 *
 * @module
 */
import { createHash, randomBytes } from "node:crypto"
import { isIPv6 } from "node:net"
import * as JsonLength from "../../model/JsonLength.ts"
import { isOfGuest } from "../wire/calls.ts"
import { badRequest } from "../wire/codes.ts"
import { isOfFeed } from "../wire/envelopes.ts"
import { needsToken, NoSession, type Request, type Response, Unavailable } from "../wire/messages.ts"
import { isLast } from "../wire/watches.ts"
import {
  assuredGuestRequests,
  assuredGuestWatches,
  maxEnvelopeLength,
  maxGuestsLength,
  sharedGuestRequests,
  sharedGuestWatches,
} from "./limits.ts"
import { type OpenSocket, OpenSockets, Unread } from "./OpenSockets.ts"

/** A connection that holds less does not count, so it is never closed for the memory of others. */
const fewBytes = 16_384

/** Something that the connections of all guests share. */
export class Allowance {
  private taken = 0
  private readonly assured: number
  private readonly shared: number

  /** A connection may always hold `assured`. It may hold more, up to the part of `shared` that is still free. */
  constructor(assured: number, shared: number) {
    this.assured = assured
    this.shared = shared
  }

  /** Takes an amount for a connection that has taken `own`. Returns whether it may. */
  take(amount: number, own: number): boolean {
    if (own + amount > Math.max(this.assured, this.shared - this.taken)) return false
    this.taken += amount
    return true
  }

  give(amount: number): void {
    this.taken -= amount
  }
}

/** One machine may have all addresses of an IPv6 network, which their first 64 bits name. */
const networkOf = (address: string): string => {
  if (!isIPv6(address) || address.includes(".")) return address
  const [head = [], tail = []] = address.split("::").map((half) => half.split(":").filter((group) => group !== ""))
  return [...head, ...Array(8 - head.length - tail.length).fill("0"), ...tail].slice(0, 4).join(":")
}

/** The name of a guest in the log, which should not list addresses. */
export const nameOf = (address: string): string =>
  createHash("sha256").update(networkOf(address)).digest("hex").slice(0, 12)

export class Guests {
  readonly requests: Allowance = new Allowance(assuredGuestRequests, sharedGuestRequests)
  readonly watches: Allowance = new Allowance(assuredGuestWatches, sharedGuestWatches)
  readonly sockets: OpenSockets
  private readonly entered = new WeakSet<OpenSocket>()
  private readonly memory = new Unread<OpenSocket>(maxGuestsLength)
  private readonly onDropped: (guest: OpenSocket) => void

  /** Guests may have half of the node's connections. `onDropped` reports one that is closed for its memory. */
  constructor(connections: number, onDropped: (guest: OpenSocket) => void) {
    this.sockets = new OpenSockets(Math.floor(connections / 2))
    this.onDropped = onDropped
  }

  /** Counts a connection as that of a guest, until it closes. Returns whether there is room for it. */
  enter(guest: OpenSocket): boolean {
    if (this.entered.has(guest)) return true
    if (!this.sockets.add(guest)) return false
    this.entered.add(guest)
    guest.socket.on("close", () => {
      this.sockets.leave(guest)
      this.memory.note(guest, 0)
    })
    return true
  }

  /** Notes the bytes that the node holds for a guest. If guests hold too many, closes those that have been silent longest. */
  hold(guest: OpenSocket, bytes: number): void {
    for (const slow of this.memory.note(guest, bytes < fewBytes || guest.socket.destroyed ? 0 : bytes)) {
      this.memory.note(slow, 0)
      this.onDropped(slow)
      slow.socket.destroy()
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The WebSocket of a guest. It marks each request as a guest's, so that the replica lets it reach only open services.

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
export class GuestConnection {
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
    // The replica lets only a few requests to a feed wait.
    if (_tag === "Unwatch" || isOfFeed(request)) return undefined
    if (_tag === "AskStatus") return needsToken(id)
    if ("session" in request && !isOfGuest(request.session)) return NoSession({ id })
    const envelope = lengthOf({ ...request, payload: null })
    if (envelope > maxEnvelopeLength) {
      return badRequest(id, `it has over ${maxEnvelopeLength} characters besides its payload; shorten it`)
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
        return { ...request, guest: this.name, isLocal: undefined }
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

/** A response as a guest may see it: without the addresses of nodes. */
export const forGuest = (response: Response): Response => {
  if (response._tag !== "Unavailable" || response.moved === undefined) return response
  const directory = response.moved.directory.map((partition) => ({ ...partition, members: [] }))
  return { ...response, moved: { ...response.moved, directory } }
}
