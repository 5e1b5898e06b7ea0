/**
 * Decides when a live query or a watch must pass its middleware again although nothing has changed: when its credential
 * expires, and soon after its client has sent a new one.
 *
 * @module
 */
import type { Core } from "../core.ts"

/** A check waits at least this long, so that neither a client nor middleware can keep the node checking. */
const minDelayMs = 100

/** Checks are spread over this time, since all queries of a connection share one token. */
const spreadMs = 400

export type RecheckParts = Pick<Core, "after" | "dateTimers" | "draw" | "hostClock">

/** Runs the middleware. If that admits the same caller, it reports until when. Returns a function that gives up. */
export type Check = (onAdmitted: (validUntilMs: number) => void) => () => void

export class Rechecks {
  private state: "valid" | "renewed" | "checking" | "renewed while checking" | "over" = "valid"
  /** Cancels the timer, or the check under way. */
  private cancel: () => void = () => {}
  private readonly with: RecheckParts
  private readonly check: Check

  constructor(parts: RecheckParts, check: Check) {
    this.with = parts
    this.check = check
  }

  /** Notes that middleware has admitted the request. */
  admitted(validUntilMs: number): void {
    if (this.state === "over" || this.state === "renewed") return
    const isRenewed = this.state === "renewed while checking"
    this.state = isRenewed ? "renewed" : "valid"
    if (isRenewed) this.checkIn(minDelayMs)
    else if (validUntilMs < Infinity) this.checkAt(validUntilMs)
  }

  /** Notes a new token, which may stand for another caller. */
  renewed(): void {
    if (this.state === "checking") this.state = "renewed while checking"
    if (this.state !== "valid") return
    this.state = "renewed"
    this.checkIn(minDelayMs)
  }

  end(): void {
    this.state = "over"
    this.cancel()
  }

  private checkAt(dateMs: number): void {
    const { dateTimers, hostClock } = this.with
    if (dateMs - hostClock.currentTimeMillisUnsafe() <= minDelayMs) return this.checkIn(minDelayMs)
    this.cancel()
    this.cancel = dateTimers.at(dateMs, () => this.checkIn(0))
  }

  private checkIn(delayMs: number): void {
    const { after, draw } = this.with
    this.cancel()
    this.cancel = after(delayMs + draw() * spreadMs, () => {
      this.state = "checking"
      const giveUp = this.check((validUntilMs) => this.admitted(validUntilMs))
      if (this.state === "checking") this.cancel = giveUp
    })
  }
}
