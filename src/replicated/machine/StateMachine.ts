/**
 * The state machine of a replica. Its log holds write sets, and then it is no more than an `InstalledState`. Or the log holds
 * commands, which every replica runs: where members may lie, where all propose, and before rules 3. This class chooses between the two.
 *
 * An empty log may turn out to be either. So a machine starts ready for commands, and goes over with the first write set.
 *
 * @module
 */
import { invariant, violated } from "../../internal/invariant.ts"
import type { Stored } from "../../model/table/Rows.ts"
import type * as messages from "../wire/messages.ts"
import type { ServiceDigest } from "../wire/Status.ts"
import type { Batch, IndexName } from "./Batch.ts"
import * as Chain from "./log/Chain.ts"
import * as ClusterVersion from "./log/ClusterVersion.ts"
import { CommandEvaluator, DecodedState } from "./commands/CommandEvaluator.ts"
import { isOutdated, placed } from "./commands/concurrent.ts"
import { converting } from "./commands/conversion.ts"
import * as CommandSnapshots from "./commands/snapshots.ts"
import { nothingDue } from "./due/DueWork.ts"
import type { Evaluation } from "./Evaluator.ts"
import { InstalledState } from "./InstalledState.ts"
import { LeaderEvaluator, type Policy } from "./LeaderEvaluator.ts"
import type { StoredTables } from "./rows/StoredTables.ts"
import type { ServiceInstance } from "./ServiceInstance.ts"
import type { ServiceRecord } from "./ServiceRecord.ts"
import type { StateMachineImage } from "./snapshot/Image.ts"
import { finish, type Work } from "./snapshot/Work.ts"
import type { State } from "./stored/State.ts"
import type { Data } from "./stored/StoredState.ts"
import { refuseLaterRules } from "./log/UnsupportedEntry.ts"

/** An installed state that can also run commands. */
export class StateMachine extends InstalledState {
  /** Evaluates each batch for as long as the log holds commands. */
  commands: CommandEvaluator | undefined

  constructor(...parts: ConstructorParameters<typeof InstalledState>) {
    super(...parts)
    for (const one of this.services.values()) one.state = finish(DecodedState.restoring(one.service, undefined))
    this.follow(this.commands = new CommandEvaluator(this))
  }

  /** Whether its states are stored ones, as write sets need. If not, every replica runs the handlers. */
  get isStored(): boolean {
    return this.commands === undefined
  }

  /** The unique indexes that a batch of commands must name. */
  get uniqueIndexes(): ReadonlyArray<IndexName> {
    invariant(this.commands !== undefined, "the log no longer holds commands")
    return this.commands.unique.names
  }

  /** Whether no handler can change a state in place. Only then does an image stay as it is while the machine goes on. */
  get isFrozen(): boolean {
    return this.commands === undefined || this.commands.services.values().every(({ state }) => state.isFrozen)
  }

  /**
   * Evaluates a batch of commands, and installs it unless `check` throws. Returns `undefined` if the batch is ignored. Throws an
   * `UnsupportedEntry` if it cannot be applied; after that the machine must not be used.
   */
  apply(given: Batch, check?: (evaluation: Evaluation, by: CommandEvaluator) => void): Evaluation | undefined {
    const { commands } = this
    if (commands === undefined || this.mustConvert) return undefined
    const batch = placed(given, this.batches, this.serviceDue)
    if (isOutdated(batch, batch.origin === this.origin ? this.since : this.batches)) return undefined
    const evaluation = commands.evaluate(batch)
    check?.(evaluation, commands)
    this.chain = { last: Chain.idOf(batch) }
    this.install(evaluation.writeSet, evaluation)
    // A short command may have long changes.
    this.catchUp()
    return evaluation
  }

  // From commands to write sets.

  /** Whether the next batch may be a write set. */
  get takesWriteSets(): boolean {
    return this.commands === undefined || this.batches === 0
  }

