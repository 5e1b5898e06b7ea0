/**
 * Predicts how long a run will take, from the latest runs of the same procedure.
 *
 * The best guide is the same actor. But an actor may be new here, and many known ones may turn slow at once, as at the end of a
 * month. Then the guide is the work that has come with it: from the same sender, or in the same cohort. So a burst is known after
 * its first runs, and says nothing about other work.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"

/** A run that takes this long is slow. */
export const slowMs = 25

/** A shorter run is light. Its exact time is mostly noise. */
export const lightMs = 0.75

/** A run is a surprise if it takes so many times as long as its actor's last one. */
const surprise = 3

/** After a slow run, an actor needs up to ten quick ones to count as quick again. */
const fading = { from: 16 * slowMs, by: 3 / 4 }

/**
 * The cost of a busy, light actor rises only in steps. One longer run is usually a garbage collection, and taking that for the
 * cost would leave the next batches nearly empty.
 */
const nextAtMost = (lastMs: number): number => 2 * lastMs + lightMs / 16

/** How many slow actors and bursts are remembered per procedure, and at least how many quick actors. */
const maxRemembered = 1024

/** A burst may mix slow runs with quick ones. So it is over only after this many quick runs in a row. */
export const calmRuns = 32

/** The least that is expected of a new actor, if its procedure cannot be stopped. It is enough to get no brief try. */
const unstoppableMs = 250

/** How often an actor has run a procedure lately. Each standing gets an equal share, so regular actors pass a burst of others. */
export type Standing = "new" | "known" | "regular"

const regularRuns = 3

export type Named =
  & Pick<Runnable, "procedure" | "actor" | "sender" | "cohort" | "isDue">
  & Partial<Pick<Runnable, "limitMs">>

/** The author of a procedure without a time limit is sure that it is quick. If a run is slow, the process was probably paused. */
const isQuickAgain = ({ limitMs }: Named, ms: number): boolean => limitMs === Infinity && ms < lightMs

/** Whether the same is known of two runs. */
export const areAlike = (a: Named, b: Named): boolean =>
  a.procedure === b.procedure && a.actor === b.actor && a.sender === b.sender && a.cohort === b.cohort &&
  a.isDue === b.isDue

/** The times of the latest runs, since the last light one. */
type Streak = ReadonlyArray<number>

const none: Streak = []

const sourcesOf = ({ cohort, sender }: Named): ReadonlyArray<string> =>
  sender === undefined ? [String(cohort)] : [sender, String(cohort)]

/** What the runs that nobody could foresee say about the next one. */
class Trend {
  private readonly ofSources = new Recent<Streak>(maxRemembered)
  /** The latest slow runs. It has only the first from each source, so one burst does not speak for all. */
  private ofAll = none
  private quickRuns = 0
  /** So many runs from one source make a trend, or one more from different sources. */
  private readonly length: number

  constructor(length: number) {
    this.length = length
  }

  of(run: Named): number {
    const { length, ofAll } = this
    return Math.max(ofAll.length > length ? Math.min(...ofAll) : 0, this.ofBurst(run))
  }

  isSlowSource(source: string): boolean {
    return this.ofSources.get(source)?.every((ms) => ms >= slowMs) === true
  }

  /** What the runs from its own sources say. */
  private ofBurst(run: Named): number {
    const { length, ofSources } = this
    let ms = 0
    if (ofSources.isEmpty) return ms
    for (const source of sourcesOf(run)) {
      const streak = ofSources.get(source)
      if (streak?.length === length) ms = Math.max(ms, Math.min(...streak))
    }
    return ms
  }

  note(run: Named, ms: number): void {
    const { length, ofSources } = this
    this.quickRuns = ms < slowMs ? Math.min(this.quickRuns + 1, calmRuns) : 0
    if (this.quickRuns === calmRuns || isQuickAgain(run, ms)) this.ofAll = none
    if (ms < lightMs) {
      if (!ofSources.isEmpty) sourcesOf(run).forEach((source) => ofSources.delete(source))
      return
    }
    const sources = sourcesOf(run)
    const isFirst = sources.every((source) => !this.isSlowSource(source))
    if (isFirst && ms >= slowMs) this.ofAll = [...this.ofAll, ms].slice(-length - 1)
    for (const source of sources) ofSources.set(source, [...ofSources.get(source) ?? none, ms].slice(-length))
  }
}

/** A known actor speaks for itself, so it takes more runs to doubt it. */
class Trends {
  readonly ofNew = new Trend(1)
  readonly ofKnown = new Trend(2)

  note(run: Named, ms: number, lastMs: number | undefined): void {
    if (lastMs === undefined) this.ofNew.note(run, ms)
    else if (lastMs < slowMs) this.ofKnown.note(run, lastMs < lightMs || ms > surprise * lastMs ? ms : 0)
  }
}

interface Quick {
  ms: number
  runs: number
  /** The epoch of its latest run. */
  endedIn: number
}

interface Slow {
  readonly ms: number
  /** The epoch of its latest run that has ended by itself, if any has. */
  readonly endedIn: number | undefined
  /** The time after which its latest run was stopped, or 0. */
  readonly stoppedMs: number
}

/** The costs of one procedure. */
class OfProcedure {
  /** They are kept apart, so that a crowd of quick actors cannot push them out. */
  readonly slowActors = new Recent<Slow>(maxRemembered)
  /** After a late stop, it counts as unstoppable until so many more new actors have been quick. */
  unstoppableRuns = 0
  /** About the longest of the latest slow runs that have ended by themselves. */
  neededMs = 0
  /** Only a run of this epoch shows that an actor's next one will end. */
  epoch = 0
  private readonly ofRequests = new Trends()
  private readonly ofDueRows = new Trends()
  /** Two generations, since every call changes them, and evicting one at a time is slow. */
  private quick = new Map<string, Quick>()
  private earlier = new Map<string, Quick>()

