/**
 * The code of a service, with one version of its state.
 *
 * @module
 */
import { Cause, Exit, identity, Option } from "effect"
import { once } from "../../internal/memoize.ts"
import { textOfDefect } from "../../internal/messageOf.ts"
import type { Key } from "../../model/table/Key.ts"
import type * as messages from "../wire/messages.ts"
import { type Changes, makeTopicFinder, type TopicFinder } from "./Changes.ts"
import type { ServiceDigests } from "./commands/Digest.ts"
import type { Resources } from "./deploy/room.ts"
import { DueWork } from "./due/DueWork.ts"
import { CodedDefect } from "./run/CodedDefect.ts"
import { describeDefect } from "./run/EntryContext.ts"
import type { Frame, Step } from "./run/Frame.ts"
import type { Obstacle, Obstacles } from "./Obstacle.ts"
import { withBorrowed } from "./callers/borrowed.ts"
import { checkAnswer, checkDecodedState, checkDepth } from "./run/depth.ts"
import { escapeDefect } from "./sessions/keptRefusals.ts"
import { shortenDefect } from "./run/longDefects.ts"
import { checkOutcome, encodeError, encodeResult } from "./run/outcome.ts"
import type { Compiled, OnDefect, Procedure } from "./service/Procedure.ts"
import type { Body, Call, ProvidedByKey } from "./service/Service.ts"
import { SlowStateDetector } from "./run/SlowStateDetector.ts"
import type { Handled, OnCopy, State } from "./stored/State.ts"
import type { TelemetrySink } from "./run/telemetry.ts"

/** Reports, once per service, that its state makes its calls slow. */
export type OnSlowState = (service: string, advice: string) => void

/** Reports the changes of a call, and their index. */
export type OnChanges = (service: string, index: number, changes: Changes) => void

/** The changes of a call, and their JSON. */
export interface Published {
  readonly changes: ReadonlyArray<unknown>
  readonly encoded: Changes
  /** Whether they count for the digest. Default: as those of due work do. */
  readonly isSampled?: boolean
}

/** What a call, due work or a transaction has made of one service. Committing it cannot fail. */
export interface ServiceResult {
  readonly service: ServiceInstance
  readonly state: State
  readonly published: ReadonlyArray<Published>
}

/** The ways from the services of a state machine to its node. */
export interface Surroundings extends Resources {
  readonly onDefect: OnDefect
  readonly onCopy: OnCopy
  readonly onSlowState: OnSlowState
  readonly telemetry: TelemetrySink | undefined
  readonly obstacles: Obstacles
}

/** What a service needs of its state machine. */
export interface Machine {
  readonly commit: (results: ReadonlyArray<ServiceResult>) => void
  /** The other services that its handlers can reach, and then those that can reach it. */
  readonly relatedTo: (service: ServiceInstance) => ReadonlyArray<ServiceInstance>
  readonly isLocked: (service: string, table: string, key: Key) => boolean
  readonly hasLocks: (service: string) => boolean
  readonly misfitOf: (service: string) => Obstacle | undefined
}

const isReading = "it is read-only, and returned another state or changes; return the state that it was given"

/** A service with its state. If a handler fails or dies, nothing changes. */
export class ServiceInstance {
  state: State
  /** The index of its next changes. */
  nextIndex = 1
  /** Only where every replica runs the handlers. */
  digests: ServiceDigests | undefined
  /** Whether one of its handlers has run for an entry, since an evaluator last reset this. */
  hasRun = false
  readonly service: Compiled
  readonly topicFinder: TopicFinder
  /** Only an evaluator starts it. */
  readonly dueWork: DueWork<ServiceInstance>
  /** See `Call.providedSchemas`. */
  readonly providedSchemas: () => ProvidedByKey
  private readonly surroundings: Surroundings
  private readonly onResults: (results: ReadonlyArray<ServiceResult>) => void
  private readonly isLocked: Call["isLocked"]
  private readonly hasLocks: Call["hasLocks"]
  private readonly misfitOf: Machine["misfitOf"]
  private readonly slowState = new SlowStateDetector()
  private readonly hiddenTables = (): ReadonlyArray<string> => this.state.hiddenTables.map(({ name }) => name)

  private readonly refuse = (why: string): never => {
    this.surroundings.obstacles.met = { why, isLasting: true, code: "NoRoom" }
    throw new Error(why)
  }

  private readonly whyUnplaced = (service: string): string | undefined => this.misfitOf(service)?.why

  private readonly waitUntilPlaced = (service: string): void => {
    const misfit = this.misfitOf(service)
    if (misfit?.isPause !== true) return
    this.surroundings.obstacles.met = misfit
    throw new Error(misfit.why)
  }

