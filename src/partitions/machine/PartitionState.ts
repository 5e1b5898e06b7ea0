/**
 * Decides which requests a partition serves. Only its own log counts for that, and no client's directory.
 *
 * @module
 */
import { Schema } from "effect"
import { contains, ownerOf, rangeAt } from "../../model/Partition.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { TableValue } from "../../model/table/value.ts"
import type { Call } from "../../replicated/machine/Batch.ts"
import type { Asked, Effects, Installed, Machine, Misfit, Ownership } from "../../replicated/machine/Ownership.ts"
import type { Placement } from "../../replicated/machine/service/Placement.ts"
import type { ServiceInstance } from "../../replicated/machine/ServiceInstance.ts"
import type { Work } from "../../replicated/machine/snapshot/Work.ts"
import type { Obstacle } from "../../replicated/machine/Obstacle.ts"
import type { Compiled, Procedure } from "../../replicated/machine/service/Procedure.ts"
import type { OwnPartition } from "../../replicated/machine/service/Service.ts"
import type { Status } from "../../replicated/wire/Status.ts"
import { Partitions } from "../contract.ts"
import { acceptLetters, realignLetters, Sender } from "../letters.ts"
import { whyIdle } from "../names.ts"
import type { Samples, State } from "../state.ts"
import { checkPlacement } from "./checkPlacement.ts"
import { effectsOf } from "./effects.ts"
import { mayBeDoubled, mayReplace, misplacementOf, type Records, sampleOf, withBindings } from "./fit.ts"

const pause = (why: string): Obstacle => ({ why, isLasting: false, isPause: true })

const frozen = pause("its actor is moving to another partition")
const held = pause("the partitions are taking a backup")
const unsampled = pause("this partition is registering a new type of actor")

/** What keeps a type whose partition key fits from serving. */
const waitOf = (service: Compiled, samples: Samples): Obstacle | undefined => {
  if (service.placement === undefined) return undefined
  const sample = sampleOf(service, samples)
  if (sample === undefined) return unsampled
  return sample.isTentative === true ? pause(unconfirmed(service)) : undefined
}

const unconfirmed = ({ name }: Compiled): string =>
  `this partition serves "${name}" once the others agree on its partitionKey. A new type needs partition 0 to be up. Another key ` +
  "needs all partitions to run this version, and no split under way. If one has such actors already, go back to the earlier partitionKey"

/** A node serves only after its checks in `node/startup.ts`. */
export const starting: Obstacle = pause("this node has just started, and is asking the other partitions about itself")

/** Until a restored cluster has its own id, its log takes it for its source. */
export const unidentified: Obstacle = pause("this node has just started, and its cluster has no id yet")

const hasSender = Schema.is(Schema.Struct({ sender: Sender }))

const doubled = ({ name }: Compiled): string =>
  `an earlier release chose the partition of a "${name}" by the order of its key's fields, so some actors may have a second ` +
  "state. All are kept: run preflight to list them"

const rowsIn = (services: ReadonlyArray<ServiceInstance>, kind: keyof Placement["counted"]): number =>
  services.reduce((sum, { service: { placement }, state }) => {
    const table = placement && state.obstacle === undefined ? partAt(state.value, placement.counted[kind]) : undefined
    return table instanceof TableValue ? sum + table.size : sum
  }, 0)

/** What a partition owns, in one state of its log. */
export class PartitionState implements Ownership {
  readonly state: State
  readonly restoreIndex: number
  /** Set until this node has passed its checks. */
  readonly unchecked: Obstacle | undefined
  readonly own: OwnPartition | undefined
  private readonly misfits = new Map<Compiled, Obstacle | undefined>()

  /** `setting` is the number that the node's settings give its partition. */
  constructor(state: State, restoreIndex: number, setting: number, unchecked: Obstacle | undefined) {
    const { directory, from, split } = this.state = state
    this.restoreIndex = restoreIndex
    this.unchecked = unchecked
    const number = state.number ?? setting
    if (number === 0 && directory.length <= 1) return
    const present = state.isReplaced ? "replaced" : "serving"
    const mode = directory.length === 0 ? "spare" : restoreIndex === state.restoreIndex ? present : "restored"
    const range = mode === "spare" ? { from, to: from } : rangeAt(directory, from)
    this.own = { number, ...range, mode, isSweeping: split?.phase === "sweeping" }
  }

  get notBeforeMs(): number {
    return this.state.notBeforeMs
  }

  get isChecking(): boolean {
    return this.own?.mode === "serving" && this.unchecked !== undefined
  }

  suspends(service: Compiled): boolean {
    if (service.placement === undefined) return false
    if (this.state.split?.phase === "frozen" || this.isChecking) return true
    return this.own !== undefined && (this.own.mode !== "serving" || this.misfitOf(service) !== undefined)
  }

  /**
   * A restored partition needs its migrations, since `resume` reads its channels. That holds under another partition key too, which
   * can be accepted or replaced only afterwards. Its backup still has the earlier rows.
   */
  suspendsUpkeep(service: Compiled): boolean {
    return this.own?.mode !== "restored" && this.suspends(service)
  }

  obstacleTo(service: Compiled, procedure: Procedure | undefined, asked: Asked): Obstacle | undefined {
    const { own, state: { heldFor, hold, split } } = this
    if (own === undefined && split?.phase !== "frozen") return undefined
    if (service.name === Partitions.name) return this.obstacleToOwn(asked)
    const isRepair = procedure?.isForOperators === true && this.awaitsRepair(procedure, asked)
    const bucket = asked.payload === undefined ? undefined : procedure?.bucketOf?.(asked.payload)
    const refusal = own === undefined || isRepair ? undefined : this.refusalOf(own, service, bucket, asked)
    if (refusal !== undefined) return refusal
    const takesLocks = asked.transaction !== undefined
    const isSealedOut = hold?.isSealed === true && own?.mode === "serving" && procedure?.isReadOnly === false
    if (heldFor !== null && (takesLocks || isSealedOut || asked.procedure === acceptLetters)) return held
    // Until the cut, nobody else writes to the frozen buckets. So plain reads go on.
    if (split?.phase !== "frozen" || service.placement === undefined) return undefined
    if (procedure?.isReadOnly !== false && !takesLocks) return undefined
    return bucket === undefined || bucket >= split.target.from ? frozen : undefined
  }

