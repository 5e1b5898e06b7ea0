/**
 * A running service: its state, and its history of changes.
 *
 * @module
 */
import { Cause, Exit, Formatter, Option, Schema } from "effect"
import { Bulk } from "./Bulk.ts"
import { ChangeHistory, type Changes, Image as ChangesImage } from "./Changes.ts"
import { type DueRow, DueRows, Skipped } from "./DueRows.ts"
import type { Limits } from "./Limits.ts"
import type { ServiceDigest } from "../wire/Digests.ts"
import type * as messages from "../wire/messages.ts"
import type { Frame } from "./Frame.ts"
import type { Step } from "./Pending.ts"
import type { Compiled, OnDefect, Procedure } from "./Procedure.ts"
import { ServiceDigests } from "./digest/ServiceDigests.ts"
import * as Rules from "./Rules.ts"
import type { Body, Call, DueOutcome } from "./Service.ts"
import type { Work } from "./snapshot/Work.ts"
import { type Handled, imageFields, State, type StateImage } from "./State.ts"
import * as Subjects from "./Subjects.ts"

/** Reports a handler that cannot work with a frozen state. It runs again on a copy, unless this function throws. */
export type OnCopy = (where: string, why: Error) => void

/** Reports, once per service, that its state makes its calls slow. */
export type OnSlowState = (service: string, advice: string) => void

/** Reports the changes of a call, and their index. */
export type OnChanges = (service: string, index: number, changes: Changes) => void

/** The part of a snapshot for a service. */
export interface ServiceInstanceImage extends StateImage {
  readonly name: string
  /** The service's next deadline. Stored, because after a defect it differs from what the state says. */
  readonly due: number | null
  readonly skipped?: Skipped
  /** Nothing has changed the service yet. So a node that lacks it, in the middle of a deploy, loses nothing. */
  readonly isUnused?: true
  readonly changes: typeof ChangesImage.Type
}
export const ServiceInstanceImage: Schema.Codec<ServiceInstanceImage, unknown> = Schema.Struct({
  name: Schema.String,
  ...imageFields,
  due: Schema.NullOr(Schema.Number),
  skipped: Schema.optionalKey(Skipped),
  isUnused: Schema.optionalKey(Schema.Literal(true)),
  changes: ChangesImage,
})

const isReading = "it is read-only, and returned another state or changes; return the state that it was given"
const unchangedProblem = "it changed nothing, and is still due; return a state that is next due later"

/**
 * How often a service may run at the same due time. That is far more often than calls can make something due at one
 * time.
 */
const maxRuns = 65_536
const endlessProblem =
  `it ran ${maxRuns} times, and is still due at the same time; return a state that is next due later`

const stillDueProblem = "it left its row due at the same time; remove the row, or change when it is due"

/** The most due rows that a service handles in one batch. Old entries depend on it, so only new rules can change it. */
export const rowsPerBatch = 256

const noService =
  `handlers have none of their node's services; let a middleware provide it, and give it a Schema in "provided"`

const described = (defect: unknown): string => {
  if (!(defect instanceof Error)) return Formatter.format(defect)
  return defect.message.startsWith("Service not found") ? `${defect.message}; ${noService}` : defect.message
}

const attempt = <A>(use: () => A): Exit.Exit<A> => {
  try {
    return Exit.succeed(use())
  } catch (defect) {
    return Exit.die(defect)
  }
}

/** A service with its state. If a handler fails or dies, nothing changes. */
export class ServiceInstance {
  history: ChangeHistory
  digests: ServiceDigests
  readonly service: Compiled
  /** How many due rows the latest batch has handled. */
  handledRows = 0
  /** Whether it still has its initial state, and no changes. */
  private isUnused = true
  private state: State
  /** When `deadlines` next run, in milliseconds since 1970. */
  private deadline: number | undefined
  private dueRows: DueRows
  /** The rules of the latest batch. */
  private rules = Rules.latest
  /** Whether the handlers of rows have taken over the work of the deadlines. */
  private readonly isReplaced: boolean
  private readonly onDefect: OnDefect
  private readonly onChanges: OnChanges
  private readonly onCopy: OnCopy
  private readonly onSlowState: OnSlowState
  private readonly bulk = new Bulk()
  private readonly subjects: Subjects.Subjects

