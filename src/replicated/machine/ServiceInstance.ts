/**
 * A running service: its state, and its history of changes.
 *
 * @module
 */
import { Cause, Exit, Option, Schema } from "effect"
import { Bulk } from "./Bulk.ts"
import { ChangeHistory, type Changes, Image as ChangesImage } from "./Changes.ts"
import { described } from "./described.ts"
import { Skipped } from "./DueRows.ts"
import { type DueImage, DueWork } from "./DueWork.ts"
import type { Limits } from "./Limits.ts"
import type { ServiceDigest } from "../wire/Digests.ts"
import type * as messages from "../wire/messages.ts"
import type { Frame } from "./Frame.ts"
import type { Compiled, OnDefect, Procedure } from "./Procedure.ts"
import { ServiceDigests } from "./digest/ServiceDigests.ts"
import type { Body, Call } from "./Service.ts"
import type { Work } from "./snapshot/Work.ts"
import { type Handled, imageFields, type OnCopy, State, type StateImage } from "./State.ts"
import * as Subjects from "./Subjects.ts"

/** Reports, once per service, that its state makes its calls slow. */
export type OnSlowState = (service: string, advice: string) => void

/** Reports the changes of a call, and their index. */
export type OnChanges = (service: string, index: number, changes: Changes) => void

/** The changes of a call, and their JSON. */
export interface Published {
  readonly changes: ReadonlyArray<unknown>
  readonly encoded: Changes
}

/** The part of a snapshot for a service. */
export interface ServiceInstanceImage extends StateImage, DueImage {
  readonly name: string
  readonly changes: typeof ChangesImage.Type
}
export const ServiceInstanceImage: Schema.Codec<ServiceInstanceImage, unknown> = Schema.Struct({
  name: Schema.String,
  ...imageFields,
  due: Schema.NullOr(Schema.Number),
  skipped: Schema.optionalKey(Skipped),
  changes: ChangesImage,
})

const isReading = "it is read-only, and returned another state or changes; return the state that it was given"

/** A service with its state. If a handler fails or dies, nothing changes. */
export class ServiceInstance {
  history: ChangeHistory
  digests: ServiceDigests
  readonly service: Compiled
  readonly dueWork: DueWork<Frame<ServiceInstance>>
  /** Whether an entry of the log has run one of its handlers. Until then, a node that lacks the service loses nothing. */
  isUsed = false
  private state: State
  private readonly onDefect: OnDefect
  private readonly onChanges: OnChanges
  private readonly onCopy: OnCopy
  private readonly onSlowState: OnSlowState
  private readonly bulk = new Bulk()
  private readonly subjects: Subjects.Subjects

  constructor(service: Compiled, onDefect: OnDefect, onChanges: OnChanges, onCopy: OnCopy, onSlowState: OnSlowState) {
    this.service = service
    this.onDefect = onDefect
    this.onChanges = onChanges
    this.onCopy = onCopy
    this.onSlowState = onSlowState
    this.subjects = Subjects.make(service, onDefect)
    this.history = new ChangeHistory(this.subjects)
    this.state = new State(service)
    this.digests = new ServiceDigests(service)
    this.dueWork = new DueWork(service, {
      state: () => this.state,
      stateIn: (frame) => this.stateIn(frame),
      run: (where, frame, handle) => {
        this.isUsed = true
        return this.run(where, frame, (state, call) => handle(state, call))
      },
      commit: (state, changes, frame) => this.commit(state, changes, frame, this.digests.samples(undefined)),
      onDefect,
      onCopy,
    })
  }

