/**
 * Keeps guests within their share of a node. A guest is a caller without the node's token, and may be anybody.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { isIPv6 } from "node:net"
import { type OpenSocket, OpenSockets } from "./OpenSockets.ts"
import { Unread } from "./Unread.ts"

/** The most bytes of guests' requests and unread answers. That leaves others most of the scheduler's memory. */
const mostBytes = 24 * 2 ** 20

/** A connection that holds less does not count, so it is never closed for the memory of others. */
const fewBytes = 16_384

/** Something that the connections of all guests share. */
export class Allowance {
  private taken = 0
  private readonly assured: number
  private readonly shared: number

  /** Each connection may always take `assured`. Beyond that it may take as much of `shared` as all leave free. */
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

/** The guests of a node. */
export class Guests {
  /** Requests that wait for their answer. With the default limit of connections, guests cannot fill a replica's queues. */
  readonly requests: Allowance = new Allowance(8, 4096)
  /** Watches and live queries, in kilobytes of their requests, rounded up. */
  readonly watches: Allowance = new Allowance(16, 32_768)
  private readonly sockets: OpenSockets
  private readonly entered = new WeakSet<OpenSocket>()
  private readonly memory = new Unread<OpenSocket>(mostBytes)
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