  constructor(service: Compiled, onDefect: OnDefect, onChanges: OnChanges, onCopy: OnCopy, onSlowState: OnSlowState) {
    this.service = service
    this.isReplaced = service.deadlines?.ofState?.isReplaced === true && service.deadlines.ofRows.length > 0
    this.onDefect = onDefect
    this.onChanges = onChanges
    this.onCopy = onCopy
    this.onSlowState = onSlowState
    this.subjects = Subjects.make(service, onDefect)
    this.history = new ChangeHistory(this.subjects)
    this.state = new State(service)
    this.digests = new ServiceDigests(service)
    this.dueRows = new DueRows(service.deadlines?.ofRows)
    this.schedule()
  }

  /** When the service next runs without a call, in milliseconds since 1970. */
  get due(): number | undefined {
    const deadline = this.runsDeadlines ? this.deadline : undefined
    const due = this.runsRows ? this.dueRows.due : undefined
    return deadline === undefined || due === undefined ? deadline ?? due : Math.min(deadline, due)
  }

  get image(): ServiceInstanceImage {
    const { skipped } = this.dueRows
    return {
      name: this.service.name,
      ...this.state.image,
      due: this.deadline ?? null,
      ...skipped && { skipped },
      ...this.isUnused && { isUnused: true },
      changes: this.history.image,
    }
  }

  /** The state, as handlers receive it. */
  get value(): unknown {
    return this.state.value
  }

  /** Whether no handler can change the state in place. */
  get isFrozen(): boolean {
    return this.state.kept !== undefined
  }

  /**
   * Reads the state of a snapshot, or takes the initial one. Returns a function that installs it. Throws if the state does
   * not match the service's Schema.
   */
  *prepare(image: ServiceInstanceImage | undefined): Work<() => void> {
    const state = new State(this.service)
    if (image !== undefined) yield* state.restore(image)
    const history = new ChangeHistory(this.subjects, image?.changes)
    return () => this.install(state, history, image)
  }

  private install(state: State, history: ChangeHistory, image: ServiceInstanceImage | undefined): void {
    this.isUnused = image === undefined || image.isUnused === true
    this.history = history
    this.state = state
    this.digests = new ServiceDigests(this.service)
    this.dueRows = new DueRows(this.service.deadlines?.ofRows, image?.skipped)
    if (image === undefined) return this.schedule()
    this.deadline = image.due ?? undefined
    this.dueRows.follow(this.state.value)
  }

  /** The present digests. That of a state which cannot be read to its end is unknown. */
  digest(): ServiceDigest {
    this.state.settle()
    try {
      return this.digests.of(this.state.kept)
    } catch (defect) {
      this.onDefect(`${this.service.name}, the digest of its state`, defect)
      return this.digests.of(undefined)
    }
  }

  /** Begins a batch, and follows its rules from now on. */
  follow(rules: number): void {
    this.handledRows = 0
    this.rules = rules
    // Under those rules a handler may change the state in place, unnoticed.
    if (rules === Rules.first) this.isUnused = false
    const fault = this.state.follow(rules)
    if (fault !== undefined) this.onDefect(this.service.name, fault)
  }