  /** Whether the last batch of commands has been applied. Then `converting` comes before the next slot. */
  get mustConvert(): boolean {
    return this.commands !== undefined && this.adoptedRules !== undefined &&
      this.adoptedRules >= ClusterVersion.withWriteSets
  }

  /** Goes over to stored states. Nothing changes before the last step. */
  *converting(): Work<void> {
    invariant(this.commands !== undefined, "the states are already stored")
    const converted: Array<readonly [ServiceInstance, Data]> = []
    for (const service of this.commands.services.values()) converted.push([service, yield* converting(service)])
    for (const [{ hasRun, service }, data] of converted) {
      const record = this.recordOf(service.name)
      record.data = data
      record.isUsed = hasRun
      if (!hasRun) record.due = nothingDue
    }
    this.readRecords()
  }

  override readRecords(): void {
    this.commands = undefined
    super.readRecords()
  }

  // What differs while the log holds commands.

  override fork(policy: Policy): LeaderEvaluator {
    invariant(this.takesWriteSets, "the log still holds commands")
    // An empty log has no records yet, and its first batch may still turn out to be a command.
    return this.commands === undefined ? super.fork(policy) : new LeaderEvaluator(this, new Map(), policy)
  }

  override link(part: Chain.Part): Chain.Link {
    if (!this.takesWriteSets) return { _tag: "Skipped", chain: this.chain }
    const link = super.link(part)
    if (link._tag !== "Skipped" && this.commands !== undefined) finish(this.converting())
    return link
  }

  override query(...asked: Parameters<InstalledState["query"]>): messages.Exit {
    if (this.commands?.settle() === true) this.follow(this.commands)
    return super.query(...asked)
  }

  override catchUp(): void {
    return this.commands === undefined ? super.catchUp() : this.catchUpHistories()
  }

  override digests(): ReadonlyArray<ServiceDigest> {
    const { commands } = this
    return commands === undefined
      ? super.digests()
      : Array.from(commands.services.values(), (one) => commands.digestOf(one))
  }

  /** Begins the digests of answers and changes anew. Only commands have those. */
  checkpointed(): void {
    this.commands?.services.forEach(({ digests }) => digests?.checkpointed())
  }

  /** Its image without the services that nothing has used, so that a node which lacks them can read it during a deploy. */
  get imageOfUsed(): StateMachineImage {
    const { commands, image } = this
    return { ...image, services: image.services.filter(({ name }) => commands?.services.get(name)?.hasRun) }
  }

  /** Members that may lie compare the texts of their snapshots, so the order of these fields must not change. */
  override imageWith(states: ReadonlyMap<string, Stored>): StateMachineImage {
    if (this.commands === undefined) return super.imageWith(states)
    const { services, unique: { latest } } = this.commands
    return {
      ...this.imageOfLog,
      ...latest.length > 0 && { unique: latest },
      ...this.imageOfClients,
      services: Array.from(services, ([name, one]) => CommandSnapshots.imageOf(one, this.recordOf(name))),
    }
  }

  override *restoring(image: StateMachineImage, tables?: StoredTables): Work<void> {
    if (image.stored !== undefined) return yield* super.restoring(image, tables)
    const { adoptedRules = ClusterVersion.first, unique = [] } = image
    refuseLaterRules(adoptedRules, "the snapshot")
    const decoded = yield* CommandSnapshots.restoring(image, this.services)
    yield* this.replacing(image, decoded.map(([record]) => record), undefined)
    for (const [{ name }, state] of decoded) this.inner.named(name).state = state
    this.commands = new CommandEvaluator(this, image.services)
    this.commands.unique.latest = unique
    this.follow(this.commands)
  }

  protected override successorOf(state: State, record: ServiceRecord, known: State | undefined): State {
    if (!(state instanceof DecodedState)) return super.successorOf(state, record, known)
    return known ?? violated(`a write set has come for service "${record.name}" before its state was stored`)
  }

  /** Takes the states and due times that the evaluator of commands has without a batch. */
  private follow(commands: CommandEvaluator): void {
    for (const write of commands.takeWrites()) this.installService(write, commands.services.get(write.service)?.state)
  }
}
