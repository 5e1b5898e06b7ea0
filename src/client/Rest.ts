/**
 * Says when a hidden page should let its live queries rest.
 *
 * @module
 */
import type { Cancel, Host } from "./Host.ts"

export interface RestParts {
  readonly host: Host
  /** How long the page must have been hidden and unused. */
  readonly afterMs: number
  /** Whether a call is under way, which may wait for the queries. */
  readonly isBusy: () => boolean
  readonly onChange: (isResting: boolean) => void
}

export class Rest {
  isResting = false
  private cancelTimer: Cancel | undefined
  private stopWatching: Cancel | undefined
  private readonly with: RestParts

  constructor(parts: RestParts) {
    this.with = parts
  }

  /** The page makes a call or starts a query. That ends a rest, so that its answers are of one moment, and show its writes. */
  noteUse(): void {
    const { host } = this.with
    this.stopWatching ??= host.onWake(() => {
      if (!host.isHidden() || (!this.isResting && this.cancelTimer === undefined)) this.restart()
    })
    this.restart()
  }

  close(): void {
    this.cancelTimer?.()
    this.stopWatching?.()
  }

  private restart(): void {
    const { afterMs, host, isBusy } = this.with
    this.cancelTimer?.()
    this.cancelTimer = undefined
    if (host.isHidden()) this.cancelTimer = host.after(afterMs, () => isBusy() ? this.restart() : this.set(true))
    this.set(false)
  }

  private set(isResting: boolean): void {
    if (this.isResting === isResting) return
    this.isResting = isResting
    this.with.onChange(isResting)
  }
}
