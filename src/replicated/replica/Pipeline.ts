/**
 * The leader's way from requests to write sets in the log.
 *
 * It evaluates each batch on top of those that are still under way. So it knows the answers before the log has decided,
 * and must hold them back: `send` puts them into `sent`, and only `installed` passes them on, after the applier has
 * installed that very write set. On every other way out of `sent`, a request is evaluated again or gets `Unanswered`.
 *
 * If a write set is lost or in doubt, the pipeline drops all that was computed after it, and starts again from the
 * installed state. It never gives a write set another predecessor. The calls run again, and their sessions keep them
 * from taking effect twice.
 *
 * A node sends no heartbeats while a handler runs. So a long handler would cost it the leadership, and then its successor too.
 * Therefore a batch first gets only a short time. If that is not enough, the leader puts a *hold* into the log, which asks all
 * other leaders to wait for its next batch. Then it evaluates with the handler's full time limit, and proposes the result
 * whether or not it still leads. Safety does not depend on holds, only on the chain.
 *
 * @module
 */
import { Cause, Effect, Option, Schedule, type Schema } from "effect"
import type { ProposeError } from "../../protocols/ReplicatedLog.ts"
import type { Answer, Batch, Entry } from "../machine/Batch.ts"
import { idOf, type Link, maxHeaderLength, type Part, toCommands } from "../machine/Chain.ts"
import * as ClusterVersion from "../machine/ClusterVersion.ts"
import type { IsCommon, Suspect } from "../machine/deploy/Upkeep.ts"
import type { Evaluation, Run } from "../machine/Evaluator.ts"
import type { LeaderEvaluator } from "../machine/LeaderEvaluator.ts"
import type { MachineState } from "../machine/MachineState.ts"
import type { WriteSet } from "../machine/WriteSet.ts"
import type { NotLeader, Unavailable, Unknown } from "../wire/messages.ts"
import type { Core } from "./core.ts"
import { overrun, Quarantine } from "./Overruns.ts"

/** The outcome of a request whose batch is not known to be decided. It reveals nothing that a handler has computed. */
export type Unanswered = Omit<NotLeader, "id"> | Omit<Unavailable, "id"> | Omit<Unknown, "id">

/** The outcome of a request. */
export type Outcome = Answer | Unanswered

/** Receives the outcome. Called once, unless the replica stops first. */
export type Resolve = (outcome: Outcome) => void

/** An entry, and the callback for its outcome. */
export interface Request {
  readonly entry: Entry
  /** The `JsonLength` of its payload. */
  readonly length: number
  readonly resolve: Resolve
}

/** A batch, and a request for each of its entries. */
export interface Draft {
  readonly batch: Batch
  readonly requests: ReadonlyArray<Request>
}

/** The requests that have no batch yet. */
export interface Queue {
  /** Whether neither a request nor a tick waits. */
  readonly isEmpty: boolean
  /** Makes the batch that follows a state, with at most so many requests. */
  take(rules: number, after: Pick<MachineState, "batches" | "limits">, maxCount?: number): Draft
  /** Takes back requests whose batch can never count. */
  retry(requests: ReadonlyArray<Request>): void
  /** Gives each request its answer. Their batch must be decided and installed. */
  answer(requests: ReadonlyArray<Request>, answers: ReadonlyArray<Answer>): void
  /** Ends requests without their answers. */
  fail(requests: ReadonlyArray<Request>, outcome: Unanswered): void
  /** Looks for something to propose, at the end of this turn of the event loop. */
  wake(): void
}

export const unknown: Unanswered = { _tag: "Unknown" }
export const unavailable = (why: string): Unanswered => ({ _tag: "Unavailable", why })

/** The outcome of the requests in a command that the log has not confirmed. */
export const outcomeOf = (cause: Cause.Cause<ProposeError>): Unanswered => {
  const error = Option.getOrUndefined(Cause.findErrorOption(cause))
  const isInDoubt = error === undefined || error._tag === "ProposalTimeout" || error._tag === "LeaderChanged"
  return isInDoubt ? unknown : unavailable(error.message)
}

