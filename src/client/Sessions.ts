/**
 * Numbers the calls to one partition, so that each takes effect once, however often it is sent.
 *
 * Nothing keeps a session alive. An idle page would write to the log for that, and a hidden one could not. After a long
 * pause, the next call opens another.
 *
 * @module
 */
import type { Response } from "../replicated/wire/messages.ts"
import type { SynodError } from "./errors.ts"
import type { Host } from "./Host.ts"
import { maxCallsInFlight } from "./limits.ts"
import type { Errand, Route } from "./Route.ts"

export class Session {
  readonly name: string
  /** From then on, it may expire before a call has its answer. */
  private staleAtMs = 0
  private next = 0
  /** The numbers of the calls under way, in rising order. */
  private readonly open = new Set<number>()
  private readonly timeToLiveMs: number

  constructor(name: string, timeToLiveMs: number, nowMs: number) {
    this.name = name
    this.timeToLiveMs = timeToLiveMs
    this.used(nowMs)
  }

  /** The replicas may forget the answers below this number, and must refuse late copies of those calls. */
  get settled(): number {
    return this.open.values().next().value ?? this.next
  }

  get isFull(): boolean {
    return this.next - this.settled >= maxCallsInFlight
  }

  isStale(nowMs: number): boolean {
    return this.open.size === 0 && nowMs >= this.staleAtMs
  }

  /** Notes that a replica has answered one of its calls. */
  used(nowMs: number): void {
    this.staleAtMs = nowMs + this.timeToLiveMs / 2
  }

  begin(): number {
    this.open.add(this.next)
    return this.next++
  }

  end(number: number): void {
    this.open.delete(number)
  }
}

/** A call that waits for its number. */
export interface Applicant {
  readonly join: (session: Session, number: number) => void
  readonly refuse: (response: Response) => void
  readonly fail: (error: SynodError<never>) => void
}

export class Sessions {
  private current: Session | undefined
  private readonly waiting = new Set<Applicant>()
  private isOpening = false
  private readonly route: Route
  private readonly host: Host

  private readonly opening: Errand = {
    kind: "read",
    request: (id) => ({ _tag: "Open", id }),
    take: (response) => {
      if (response._tag !== "Opened") return this.dismiss((applicant) => applicant.refuse(response))
      this.isOpening = false
      this.current = new Session(response.session, response.timeToLiveMs, this.host.nowMs())
      this.admit()
    },
    fail: (error) => this.dismiss((applicant) => applicant.fail(error)),
  }

  constructor(route: Route, host: Host) {
    this.route = route
    this.host = host
  }

  enter(applicant: Applicant): void {
    if (this.current?.isStale(this.host.nowMs()) === true) this.close()
    this.waiting.add(applicant)
    this.admit()
  }

  /** Call it when a call has ended, or no longer waits. */
  leave(applicant: Applicant): void {
    this.waiting.delete(applicant)
    if (this.waiting.size > 0) return this.admit()
    this.route.withdraw(this.opening)
    this.isOpening = false
  }

  /** Notes that the replicas no longer know a session. */
  expired(session: Session): void {
    if (session === this.current) this.current = undefined
  }

  /** Lets the replicas forget the session and its answers. If they do not hear of that, it expires. */
  close(): void {
    const { current } = this
    this.current = undefined
    if (current !== undefined) this.route.tell((id) => ({ _tag: "Close", id, session: current.name }))
  }

  private admit(): void {
    for (const applicant of this.waiting) {
      const { current } = this
      if (current === undefined) return this.open()
      if (current.isFull) return
      this.waiting.delete(applicant)
      applicant.join(current, current.begin())
    }
  }

  private open(): void {
    if (this.isOpening) return
    this.isOpening = true
    this.route.ask(this.opening)
  }

  private dismiss(tell: (applicant: Applicant) => void): void {
    const applicants = [...this.waiting]
    this.isOpening = false
    this.waiting.clear()
    applicants.forEach(tell)
  }
}
