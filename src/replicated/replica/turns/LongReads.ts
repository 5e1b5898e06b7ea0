/**
 * Keeps a long read from stopping one node after the other.
 *
 * A node is silent while it runs a read, so the client soon sends that read to the next node. Therefore a read first gets only
 * a brief time. If it needs more, its node puts a notice into the log before it runs it, and another one afterwards. In between,
 * the same read waits at all other nodes. The second notice tells them how long it took, and whether it has overrun.
 *
 * Nothing but time depends on notices, so they may be lost.
 *
 * @module
 */
import { Number } from "effect"
import { type Notice, toNotice } from "../../machine/Chain.ts"
import type { Runnable } from "../../machine/Runnable.ts"
import type { Core } from "../core.ts"
import { maxOverruns } from "../limits.ts"
import { Recent } from "../Recent.ts"
import { briefMs, reportOf } from "./Overruns.ts"

/** Without a notice, a read gets twice its usual time, within these bounds. A client waits longer than that for a silent node. */
const unannouncedMs = { minimum: briefMs, maximum: 1000 }

/** How long a node waits for its own notice. Without a leader that never comes, and stale reads must go on. */
const noticeTimeoutMs = 100

/** A notice holds for so much longer than its read, which may have to wait for its turn. */
const marginMs = 3000

/** Who runs a long read, and until when at the latest. */
interface Claim {
  readonly state: "asked" | "here" | "elsewhere"
  readonly untilMs: number
}

type Dependencies = Pick<Core, "after" | "machine" | "origin" | "submit" | "turns">

export class LongReads {
  /** Called when reads that have waited may be able to go on. */
  readonly listeners: Set<() => void> = new Set()
  /** By the actor of the read, whose name includes its procedure. */
  private readonly claims = new Recent<Claim>(maxOverruns)
  /** A notice that was sent again may come twice, and its overrun must count once. */
  private lastHeard: string | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** How long a read may run now. If that is less than it is allowed, a stop only shows that it needs a notice. */
  limitOf(runnable: Runnable): number {
    const { machine, turns } = this.with
    const allowedMs = turns.overruns.allowedMs(runnable)
    if (allowedMs === Infinity || !machine.isStored || this.stateOf(runnable) === "here") return allowedMs
    return Math.min(allowedMs, Number.clamp(2 * turns.costs.of(runnable), unannouncedMs))
  }

  /** Whether a slow read must wait for a notice. Asks for its own if it needs one. */
  mustWait(runnable: Runnable): boolean {
    const { costs, overruns, shortTries } = this.with.turns
    const state = this.stateOf(runnable)
    if (state !== undefined) return state !== "here"
    if (shortTries.isNeeded(runnable)) return false
    const isLong = costs.wasStoppedAfter(runnable) >= briefMs || costs.of(runnable) >= unannouncedMs.maximum
    if (!isLong || this.limitOf(runnable) === overruns.allowedMs(runnable)) return false
    this.ask(runnable)
    return true
  }

  /** Call it after a read that had a time limit of its own. `culprit` is given if it has overrun. */
  ended(runnable: Runnable, ms: number, culprit?: string): void {
    if (this.stateOf(runnable) !== "here") return
    this.claims.delete(runnable.actor)
    this.send(
      { _tag: "Ended", origin: this.with.origin, run: reportOf(runnable, ms, culprit) },
      marginMs / noticeTimeoutMs,
    )
  }

  /** Takes a notice from the log. */
  hear({ _tag, origin, run }: Notice): void {
    const state = this.stateOf(run)
    if (origin === this.with.origin) {
      if (_tag === "Begins" && state === "asked") this.claim(run, "here")
      return
    }
    const text = JSON.stringify([_tag, origin, run])
    if (text === this.lastHeard) return
    this.lastHeard = text
    if (_tag === "Ended") this.with.turns.hear(run)
    else this.with.turns.costs.note(run, briefMs, false)
    if (state !== "here") this.claim(run, "elsewhere", _tag === "Begins" ? run.ms + marginMs : 0)
  }

  private ask(runnable: Runnable): void {
    const { after, origin, turns } = this.with
    this.claims.set(runnable.actor, { state: "asked", untilMs: Infinity })
    this.send({ _tag: "Begins", origin, run: reportOf(runnable, turns.overruns.allowedMs(runnable)) })
    after(noticeTimeoutMs, () => this.stateOf(runnable) === "asked" && this.claim(runnable, "here"))
  }

  private claim(read: Pick<Runnable, "actor">, state: Claim["state"], forMs = Infinity): void {
    const { after, turns } = this.with
    const tell = () => this.listeners.forEach((listener) => listener())
    this.claims.set(read.actor, { state, untilMs: turns.nowMs() + forMs })
    if (state === "elsewhere" && forMs > 0) after(forMs + 1, tell)
    tell()
  }

  private stateOf(read: Pick<Runnable, "actor">): Claim["state"] | undefined {
    const claim = this.claims.isEmpty ? undefined : this.claims.get(read.actor)
    return claim !== undefined && this.with.turns.nowMs() < claim.untilMs ? claim.state : undefined
  }

  /** A long read may have cost its node the lead, or its connections. So the notice of its end needs several tries. */
  private send(notice: Notice, retries = 0): void {
    const { after, submit } = this.with
    submit(toNotice(notice), () => {
      if (retries > 0) after(noticeTimeoutMs, () => this.send(notice, retries - 1))
    })
  }
}
