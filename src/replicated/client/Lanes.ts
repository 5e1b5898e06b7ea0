/**
 * Lets requests pass those that wait for locks. A lane holds only so many requests, counted from its oldest, so one that
 * waits would soon stop all others, and with them the commit that it waits for.
 *
 * @module
 */
import type { Sessions } from "./Sessions.ts"
import type { Turns } from "./Turns.ts"

/** The limit on requests under way, and the session of the calls among them. */
export interface Lane {
  readonly turns: Turns
  readonly sessions: Sessions
}

const mostLanes = 32

/** The lanes for one kind of request. Nearly every client needs only the first. */
export class Lanes {
  private readonly lanes: Array<Lane> = []
  private readonly make: () => Lane

  constructor(make: () => Lane) {
    this.make = make
  }

  get all(): ReadonlyArray<Lane> {
    return this.lanes
  }

  /** A lane that is full makes a plain request wait, which protects the nodes. One that is only held up does not. */
  get forPlain(): Lane {
    for (const lane of this.lanes) if (!lane.turns.isHeldUp) return lane
    return this.another()
  }

  /** A request of a transaction must not wait here, because the requests ahead of it may wait for its locks. */
  forTransaction(length: number): Lane {
    for (const lane of this.lanes) if (lane.turns.startsAtOnce(length)) return lane
    return this.another()
  }

  private another(): Lane {
    const last = this.lanes.at(mostLanes - 1)
    if (last !== undefined) return last
    const lane = this.make()
    this.lanes.push(lane)
    return lane
  }
}
