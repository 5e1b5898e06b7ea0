/**
 * Keeps long reads from stopping several nodes at once.
 *
 * A node is silent while it runs a read, so the client soon sends that read to the next node. Therefore a read first gets only
 * a brief time. If it needs more, its node puts a notice into the log before it runs it, and another one afterwards. In between,
 * long reads wait at all other nodes, so a majority goes on. If two nodes ask at once, the first in the log wins. The second notice
 * tells the others how long the read took, and whether it has overrun.
 *
 * Long writes alternate with long reads. After a read, no node asks until a write that has waited has had time to get its hold.
 * During a hold, no read begins. After it, readers ask at once, and the next long write waits for their read.
 *
 * @module
 */
import { Number } from "effect"
import { defaultTimeLimitMs } from "../../machine/annotations.ts"
import type { Notice } from "../../machine/Chain.ts"
import type { Runnable } from "../../machine/Runnable.ts"
import type { LongRun } from "../../machine/WriteSet.ts"
import type { Core } from "../core.ts"
import { unstoppableMs } from "./Costs.ts"
import { sendNotice } from "./notices.ts"
import { briefMs, reportOf } from "./Overruns.ts"
import { settlingMsAfter } from "./Turns.ts"

/** Without a notice, a read gets twice its usual time, within these bounds. A client waits longer than that for a silent node. */
const unannouncedMs = { minimum: briefMs, maximum: 1000 }

/** How long a node waits for its own notice. Without a leader that never comes, and stale reads must go on. */
const noticeTimeoutMs = 1000

/** The time that others get to ask first. */
const pauseMs = 100

/** The pause before any node asks after a read. */
const pauseAfter = (readMs: number): number => Math.max(settlingMsAfter(readMs), briefMs) + pauseMs

/** A node gives up a claim that it has not used by then. */
const unusedMs = 30_000

/** A notice holds for so much longer than its read, which may have to wait for its turn. */
const marginMs = 3000

/** Reads and writes wait for each other at most this long. The other node may be gone, or its time limit may be minutes. */
const maxDeferralMs = defaultTimeLimitMs + marginMs

/** Who may run a long read: this node, another one, or nobody yet. */
type Claim = "free" | "asked" | "here" | "elsewhere" | "pausing"

type Dependencies = Pick<Core, "after" | "machine" | "origin" | "submit" | "turns">

export class LongReads {
  /** Called when reads that have waited may be able to go on. */
  readonly listeners: Set<() => void> = new Set()
  private claim: Claim = "free"
  private cancelExpiry: (() => void) | undefined
  /** Set while a long write holds the log. */
  private cancelHold: (() => void) | undefined
  /** The read that uses this node's claim, while it runs. */
  private running: Runnable | undefined
  /** A notice that was sent again may come twice, and its overrun must count once. */
  private lastHeard: string | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Whether a read needs a notice. */
  isLong(runnable: Runnable): boolean {
    const { costs, overruns, shortTries } = this.with.turns
    const seemsLong = costs.wasStoppedAfter(runnable) >= briefMs || costs.of(runnable) >= unannouncedMs.maximum ||
      (costs.isUnstoppable(runnable) && costs.of(runnable) >= unstoppableMs)
    return seemsLong && !shortTries.isNeeded(runnable) &&
      this.unannouncedLimitOf(runnable) < overruns.allowedMs(runnable)
  }

  /** Whether a slow read must wait for a notice. Asks for one if it can. */
  mustWait(runnable: Runnable): boolean {
    if (!this.isLong(runnable)) return false
    if (this.cancelHold !== undefined) return true
    if (this.claim === "here") return false
    if (this.claim === "free") this.ask(runnable)
    return true
  }

  /** Notes a write set in the log, and its hold if it asks for one. */
  installed(holdMs: number | undefined): void {
    if (holdMs === undefined && this.cancelHold === undefined) return
    this.cancelHold?.()
    this.cancelHold = undefined
    if (holdMs === undefined) this.listeners.forEach((listener) => listener())
    else this.cancelHold = this.with.after(Math.min(holdMs, maxDeferralMs), () => this.installed(undefined))
  }

  /** Returns the time limit of a read that begins now. If that is less than it is allowed, a stop only shows that it is long. */
  begin(runnable: Runnable): number {
    this.running = this.claim === "here" && this.isLong(runnable) ? runnable : undefined
    return this.running === undefined ? this.unannouncedLimitOf(runnable) : this.with.turns.overruns.allowedMs(runnable)
  }

  /** Call it after a read that had a time limit of its own. `stop` says why it was stopped, if it was. */
  ended(runnable: Runnable, ms: number, stop?: Pick<LongRun, "culprit" | "isFatal" | "nextTryMs">): void {
    if (this.running !== runnable) return
    this.running = undefined
    // Other nodes may have waited, and must be able to ask first.
    this.become("pausing", pauseAfter(ms) + pauseMs)
    const run = { ...reportOf(runnable, ms), ...stop }
    sendNotice(this.with, { _tag: "Ended", origin: this.with.origin, run }, marginMs)
  }

  /** Takes a notice that was on the disk. Only the reads that have never ended still matter. */
  replay({ _tag, origin, run }: Notice): void {
    const { lostRuns } = this.with.turns.overruns
    if (_tag === "Begins") lostRuns.begins(origin, run, 0)
    else if (_tag === "Ended") lostRuns.hear(origin, run)
  }

  /** Takes a notice from the log. */
  hear({ _tag, origin, run }: Notice): void {
    const { lostRuns } = this.with.turns.overruns
    if (_tag === "Ended") lostRuns.hear(origin, run)
    if (origin === this.with.origin) {
      if (_tag === "Begins" && this.claim === "asked") this.become("here", unusedMs)
      return
    }
    const text = JSON.stringify([_tag, origin, run])
    if (text === this.lastHeard) return
    this.lastHeard = text
    if (_tag === "Ended") this.with.turns.hear(run)
    else this.with.turns.costs.note(run, briefMs, false)
    const wins = _tag === "Begins" && this.claim !== "here" && this.claim !== "elsewhere"
    if (wins) lostRuns.begins(origin, run, run.ms)
    if (_tag === "Begins" && this.claim !== "here") this.become("elsewhere", run.ms + marginMs)
    else if (this.claim === "elsewhere") this.become("pausing", pauseAfter(run.ms))
  }

  private unannouncedLimitOf(runnable: Runnable): number {
    const { machine, turns } = this.with
    const allowedMs = turns.overruns.allowedMs(runnable)
    if (allowedMs === Infinity || !machine.isStored) return allowedMs
    return Math.min(allowedMs, Number.clamp(2 * turns.costs.of(runnable), unannouncedMs))
  }

  private ask(runnable: Runnable): void {
    const { after, origin, turns } = this.with
    this.claim = "asked"
    this.cancelExpiry = after(noticeTimeoutMs, () => this.become("here", unusedMs))
    sendNotice(
      this.with,
      { _tag: "Begins", origin, run: reportOf(runnable, turns.overruns.allowedMs(runnable)) },
      noticeTimeoutMs,
      () => this.claim === "asked",
    )
  }

  private become(claim: Claim, forMs?: number): void {
    this.cancelExpiry?.()
    this.claim = claim
    this.cancelExpiry = forMs === undefined ? undefined : this.with.after(forMs, () => this.become("free"))
    if (claim === "elsewhere") this.with.turns.deferLongRuns(maxDeferralMs)
    else this.with.turns.endDeferral()
    if (claim === "free" || claim === "here") this.listeners.forEach((listener) => listener())
  }
}
