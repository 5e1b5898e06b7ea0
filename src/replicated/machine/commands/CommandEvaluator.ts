/**
 * The evaluator of a log that holds commands, and its form of a state. Such a log has members that may lie, or an older
 * version has written it. Every replica runs the evaluator, in step with the log, and all must get the same results.
 *
 * @module
 */
import { Cause, Equal, Exit, Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import * as StructuredText from "../../../internal/structuredText.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import { asInCommands } from "../../../model/table/Key.ts"
import type { ServiceDigest } from "../../wire/Status.ts"
import type { Answer, Batch, Call, Head } from "../Batch.ts"
import { ChangesImage } from "../Changes.ts"
import * as ClusterVersion from "../log/ClusterVersion.ts"
import { Skipped } from "../due/DueRows.ts"
import { type Due, type DueImage, nothingDue } from "../due/DueWork.ts"
import { type Evaluation, Evaluator, type Run } from "../Evaluator.ts"
import type { Frame } from "../run/Frame.ts"
import type { MachineState } from "../MachineState.ts"
import type { Compiled } from "../service/Procedure.ts"
import type { ServiceInstance, ServiceResult } from "../ServiceInstance.ts"
import type { KeptAnswer } from "../sessions/Sessions.ts"
import type { Work } from "../snapshot/Work.ts"
import { type Handled, type Rest, State } from "../stored/State.ts"
import type { SpeculativeRun } from "../transactions/SpeculativeRun.ts"
import { refuseLaterRules, UnsupportedEntry } from "../log/UnsupportedEntry.ts"
import type { ServiceWrite } from "../WriteSet.ts"
import { ServiceDigests } from "./Digest.ts"
import { cureOfOldRow, UniqueIndexes } from "./UniqueIndexes.ts"

/** A state within a snapshot. */
interface StateImage {
  /** JSON, or a `LazyJson`. */
  readonly state: unknown
  /**
   * Replaces `state` if the Schema refuses the state, which can only come from an older version. It is V8's
   * serialization in base64.
   */
  readonly raw?: string
}

/** A state that exists only as the value that handlers see. It follows the rules of each batch. */
export class DecodedState extends State {
  readonly value: unknown
  readonly isFrozen: boolean
  private readonly rules: number | undefined

  constructor(service: Compiled, value: unknown, isFrozen = false, rules?: number) {
    super(service)
    this.value = value
    this.isFrozen = isFrozen
    this.rules = rules
  }

  /** Throws if the state cannot be stored in any form. Only a bug in its Schema can cause that. */
  get image(): StateImage {
    const { commands: { writer }, name, state: { admits } } = this.service
    if (this.isFrozen || admits(this.value)) return { state: writer.encode(this.value) }
    const raw = StructuredText.toText(this.value)
    if (Equal.equals(StructuredText.fromText(raw), this.value)) return { state: null, raw }
    throw new Error(`the state of service "${name}" neither matches its Schema nor is plain data`)
  }

  /** Reads the state of a snapshot, or takes the initial one. Throws if this version of the service cannot use it. */
  static *restoring(service: Compiled, image: StateImage | undefined): Work<DecodedState> {
    if (image === undefined) return new DecodedState(service, service.thaw(service.initial))
    refuseMigrations(service)
    if (image.raw !== undefined) return new DecodedState(service, StructuredText.fromText(image.raw))
    const decoded = yield* service.commands.reader.decode(image.state)
    if (Exit.isSuccess(decoded)) return new DecodedState(service, decoded.value)
    const fault = Cause.prettyErrors(decoded.cause)[0]?.message
    if (service.commands.unique.some(({ refusal }) => refusal !== undefined && fault?.includes(refusal.problem))) {
      throw new Error(`a unique index of service "${service.name}" refuses a row: ${fault}; ${cureOfOldRow}`)
    }
    const cure =
      "start this node with the version of the service that wrote it, or let the Schema decode that form too (docs/byzantine.md#changing-a-service)"
    throw new Error(`the state of service "${service.name}" does not match its Schema: ${fault}; ${cure}`)
  }

  /** This state under other rules. If it cannot be frozen, `onFault` gets the reason. */
  under(rules: number, onFault: (fault: Error) => void): DecodedState {
    const { isFrozen, service, value } = this
    const isFirst = rules === ClusterVersion.first
    if (this.rules !== undefined && isFirst === (this.rules === ClusterVersion.first)) {
      return new DecodedState(service, value, isFrozen, rules)
    }
    if (isFirst) return new DecodedState(service, isFrozen ? service.thaw(value) : value, false, rules)
    try {
      return new DecodedState(service, this.validatorUnder(rules)(value), true, rules)
    } catch (error) {
      if (!(error instanceof NotStorable)) throw error
      onFault(new Error(`an older version left a state that cannot be stored: ${error.message}`))
      return new DecodedState(service, value, false, rules)
    }
  }

  /** The state for a read or a digest. It is frozen, unless a batch has already set the rules. */
  get settled(): DecodedState {
    if (this.rules !== undefined) return this
    const latest = this.under(ClusterVersion.latest, () => {})
    return latest.isFrozen ? latest : this.under(ClusterVersion.withCommands, () => {})
  }

  with(frozen: unknown): DecodedState {
    return frozen === this.value
      ? this
      : new DecodedState(this.service, frozen, this.rules !== ClusterVersion.first, this.rules)
  }

  restOf(frozen: unknown): Rest {
    return { rest: this.service.layout().encodeRest(frozen) }
  }

  override passTo<A, E>(
    last: unknown,
    handle: (state: unknown, isAgain: boolean) => Exit.Exit<A, E>,
    onCopy: (why: Error) => void,
  ): Handled<A, E> {
    return this.rules === ClusterVersion.first
      ? { exit: handle(last, false), given: last }
      : super.passTo(last, handle, onCopy)
  }

  override validateAndFreeze(returned: unknown, last: unknown): unknown {
    return this.rules === ClusterVersion.first
      ? returned
      : super.validateAndFreeze(returned, last, this.validatorUnder(this.rules))
  }

  private validatorUnder(rules: number | undefined): Compiled["validateAndFreeze"] {
    return rules !== undefined && rules >= ClusterVersion.withWriteSets
      ? this.service.validateAndFreeze
      : this.service.commands.validator()
  }
}

/** The part of a snapshot for a service, under rules with commands. */
export interface ServiceImage extends StateImage, DueImage {
  readonly name: string
  readonly changes: ChangesImage
}
export const ServiceImage: Schema.Codec<ServiceImage, unknown> = Schema.Struct({
  name: Schema.String,
  state: Schema.Any,
  raw: Schema.optionalKey(Schema.String),
  due: Schema.NullOr(Schema.Number),
  skipped: Schema.optionalKey(Skipped),
  changes: ChangesImage,
})

/** The state of a service under rules with commands. */
export const decodedStateOf = ({ service, state }: ServiceInstance): DecodedState => {
  if (state instanceof DecodedState) return state
  return violated(`service "${service.name}" has a stored state`)
}

/** Old commands and snapshots do not say which form their data has. So a version with migrations must not touch them. */
const refuseMigrations = ({ migrations, name }: Compiled): void => {
  if (migrations.names.length === 0) return
  throw new UnsupportedEntry({
    problem: `service "${name}" has migrations, and its data is from an older version of Synod`,
    cure:
      "upgrade Synod on all nodes with the service as it was, and deploy the migrations afterwards (docs/upgrading.md)",
  })
}

/** Evaluates commands. It never resets `hasRun`: until a service has run, a node that lacks it loses nothing. */
export class CommandEvaluator extends Evaluator {
  readonly unique: UniqueIndexes
  /** The rules of the last batch. */
  private rules: number | undefined
  /** The states that the last batch has replaced, as they were before it. */
  private readonly earlier = new Map<ServiceInstance, State>()
  private readonly written = new Map<ServiceInstance, { readonly state: State; readonly due: Due }>()

  /** `images` are the services of the snapshot from which the machine has started. */
  constructor(installed: MachineState, images: ReadonlyArray<ServiceImage> = []) {
    super(installed, ({ state }) => state)
    this.unique = new UniqueIndexes(Array.from(this.services.values(), ({ service }) => service.commands))
    for (const [name, service] of this.services) {
      const image = images.find((image) => image.name === name)
      service.hasRun = image !== undefined
      service.digests = new ServiceDigests(service.service.commands)
      service.dueWork.restore(image ?? {})
    }
    this.active.find()
  }

  /** Throws an `UnsupportedEntry` if this replica would differ from the others. After that it must not be used. */
  override evaluate(batch: Batch): Evaluation {
    refuseLaterRules(batch.rules ?? ClusterVersion.first, "a batch")
    const evaluation = asInCommands(() => super.evaluate(batch))
    const { conflict } = this.unique
    if (conflict !== undefined) throw conflict
    for (const { hasRun, service } of this.active.services) if (hasRun) refuseMigrations(service)
    return evaluation
  }

  /**
   * Freezes the states for reads and digests, unless a batch has already set the rules. Returns whether that was
   * needed.
   */
  settle(): boolean {
    if (this.rules !== undefined) return false
    for (const service of this.services.values()) service.state = decodedStateOf(service).settled
    return true
  }

  /** The present digests of a service. A state that cannot be read to its end has no digest. */
  digestOf(service: ServiceInstance): ServiceDigest {
    this.settle()
    const { digests, service: { name }, state } = service
    if (digests === undefined) violated(`service "${name}" belongs to another evaluator`)
    try {
      return digests.of(state.isFrozen ? { frozen: state.value } : undefined)
    } catch (defect) {
      this.surroundings.onDefect(`${name}, the digest of its state`, defect)
      return digests.of(undefined)
    }
  }

  /** Whether the last batch has replaced the state of a service. */
  wasWritten(service: ServiceInstance): boolean {
    return this.earlier.has(service)
  }

  /** A digest of what the last batch has changed in the state of a service; 0 if nothing. */
  changeOf(service: ServiceInstance): number {
    const [now, before] = [service.state, this.earlier.get(service)]
    return before?.isFrozen === true && now.isFrozen
      ? service.service.commands.change()(now.value, before.value) | 0
      : 0
  }

  /** The names of the services that this one can reach, and whose state the last batch has replaced. */
  writtenFrom(name: string): ReadonlyArray<string> {
    const caller = this.services.get(name)
    if (caller === undefined) return []
    return this.inner.reachOf(caller).filter((used) => this.wasWritten(used)).map(({ service }) => service.name)
  }

  /** These write sets never leave their node, so they need no patches. */
  takeWrites(): ReadonlyArray<ServiceWrite> {
    const writes: Array<ServiceWrite> = []
    for (const [name, service] of this.services) {
      const { dueWork, state } = service
      const written = this.written.get(service)
      const due = dueWork.summary(written?.due ?? nothingDue)
      if (state === written?.state && due === written.due) continue
      this.written.set(service, { state, due })
      writes.push({ service: name, due })
    }
    return writes
  }

  protected override enter(head: Head): void {
    const { rules = ClusterVersion.first } = head
    super.enter(head)
    this.unique.enter(head)
    this.earlier.clear()
    if (rules === this.rules) return
    this.rules = rules
    for (const [name, service] of this.services) {
      service.dueWork.follow(rules)
      service.state = decodedStateOf(service).under(rules, (fault) => this.surroundings.onDefect(name, fault))
    }
    this.active.find()
  }

  protected override commit(results: ReadonlyArray<ServiceResult>): void {
    for (const { service, state } of results) {
      if (state !== service.state && !this.earlier.has(service)) this.earlier.set(service, service.state)
    }
    super.commit(results)
    for (const { service } of results) if (service.digests?.isDueAfterChange() === true) this.digestOf(service)
  }

  protected override execute(entry: Call, seed: number, speculation?: SpeculativeRun): KeptAnswer | Answer {
    const lack = this.services.has(entry.service) ? this.unique.lackOf(entry.service) : undefined
    if (lack !== undefined) throw lack
    return super.execute(entry, seed, speculation)
  }

  protected begin({ service }: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance> {
    this.unique.watch(service.service.name, this.inner.reachOf(service))
    return frame
  }

  protected unsupported(problem: string): never {
    throw new UnsupportedEntry({ problem })
  }
}