/** The parts that a pipeline works with. */
export interface PipelineDependencies extends Pick<Core, "origin" | "log" | "machine" | "timers" | "nowMs" | "fork"> {
  /** All slots below are installed. */
  readonly installedEnd: () => number
  readonly isCommon: IsCommon
  readonly isDeploying: () => boolean
}

/** A batch takes no further entries or due rows once it has run for this long. */
const enoughMs = 25

/** A batch that runs longer needs a hold. It is half an election timeout. */
const briefMs = 250

/** The time that a hold grants to work which has no limit of its own. */
const unlimitedHoldMs = 30_000

/** A hold lasts so much longer than its work, so that the result can arrive. */
const marginMs = 3000

/** The pause before a command is proposed again, or the log is tried after it has refused one. */
const pauseMs = 100

/** The rest after a slice of upkeep, or of due rows. Without one, a node would hardly look at its sockets. */
const restMs = 2

/** A write set that is proposed and not yet installed. Its evaluation holds the answers to its requests. */
interface Sent {
  readonly id: string
  readonly evaluation: Evaluation
  readonly requests: ReadonlyArray<Request>
  /**
   * Whether it needed a hold, or has several parts. Then it is proposed again if in doubt, and nothing may follow it
   * yet.
   */
  readonly isAlone: boolean
  readonly hasUpkeep: boolean
}

/** The write sets of one replica. */
export class Pipeline {
  /** It has evaluated exactly the installed batches and those in `sent`. */
  evaluator: LeaderEvaluator | undefined
  /** The indexes in which an inspection has found other keys than this program gives. */
  readonly suspects: Array<Suspect> = []
  private readonly sent: Array<Sent> = []
  /** The time that the next batch needs, and whether the log has granted it. */
  private hold: { readonly limitMs: number; readonly isGranted: boolean } | undefined
  /** Ends the wait for the holder of another hold, or for a log that has refused a command. */
  private endPause: (() => void) | undefined
  private isResting = false
  private isThrottled = false
  private partLength = 524_288
  private readonly quarantine = new Quarantine(() => this.with.nowMs())
  private readonly with: PipelineDependencies
  private readonly queue: Queue

  constructor(dependencies: PipelineDependencies, queue: Queue) {
    this.with = dependencies
    this.queue = queue
  }

  /** Whether other leaders wait for this node's next batch. */
  get holdsLog(): boolean {
    return this.hold?.isGranted === true
  }

  /** Whether a leader has something to do besides its requests. */
  get hasWork(): boolean {
    return this.hold !== undefined || this.evaluator?.upkeep.isDone !== true
  }

  /** How many write sets are evaluated and not yet installed. */
  get underWay(): number {
    return this.sent.length
  }

  /** Holds back further batches, or lets them go on. */
  throttle(isOn: boolean): void {
    if (this.isThrottled && !isOn) this.queue.wake()
    this.isThrottled = isOn
  }

  /** Goes on from the installed state, whose tables have moved. The write sets under way are installed as a follower would. */
  renew(): void {
    this.evaluator = undefined
    for (const { evaluation } of this.sent) evaluation.states = []
  }

  /** Proposes the next batch, if there is one and nothing is in its way. */
  advance(): Effect.Effect<void> {
    const { evaluator, sent, with: { installedEnd, log } } = this
    if (this.endPause !== undefined || sent.at(-1)?.isAlone === true) return Effect.void
    if (this.isThrottled && !this.holdsLog) return Effect.void
    if (evaluator !== undefined) return this.proposeNext(evaluator)
    return Effect.flatMap(log.status, ({ decided }) => {
      if (sent.length > 0 || (installedEnd() < decided && !this.holdsLog) || !this.with.machine.takesWriteSets) {
        return Effect.void
      }
      return this.hold?.isGranted === false ? this.askForHold(this.hold.limitMs) : this.proposeNext(this.fork())
    })
  }

  /** The evaluation of the write set that the log has just completed, if that is still at hand. */
  evaluationOf(id: string): Evaluation | undefined {
    return this.sent[0]?.id === id ? this.sent[0].evaluation : undefined
  }

  /** Notes a part in the log that has completed no write set. */
  passed({ id }: Part, { _tag }: Link): void {
    if (_tag === "Skipped") this.drop(id, unknown)
    else if (this.endPause !== undefined) this.pause(marginMs)
  }

