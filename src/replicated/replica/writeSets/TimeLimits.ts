/**
 * Runs a leader's batches and its upkeep under time limits.
 *
 * A node sends no heartbeats while a handler runs. So a long handler would cost it the leadership, and then its successor too.
 * Therefore a batch first gets only a short time. If that is not enough, the leader puts a *hold* into the log, which asks all
 * other leaders to wait for its next batch. Then it evaluates with the handler's full time limit, and proposes the result
 * whether or not it still leads. Safety does not depend on holds, only on the chain.
 *
 * @module
 */
import { Option } from "effect"
import type { Batch } from "../../machine/Batch.ts"
import type { Task } from "../../machine/deploy/Upkeep.ts"
import type { Evaluation, Run } from "../../machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import type { Core } from "../core.ts"
import { overrun, Quarantine } from "../Overruns.ts"

/** A batch takes no further entries or due rows once it has run for this long. */
const enoughMs = 25

/** A batch that runs longer needs a hold. It is half an election timeout. */
const briefMs = 250

/** The time that a hold grants to work which has no limit of its own. */
const unlimitedHoldMs = 30_000

/** A batch has no result, and its evaluator must not be used again. */
export interface Spoiled {
  /** Why the batch is refused. Otherwise it is worth another try: with a hold, or without the runs that were at fault. */
  readonly refusal: string | undefined
}

const tryAgain: Spoiled = { refusal: undefined }

export class TimeLimits {
  /** The time that the next batch needs, and whether the log has granted it. */
  hold: { readonly limitMs: number; readonly isGranted: boolean } | undefined
  readonly quarantine: Quarantine
  private readonly with: Pick<Core, "machine" | "nowMs" | "timers">

  constructor(dependencies: TimeLimits["with"]) {
    this.with = dependencies
    this.quarantine = new Quarantine(dependencies.nowMs)
  }

  /** Whether other leaders wait for this node's next batch. */
  get holdsLog(): boolean {
    return this.hold?.isGranted === true
  }

  /** Runs a slice of upkeep. Returns false if that needs a hold, and has spoiled the evaluator. */
  runUpkeep(evaluator: LeaderEvaluator, { mayBeLong, run }: Task): boolean {
    const { within } = this.with.timers
    if (mayBeLong !== true || this.holdsLog || within === undefined) run()
    else if (Option.isNone(within(briefMs / 2, run))) {
      evaluator.discard()
      this.hold = { limitMs: unlimitedHoldMs, isGranted: false }
      return false
    }
    return true
  }

  /** Evaluates the entries of a batch, or the first ones of them. */
  evaluate(evaluator: LeaderEvaluator, batch: Batch): Evaluation | Spoiled {
    const evaluation = this.run(evaluator, batch)
    if (evaluation === undefined) return this.timedOut(evaluator)
    const { spoiled } = evaluator
    return spoiled === undefined ? evaluation : this.blame(spoiled.runs, spoiled.defect)
  }

  /** Returns `undefined` if the time was up. */
  private run(evaluator: LeaderEvaluator, batch: Batch): Evaluation | undefined {
    const { machine: { tables }, nowMs, timers: { within } } = this.with
    const isTimed = within !== undefined && evaluator.isTimed(batch)
    // With a store, even the shortest handler may wait for the disk.
    if (!isTimed && tables === undefined) return evaluator.evaluate(batch)
    const untilMs = within === undefined ? Infinity : nowMs() + enoughMs
    const takes = (index: number) => {
      if (index > 0 && nowMs() > untilMs) return false
      tables?.prefetcher.before(batch.entries, index)
      return true
    }
    const isOver = isTimed && !this.holdsLog ? () => nowMs() > untilMs : undefined
    const run = () => evaluator.evaluate(batch, takes, isOver)
    const evaluation = isTimed ? Option.getOrUndefined(within(this.hold?.limitMs ?? briefMs, run)) : run()
    tables?.prefetcher.learn()
    return evaluation
  }

  /** Asks for a hold with the full time limit of the handler that was running. If that has had its time already, its call dies. */
  private timedOut(evaluator: LeaderEvaluator): Spoiled {
    const { running } = evaluator
    evaluator.discard()
    const limitMs = running === undefined || running.limitMs === Infinity ? unlimitedHoldMs : running.limitMs
    if (this.hold !== undefined && this.hold.limitMs >= limitMs) {
      return this.blame(running === undefined ? [] : [running], overrun(limitMs))
    }
    this.hold = { limitMs: Math.max(Math.ceil(limitMs), briefMs), isGranted: false }
    return tryAgain
  }

  /** Has these runs die at once next time. If they were dying that way already, no handler is at fault. */
  private blame(runs: ReadonlyArray<Run>, defect: Error): Spoiled {
    const fresh = runs.filter((run) => this.quarantine.defectOf(run) === undefined)
    for (const run of fresh) this.quarantine.add(run, defect)
    if (fresh.length > 0) return tryAgain
    this.hold = undefined
    return { refusal: `a batch has failed outside its handlers, in deadlines.next or a Schema: ${defect.message}` }
  }
}
