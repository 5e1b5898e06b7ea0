/**
 * The machine of a log that holds commands: where members may lie, where all propose, and before rules 3. Every replica
 * evaluates each batch, and installs the result in its `StateMachine`, where reads and watches find it.
 *
 * Its states are not stored ones, so it has its own digests and snapshots. Those hold each state in the JSON of its Schema.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import type { ServiceDigest } from "../../wire/Status.ts"
import type { Batch, IndexName } from "../Batch.ts"
import { ChangeHistory } from "../Changes.ts"
import { nothingDue } from "../due/DueWork.ts"
import type { Evaluation } from "../Evaluator.ts"
import * as ClusterVersion from "../log/ClusterVersion.ts"
import { UnsupportedEntry } from "../log/UnsupportedEntry.ts"
import type { Compiled } from "../service/Procedure.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { ServiceRecord } from "../ServiceRecord.ts"
import type { StateMachineImage } from "../snapshot/Image.ts"
import { finish, type Work } from "../snapshot/Work.ts"
import type { Source, StateMachine } from "../StateMachine.ts"
import type { Data } from "../stored/StoredState.ts"
import { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import { CommandEvaluator, DecodedState, decodedStateOf, type ServiceImage } from "./CommandEvaluator.ts"
import { isOutdated, placed } from "./concurrent.ts"
import { converting } from "./conversion.ts"

/** The source of a state machine, until the log goes over to write sets or a snapshot replaces the state. */
export class CommandMachine implements Source {
  readonly evaluator: CommandEvaluator
  readonly installed: StateMachine

  private constructor(installed: StateMachine, images: ReadonlyArray<ServiceImage>) {
    this.installed = installed
    this.evaluator = new CommandEvaluator(installed, images)
    installed.source = this
    this.publish()
  }

  /** Begins with the initial states, beside a new state machine. */
  static start(installed: StateMachine): CommandMachine {
    for (const one of installed.services.values()) one.state = finish(DecodedState.restoring(one.service, undefined))
    return new CommandMachine(installed, [])
  }

  /** Begins from a snapshot. Throws if that has other services, or data that does not match their Schemas. */
  static *restoring(installed: StateMachine, image: StateMachineImage): Work<void> {
    const missing = image.services.find(({ name }) => !installed.services.has(name))
    if (missing !== undefined) {
      throw new UnsupportedEntry({
        problem: `the snapshot has a state of service "${missing.name}", which this node lacks`,
      })
    }
    const states = new Map<ServiceInstance, DecodedState>()
    const records: Array<ServiceRecord> = []
    for (const [name, instance] of installed.services) {
      const own = image.services.find((one) => one.name === name)
      states.set(instance, yield* DecodedState.restoring(instance.service, own))
      checkUncommitted(image, instance.service)
      records.push(new ServiceRecord(name, new ChangeHistory(instance.topicFinder, own?.changes)))
    }
    yield* installed.replacing(image, records, undefined)
    for (const [instance, state] of states) instance.state = state
    new CommandMachine(installed, image.services).evaluator.unique.latest = image.unique ?? []
  }

  /** The one beside a state machine; `undefined` once the log holds write sets. */
  static of({ source }: StateMachine): CommandMachine | undefined {
    return source instanceof CommandMachine ? source : undefined
  }

  /**
   * Evaluates a batch, and installs it unless `check` throws. Returns `undefined` if the batch is ignored. Throws an
   * `UnsupportedEntry` if it cannot be applied; after that the machine must not be used.
   */
  apply(given: Batch, check?: (evaluation: Evaluation, by: CommandEvaluator) => void): Evaluation | undefined {
    const { evaluator, installed, installed: { batches, origin, serviceDue, since } } = this
    if (this.hasEnded) return undefined
    const batch = placed(given, batches, serviceDue)
    if (isOutdated(batch, batch.origin === origin ? since : batches)) return undefined
    return installed.installFromSource(batch, () => {
      const evaluation = evaluator.evaluate(batch)
      check?.(evaluation, evaluator)
      return evaluation
    })
  }

  prepareRead(): void {
    if (this.evaluator.settle()) this.publish()
  }

  /** Whether the last batch of commands has been applied. Then `converting` comes before the next slot. */
  get hasEnded(): boolean {
    const { adoptedRules } = this.installed
    return adoptedRules !== undefined && adoptedRules >= ClusterVersion.withWriteSets
  }

  /** Hands its states to the state machine, as stored ones. Nothing changes before the last step. */
  *converting(): Work<void> {
    const converted: Array<readonly [ServiceInstance, Data]> = []
    for (const service of this.evaluator.services.values()) converted.push([service, yield* converting(service)])
    for (const [{ hasRun, service }, data] of converted) {
      const record = this.installed.recordOf(service.name)
      record.data = data
      record.isUsed = hasRun
      if (!hasRun) record.due = nothingDue
    }
    this.installed.readRecords()
  }

  digests(): ReadonlyArray<ServiceDigest> {
    return Array.from(this.evaluator.services.values(), (one) => this.evaluator.digestOf(one))
  }

  /** Begins the digests of answers and changes anew. */
  checkpointed(): void {
    this.evaluator.services.forEach(({ digests }) => digests?.checkpointed())
  }

  get isMutable(): boolean {
    return this.evaluator.services.values().some(({ state }) => !state.isFrozen)
  }

  /**
   * It leaves out the services that nothing has used, so that a node which lacks them can read it during a deploy. Members
   * that may lie compare the texts of their snapshots, so the order of the fields must not change.
   */
  get image(): StateMachineImage {
    const { evaluator: { services, unique: { latest } }, installed } = this
    const used = Array.from(services.values()).filter(({ hasRun }) => hasRun)
    return {
      ...installed.imageOfLog,
      ...latest.length > 0 && { unique: latest },
      ...installed.imageOfClients,
      services: used.map((one) => imageOf(one, installed.recordOf(one.service.name))),
    }
  }

  /** Installs the states and due times that the evaluator has without a batch. */
  private publish(): void {
    const { evaluator, installed } = this
    for (const write of evaluator.takeWrites()) {
      installed.installService(write, evaluator.services.get(write.service)?.state)
    }
  }
}

/** The unique indexes that a batch of commands must name. */
export const uniqueIndexesOf = (machine: StateMachine): ReadonlyArray<IndexName> =>
  CommandMachine.of(machine)?.evaluator.unique.names ?? violated("the log no longer holds commands")

/** The rows of large tables are encoded only when the image is written. */
const imageOf = (service: ServiceInstance, { history, name }: ServiceRecord): ServiceImage => ({
  name,
  ...decodedStateOf(service).image,
  ...service.dueWork.image,
  changes: history.image,
})

const checkUncommitted = ({ transactions }: StateMachineImage, service: Compiled): void => {
  const all = transactions === undefined ? [] : transactions.open.flatMap(({ shadows }) => shadows)
  for (const writes of all.filter((one) => one.service === service.name).map(UncommittedWrites.restore)) {
    try {
      writes.decode(service)
    } catch (error) {
      throw new Error(
        `an open transaction does not match the Schema of service "${service.name}": ${messageOf(error)}; ` +
          "start this node with the version of the service that wrote it",
      )
    }
  }
}
