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
import { knobs } from "../../../internal/knobs.ts"
import type { ProposeError } from "../../../protocols/ReplicatedLog.ts"
import { idOf, type Link, maxHeaderLength, type Part, toCommands } from "../../machine/Chain.ts"
import { withWriteSets } from "../../machine/ClusterVersion.ts"
import type { IsCommon, Suspect } from "../../machine/deploy/Upkeep.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import type { WriteSet } from "../../machine/WriteSet.ts"
import type { Core } from "../core.ts"
import {
  type Draft,
  outcomeOf,
  type Request,
  type RequestQueue,
  type Unanswered,
  unavailable,
  unknown,
} from "../RequestQueue.ts"
import { HeldAnswers } from "./HeldAnswers.ts"
import { TimeLimits } from "./TimeLimits.ts"

interface Dependencies
  extends Pick<Core, "origin" | "log" | "submit" | "machine" | "backlogs" | "timers" | "nowMs" | "fork" | "budget"> {
  readonly queue: RequestQueue
  /** All slots below are installed. */
  readonly installedEnd: () => number
  readonly isCommon: IsCommon
  readonly isDeploying: () => boolean
}

/** A hold lasts so much longer than its work, so that the result can arrive. */
const marginMs = 3000

/** The pause before a command is proposed again, or the log is tried after it has refused one. */
const pauseMs = 100

/** The rest after a slice of upkeep, or of due rows. Without one, a node would hardly look at its sockets. */
const restMs = 2

/** A batch, and whether a slice of upkeep has changed the evaluator before it. */
interface Taken extends Draft {
  readonly hasUpkeep: boolean
}