  /**
   * Answers the requests of a write set that is decided and installed. If it is not this pipeline's oldest, those under
   * way have lost their predecessor, so their requests are evaluated again.
   */
  installed({ head, holdMs }: WriteSet, own: Evaluation | undefined): void {
    this.resume()
    const first = own !== undefined && this.sent[0]?.evaluation === own ? this.sent.shift() : undefined
    if (first !== undefined) {
      if (holdMs !== undefined) this.hold = { limitMs: holdMs - marginMs, isGranted: true }
      if (first.hasUpkeep) this.restFromUpkeep()
      if (this.evaluator?.isSweeping === true) this.pause(restMs)
      return this.queue.answer(first.requests, first.evaluation.answers)
    }
    this.abandon()
    if (holdMs !== undefined && head.origin !== this.with.origin) this.pause(holdMs)
    for (const { requests } of this.sent.splice(0)) this.queue.retry(requests)
  }

  /** Drops the evaluator, because this node does not lead. */
  abandon(): void {
    this.evaluator = this.hold = undefined
  }

  /** Ends all requests under way as unknown. */
  forget(): void {
    this.abandon()
    this.resume()
    this.drop(this.sent[0]?.id, unknown)
  }

  private fork(): LeaderEvaluator {
    const { quarantine, with: { isDeploying, machine } } = this
    return this.evaluator = machine.fork({ isDeploying, overrunOf: (run) => quarantine.defectOf(run) })
  }

  private proposeNext(evaluator: LeaderEvaluator): Effect.Effect<void> {
    const { holdsLog, queue, sent, with: { isCommon, timers } } = this
    for (let suspect; (suspect = this.suspects.pop()) !== undefined;) evaluator.upkeep.distrust(suspect)
    // One slice at a time leaves room for calls.
    const task = evaluator.upkeep.isDone || (this.isResting && !holdsLog) || sent.some(({ hasUpkeep }) => hasUpkeep)
      ? undefined
      : evaluator.upkeep.next(isCommon)
    if (task?.mayBeLong !== true || holdsLog || timers.within === undefined) task?.run()
    else if (Option.isNone(timers.within(briefMs / 2, task.run))) {
      evaluator.discard()
      return this.needHold(unlimitedHoldMs)
    }
    if (queue.isEmpty && !holdsLog && task === undefined && !evaluator.hasNews) return Effect.void
    const draft = queue.take(ClusterVersion.withWriteSets, evaluator)
    const evaluation = this.evaluate(evaluator, draft)
    if (evaluation === undefined) return this.timedOut(evaluator, draft)
    if (evaluator.spoiled !== undefined) {
      return this.quarantineRuns(evaluator.spoiled.runs, evaluator.spoiled.defect, draft)
    }
    const taken = evaluation.answers.length
    if (taken < draft.requests.length) queue.retry(draft.requests.slice(taken))
    else if (!queue.isEmpty) queue.wake()
    this.hold = undefined
    if (evaluator.isSweeping) this.pause(restMs)
    return this.send(evaluation, draft.requests.slice(0, taken), holdsLog, task !== undefined)
  }