  constructor(service: Compiled, state: State, surroundings: Surroundings, machine: Machine) {
    const { commit, hasLocks, isLocked, relatedTo } = machine
    this.service = service
    this.state = state
    this.surroundings = surroundings
    this.onResults = commit
    this.isLocked = (table, key) => isLocked(service.name, table, key)
    this.hasLocks = () => hasLocks(service.name)
    this.misfitOf = machine.misfitOf
    this.providedSchemas = once(() => {
      const related = relatedTo(this).map(({ service: { name, provided } }) => [name, provided.schemas] as const)
      return withBorrowed(service.provided.schemas, new Map(related))
    })
    this.topicFinder = makeTopicFinder(service, surroundings.onDefect)
    this.dueWork = new DueWork(service, {
      state: () => this.state,
      stateIn: (frame) => this.stateIn(frame),
      validateAndFreeze: (returned, frame) => this.validateAndFreeze(returned, frame),
      obstacles: surroundings.obstacles,
      invoke: (where, frame, handle) => {
        this.use()
        return this.invoke(where, frame, (state, call) => handle(state, call))
      },
      commit: (state, changes, frame) => this.commit(state, changes, frame, this.digests?.samples(undefined) === true),
      onDefect: (where, defect) => this.onDefect(where, defect),
      onCopy: surroundings.onCopy,
    })
  }

