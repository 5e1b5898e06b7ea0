/**
 * Keeps long reads from stopping several nodes at once.
 *
 * A node is silent while it runs a read, so the client soon sends that read to the next node. Therefore a read first gets only
 * a brief time. If it needs more, its node puts a notice into the log before it runs it, and another one afterwards. In between,
 * long reads wait at all other nodes, so a majority goes on. If two nodes ask at once, the first in the log wins. The second notice
 * tells the others how long the read took, and whether it has overrun. Or it says that the node has dropped the read.
 *
 * Long writes alternate with long reads. After a read, no node asks until a write that has waited has had time to get its hold.
 * During a hold, no read begins. After it, readers ask at once, and the next long write waits for their read.
 *
 * @module
 */
import { Number } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import { defaultTimeLimitMs } from "../../machine/service/annotations.ts"
import type { Notice } from "../../machine/log/Chain.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import type { Core } from "../core.ts"
import { sendNotice } from "./notices.ts"
import type { Stop } from "./Overruns.ts"
import { briefMs, settlingMsAfter } from "./times.ts"
import { reportOf } from "./names.ts"

/** Without a notice, a read gets twice its usual time, within these bounds. A client waits longer than that for a silent node. */
const unannouncedMs = { minimum: briefMs, maximum: 1000 }

/** How long a node waits for its own notice. Without a leader that never comes, and stale reads must go on. */
const noticeTimeoutMs = 1000

/** The time that others get to ask first. */
const pauseMs = 100

/** The pause before any node asks after a read. */
const pauseAfter = (readMs: number): number => settlingMsAfter(readMs) + pauseMs

/** A node gives up a claim that it has not used by then. */
const unusedMs = 30_000

/** A notice holds for so much longer than its read, which may have to wait for its turn. */
const marginMs = 3000

/** Reads and writes wait for each other at most this long. The other node may be gone, or its time limit may be minutes. */
const maxDeferralMs = defaultTimeLimitMs + marginMs

const maxRemembered = 1024

/** So many readers ask in the order in which they have had their turns. */
const maxReaders = 8

/**
 * Who may run a long read. This node may if the log says so ("here"), or says nothing in time ("assumed"). It is "ending" until its
 * second notice is in the log.
 */
type Claim = "free" | "asked" | "here" | "assumed" | "ending" | "elsewhere" | "pausing"

type Dependencies = Pick<Core, "after" | "machine" | "origin" | "submit" | "turns">

export class LongReads {
  /** Called when reads that have waited may be able to go on. */
  readonly listeners: Set<() => void> = new Set()
  private claim: Claim = "free"
  private cancelExpiry: (() => void) | undefined
  /** The other process that has the claim. */
  private holder: string | undefined
  /** Set while a long write holds the log. */
  private cancelHold: (() => void) | undefined
  /** The read that uses this node's claim, while it runs. */
  private running: Runnable | undefined
  /** The reads that have waited for their turn since this node has had the claim. */
  private readonly users = new Set<Runnable>()
  /** A notice that was sent again may come twice, and its overrun must count once. */
  private lastEnd: string | undefined
  /** For each actor whose latest long read has run at another node, when that ended. */
  private readonly endedElsewhere = new Recent<number>(maxRemembered)
  /** The id of the latest request in the log, and how many this node has made. */
  private lastRequest: string | undefined
  private requests = 0
  /** How much later than others this node asks, because it has had one of the latest reads. */
  private handicapMs = 0
  /** The actors of the latest reads at any node. The latest is last. */
  private readers: ReadonlyArray<string> = []
  /** Whether this node has let others ask first since the latest read. If it did so again and again, long writes could starve it. */
  private hasGivenWay = false
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Whether a read needs a notice. */
  isLong(runnable: Runnable): boolean {
    const { costs, overruns, shortTries } = this.with.turns
    // A guess may come from a run that was stopped.
    const isRisky = costs.isUnstoppable(runnable) || !costs.hasEnded(runnable)
    const seemsLong = costs.wasStoppedAfter(runnable) >= briefMs ||
      this.ownMsOf(runnable) >= (isRisky ? briefMs : unannouncedMs.maximum)
    return seemsLong && !shortTries.isNeeded(runnable) &&
      this.unannouncedLimitOf(runnable) < overruns.allowedMs(runnable)
  }