  /**
   * Runs a procedure on a decoded payload. `payloadAnew` decodes it again if the handler must run twice. A read-only
   * procedure changes nothing.
   *
   * `sealExit` receives the exit before any change takes effect. If it throws for a success or a failure, that is a defect
   * of the service. It must not throw for a defect.
   */
  call<Sealed>(
    name: string,
    procedure: Procedure,
    payload: unknown,
    payloadAnew: () => unknown,
    frame: Frame<ServiceInstance>,
    sealExit: (exit: messages.Exit) => Sealed,
  ): Sealed {
    const { error: errors, handle, isReadOnly, success } = procedure
    const isSampled = !isReadOnly && this.digests.samples(name)
    const seal = !isSampled ? sealExit : (exit: messages.Exit) => {
      this.digests.answered(exit)
      return sealExit(exit)
    }
    try {
      if (isReadOnly) this.state.settle()
      const { exit, given } = this.run(
        name,
        frame,
        (state, call, isAgain) => handle(state, isAgain ? payloadAnew() : payload, call),
      )
      if (Exit.isFailure(exit)) {
        const error = Cause.findErrorOption(exit.cause)
        if (Option.isNone(error)) throw Cause.squash(exit.cause)
        return seal({ _tag: "Failure", error: errors.encode(error.value) })
      }
      const [returned, result, changes = []] = exit.value
      if (isReadOnly) {
        if (returned !== given || changes.length > 0) throw new Error(isReading)
        return seal({ _tag: "Success", value: success.encode(result) })
      }
      const state = this.state.keep(returned, this.stateIn(frame))
      const sealed = seal({ _tag: "Success", value: success.encode(result) })
      this.commit(state, changes, frame, isSampled)
      return sealed
    } catch (defect) {
      this.onDefect(`${this.service.name}.${name}`, defect)
      return seal({ _tag: "Died", defect: described(defect), ...procedure.defect(defect) })
    }
  }

  /** Runs all overdue deadlines, and handles as many due rows as the batch may. */
  runDue(nowMs: number, next: () => Frame<ServiceInstance>): void {
    this.runDeadlines(nowMs, next)
    while (this.runsRows && this.handledRows < rowsPerBatch) {
      const row = this.dueRows.firstAt(nowMs)
      if (row === undefined) return
      this.handledRows++
      this.runRow(row, nowMs, next())
      this.runDeadlines(nowMs, next)
    }
  }

  private get runsDeadlines(): boolean {
    return this.rules < Rules.dueInPortions || !this.isReplaced
  }

  private get runsRows(): boolean {
    return this.rules >= Rules.dueInPortions || !this.isReplaced
  }

  /** After a defect no deadline is due until the state changes; otherwise the defect would repeat. */
  private runDeadlines(nowMs: number, next: () => Frame<ServiceInstance>): void {
    const deadlines = this.service.deadlines?.ofState
    if (deadlines === undefined || !this.runsDeadlines) return
    let [runs, latest] = [0, -Infinity]
    while (this.deadline !== undefined && this.deadline <= nowMs) {
      try {
        runs = this.deadline > latest ? 0 : runs + 1
        latest = Math.max(latest, this.deadline)
        if (runs > maxRuns) throw new Error(endlessProblem)
        const frame = next()
        const [returned, changes = []] = this.runTimed(undefined, frame, (state, call) => deadlines.onDue(state, call))
        if (returned === this.state.value) throw new Error(unchangedProblem)
        this.commit(this.state.keep(returned, this.state.value), changes, frame, this.digests.samples(undefined))
      } catch (defect) {
        this.deadline = undefined
        this.onDefect(this.whereIs(undefined), defect)
      }
    }
  }

  private runRow(row: DueRow, nowMs: number, frame: Frame<ServiceInstance>): void {
    const { name } = row.table
    try {
      const [returned, changes = []] = this.runTimed(name, frame, (state, call) => row.handle(state, call))
      const state = this.state.keep(returned, this.state.value)
      if (row.isIn(state)) throw new Error(stillDueProblem)
      this.commit(state, changes, frame, this.digests.samples(undefined))
    } catch (defect) {
      this.dueRows.skip(row, nowMs)
      this.onDefect(
        this.whereIs(name),
        new Error(`for the row ${JSON.stringify(row.key)}: ${described(defect)}`, { cause: defect }),
      )
    }
  }

