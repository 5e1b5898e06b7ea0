/**
 * Keeps a worker from taking more attempts than it can renew, however high the job's `concurrency` is. Each attempt costs a call
 * every few seconds, and only the time of those calls shows how many the cluster can bear. So the limit rises in small steps,
 * and is halved when they are slow (Chiu and Jain, 1989).
 *
 * @module
 */
import { renewalMs } from "./limits.ts"

/** A worker may always run so many attempts of one name. */
export const minAttempts = 1024

const step = 128

/** The limit rises if all renewals of a round take less than `quickMs`, and falls if any takes `slowMs`. */
const quickMs = 100
const slowMs = 1000

export class Intake {
  private running = 0
  private limit = minAttempts
  /** When the present round of renewals ends, and its slowest so far. */
  private round: { readonly endMs: number; slowestMs: number } | undefined

  /** How many more attempts may begin. */
  get room(): number {
    return this.limit - this.running
  }

  began(): void {
    this.running++
  }

  ended(): void {
    this.running--
  }

  /** Notes how long a renewal has taken. */
  renewed(ms: number, nowMs: number): void {
    const round = this.round ??= { endMs: nowMs + renewalMs, slowestMs: 0 }
    round.slowestMs = Math.max(round.slowestMs, ms)
    if (nowMs < round.endMs) return
    this.round = undefined
    if (round.slowestMs >= slowMs) this.limit = Math.max(minAttempts, Math.floor(this.limit / 2))
    else if (round.slowestMs < quickMs && this.room < step) this.limit += step
  }
}