  /** Whether another node has ended such a read since then. It has probably answered the client that has moved here. */
  hasEndedElsewhere({ actor }: Runnable, sinceMs: number): boolean {
    const endedMs = this.endedElsewhere.get(actor)
    return endedMs !== undefined && endedMs > sinceMs
  }

  /** Whether a slow read must wait for a notice. Asks for one if it can. */
  mustWait(runnable: Runnable): boolean {
    if (!this.isLong(runnable)) return false
    if (this.cancelHold !== undefined) return true
    if (this.hasClaim) this.users.add(runnable)
    else if (this.claim === "free") this.askInTurn(runnable)
    return !this.hasClaim
  }

  /** Notes a long read that is no longer wanted. Unless another one needs the claim, the other nodes must not wait for that. */
  dropped(runnable: Runnable): void {
    this.users.delete(runnable)
    this.with.after(pauseMs, () => {
      if (this.claim !== "here" || this.users.size > 0) return
      this.become("ending", noticeTimeoutMs)
      sendNotice(this.with, { _tag: "Dropped", origin: this.with.origin, run: reportOf(runnable, 0) }, marginMs)
    })
  }

  /** Notes a write set in the log, and its hold if it asks for one. */
  installed(origin: string, holdMs: number | undefined): void {
    if (holdMs === undefined) return this.endHold()
    this.cancelHold?.()
    this.cancelHold = this.with.after(Math.min(holdMs, maxDeferralMs), () => this.endHold())
    // A node that writes instead of reading gives up its claim. Requests do not count during a hold.
    const isGivenUp = origin === (this.hasClaim ? this.with.origin : this.holder)
    if (isGivenUp || this.claim === "asked") this.become("free")
  }

  /** Returns the time limit of a read that begins now. If that is less than it is allowed, a stop only shows that it is long. */
  begin(runnable: Runnable): number {
    this.running = this.hasClaim && this.isLong(runnable) ? runnable : undefined
    return this.running === undefined ? this.unannouncedLimitOf(runnable) : this.with.turns.overruns.allowedMs(runnable)
  }

  /** Call it after a read that had a time limit of its own. `stop` says why it was stopped, if it was. */
  ended(runnable: Runnable, ms: number, stop?: Stop): void {
    if (this.running !== runnable) return
    this.running = undefined
    this.become("ending", noticeTimeoutMs)
    const run = { ...reportOf(runnable, ms), ...stop }
    sendNotice(this.with, { _tag: "Ended", origin: this.with.origin, run }, marginMs)
  }

  /** Takes a notice that was on the disk. Only the reads that have never ended still matter. */
  replay({ _tag, origin, run }: Notice): void {
    const { lostRuns } = this.with.turns.overruns
    if (_tag === "Begins") lostRuns.begins(origin, run, 0)
    else if (_tag === "Ended") lostRuns.hear(origin, run)
    else if (_tag === "Dropped") lostRuns.hear(origin, undefined)
  }

  /** Takes a notice from the log. */
  hear(notice: Notice): void {
    if (notice._tag === "Ended") this.hearEnd(notice)
    else if (notice._tag === "Dropped") this.hearDrop(notice)
    else if (this.cancelHold === undefined) this.hearRequest(notice)
  }

  private get hasClaim(): boolean {
    return this.claim === "here" || this.claim === "assumed"
  }

  private endHold(): void {
    if (this.cancelHold === undefined) return
    this.cancelHold()
    this.cancelHold = undefined
    this.listeners.forEach((listener) => listener())
  }