  trendsOf({ isDue }: Named): Trends {
    return isDue ? this.ofDueRows : this.ofRequests
  }

  ofActor(actor: string): number | undefined {
    const slow = this.slowActors.isEmpty ? undefined : this.slowActors.get(actor)
    return slow?.ms ?? this.quickOf(actor)?.ms
  }

  quickOf(actor: string): Quick | undefined {
    return this.quick.get(actor) ?? this.earlier.get(actor)
  }

  endedIn(actor: string): number | undefined {
    return (this.slowActors.get(actor) ?? this.quickOf(actor))?.endedIn
  }

  noteActor(actor: string, ms: number, stoppedMs: number): void {
    const { epoch } = this
    if (ms >= slowMs) {
      return this.slowActors.set(actor, { ms, stoppedMs, endedIn: stoppedMs === 0 ? epoch : this.endedIn(actor) })
    }
    if (!this.slowActors.isEmpty) this.slowActors.delete(actor)
    const quick = this.quickOf(actor) ?? { ms, runs: 0, endedIn: epoch }
    quick.ms = quick.runs >= calmRuns && quick.ms < lightMs ? Math.min(ms, nextAtMost(quick.ms)) : ms
    quick.runs++
    quick.endedIn = epoch
    if (this.quick.set(actor, quick).size < maxRemembered) return
    this.earlier = this.quick
    this.quick = new Map()
  }
}

export class Costs {
  private readonly procedures = new Map<string, OfProcedure>()
  /** The scheduler asks several times in a row about each run, and the next is often like it. */
  private latest: { readonly run: Named; readonly ms: number } | undefined

  /** The time that a run is expected to take; 0 if nothing is known. */
  of(run: Named): number {
    if (this.latest === undefined || !areAlike(this.latest.run, run)) this.latest = { run, ms: this.predict(run) }
    return this.latest.ms
  }

  private predict(run: Named): number {
    const known = this.procedures.get(run.procedure)
    if (known === undefined) return 0
    const ms = known.ofActor(run.actor)
    if (ms === undefined) {
      return Math.max(known.trendsOf(run).ofNew.of(run), known.unstoppableRuns > 0 ? unstoppableMs : 0)
    }
    return ms >= slowMs ? ms : Math.max(ms, known.trendsOf(run).ofKnown.of(run))
  }

  standingOf({ actor, procedure }: Named): Standing {
    const quick = this.procedures.get(procedure)?.quickOf(actor)
    return quick === undefined ? "new" : quick.runs < regularRuns ? "known" : "regular"
  }

  /** Whether this very actor has been slow, and not just others like it. */
  isKnownSlow({ actor, procedure }: Named): boolean {
    return this.procedures.get(procedure)?.slowActors.get(actor) !== undefined
  }

  /** Whether a stop of this procedure may come late; see `LateStops.ts`. */
  isUnstoppable({ procedure }: Named): boolean {
    const known = this.procedures.get(procedure)
    return known !== undefined && known.unstoppableRuns > 0
  }

  noteStop(procedure: string, when: "late" | "in time"): void {
    this.changing(procedure).unstoppableRuns = when === "late" ? calmRuns : 0
  }

  /** Whether the latest messages of its sender were slow. */
  hasSlowSender(run: Named): boolean {
    const trends = this.procedures.get(run.procedure)?.trendsOf(run)
    if (run.sender === undefined || trends === undefined) return false
    return trends.ofNew.isSlowSource(run.sender) || trends.ofKnown.isSlowSource(run.sender)
  }

  /** Whether a recent run of this procedure for this actor has ended by itself. */
  hasEnded({ actor, procedure }: Named): boolean {
    const known = this.procedures.get(procedure)
    return known !== undefined && known.endedIn(actor) === known.epoch
  }

  /** From now on, the runs of a procedure that have ended so far say nothing about the next ones. */
  doubtEnded(procedure: string): void {
    this.changing(procedure).epoch++
  }

  /** The time that the slow runs of a procedure have needed lately; 0 if none has ended. */
  neededMs({ procedure }: Named): number {
    return this.procedures.get(procedure)?.neededMs ?? 0
  }

  /** The time after which the latest run for this actor was stopped; 0 if it was not. */
  wasStoppedAfter({ actor, procedure }: Named): number {
    return this.procedures.get(procedure)?.slowActors.get(actor)?.stoppedMs ?? 0
  }

  /** Forgets all runs. Each long one then begins with a brief try again. */
  clear(): void {
    this.latest = undefined
    this.procedures.clear()
  }

  /** Notes a run that has ended after this time, or was stopped then. */
  note(run: Named, ms: number, hasEnded: boolean): void {
    const known = this.changing(run.procedure)
    const lastMs = known.ofActor(run.actor)
    if (known.unstoppableRuns > 0 && lastMs === undefined) {
      known.unstoppableRuns = ms < slowMs ? known.unstoppableRuns - 1 : calmRuns
    }
    if (hasEnded && ms >= slowMs) known.neededMs = Math.max(ms, known.neededMs * fading.by)
    if (run.cohort !== undefined) known.trendsOf(run).note(run, ms, lastMs)
    const fadedMs = isQuickAgain(run, ms) ? 0 : Math.min(lastMs ?? 0, fading.from) * fading.by
    known.noteActor(run.actor, Math.max(ms, fadedMs), hasEnded ? 0 : ms)
  }

  private changing(procedure: string): OfProcedure {
    this.latest = undefined
    let known = this.procedures.get(procedure)
    if (known === undefined) this.procedures.set(procedure, known = new OfProcedure())
    return known
  }
}