  get image(): ServiceInstanceImage {
    return {
      name: this.service.name,
      ...this.state.image,
      ...this.dueWork.image,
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
    this.isUsed = image !== undefined
    this.history = history
    this.state = state
    this.digests = new ServiceDigests(this.service)
    this.dueWork.restore(image)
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
    this.dueWork.follow(rules)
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
    const { error: errors, fullName, handle, isReadOnly, success } = procedure
    const isSampled = !isReadOnly && this.digests.samples(name)
    const seal = !isSampled ? sealExit : (exit: messages.Exit) => {
      this.digests.answered(exit)
      return sealExit(exit)
    }
    try {
      if (isReadOnly) this.state.settle()
      else this.isUsed = true
      const { exit, given } = this.run(
        fullName,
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
      this.onDefect(fullName, defect)
      return seal({ _tag: "Died", defect: described(defect), ...procedure.defect(defect) })
    }
  }

  /** Runs code of the service on the way to a commit, which nothing may stop. If it throws, `otherwise` counts. */
  checked<A>(run: () => A, otherwise: A): A {
    try {
      return run()
    } catch (defect) {
      this.onDefect(`${this.service.name}, the changes of a transaction`, defect)
      return otherwise
    }
  }

  /** Runs a handler. A second run begins without the calls of the first. */
  private run<A, E>(
    where: string,
    frame: Frame<ServiceInstance>,
    handle: (state: unknown, call: Call, isAgain: boolean) => Body<A, E>,
  ): Handled<A, E> {
    const { calls, context, inherits, isolation, limits } = frame
    const plain = { index: this.indexIn(frame), quota: limits.quota, dateMs: context.dateMs }
    const call = isolation === undefined ? plain : isolation.callOf(this, plain)
    return this.state.run(
      this.stateIn(frame),
      (state, isAgain) => context.run(() => handle(state, call, isAgain), calls?.dispatch, inherits),
      (why) => {
        calls?.undo()
        this.onCopy(where, why)
      },
    )
  }

  private stateIn({ calls, isolation }: Frame<ServiceInstance>): unknown {
    const step = calls?.pending.latest(this)
    if (step !== undefined) return step.state
    return isolation === undefined ? this.state.value : isolation.stateOf(this)
  }

  private indexIn({ calls }: Frame<ServiceInstance>): number {
    return calls?.pending.latest(this)?.nextIndex ?? this.history.next
  }

  /**
   * Replaces the state with one that is already kept, and commits the handler's calls too. If another handler has called
   * this one, all that stays pending. Throws, and changes nothing, if a change does not match its Schema.
   * Returns false if a lock is in the way.
   */
  private commit(
    state: unknown,
    changes: ReadonlyArray<unknown>,
    frame: Frame<ServiceInstance>,
    isSampled: boolean,
  ): boolean {
    const { calls, inherits, isolation, limits } = frame
    const encoded = changes.map((change) => this.service.change.encode(change))
    const nextIndex = this.indexIn(frame) + (encoded.length > 0 ? 1 : 0)
    const step = { service: this, state, changes, encoded, nextIndex, isSampled }
    if (calls === undefined && isolation === undefined) {
      this.become(state)
      this.publish(step, isSampled, limits)
      return true
    }
    calls?.pending.add(step)
    if (inherits !== undefined) return true
    const steps = calls === undefined ? [step] : calls.pending.steps
    if (isolation !== undefined) return isolation.commit(steps)
    // No watch hears of a change before all states are in place.
    for (const { service, state } of steps) service.become(state)
    for (const step of steps) step.service.publish(step, step.isSampled, limits)
    return true
  }

  /** Replaces the state with one that is already kept. */
  become(state: unknown): void {
    if (state === this.state.value) return
    const advice = this.bulk.adviceOn(state, this.state.value)
    if (advice !== undefined) this.onSlowState(this.service.name, advice)
    this.state.become(state)
    if (this.digests.isDueAfterChange()) this.digest()
    this.dueWork.schedule()
  }

  /** Gives changes the next index, and tells the watches. */
  publish({ changes, encoded }: Published, isSampled: boolean, limits: Limits): void {
    if (encoded.length === 0) return
    if (isSampled) this.digests.changed(encoded)
    const index = this.history.next
    this.history.append(encoded, limits, changes)
    this.onChanges(this.service.name, index, encoded)
  }
}
