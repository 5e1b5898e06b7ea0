/**
 * Chooses the connections that the port for clients must close: when there are too many, when one keeps the node
 * waiting, and when unread answers take too much memory.
 *
 * @module
 */
import type { Socket } from "node:net"
import { InFlight } from "../../internal/InFlight.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import { maxUnreadBytes } from "./limits.ts"

/** A connection. */
export interface OpenSocket {
  /** The address of its latest client. A proxy may use one connection for several. */
  address: string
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

  /** Counts a connection for another address, in those sets that hold it. */
  static readdress(client: OpenSocket, address: string, sets: ReadonlyArray<OpenSockets>): void {
    const holders = sets.filter(({ byAddress }) => byAddress.get(client.address)?.has(client))
    for (const holder of holders) holder.leave(client)
    client.address = address
    for (const holder of holders) holder.add(client)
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

/** Counts unread answers, and finds the slowest readers when there are too many bytes. */
export class Unread<Reader> {
  /** The reader that made progress last is at the end. */
  private readonly left = new Map<Reader, number>()
  private total = 0
  private readonly capacity: number

  /** `capacity` is the limit for all readers together. */
  constructor(capacity = maxUnreadBytes) {
    this.capacity = capacity
  }

  /**
   * Notes how much a reader has left. Returns the readers to disconnect: those that have read nothing for the longest
   * time.
   */
  note(reader: Reader, bytes: number): ReadonlyArray<Reader> {
    this.total += bytes - (this.left.get(reader) ?? 0)
    this.left.delete(reader)
    if (bytes > 0) this.left.set(reader, bytes)
    const slow: Array<Reader> = []
    let freed = 0
    for (const [other, length] of this.left) {
      if (this.total - freed <= this.capacity) break
      if (other === reader) break
      slow.push(other)
      freed += length
    }
    return slow
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Limits how long connections may keep a node waiting.
//
// A node that was stopped or busy for a while must not blame its clients, because it has not read yet what they sent.
// So it counts time in beats, and ignores a beat that comes late.

/** The longest time between beats. It is shorter for short deadlines, so that each takes several beats. */
const maxBeatMs = 1000

/** The least number of beats until a deadline. */
const minBeats = 5

/** A beat that comes later than this is ignored. */
const maxLateMs = 50

/** The last chance of a connection after its final beat. During this time the node reads what has already arrived. */
const lastChanceMs = 20

interface Deadline {
  beatsLeft: number
  readonly miss: () => void
}

/** At most one deadline for each key. */
export class SocketDeadlines<Key extends object> {
  private readonly all = new InFlight<Key, Deadline>()
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly beatMs: number
  private isBeating = false

  constructor(nowMs: () => number, after: Timers["after"], shortestMs: number) {
    this.nowMs = nowMs
    this.after = after
    this.beatMs = Math.min(maxBeatMs, shortestMs / minBeats)
  }

  /** Calls `miss` in `ms` from now, unless `set` or `clear` is called before then. */
  set(key: Key, ms: number, miss: () => void): void {
    this.all.set(key, { beatsLeft: Math.ceil(ms / this.beatMs) + 1, miss })
    if (!this.isBeating) this.wait()
  }

  clear(key: Key): void {
    this.all.delete(key)
  }

  private wait(): void {
    this.isBeating = true
    const dueMs = this.nowMs() + this.beatMs
    this.after(this.beatMs, () => {
      this.isBeating = false
      if (this.nowMs() - dueMs <= maxLateMs) this.beat()
      if (this.all.size > 0) this.wait()
    })
  }

  private beat(): void {
    const missed: Array<readonly [Key, Deadline]> = []
    for (const [key, deadline] of this.all) if (--deadline.beatsLeft === 0) missed.push([key, deadline])
    if (missed.length === 0) return
    this.after(lastChanceMs, () => {
      for (const [key, deadline] of missed) {
        if (this.all.get(key) !== deadline) continue
        this.all.delete(key)
        deadline.miss()
      }
    })
  }
}