  /** Returns `undefined` if the time was up. */
  private evaluate(evaluator: LeaderEvaluator, { batch }: Draft): Evaluation | undefined {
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

  /**
   * Handles a batch that ran out of time. It asks for a hold with the full time limit of the handler that was running.
   * If the handler has had that time already, its call fails with a defect.
   */
  private timedOut(evaluator: LeaderEvaluator, draft: Draft): Effect.Effect<void> {
    const [{ hold, queue }, { running }] = [this, evaluator]
    evaluator.discard()
    const limitMs = running === undefined || running.limitMs === Infinity ? unlimitedHoldMs : running.limitMs
    if (hold === undefined || hold.limitMs < limitMs) {
      queue.retry(draft.requests)
      return this.needHold(Math.max(Math.ceil(limitMs), briefMs))
    }
    return this.quarantineRuns(running === undefined ? [] : [running], overrun(limitMs), draft)
  }

  /**
   * Queues a batch again, so that these runs fail at once with the defect. If they were failing that way already, no
   * handler is at fault, and the whole batch is refused.
   */
  private quarantineRuns(runs: ReadonlyArray<Run>, defect: Error, { requests }: Draft): Effect.Effect<void> {
    const fresh = runs.filter((run) => this.quarantine.defectOf(run) === undefined)
    this.evaluator = undefined
    for (const run of fresh) this.quarantine.add(run, defect)
    if (fresh.length > 0) return Effect.sync(() => this.queue.retry(requests))
    const why = `a batch has failed outside its handlers, in deadlines.next or a Schema: ${defect.message}`
    this.hold = undefined
    this.queue.fail(requests, unavailable(why))
    return Effect.logError(why)
  }

  private needHold(limitMs: number): Effect.Effect<void> {
    this.evaluator = undefined
    this.hold = { limitMs, isGranted: false }
    this.queue.wake()
    return Effect.void
  }

  /**
   * Proposes an empty write set that asks for a hold. It keeps the service's time, since it runs no work that is due.
   */
  private askForHold(limitMs: number): Effect.Effect<void> {
    const { machine, machine: { dateMs, nowMs, ordinal } } = this.with
    const { entries: _, ...drafted } = this.queue.take(ClusterVersion.withWriteSets, machine, 0).batch
    const head = { ...drafted, nowMs, dateOffsetMs: (dateMs ?? nowMs) - nowMs }
    const nothing = { entries: 0, dueRows: 0, clients: [], transactions: [], services: [], published: [] }
    const writeSet = { head, ordinal, ...nothing, holdMs: limitMs + marginMs }
    return this.send({ writeSet, answers: [], late: [], states: [] }, [], false, false)
  }

  private send(
    evaluation: Evaluation,
    requests: Sent["requests"],
    wasHeld: boolean,
    hasUpkeep: boolean,
  ): Effect.Effect<void> {
    const { sent, with: { log, machine } } = this
    // A handler may have caught the error of a row that could not be read.
    const failure = machine.tables?.store.failure
    if (failure !== undefined) return Effect.die(failure)
    const id = idOf(evaluation.writeSet.head)
    const commands = toCommands(evaluation.writeSet, sent.at(-1)?.id ?? machine.chain.last, this.partLength)
    const only = commands.length === 1 && !wasHeld ? commands[0] : undefined
    sent.push({ id, evaluation, requests, isAlone: only === undefined, hasUpkeep })
    const proposed: Effect.Effect<unknown, ProposeError> = only === undefined
      ? this.proposeUntilDecided(id, commands)
      : log.propose(only)
    return Effect.matchCause(proposed, {
      // Decided is not enough: the chain may still skip the write set. So the answers wait for `installed`.
      onSuccess: () => {},
      onFailure: (cause) => this.failed(id, cause, only === undefined),
    })
  }

  /** Proposes one part after the other, each until it is decided. An exact copy does no harm. */
  private proposeUntilDecided(id: string, commands: ReadonlyArray<Schema.Json>): Effect.Effect<void, ProposeError> {
    const propose = (command: Schema.Json) =>
      Effect.suspend(() =>
        this.sent.some((one) => one.id === id) ? Effect.asVoid(this.with.log.propose(command)) : Effect.void
      )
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
    if (this.drop(id, outcome) && outcome?._tag === "Unavailable") this.pause(pauseMs)
  }

  /** Gives up a write set and all after it. Without an outcome, their requests are evaluated again. */
  private drop(id: string | undefined, outcome: Unanswered | undefined): boolean {
    const at = this.sent.findIndex((one) => one.id === id)
    if (at < 0) return false
    this.evaluator = undefined
    for (const { requests } of this.sent.splice(at)) {
      if (outcome === undefined) this.queue.retry(requests)
      else this.queue.fail(requests, outcome)
    }
    this.queue.wake()
    return true
  }

  private pause(ms: number): void {
    this.resume()
    this.endPause = this.wakeAfter(ms, () => this.endPause = undefined)
  }

  private restFromUpkeep(): void {
    this.isResting = true
    this.wakeAfter(restMs, () => this.isResting = false)
  }

  private wakeAfter(ms: number, prepare: () => void): () => void {
    return this.with.timers.after(ms, () => {
      prepare()
      this.queue.wake()
    })
  }

  private resume(): void {
    this.endPause?.()
    this.endPause = undefined
  }
}
