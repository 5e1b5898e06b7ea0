/**
 * Shares a limit among clients, so that none of them can use it up.
 *
 * @module
 */
import { digestOf } from "../sessions/IdempotencyCache.ts"

/**
 * The end of the names of a connection's sessions. It tells later leaders too which sessions belong together. Every call
 * carries it, so it is short.
 */
export const nonceOfConnection = (random: number, address: string | undefined): string =>
  Math.abs(random).toString(36) + (address === undefined ? "" : `@${digestOf(address).slice(0, 5)}`)

/** The connection that has opened a session, and its address, if any. All guests count as one address. */
export const ownersOfSession = (session: string): ReadonlyArray<string> => {
  const connection = session.replace(/^\w+-/, "-")
  const address = connection.startsWith("-guest-") ? "@guests" : /@\w+$/.exec(connection)?.[0]
  return address === undefined ? [connection] : [connection, address]
}

/**
 * An owner gets no more while it holds as much as is still free. So it stops at half of what the others leave. A dozen
 * owners could still take all, so the last quarter is for those that hold next to nothing. An address may stand for many
 * clients, and is held back only in the last eighth.
 */
export class Room {
  private free: number
  private readonly held = new Map<string, number>()
  private readonly capacity: number

  constructor(capacity: number) {
    this.capacity = capacity
    this.free = capacity
  }

  /** Whether all of these owners may take more, once they have taken `pending`. */
  admits(owners: ReadonlyArray<string>, pending = 0): boolean {
    const free = this.free - pending
    return free > 0 && owners.every((owner) => (this.held.get(owner) ?? 0) + pending < this.shareOf(owner, free))
  }

  /** Counts an amount once, and for each of its owners. A negative one gives room back. */
  take(owners: ReadonlyArray<string>, amount: number): void {
    this.free -= amount
    for (const owner of owners) {
      const held = (this.held.get(owner) ?? 0) + amount
      if (held === 0) this.held.delete(owner)
      else this.held.set(owner, held)
    }
  }

  private shareOf(owner: string, free: number): number {
    const { capacity } = this
    if (owner.startsWith("@")) return free > capacity / 8 ? capacity : free
    return free > capacity / 4 ? free : capacity / 1024
  }
}
