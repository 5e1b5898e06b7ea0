/**
 * Counts the sessions of guests, and chooses the one to end when they take too much room.
 *
 * Anybody can open such a session. If a full node refused new ones, a few guests could keep all others out. So it ends
 * an old one instead. That is safe: the client opens another, and only a call whose answer was lost fails.
 *
 * @module
 */

/** A session counts as much as answers of this length. */
const sessionLength = 1024

interface Address {
  length: number
  /** The least recently used first. */
  readonly sessions: Set<string>
}

/** The sessions of guests, by their addresses. */
export class GuestSessions {
  size = 0
  /** The length of all sessions and their kept answers, in UTF-16 units. */
  private length = 0
  private readonly addresses = new Map<string, Address>()

  begin(guest: string, session: string): void {
    if (!this.addresses.has(guest)) this.addresses.set(guest, { length: 0, sessions: new Set() })
    this.size++
    this.use(guest, session)
    this.grow(guest, sessionLength)
  }

  use(guest: string, session: string): void {
    const { sessions } = this.at(guest)
    sessions.delete(session)
    sessions.add(session)
  }

  /** Notes a change in the length of a guest's answers. */
  grow(guest: string, length: number): void {
    this.at(guest).length += length
    this.length += length
  }

  /** Removes a session whose answers no longer count. */
  end(guest: string, session: string): void {
    this.size--
    this.grow(guest, -sessionLength)
    const { sessions } = this.at(guest)
    sessions.delete(session)
    if (sessions.size === 0) this.addresses.delete(guest)
  }

  /** If guests take more than `room`, the least recently used session of the address that takes most. */
  surplus(room: number): string | undefined {
    if (this.length <= room) return undefined
    let [largest, most] = ["", 0]
    // A snapshot does not keep the order of the addresses, so their names break a tie.
    for (const [guest, { length }] of this.addresses) {
      if (length > most || (length === most && guest < largest)) [largest, most] = [guest, length]
    }
    return this.at(largest).sessions.values().next().value
  }

  private at(guest: string): Address {
    const address = this.addresses.get(guest)
    if (address === undefined) throw new Error(`the guest "${guest}" has no session`)
    return address
  }
}
