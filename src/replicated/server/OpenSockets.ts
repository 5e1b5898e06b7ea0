/**
 * The connections at the port for clients. When there are too many, one of them must go.
 *
 * @module
 */
import type { Socket } from "node:net"

/** A connection. */
export interface OpenSocket {
  readonly address: string
  readonly socket: Socket
  /** Whether no request is under way. Idle connections go first. */
  isIdle: boolean
}

/**
 * A limited number of connections. When the limit is reached, each new connection replaces one of the address that has
 * the most, so that no address can keep all others out.
 */
export class OpenSockets {
  private readonly byAddress = new Map<string, Set<OpenSocket>>()
  private readonly capacity: number
  private size = 0

  constructor(capacity: number) {
    this.capacity = capacity
  }

  /** Admits a connection. Returns `undefined` if there is no room for it. */
  enter(socket: Socket, address: string): OpenSocket | undefined {
    const client = { address, socket, isIdle: true }
    return this.add(client) ? client : undefined
  }

  /** Admits a connection that other sets may count too. Returns whether there is room for it. */
  add(client: OpenSocket): boolean {
    const { address } = client
    if (this.size >= this.capacity) {
      const other = this.toEvict(address)
      if (other === undefined) return false
      this.leave(other)
      other.socket.destroy()
    }
    const neighbours = this.byAddress.get(address)
    if (neighbours === undefined) this.byAddress.set(address, new Set([client]))
    else neighbours.add(client)
    this.size++
    return true
  }

  /** Removes a connection that has ended. */
  leave(client: OpenSocket): void {
    const neighbours = this.byAddress.get(client.address)
    if (neighbours?.delete(client) !== true) return
    if (neighbours.size === 0) this.byAddress.delete(client.address)
    this.size--
  }

  *[Symbol.iterator](): Generator<OpenSocket> {
    for (const neighbours of this.byAddress.values()) yield* neighbours
  }

  /**
   * Chooses the connection that a newcomer replaces: the oldest idle one of the address that has the most connections,
   * or else its latest one. If the newcomer's own address would then have the most, it can only replace an idle
   * connection of its own.
   */
  private toEvict(newcomer: string): OpenSocket | undefined {
    const own = Array.from(this.byAddress.get(newcomer) ?? [])
    let largest: ReadonlySet<OpenSocket> = new Set()
    for (const neighbours of this.byAddress.values()) if (neighbours.size > largest.size) largest = neighbours
    const candidates = largest.size > own.length + 1 ? Array.from(largest) : own
    return candidates.find(({ isIdle }) => isIdle) ?? (candidates === own ? undefined : candidates.at(-1))
  }
}
