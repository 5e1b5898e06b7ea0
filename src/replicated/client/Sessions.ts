/**
 * Provides the session for calls. It opens one for the first call, keeps it alive, and replaces it when it has expired.
 *
 * @module
 */
import { Effect } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import { Close, KeepAlive, Open } from "../wire/messages.ts"
import type { Rejected } from "./errors.ts"
import { type Answer, type Inquiry, Question, rejectionOf } from "./Inquiry.ts"
import type { Route } from "./Route.ts"
import { Session } from "./Session.ts"

/** A call that needs a session. */
export interface Member extends Inquiry {
  /** Puts the call into a session. */
  readonly join: (session: Session) => void
  /** Fails the call, because no session can be opened. */
  readonly refuse: (problem: string, reason?: Rejected["reason"]) => void
}

/** How many times the client uses its session within the time after which an unused session expires. */
const beatsPerLife = 3

/** How long a closing client waits until its session is closed. After that the session expires by itself. */
const farewell = "1 second"

/** The session of a client, if one is open. */
export class Sessions {
  private readonly route: Route
  private readonly after: Timers["after"]
  private current: Session | undefined
  private opening: Inquiry | undefined
  private waiting = new Set<Member>()
  private cancelBeat: () => void = () => {}
  private beat: Inquiry | undefined

  constructor(route: Route, after: Timers["after"]) {
    this.route = route
    this.after = after
  }

  /** Sends a call in a session, and opens one first if necessary. */
  ask(member: Member): void {
    if (this.current !== undefined) return this.enter(member, this.current)
    this.waiting.add(member)
    if (this.opening !== undefined) return
    this.opening = new Question((id) => Open({ id }), (answer) => this.opened(answer))
    this.route.ask(this.opening)
  }

  /** Forgets a call whose caller has gone. */
  forget(member: Member): void {
    this.waiting.delete(member)
  }

  /** Leaves a session that the replicas no longer know. */
  expired(session: Session): void {
    if (session === this.current) this.leave()
  }

  /** Closes the session, if one is open and a replica can be reached. */
  readonly close: Effect.Effect<void> = Effect.suspend(() => {
    this.opening?.end()
    const session = this.current?.name
    this.leave()
    if (session === undefined || !this.route.isOpen) return Effect.void
    return Effect.ignore(Effect.timeout(
      Effect.callback<void>((resume) => {
        this.route.ask(new Question((id) => Close({ id, session }), () => resume(Effect.void)))
      }),
      farewell,
    ))
  })

  private opened(answer: Answer): void {
    this.opening = undefined
    const { waiting } = this
    this.waiting = new Set()
    if (answer._tag === "TokenRefused") {
      for (const member of waiting) member.answer(answer)
      return
    }
    if (answer._tag !== "Opened") {
      const { problem, reason } = rejectionOf(answer, "Open")
      for (const member of waiting) member.refuse(problem, reason)
      return
    }
    const session = new Session(answer.session)
    this.current = session
    this.keepAlive(session, answer.timeToLiveMs / beatsPerLife)
    for (const member of waiting) this.enter(member, session)
  }

  private enter(member: Member, session: Session): void {
    if (member.isOver) return
    member.join(session)
    this.route.ask(member)
  }

  private keepAlive(session: Session, intervalMs: number): void {
    this.cancelBeat = this.after(intervalMs, () => {
      this.keepAlive(session, intervalMs)
      // The last request is still under way, and repeats until it is answered.
      if (this.beat !== undefined) return
      this.beat = new Question((id) => KeepAlive({ id, session: session.name }), ({ _tag }) => {
        this.beat = undefined
        if (_tag === "NoSession") this.expired(session)
      })
      this.route.ask(this.beat)
    })
  }

  private leave(): void {
    this.cancelBeat()
    this.beat?.end()
    this.beat = undefined
    this.current = undefined
  }
}