  private hearRequest({ after, id, origin, run }: Notice): void {
    const { costs, overruns } = this.with.turns
    const isOwn = origin === this.with.origin
    // A read may wait for its turn for as long as its last run has taken.
    const waitMs = Math.max(marginMs, costs.of(run) + noticeTimeoutMs)
    if (!isOwn) costs.note(run, briefMs, false)
    // A node that knew of the last request has not lost a race. It takes that claim to be over, and will run.
    const takesOver = !isOwn && after !== undefined && after === this.lastRequest
    this.lastRequest = id
    if (!takesOver && (this.claim === "here" || this.claim === "elsewhere" || this.claim === "ending")) return
    this.lastEnd = undefined
    if (isOwn) return this.become("here", unusedMs)
    this.become("elsewhere", run.ms + waitMs)
    this.holder = origin
    overruns.lostRuns.begins(origin, run, run.ms)
  }

  private hearEnd({ origin, run }: Notice): void {
    const { turns } = this.with
    turns.overruns.lostRuns.hear(origin, run)
    const text = JSON.stringify([origin, run])
    if (text === this.lastEnd) return
    this.lastEnd = text
    const isOwn = origin === this.with.origin
    if (!isOwn) turns.hear(run)
    if (isOwn) this.endedElsewhere.delete(run.actor)
    else this.endedElsewhere.set(run.actor, turns.nowMs())
    this.readers = [...this.readers.filter((actor) => actor !== run.actor), run.actor].slice(-maxReaders)
    this.hasGivenWay = false
    // Nodes that have waited longer must be able to ask first.
    this.handicapMs = isOwn ? pauseMs : Math.max(0, this.handicapMs - pauseMs / 2)
    if (isOwn ? this.claim === "ending" : origin === this.holder) {
      this.become("pausing", pauseAfter(run.ms) + this.handicapMs)
    }
  }

  private hearDrop({ origin }: Notice): void {
    this.with.turns.overruns.lostRuns.hear(origin, undefined)
    if (origin === this.with.origin ? this.claim === "ending" : origin === this.holder) this.become("free")
  }

  /** What a read is expected to take. If only other actors were slow, it gets a brief try first, and need not wait for their reads. */
  private ownMsOf(runnable: Runnable): number {
    const { costs } = this.with.turns
    return costs.isKnownSlow(runnable) || costs.isUnstoppable(runnable) ? costs.of(runnable) : 0
  }

  private unannouncedLimitOf(runnable: Runnable): number {
    const { machine, turns } = this.with
    const allowedMs = turns.overruns.allowedMs(runnable)
    if (allowedMs === Infinity || !machine.isStored) return allowedMs
    return Math.min(allowedMs, Number.clamp(2 * this.ownMsOf(runnable), unannouncedMs))
  }

  /** After a hold all nodes ask at once, and the leader would always win. So the latest readers let the others ask first. */
  private askInTurn(runnable: Runnable): void {
    const { readers } = this
    const rank = readers.indexOf(runnable.actor) + 1
    if (rank === 0 || this.hasGivenWay) return this.ask(runnable)
    this.hasGivenWay = true
    this.become("pausing", pauseMs * rank / readers.length)
  }

  private ask(runnable: Runnable): void {
    const { lastRequest, with: { after, origin, turns } } = this
    this.claim = "asked"
    this.cancelExpiry = after(noticeTimeoutMs, () => this.become("assumed", unusedMs))
    const run = reportOf(runnable, turns.overruns.allowedMs(runnable))
    const chain = { id: `${origin} ${this.requests++}`, ...lastRequest !== undefined && { after: lastRequest } }
    sendNotice(
      this.with,
      { _tag: "Begins", origin, run, ...chain },
      noticeTimeoutMs,
      () => this.claim === "asked",
    )
  }

  private become(claim: Claim, forMs?: number): void {
    this.cancelExpiry?.()
    this.claim = claim
    this.holder = undefined
    this.users.clear()
    this.cancelExpiry = forMs === undefined ? undefined : this.with.after(forMs, () => this.become("free"))
    if (claim === "elsewhere") this.with.turns.deferLongRuns(maxDeferralMs)
    else this.with.turns.endDeferral()
    if (claim === "free" || this.hasClaim) this.listeners.forEach((listener) => listener())
  }
}
