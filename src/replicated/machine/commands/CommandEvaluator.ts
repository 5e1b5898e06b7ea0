/**
 * The evaluator of a log that holds commands: one whose members may lie, or one that an older version has written. Every
 * replica runs it, in step with the log, and all must get the same results.
 *
 * @module
 */
import { Schema } from "effect"
import type { ServiceDigest } from "../../wire/Digests.ts"
import type { Answer } from "../answers.ts"
import type { Batch, Call, Head } from "../Batch.ts"
import { Image as ChangesImage } from "../Changes.ts"
import { Skipped } from "../DueRows.ts"
import { type Evaluation, Evaluator, type Run } from "../Evaluator.ts"
import type { Frame } from "../Frame.ts"
import type { MachineState } from "../MachineState.ts"
import * as Rules from "../Rules.ts"
import type { Result, ServiceInstance } from "../ServiceInstance.ts"
import type { Kept } from "../Sessions.ts"
import type { State } from "../State.ts"
import type { Trial } from "../transactions/Trial.ts"
import { UnsupportedEntry } from "../UnsupportedEntry.ts"
import { type Due, type DueImage, never } from "../DueWork.ts"
import type { ServiceWrite } from "../WriteSet.ts"
import { DecodedState, imageFields, type StateImage } from "./DecodedState.ts"
import { ServiceDigests } from "./ServiceDigests.ts"
import { type Stop, UniqueIndexes } from "./UniqueIndexes.ts"

/** The part of a snapshot for a service, under rules with commands. */
export interface ServiceImage extends StateImage, DueImage {
  readonly name: string
  readonly changes: ChangesImage
}
export const ServiceImage: Schema.Codec<ServiceImage, unknown> = Schema.Struct({
  name: Schema.String,
  ...imageFields,
  due: Schema.NullOr(Schema.Number),
  skipped: Schema.optionalKey(Skipped),
  changes: ChangesImage,
})

/** The state of a service under rules with commands. */
export const decodedStateOf = ({ service, state }: ServiceInstance): DecodedState => {
  if (state instanceof DecodedState) return state
  throw new Error(`service "${service.name}" has a stored state`)
}

const stopAt = (stop: Stop | undefined): void => {
  if (stop !== undefined) throw new UnsupportedEntry(stop)
}

/** It never resets `hasRun`: until a service has run, a node that lacks it loses nothing. */
export class CommandEvaluator extends Evaluator {
  readonly unique: UniqueIndexes
  /** The rules of the last batch. */
  private rules: number | undefined
  private readonly written = new Map<ServiceInstance, { readonly state: State; readonly due: Due }>()

  /** `images` are the services of the snapshot from which the machine has started. */
  constructor(installed: MachineState, images: ReadonlyArray<ServiceImage> = []) {
    super(installed, ({ state }) => state)
    this.unique = new UniqueIndexes(Array.from(this.services.values(), ({ service }) => service))
    for (const [name, service] of this.services) {
      const image = images.find((image) => image.name === name)
      service.hasRun = image !== undefined
      service.digests = new ServiceDigests(service.service)
      service.dueWork.restore(image ?? {})
    }
    this.active.find()
  }

  /** Throws an `UnsupportedEntry` if this replica would differ from the others. After that it must not be used. */
  override evaluate(batch: Batch): Evaluation {
    const evaluation = super.evaluate(batch)
    stopAt(this.unique.conflict)
    return evaluation
  }

  /** Keeps the states for reads and digests, unless a batch has already set the rules. Returns whether that was needed. */
  settle(): boolean {
    if (this.rules !== undefined) return false
    for (const service of this.services.values()) service.state = decodedStateOf(service).settled
    return true
  }

  /** The present digests of a service. That of a state which cannot be read to its end is unknown. */
  digestOf(service: ServiceInstance): ServiceDigest {
    this.settle()
    const { digests, service: { name }, state } = service
    if (digests === undefined) throw new Error(`service "${name}" belongs to another evaluator`)
    try {
      return digests.of(state.isKept ? { frozen: state.value } : undefined)
    } catch (defect) {
      this.surroundings.onDefect(`${name}, the digest of its state`, defect)
      return digests.of(undefined)
    }
  }

  /** These write sets never leave their node, so they need no patches. */
  takeWrites(): ReadonlyArray<ServiceWrite> {
    const writes: Array<ServiceWrite> = []
    for (const [name, service] of this.services) {
      const { dueWork, state } = service
      const written = this.written.get(service)
      const due = dueWork.summary(written?.due ?? never)
      if (state === written?.state && due === written.due) continue
      this.written.set(service, { state, due })
      writes.push({ service: name, due })
    }
    return writes
  }

  protected override enter(head: Head): void {
    const { rules = Rules.first } = head
    super.enter(head)
    this.unique.enter(head)
    if (rules === this.rules) return
    this.rules = rules
    for (const [name, service] of this.services) {
      service.dueWork.follow(rules)
      service.state = decodedStateOf(service).under(rules, (fault) => this.surroundings.onDefect(name, fault))
    }
    this.active.find()
  }

  protected override commit(results: ReadonlyArray<Result>): void {
    super.commit(results)
    for (const { service } of results) if (service.digests?.isDueAfterChange() === true) this.digestOf(service)
  }

  protected override run(entry: Call, seed: number, trial?: Trial): Kept | Answer {
    if (this.services.has(entry.service)) stopAt(this.unique.lackOf(entry.service))
    return super.run(entry, seed, trial)
  }

  protected begin({ service }: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance> {
    this.unique.watch(service.service.name, this.inner.reachOf(service))
    return frame
  }

  protected unsupported(problem: string): never {
    throw new UnsupportedEntry({ problem })
  }
}
