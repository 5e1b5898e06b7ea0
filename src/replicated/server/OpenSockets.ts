/**
 * The connections at the port for clients. When there are too many, one of them must go.
 *
 * @module
 */
import type { Socket } from "node:net"

/** A connection. */
export interface Guest {
  readonly address: string
  readonly socket: Socket
  /** Whether no request is under way. Idle connections go first. */
  isIdle: boolean
}

/**
 * A limited number of connections. When the limit is reached, each new connection replaces one of the address that has
 * the most, so that no address can keep all others out.
 */
export class Crowd {
  private readonly byAddress = new Map<string, Set<Guest>>()
  private readonly most: number
  private size = 0

  constructor(most: number) {
    this.most = most
  }

  /** Admits a connection. Returns `undefined` if there is no room for it. */
  enter(socket: Socket, address: string): Guest | undefined {
    if (this.size >= this.most) {
      const guest = this.leastMissed(address)
      if (guest === undefined) return undefined
      this.leave(guest)
      guest.socket.destroy()
    }
    const guest = { address, socket, isIdle: true }
    const neighbours = this.byAddress.get(address)
    if (neighbours === undefined) this.byAddress.set(address, new Set([guest]))
    else neighbours.add(guest)
    this.size++
    return guest
  }

  /** Removes a connection that has ended. */
  leave(guest: Guest): void {
    const neighbours = this.byAddress.get(guest.address)
    if (neighbours?.delete(guest) !== true) return
    if (neighbours.size === 0) this.byAddress.delete(guest.address)
    this.size--
  }

  *[Symbol.iterator](): Generator<Guest> {
    for (const neighbours of this.byAddress.values()) yield* neighbours
  }

  /**
   * Chooses the connection that a newcomer replaces: the oldest idle one of the address that has the most connections,
   * or else its latest one. If the newcomer's own address would then have the most, it can only replace an idle
   * connection of its own.
   */
  private leastMissed(newcomer: string): Guest | undefined {
    const own = Array.from(this.byAddress.get(newcomer) ?? [])
    let most: ReadonlySet<Guest> = new Set()
    for (const neighbours of this.byAddress.values()) if (neighbours.size > most.size) most = neighbours
    const crowd = most.size > own.length + 1 ? Array.from(most) : own
    return crowd.find(({ isIdle }) => isIdle) ?? (crowd === own ? undefined : crowd.at(-1))
  }
}