  /** The state, as handlers receive it. */
  get value(): unknown {
    return this.state.value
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
    const { fullName, handle, isReadOnly } = procedure
    const isSampled = !isReadOnly && this.digests?.samples(name) === true
    const seal = (exit: messages.Exit) => {
      if (frame.context.limitsDepth) checkAnswer(exit, procedure.schema)
      if (isSampled) this.digests?.answered(exit)
      return sealExit(exit)
    }
    try {
      if (frame.overrun !== undefined) throw frame.overrun
      if (!isReadOnly) this.use()
      const { exit, given } = this.invoke(
        fullName,
        frame,
        (state, call, isAgain) => handle(state, isAgain ? payloadAnew() : payload, call),
        procedure.actorKeys !== undefined && !frame.context.isReplayed,
      )
      if (Exit.isFailure(exit)) {
        const error = Cause.findErrorOption(exit.cause)
        if (Option.isNone(error)) throw Cause.squash(exit.cause)
        return seal({ _tag: "Failure", error: encodeError(procedure, error.value) })
      }
      const [returned, result, changes = []] = checkOutcome(exit.value, "[state, result] or [state, result, changes]")
      if (isReadOnly) {
        if (returned !== given || changes.length > 0) throw new Error(isReading)
        return seal({ _tag: "Success", value: encodeResult(procedure, result) })
      }
      const state = this.validateAndFreeze(returned, frame)
      const sealed = seal({ _tag: "Success", value: encodeResult(procedure, result) })
      this.commit(state, changes, frame, isSampled)
      return sealed
    } catch (thrown) {
      const defect = frame.context.isReplayed ? thrown : shortenDefect(thrown)
      const withCure = describeDefect(defect, this.service.provided.schemas)
      this.onDefect(fullName, withCure === textOfDefect(defect) ? defect : new Error(withCure, { cause: defect }))
      return seal({
        _tag: "Died",
        defect: frame.context.isReplayed ? describeDefect(defect) : escapeDefect(withCure),
        ...!frame.context.isReplayed && { code: CodedDefect.codeOf(thrown) },
        ...procedure.defect(defect),
      })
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

  /** Lets the calls of a waiting handler see its state. Throws if that cannot be stored. */
  lend(state: unknown, frame: Frame<ServiceInstance>): void {
    if (state === this.stateIn(frame)) return
    const frozen = this.validateAndFreeze(state, frame)
    const nextIndex = this.indexIn(frame)
    frame.calls?.pending.add({ service: this, state: frozen, changes: [], encoded: [], nextIndex, isSampled: false })
  }

  /** At its first use, the initial state is stored. */
  use(): void {
    if (!this.hasRun) this.state = this.state.inUse
    this.hasRun = true
  }

  /** The depth comes first, because the point at which validation overflows its stack differs between replicas. */
  private validateAndFreeze(returned: unknown, frame: Frame<ServiceInstance>): unknown {
    const { isReplayed, limitsDepth } = frame.context
    const last = this.stateIn(frame)
    if (isReplayed && limitsDepth && this.service.mayHaveDeepState()) checkDecodedState(returned, last)
    return this.state.validateAndFreeze(returned, last)
  }

  /** A handler that has met an obstacle is not at fault. */
  private onDefect(where: string, defect: unknown): void {
    if (this.surroundings.obstacles.met === undefined) this.surroundings.onDefect(where, defect)
  }

  /** Gives a handler its state and its `Call`. A second run begins without the calls of the first. See `Call.mustThaw`. */
  private invoke<A, E>(
    where: string,
    frame: Frame<ServiceInstance>,
    handle: (state: unknown, call: Call, isAgain: boolean) => Body<A, E>,
    thawsItself = false,
  ): Handled<A, E> {
    const { calls, context, inherits, isolation, limits } = frame
    const plain: Call = {
      index: this.indexIn(frame),
      quota: limits.quota,
      dateMs: context.dateMs,
      restoreIndex: context.restoration?.index,
      isFull: context.isFull,
      hiddenTables: this.hiddenTables,
      refuse: context.isReplayed ? undefined : this.refuse,
      isLocked: this.isLocked,
      hasLocks: this.hasLocks,
      providedSchemas: this.providedSchemas,
      longestRunMs: context.longestRunMs,
      expectsMigration: context.expectsMigration,
      partition: context.partition,
      whyUnplaced: this.whyUnplaced,
      waitUntilPlaced: this.waitUntilPlaced,
    }
    const run = (state: unknown, isAgain: boolean) => {
      const own = isAgain && thawsItself ? { ...plain, mustThaw: true } : plain
      const call = isolation === undefined ? own : isolation.callOf(this, own)
      return context.runToCompletion(() => handle(state, call, isAgain), calls?.dispatch, inherits)
    }
    // A leader contains a whole batch of write sets at once.
    const contain = context.isReplayed || context.isReading ? this.surroundings.contain : undefined
    const handled = this.state.passTo(
      this.stateIn(frame),
      contain === undefined ? run : (state, isAgain) => contain(where, () => run(state, isAgain)),
      (why) => {
        calls?.undo()
        this.surroundings.onCopy(where, why)
      },
      thawsItself ? identity : undefined,
    )
    const { met } = this.surroundings.obstacles
    if (met !== undefined) throw new Error(met.why)
    return handled
  }

  /** The state that the next handler of a call gets. */
  stateIn({ calls, isolation }: Frame<ServiceInstance>): unknown {
    const step = calls?.pending.latest(this)
    if (step !== undefined) return step.state
    return isolation === undefined ? this.state.value : isolation.stateOf(this)
  }

  private indexIn({ calls }: Frame<ServiceInstance>): number {
    return calls?.pending.latest(this)?.nextIndex ?? this.nextIndex
  }

  /**
   * Replaces the state with one that is already frozen, and commits the handler's calls too. If another handler has
   * called this one, all that stays pending. Throws, and changes nothing, if a change or a state cannot be stored.
   * Returns false if a lock is in the way.
   */
  private commit(
    state: unknown,
    changes: ReadonlyArray<unknown>,
    frame: Frame<ServiceInstance>,
    isSampled: boolean,
  ): boolean {
    const { calls, inherits, isolation } = frame
    const encoded = changes.map((change) => this.service.change.encode(change))
    if (frame.context.limitsDepth && this.service.mayHaveDeepChanges()) checkDepth(encoded, "one of its changes")
    const nextIndex = this.indexIn(frame) + (encoded.length > 0 ? 1 : 0)
    const step = { service: this, state, changes, encoded, nextIndex, isSampled }
    calls?.pending.add(step)
    if (inherits !== undefined) return true
    const steps = calls === undefined ? [step] : calls.pending.steps
    if (isolation !== undefined) return isolation.commit(steps)
    // A replayed call must still die of an earlier state that cannot be stored.
    this.onResults(resultsOf(calls === undefined || frame.context.isReplayed ? steps : calls.pending.lasting))
    return true
  }

  /** Takes the next version of the state. */
  become(state: State): void {
    const last = this.state
    if (state === last) return
    this.state = state
    const advice = (state.obstacle ?? last.obstacle) ? undefined : this.slowState.adviceOn(state.value, last.value)
    if (advice !== undefined) this.surroundings.onSlowState(this.service.name, advice)
    this.dueWork.schedule()
  }
}

/** Stores the states of these steps, each on top of the last one of its service. Throws if one cannot be stored. */
const resultsOf = (steps: ReadonlyArray<Step<ServiceInstance>>): ReadonlyArray<ServiceResult> => {
  const latest = steps.length > 1 ? new Map<ServiceInstance, State>() : undefined
  return steps.map((step) => {
    const { service } = step
    const state = (latest?.get(service) ?? service.state).with(step.state)
    latest?.set(service, state)
    return { service, state, published: [step] }
  })
}