/** The part of a replica that works while it leads. */
export class Leader {
  /** Invariant: it has evaluated exactly the installed batches, and those in `held`. */
  evaluator: LeaderEvaluator | undefined
  readonly held: HeldAnswers
  private readonly limits: TimeLimits
  /** The indexes in which an inspection has found other keys than this program gives. */
  private readonly suspects: Array<Suspect> = []
  /** Ends the wait for the holder of another hold, or for a log that has refused a command. */
  private endPause: (() => void) | undefined
  private restsFromUpkeep = false
  private isThrottled = false
  private partLength = knobs.writeSetPartLength
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.held = new HeldAnswers(dependencies.machine, dependencies.queue)
    this.limits = new TimeLimits(dependencies)
  }

  /** Whether other leaders wait for this node's next batch. */
  get holdsLog(): boolean {
    return this.limits.holdsLog
  }

  /** Whether it has something to do besides its requests. */
  get hasWork(): boolean {
    return this.limits.hold !== undefined || this.evaluator?.upkeep.isDone !== true
  }

  // Into the log.

  /** Proposes the next batch, if there is one and nothing is in its way. */
  propose(): void {
    if (this.mustWait) return
    if (this.evaluator === undefined) {
      this.with.fork(Effect.map(this.with.log.status, ({ decided }) => this.begin(decided)))
    } else this.proposeNext(this.evaluator)
  }

  private proposeNext(evaluator: LeaderEvaluator): void {
    const taken = this.take(evaluator)
    if (taken === undefined) return
    const evaluation = this.evaluate(evaluator, taken)
    if (evaluation === undefined) return
    this.submit(evaluation, taken.requests.slice(0, evaluation.answers.length), taken.hasUpkeep)
  }

  /** Does a slice of upkeep if one is due, and takes the requests that wait. Returns `undefined` if there is nothing to propose. */
  private take(evaluator: LeaderEvaluator): Taken | undefined {
    const { holdsLog, with: { isCommon, queue } } = this
    for (let suspect; (suspect = this.suspects.pop()) !== undefined;) evaluator.upkeep.invalidateIndexes(suspect)
    // One slice at a time leaves room for calls.
    const isDue = !evaluator.upkeep.isDone && (holdsLog || !this.restsFromUpkeep) && !this.held.hasUpkeep
    const task = isDue ? evaluator.upkeep.next(isCommon) : undefined
    if (task !== undefined && !this.limits.runUpkeep(evaluator, task)) return void this.startOver()
    if (queue.isEmpty && !holdsLog && task === undefined && !evaluator.hasNews) return undefined
    const { batch, requests } = queue.take(withWriteSets, evaluator)
    return { batch, requests, hasUpkeep: task !== undefined }
  }

  /** Runs the handlers. The requests that get no answer go back into the queue, unless the batch is refused. */
  private evaluate(evaluator: LeaderEvaluator, { batch, requests }: Draft): Evaluation | undefined {
    const { backlogs, fork, queue } = this.with
    evaluator.setFull(this.with.budget.full !== undefined)
    const result = this.limits.evaluate(evaluator, batch)
    if ("refusal" in result) {
      this.startOver()
      if (result.refusal === undefined) return void queue.retry(requests)
      fork(Effect.logError(result.refusal))
      return void queue.fail(requests, unavailable(result.refusal))
    }
    backlogs.observe(evaluator)
    if (result.answers.length < requests.length) queue.retry(requests.slice(result.answers.length))
    else if (!queue.isEmpty) queue.wake()
    if (evaluator.isSweeping) this.pause(restMs)
    return result
  }

  /** Decided is not enough: the chain may still skip the write set. So only failures matter here, and the answers wait for `installed`. */
  private submit(evaluation: Evaluation, requests: ReadonlyArray<Request>, hasUpkeep: boolean): void {
    const { held, holdsLog, with: { fork, machine, submit } } = this
    const { writeSet } = evaluation
    // A handler may have caught the error of a row that could not be read.
    if (machine.tables?.store.failure !== undefined) throw machine.tables.store.failure
    if (writeSet.holdMs === undefined) this.limits.hold = undefined
    const id = idOf(writeSet.head)
    const commands = toCommands(writeSet, held.lastId, this.partLength)
    const only = commands.length === 1 && !holdsLog ? commands[0] : undefined
    held.add({ id, evaluation, requests, isAlone: only === undefined, hasUpkeep })
    const onFailure = (cause: Cause.Cause<ProposeError>) => this.failed(id, cause, only === undefined)
    if (only !== undefined) submit(only, onFailure)
    else fork(Effect.matchCause(this.proposeUntilDecided(id, commands), { onSuccess: () => {}, onFailure }))
  }

  // Out of the log.

  /** Notes a write set that is decided and installed. `own` is its evaluation, if it is the oldest one in `held`. */
  installed({ head, holdMs }: WriteSet, own: Evaluation | undefined): void {
    if (own === undefined) {
      this.overtaken()
      if (holdMs !== undefined && head.origin !== this.with.origin) this.pause(holdMs)
      return
    }
    this.resume()
    if (holdMs !== undefined) this.limits.hold = { limitMs: holdMs - marginMs, isGranted: true }
    if (this.held.oldest?.hasUpkeep === true) this.restFromUpkeep()
    if (this.evaluator?.isSweeping === true) this.pause(restMs)
    this.held.release()
  }

  /** Notes that another batch has counted. The write sets under way have lost their predecessor, so their calls run again. */
  overtaken(): void {
    this.dropAll(undefined)
  }

  /** Notes a part in the log that has completed no write set. */
  passed({ id }: Part, { _tag }: Link): void {
    if (_tag === "Skipped") this.drop(id, unknown)
    else if (this.endPause !== undefined) this.pause(marginMs)
  }

  // Other events.

  /** Drops the evaluator, because this node does not lead. */
  stepDown(): void {
    this.evaluator = this.limits.hold = undefined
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
    this.evaluator = undefined
    this.held.forgetStates()
  }

  // Beginning, and beginning again.

  private get mustWait(): boolean {
    return this.endPause !== undefined || !this.held.isOpen || (this.isThrottled && !this.holdsLog)
  }

  /** An evaluator starts from the installed state. So nothing may be under way, and all that is decided should be installed. */
  private begin(decided: number): void {
    const { held, limits: { hold, quarantine }, with: { installedEnd, isDeploying, machine } } = this
    if (held.size > 0 || (installedEnd() < decided && !this.holdsLog) || !machine.takesWriteSets) return
    if (hold?.isGranted === false) return this.askForHold(hold.limitMs)
    this.proposeNext(this.evaluator = machine.fork({ isDeploying, overrunOf: (run) => quarantine.defectOf(run) }))
  }

  /** Goes on with a new evaluator, once nothing is under way. */
  startOver(): void {
    this.evaluator = undefined
    this.with.queue.wake()
  }

  /** Proposes an empty write set that asks for a hold. It keeps the service's time, since it runs no work that is due. */
  private askForHold(limitMs: number): void {
    const { machine, machine: { dateMs, nowMs, ordinal }, queue } = this.with
    const { entries: _, ...drafted } = queue.take(withWriteSets, machine, 0).batch
    const head = { ...drafted, nowMs, dateOffsetMs: (dateMs ?? nowMs) - nowMs }
    const nothing = { entries: 0, dueRows: 0, clients: [], transactions: [], services: [], published: [] }
    const writeSet = { head, ordinal, ...nothing, holdMs: limitMs + marginMs }
    this.submit({ writeSet, answers: [], late: [], states: [] }, [], false)
  }

  /** Proposes one part after the other, each until it is decided. An exact copy does no harm. */
  private proposeUntilDecided(id: string, commands: ReadonlyArray<Schema.Json>): Effect.Effect<void, ProposeError> {
    const propose = (command: Schema.Json) =>
      Effect.suspend(() => this.held.has(id) ? Effect.asVoid(this.with.log.propose(command)) : Effect.void)
    const again = {
      while: ({ _tag }: ProposeError) => _tag !== "CommandTooLong" && _tag !== "ProposalTimeout",
      schedule: Schedule.spaced(pauseMs),
      times: marginMs / pauseMs,
    }
    const attempt = (command: Schema.Json, afterMs: number) =>
      Effect.retry(afterMs === 0 ? propose(command) : Effect.delay(propose(command), afterMs), again)
    // After a long handler the connections may be dead, and the hold would end before the log gives up.
    const delaysOf = (at: number) => at === 0 ? [0, marginMs / 4, marginMs / 2] : [0]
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
  }

  private dropAll(outcome: Unanswered | undefined): void {
    this.stepDown()
    this.resume()
    if (this.held.oldest !== undefined) this.drop(this.held.oldest.id, outcome)
  }

  // Pauses.

  private pause(ms: number): void {
    this.resume()
    this.endPause = this.wakeAfter(ms, () => this.endPause = undefined)
  }

  private resume(): void {
    this.endPause?.()
    this.endPause = undefined
  }

  private restFromUpkeep(): void {
    this.restsFromUpkeep = true
    this.wakeAfter(restMs, () => this.restsFromUpkeep = false)
  }

  private wakeAfter(ms: number, prepare: () => void): () => void {
    return this.with.timers.after(ms, () => {
      prepare()
      this.with.queue.wake()
    })
  }
}