  /** Why this program cannot place the actors of a service. */
  misfitOf(service: Compiled): Obstacle | undefined {
    const { misfits, own, state: { samples } } = this
    if (own === undefined || misfits.has(service)) return misfits.get(service)
    const why = misplacementOf(service, samples)?.why
    const misfit = why === undefined ? waitOf(service, samples) : { why, isLasting: true, awaitsOperator: true }
    misfits.set(service, misfit)
    return misfit
  }

  whyUnplaced(service: Compiled): string | undefined {
    const misfit = this.misfitOf(service)
    return misfit === unsampled ? undefined : misfit?.why
  }

  warningsOf(machine: Installed): ReadonlyArray<string> {
    const { own, state: { samples } } = this
    if (own === undefined) return []
    if (own.mode === "replaced") return [`this partition ${whyIdle.replaced}`]
    if (this.unchecked?.awaitsOperator === true) return [this.unchecked.why]
    return Array.from(machine.services.values()).flatMap(({ service }) => {
      if (mayReplace(service, samples, machine, machine.records)) return [unconfirmed(service)]
      const why = this.whyUnplaced(service)
      if (why !== undefined) return [withBindings(why, service, samples, machine)]
      return mayBeDoubled(service, samples) ? [doubled(service)] : []
    })
  }

  effectsOf(call: Call, machine: Machine, records: Records): Effects {
    return effectsOf(call, this.state, machine, records)
  }

  statusOf({ services }: Machine): Status["partition"] {
    const { own, state: { directory, from, problem, split } } = this
    const { mode = "serving", number = 0 } = { ...own }
    const placed = services.values().filter(({ service }) => service.placement !== undefined).toArray()
    const obstacles = own === undefined
      ? []
      : placed.map(({ service, state }) => this.misfitOf(service) ?? state.obstacle)
    const figures = { actors: rowsIn(placed, "actors"), outgoingMessages: rowsIn(placed, "outgoingMessages") }
    const misfit = obstacles.find((obstacle) => obstacle?.isLasting)?.why
    return { number, mode, from, directory, split, problem, ...figures, misfit }
  }

  *inspect(machine: Installed, service: Compiled): Work<ReadonlyArray<Misfit>> {
    const { acceptable, misplacement, problem, strays } = yield* checkPlacement(machine, this, service)
    const refusal = problem ?? misplacement
    if (refusal !== undefined) {
      return [{ fails: true, text: withBindings(refusal, service, this.state.samples, machine) }]
    }
    return strays.map((text) => ({ fails: acceptable !== undefined, text }))
  }

  /** An operator compares and repairs the channels of a partition before it serves again. */
  private awaitsRepair({ isReadOnly }: Procedure, { procedure }: Asked): boolean {
    if (this.own?.mode === "restored") return true
    return this.isChecking && this.unchecked?.awaitsOperator === true && (isReadOnly || procedure === realignLetters)
  }

  /** Partitions ask each other during their checks, so few of their requests wait for those. */
  private obstacleToOwn({ procedure }: Asked): Obstacle | undefined {
    const { unchecked } = this
    if (procedure === "Receive" || procedure === "Serves") return unchecked
    return procedure === "Report" && unchecked === unidentified ? unchecked : undefined
  }

  private refusalOf(
    own: OwnPartition,
    service: Compiled,
    bucket: number | undefined,
    { isLocal = false, payload, procedure }: Asked,
  ): Obstacle | undefined {
    const { mode, number } = own
    if (mode === "spare") return { ...pause(`partition ${number} ${whyIdle.spare}`), code: "CannotServe" }
    if (mode !== "serving") {
      return { why: `partition ${number} ${whyIdle[mode]}`, isLasting: true, awaitsOperator: mode === "restored" }
    }
    const misfit = this.misfitOf(service) ?? this.unchecked
    if (misfit !== undefined) return misfit
    if (bucket !== undefined) return contains(own, bucket) ? undefined : this.moved(service, bucket)
    if (isLocal) {
      return procedure === acceptLetters && hasSender(payload) ? this.refusalOfSender(payload.sender) : undefined
    }
    if (service.placement === undefined) return own.from === 0 ? undefined : this.moved(service, null)
    return { why: `"${service.name}" spans several partitions, and this request would reach only one`, isLasting: true }
  }

  /** The successor of a replaced partition uses the same numbers for other letters. */
  private refusalOfSender({ from, id }: typeof Sender.Type): Obstacle | undefined {
    const isOther = this.state.directory.some((known) => known.from === from && known.id !== id)
    return isOther ? { why: "another cluster is the partition that sends these messages", isLasting: true } : undefined
  }

  private moved({ name: service }: Compiled, bucket: number | null): Obstacle {
    const { directory, from: by } = this.state
    const why = `it belongs to partition ${
      ownerOf(directory, bucket ?? 0).number
    }: use a current client, or a node there`
    return { why, isLasting: true, moved: { service, bucket, by, directory } }
  }
}

/** What the partition of a machine owns; `undefined` if it does not run the service of partitions. */
export const partitionOf = ({ ownership }: Pick<Machine, "ownership">): PartitionState | undefined =>
  ownership instanceof PartitionState ? ownership : undefined