  /** Runs a handler that nobody has called. Throws if it dies. */
  private runTimed(
    name: string | undefined,
    frame: Frame<ServiceInstance>,
    handle: (state: unknown, call: Call) => Body<DueOutcome<unknown, unknown>>,
  ): DueOutcome<unknown, unknown> {
    const { exit } = this.run(name, frame, (state, call) => handle(state, call))
    if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
    return exit.value
  }

  /** Runs the handler with this name, or that of the deadlines. A second run begins without the calls of the first. */
  private run<A, E>(
    name: string | undefined,
    frame: Frame<ServiceInstance>,
    handle: (state: unknown, call: Call, isAgain: boolean) => Body<A, E>,
  ): Handled<A, E> {
    const { calls, context, inherits, limits } = frame
    const call = { index: this.indexIn(frame), quota: limits.quota }
    return this.state.run(
      this.stateIn(frame),
      (state, isAgain) => context.run(() => handle(state, call, isAgain), calls?.dispatch, inherits),
      (why) => {
        calls?.undo()
        this.onCopy(this.whereIs(name), why)
      },
    )
  }

  private whereIs(name: string | undefined): string {
    return name === undefined ? `${this.service.name}, what is due` : `${this.service.name}.${name}`
  }

  private stateIn({ calls }: Frame<ServiceInstance>): unknown {
    const step = calls?.pending.latest(this)
    return step === undefined ? this.state.value : step.state
  }

  private indexIn({ calls }: Frame<ServiceInstance>): number {
    return calls?.pending.latest(this)?.nextIndex ?? this.history.next
  }

  /**
   * Replaces the state with one that is already kept, and commits the handler's calls too. If another handler has called
   * this one, all that stays pending. Throws, and changes nothing, if a change does not match its Schema.
   */
  private commit(
    state: unknown,
    changes: ReadonlyArray<unknown>,
    frame: Frame<ServiceInstance>,
    isSampled: boolean,
  ): void {
    const { calls, inherits, limits } = frame
    const encoded = changes.map((change) => this.service.change.encode(change))
    const nextIndex = this.indexIn(frame) + (encoded.length > 0 ? 1 : 0)
    const step = { service: this, state, changes, encoded, nextIndex, isSampled }
    calls?.pending.add(step)
    if (inherits !== undefined) return
    const steps = calls?.pending.steps ?? [step]
    // No watch hears of a change before all states are in place.
    for (const { service, state } of steps) service.become(state)
    for (const step of steps) step.service.publish(step, limits)
  }

  private become(state: unknown): void {
    if (state === this.state.value) return
    const advice = this.bulk.adviceOn(state, this.state.value)
    if (advice !== undefined) this.onSlowState(this.service.name, advice)
    this.isUnused = false
    this.state.become(state)
    if (this.digests.isDueAfterChange()) this.digest()
    this.schedule()
  }

  private publish({ changes, encoded, isSampled }: Step<ServiceInstance>, limits: Limits): void {
    if (encoded.length === 0) return
    this.isUnused = false
    if (isSampled) this.digests.changed(encoded)
    const index = this.history.next
    this.history.append(encoded, limits, changes)
    this.onChanges(this.service.name, index, encoded)
  }

  private schedule(): void {
    this.dueRows.follow(this.state.value)
    const deadlines = this.service.deadlines?.ofState
    if (deadlines === undefined) return
    const where = `${this.service.name}, when it is due`
    try {
      const { exit } = this.state.run(
        this.state.value,
        (state) => attempt(() => deadlines.next(state)),
        (why) => this.onCopy(where, why),
      )
      if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
      this.deadline = exit.value
    } catch (defect) {
      this.deadline = undefined
      this.onDefect(where, defect)
    }
  }
}
