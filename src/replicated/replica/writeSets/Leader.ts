/**
 * The leader's way from requests to write sets in the log: take a batch, evaluate it, and submit the result.
 *
 * If a write set is lost or in doubt, the leader drops all that was computed after it, and starts again from the
 * installed state. It never gives a write set another predecessor. The calls run again, and their sessions keep them
 * from taking effect twice.
 *
 * @module
 */
import { Cause, Effect, Option, Schedule, type Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import type { ProposeError } from "../../../protocols/ReplicatedLog.ts"
import type { Entry } from "../../machine/Batch.ts"
import { idOf, type Link, maxHeaderLength, originIn, type Part, toCommands } from "../../machine/log/Chain.ts"
import { withWriteSets } from "../../machine/log/ClusterVersion.ts"
import type { IsCommon, Suspect, Upkeep } from "../../machine/deploy/Upkeep.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import type { LongRun, WriteSet } from "../../machine/WriteSet.ts"
import type { Core } from "../core.ts"
import { outcomeOf, type RequestQueue, type Unanswered, unavailable, unknown } from "../RequestQueue.ts"
import { lightMs } from "../turns/Costs.ts"
import type { LateStops } from "../turns/LateStops.ts"
import type { LongReads } from "../turns/LongReads.ts"
import { nameOfRun, reportOf } from "../turns/names.ts"
import { batchSliceMs, restMs, sliceMs } from "../turns/Turns.ts"
import { Agendas, type AwaitedUntil } from "./Agendas.ts"
import { HeldAnswers, type Proposal } from "./HeldAnswers.ts"
import { type Plan, Slice } from "./Slice.ts"
import { type Hold, TimeLimits } from "./TimeLimits.ts"

interface Dependencies extends
  Pick<
    Core,
    "origin" | "log" | "submit" | "machine" | "backlogs" | "onDefect" | "timers" | "turns" | "fork" | "budget"
  > {
  readonly queue: RequestQueue
  readonly lateStops: LateStops
  readonly longReads: LongReads
  /** All slots below are installed. */
  readonly installedEnd: () => number
  /** Whether it has applied what was on its disk. */
  readonly hasReplayed: () => boolean
  readonly isCommon: IsCommon
  readonly isDeploying: () => boolean
  /** See `Call.expectsMigration`. */
  readonly expectsMigration: (service: string) => boolean
}

/** A hold lasts so much longer than its work, so that the result can arrive. */
const marginMs = 3000

/** The longest pause before a command is proposed again, or the log is tried after it has refused one. */
const pauseMs = 100

/**
 * When a result is proposed again, while it is not decided. After a long handler the connections may be dead, and the hold would
 * end before the log gives up.
 */
const copiesAtMs = { whole: [0, 25, 50, 75, 125, 250, 500, 1000, 1500], part: [0, 750, 1500] }

/** For so long after a write set in several parts, all runs are weighed. */
const weighingMs = 10_000

/** An evaluator, and the due rows that wait for it. */
interface Working {
  readonly evaluator: LeaderEvaluator
  readonly agendas: Agendas
}

/** The part of a replica that works while it leads. */
export class Leader {
  /** Invariant: its evaluator has evaluated exactly the installed batches, and those in `held`. */
  private working: Working | undefined
  /** The upkeep of a stopped evaluator, unless a slice of it was lost. Without it, each stop would begin all backfills anew. */
  private earlierUpkeep: Upkeep | undefined
  readonly held: HeldAnswers
  private readonly limits: TimeLimits
  /** The indexes in which an inspection has found other keys than this program gives. */
  private readonly suspects: Array<Suspect> = []
  /** Ends the wait for the holder of another hold, or for a log that has refused a command. */
  private endPause: (() => void) | undefined
  /** Whether the latest batch has run no due row. If any are due, they wait for a turn. */
  private hasRunNoRows = false
  private cancelTick: (() => void) | undefined
  private readonly awaitedUntilMs: AwaitedUntil = new Map()
  private isThrottled = false
  private weighsAllUntilMs = -Infinity
  private partLength = knobs.writeSetPartLength
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.held = new HeldAnswers(dependencies.machine, dependencies.queue)
    this.limits = new TimeLimits(dependencies)
  }

  get evaluator(): LeaderEvaluator | undefined {
    return this.working?.evaluator
  }

  /** Whether other leaders wait for this node's next batch. */
  get holdsLog(): boolean {
    return this.limits.holdsLog
  }

  /** Whether it has something to do besides its requests. */
  get hasWork(): boolean {
    return this.limits.hold !== undefined || this.evaluator?.upkeep.isDone !== true ||
      this.working?.agendas.areBehind === true
  }

  /** Whether an entry must wait for the due rows of its service. */
  awaitsRows(entry: Entry): boolean {
    return this.working?.agendas.holdUp(entry) === true
  }

  // Into the log.

  /** Proposes the next batch, if there is one and nothing is in its way. */
  propose(): void {
    if (this.mustWait) return
    if (this.working === undefined) {
      this.with.fork(Effect.map(this.with.log.status, ({ decided }) => this.begin(decided)))
    } else this.proposeNext(this.working)
  }

  /** Asks for a batch because something is due. Rows that wait for their turn stay due, and must not fill the log with ticks. */
  tick(): void {
    const { machine, queue, timers } = this.with
    this.cancelTick?.()
    // The next slice of a backlog comes by itself, unless the evaluator is dropped meanwhile.
    if (this.working?.agendas.areBehind === true) this.cancelTick = timers.after(sliceMs, () => this.tick())
    else if (this.hasRunNoRows && machine.isOverdue) timers.after(sliceMs, () => queue.tick())
    else queue.tick()
  }

  private proposeNext(working: Working): void {
    const { agendas, evaluator } = working
    const hold = this.limits.holdFor((this.with.queue.slow ?? agendas.slow)?.runnable)
    if (hold !== undefined) return this.askForHold(evaluator, hold)
    const plan = this.plan(agendas)
    const hasUpkeep = plan._tag === "Quick" && this.doUpkeep(evaluator)
    const slice = this.working === working ? this.sliceFor(working, plan, hasUpkeep) : undefined
    if (slice === undefined) return
    const evaluation = this.evaluate(working, slice, hasUpkeep)
    if (evaluation === undefined) return
    const requests = slice.draft.requests.slice(0, evaluation.answers.length)
    this.submit({ evaluation, requests, hasUpkeep, isFullOfRows: slice.isFullOfRows }, slice)
    if (this.mayRunAhead && agendas.areBehind) this.wake()
  }

  /** A slow call or row that has the turn runs by itself. */
  private plan(agendas: Agendas): Plan {
    const { queue, turns } = this.with
    if (queue.slow !== undefined) return { _tag: "SlowCall", runnable: queue.slow.runnable }
    const service = agendas.slow?.service
    const chosen = service && agendas.of(service).takeSlow()
    if (service && chosen) return { _tag: "SlowRow", service, row: chosen.row, runnable: chosen.runnable }
    if (service !== undefined) queue.wake()
    return { _tag: "Quick", hasRows: (!this.held.isFullOfRows || this.mayRunAhead) && turns.mayRun("due", this.wake) }
  }

  /** Usually one slice of a backlog is under way at a time. A second may follow many light rows, if no client would wait for it. */
  private get mayRunAhead(): boolean {
    const { held: { oldest, size }, with: { queue, turns } } = this
    const isLight = oldest !== undefined && oldest.evaluation.writeSet.dueRows * lightMs > batchSliceMs
    return size === 1 && isLight && queue.isEmpty && !turns.isAwaitingLog()
  }

  /** Does a slice of upkeep if one is due, and returns whether it has. If that needs a hold, it drops the evaluator. */
  private doUpkeep(evaluator: LeaderEvaluator): boolean {
    const { held, holdsLog, with: { isCommon, turns } } = this
    const { upkeep } = evaluator
    for (let suspect; (suspect = this.suspects.pop()) !== undefined;) upkeep.invalidateIndexes(suspect)
    if (upkeep.isDone || held.hasUpkeep || !(holdsLog || turns.mayRun("upkeep", this.wake))) return false
    const task = upkeep.next(isCommon)
    if (task === undefined) return false
    if (!turns.slice("upkeep", () => this.limits.runUpkeep(evaluator, task))) this.startOver()
    return true
  }

  /** Takes the requests that may run. Returns `undefined` if there is nothing to propose. */
  private sliceFor({ agendas, evaluator }: Working, plan: Plan, hasUpkeep: boolean): Slice | undefined {
    const { held, holdsLog, with: { machine, queue, turns } } = this
    const isOpen = held.size === 0 || this.mayRunAhead
    const hasRows = plan._tag !== "Quick" || (plan.hasRows && isOpen && agendas.areBehind)
    const hasOtherWork = hasRows || hasUpkeep || holdsLog || queue.wantsTick || evaluator.hasNews
    const takesCalls = plan._tag === "SlowCall" ||
      (plan._tag === "Quick" && !queue.isEmpty && turns.mayRun("calls", this.wake))
    if (!hasOtherWork && !takesCalls) return undefined
    const draft = queue.take(withWriteSets, evaluator, takesCalls ? undefined : 0)
    if (hasOtherWork || draft.requests.length > 0) {
      const weighsAll = turns.nowMs() < this.weighsAllUntilMs
      const prefetcher = machine.tables?.prefetcher
      return new Slice({ turns, agendas, evaluator, weighsAll, holdsLog, prefetcher }, plan, draft)
    }
    // All calls that it has looked at are slow.
    if (!queue.isEmpty) this.pause(restMs)
    return undefined
  }

  /** Runs the handlers. The requests that get no answer go back into the queue, unless the batch is refused. */
  private evaluate({ agendas, evaluator }: Working, slice: Slice, hasUpkeep: boolean): Evaluation | undefined {
    const { backlogs, budget, fork, machine, queue, turns } = this.with
    const { requests } = slice.draft
    evaluator.setFull(budget.full !== undefined)
    evaluator.setLongestRun(turns.longestRunMs)
    evaluator.setExpectedMigrations(this.with.expectsMigration)
    const result = this.limits.evaluate(evaluator, slice)
    machine.tables?.prefetcher.learn()
    if ("refusal" in result) {
      this.startOver(hasUpkeep ? undefined : evaluator.upkeep)
      if (result.refusal === undefined) return void queue.retry(requests)
      fork(Effect.logError(result.refusal))
      return void queue.fail(requests, unavailable(result.refusal))
    }
    backlogs.observe(evaluator, (service) => agendas.isBehind(service))
    this.hasRunNoRows = result.writeSet.dueRows === 0
    if (result.answers.length < requests.length) queue.retry(requests.slice(result.answers.length))
    else if (!queue.isEmpty) queue.wake()
    queue.unblock()
    const longRun = this.limits.takeLongRun()
    return longRun === undefined ? result : { ...result, writeSet: { ...result.writeSet, longRun } }
  }

  /** Decided is not enough: the chain may still skip the write set. So only failures matter here, and the answers wait for `installed`. */
  private submit(proposal: Omit<Proposal, "id" | "isAlone" | "sinceMs" | "workedMs">, slice?: Slice): void {
    const { held, holdsLog, with: { fork, machine, submit, turns } } = this
    const { evaluation, evaluation: { writeSet, writeSet: { holdMs } }, hasUpkeep, isFullOfRows, requests } = proposal
    // A handler may have caught the error of a row that could not be read.
    if (machine.tables?.store.failure !== undefined) throw machine.tables.store.failure
    this.limits.hold = holdMs === undefined ? undefined : { limitMs: holdMs - marginMs, isGranted: false }
    const id = idOf(writeSet.head)
    const commands = toCommands(writeSet, held.lastId, this.partLength, hasUpkeep || slice?.isUnchecked !== true)
    if (commands.length > 1) this.weighsAllUntilMs = turns.nowMs() + weighingMs
    const only = commands.length === 1 && !holdsLog ? commands[0] : undefined
    const isAlone = only === undefined || holdMs !== undefined
    held.add({
      id,
      evaluation,
      requests,
      isAlone,
      hasUpkeep,
      isFullOfRows,
      sinceMs: turns.nowMs(),
      workedMs: turns.workedMs,
    })
    const onFailure = (cause: Cause.Cause<ProposeError>) => this.failed(id, cause, only === undefined)
    if (only !== undefined) return submit(only, onFailure)
    if (slice?.hadSlowRun === true && commands.length > 1) turns.beginSending()
    fork(Effect.matchCause(this.proposeUntilDecided(id, commands), { onSuccess: () => {}, onFailure }))
  }

  // Out of the log.

  /** Notes a write set that is decided and installed. `own` is its evaluation, if it is the oldest one in `held`. */
  installed({ entries, head, holdFor, holdMs, longRun }: WriteSet, own: Evaluation | undefined): void {
    const { held, with: { hasReplayed, longReads, origin, turns } } = this
    if (entries > 0 || own === undefined) turns.used("calls", 0)
    turns.overruns.lostRuns.hear(head.origin, longRun)
    longReads.installed(head.origin, holdMs)
    if (own === undefined) {
      this.overtaken()
      // A hold that this node gave up may still reach the log. The others then wait for its next batch.
      if (head.origin === origin) return this.takeHold(holdMs)
      if (holdMs !== undefined) this.awaitHolder(head.origin, holdMs, holdFor)
      if (longRun !== undefined && hasReplayed()) this.hear(longRun)
      return
    }
    this.resume()
    const { hasUpkeep, isFullOfRows, sinceMs, workedMs } = held.oldest ?? violated("its own write set is not under way")
    if (hasUpkeep) turns.rest("upkeep")
    turns.installed(turns.nowMs() - sinceMs, isFullOfRows, turns.workedMs - workedMs)
    held.release()
    if (held.size === 0) turns.endSending()
    this.takeHold(holdMs)
  }

  private takeHold(holdMs: number | undefined): void {
    if (holdMs === undefined) return
    this.limits.hold = { limitMs: holdMs - marginMs, isGranted: true }
    // The answers that have just been released must leave first.
    this.pause(restMs)
  }

  /** If no result comes, the run may have ended its node. Only a brief try shows whether it fills the heap. */
  private awaitHolder(holder: string, holdMs: number, run: LongRun | undefined): void {
    const { fork, turns } = this.with
    if (run !== undefined) turns.overruns.lostRuns.begins(holder, run, 0)
    this.pause(holdMs, () => {
      turns.costs.clear()
      if (run === undefined) return
      fork(Effect.logWarning(`a run of ${run.procedure} for ${run.actor} was lost: its node has ended, or is cut off`))
    })
  }

  private hear(run: LongRun): void {
    const { machine, turns } = this.with
    turns.hear(run)
    // The calls of its service have waited long enough for due rows.
    const service = machine.services.keys().find((name) => run.procedure.startsWith(`${name}.onDue`))
    if (service !== undefined && run.culprit !== undefined) this.awaitedUntilMs.set(service, -Infinity)
  }

  /** Notes that another batch has counted. The write sets under way have lost their predecessor, so their calls run again. */
  overtaken(): void {
    this.dropAll(undefined)
  }

  /** Notes a part in the log that has completed no write set. */
  passed({ id }: Part, { _tag }: Link): void {
    this.with.turns.overruns.lostRuns.hear(originIn(id), undefined)
    if (_tag === "Skipped") this.drop(id, unknown)
    else if (this.endPause !== undefined) this.pause(marginMs)
  }

  // Other events.

  /** Drops the evaluator, because this node does not lead. */
  stepDown(): void {
    this.dropEvaluator()
    this.limits.hold = undefined
  }

  /** Ends all requests under way as unknown. */
  forget(): void {
    this.dropAll(unknown)
  }

  /** Has indexes rebuilt. */
  rebuild(suspect: Suspect): void {
    this.suspects.push(suspect)
    this.with.queue.wake()
  }

  /** Holds back further batches, or lets them go on. */
  throttle(isOn: boolean): void {
    if (this.isThrottled && !isOn) this.with.queue.wake()
    this.isThrottled = isOn
  }

  /** Goes on from the installed state, whose tables have moved. */
  renew(): void {
    this.dropEvaluator()
    this.held.forgetStates()
  }

  // Beginning, and beginning again.

  private get mustWait(): boolean {
    return this.endPause !== undefined || !this.held.isOpen || (this.isThrottled && !this.holdsLog)
  }

  /** An evaluator starts from the installed state. So nothing may be under way, and all that is decided should be installed. */
  private begin(decided: number): void {
    const { earlierUpkeep, held, with: { installedEnd, isDeploying, machine, turns } } = this
    if (held.size > 0 || (installedEnd() < decided && !this.holdsLog) || !machine.takesWriteSets) return
    this.dropEvaluator()
    const evaluator = machine.fork({ isDeploying, overrunOf: (run) => turns.overruns.defectOf(run, nameOfRun) })
    if (earlierUpkeep !== undefined) evaluator.upkeep.continueFrom(earlierUpkeep)
    this.proposeNext(
      this.working = { evaluator, agendas: new Agendas(evaluator, turns, this.wake, this.awaitedUntilMs) },
    )
  }

  /** Goes on with a new evaluator, once nothing is under way. */
  startOver(upkeep?: Upkeep): void {
    this.dropEvaluator()
    this.earlierUpkeep = upkeep
    this.wake()
  }

  private dropEvaluator(): void {
    this.working?.agendas.close()
    this.working = this.earlierUpkeep = undefined
    this.hasRunNoRows = false
    this.with.queue.unblock()
  }

  /** Proposes an empty write set that asks for a hold. */
  private askForHold(evaluator: LeaderEvaluator, { limitMs, runnable }: Hold): void {
    const { entries: _, ...head } = this.with.queue.take(withWriteSets, evaluator, 0).batch
    const passed = evaluator.pass(head)
    const hold = { holdMs: limitMs + marginMs, ...runnable && { holdFor: reportOf(runnable, limitMs) } }
    const evaluation = { ...passed, writeSet: { ...passed.writeSet, ...hold } }
    this.submit({ evaluation, requests: [], hasUpkeep: false, isFullOfRows: false })
  }

  /** Proposes one part after the other, each until it is decided. An exact copy does no harm. */
  private proposeUntilDecided(id: string, commands: ReadonlyArray<Schema.Json>): Effect.Effect<void, ProposeError> {
    const propose = (command: Schema.Json) =>
      Effect.suspend(() => this.held.has(id) ? Effect.asVoid(this.with.log.propose(command)) : Effect.void)
    const again = {
      while: ({ _tag }: ProposeError) => _tag !== "CommandTooLong" && _tag !== "ProposalTimeout",
      schedule: Schedule.min([Schedule.exponential(restMs), Schedule.spaced(pauseMs)]),
      times: marginMs / pauseMs,
    }
    const attempt = (command: Schema.Json, afterMs: number) =>
      Effect.retry(afterMs === 0 ? propose(command) : Effect.delay(propose(command), afterMs), again)
    const delaysOf = (at: number) => at > 0 ? [0] : copiesAtMs[commands.length === 1 ? "whole" : "part"]
    return Effect.forEach(
      commands,
      (command, at) => Effect.raceAllFirst(delaysOf(at).map((ms) => attempt(command, ms))),
      { discard: true },
    )
  }

  private failed(id: string, cause: Cause.Cause<ProposeError>, wasRepeated: boolean): void {
    const error = Option.getOrUndefined(Cause.findErrorOption(cause))
    const shorter = error?._tag === "CommandTooLong" ? error.maxLength - maxHeaderLength : 0
    if (shorter > 1) this.partLength = Math.min(this.partLength, shorter)
    const outcome = shorter > 1 ? undefined : wasRepeated ? unknown : outcomeOf(cause)
    if (outcome?._tag === "Unavailable" && this.held.has(id)) this.pause(pauseMs)
    this.drop(id, outcome)
  }

  private drop(id: string, outcome: Unanswered | undefined): void {
    if (!this.held.has(id)) return
    this.startOver()
    this.held.dropFrom(id, outcome)
    this.with.turns.endSending()
  }

  private dropAll(outcome: Unanswered | undefined): void {
    this.stepDown()
    this.resume()
    if (this.held.oldest !== undefined) this.drop(this.held.oldest.id, outcome)
  }

  // Pauses.

  private pause(ms: number, onExpiry?: () => void): void {
    this.resume()
    this.endPause = this.with.timers.after(ms, () => {
      this.endPause = undefined
      onExpiry?.()
      this.wake()
    })
  }

  private resume(): void {
    this.endPause?.()
    this.endPause = undefined
  }

  private readonly wake = (): void => this.with.queue.wake()
}
