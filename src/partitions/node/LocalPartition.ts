/**
 * A replica's view of its partition, for the node's work on splits and messages. It shows only what is installed.
 *
 * @module
 */
import { Effect, Queue, Result, type Scope, Stream } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { Range } from "../../model/Partition.ts"
import type { Obstacle } from "../../replicated/machine/Obstacle.ts"
import type { RunningReplica } from "../../replicated/replica/Replica.ts"
import { hasOtherKey, mayReplace, misplacementOf } from "../machine/fit.ts"
import { partitionOf, type PartitionState, starting, unidentified } from "../machine/PartitionState.ts"
import { Transfer } from "../machine/Transfer.ts"
import type { Installed, Observer, Signals } from "../../replicated/machine/Ownership.ts"
import type { Compiled } from "../../replicated/machine/service/Procedure.ts"
import type { WriteSet } from "../../replicated/machine/WriteSet.ts"
import type { Samples } from "../state.ts"

/** Only a replica that runs the service of partitions has one. */
export class LocalPartition implements Observer {
  private readonly machine: Installed
  private readonly transfers = new Set<Transfer>()
  private readonly listeners = new Set<(ownership: PartitionState) => void>()
  private readonly onRangeChange: () => void
  private readonly onChecked: () => void
  private told: PartitionState

  constructor(machine: Installed, { onChecked, onRangeChange }: Signals) {
    this.machine = machine
    this.onRangeChange = onRangeChange
    this.onChecked = onChecked
    machine.unchecked = unidentified
    this.told = this.ownership
  }

  get ownership(): PartitionState {
    return partitionOf(this.machine) ?? violated("the replica has no service of partitions")
  }

  /** The ownership, now and after each change. A slow reader gets only the latest. */
  readonly changes: Stream.Stream<PartitionState> = Stream.callback((queue) => {
    const listener = (ownership: PartitionState) => void Queue.offerUnsafe(queue, ownership)
    return Effect.map(whileIn(this.listeners, listener), () => listener(this.ownership))
  }, { bufferSize: 1, strategy: "sliding" })

  /** Waits while the cluster is spare. */
  readonly hasBuckets: Effect.Effect<unknown> = Stream.runHead(
    Stream.filter(this.changes, ({ own }) => own?.mode !== "spare"),
  )

  /** The service's time. */
  get nowMs(): number {
    return this.machine.nowMs
  }

  /** The names of the open transactions. */
  get transactions(): ReadonlySet<string> {
    return new Set(this.machine.transactions.open.keys())
  }

  /** Whether this program looks for all actors where they are. */
  get fitsProgram(): boolean {
    return this.machine.services.values()
      .every(({ service }) => !this.ownership.misfitOf(service)?.isLasting || this.mayReplace(service.name))
  }

  /** Whether this program gives a type another partition key. */
  hasOtherKey(name: string): boolean {
    const service = this.machine.services.get(name)?.service
    return service !== undefined && hasOtherKey(service, this.ownership.state.samples)
  }

  /** Whether it does, and nothing in the partition depends on the earlier one. */
  mayReplace(name: string): boolean {
    const { machine } = this
    const service = machine.services.get(name)?.service
    return service !== undefined && mayReplace(service, this.ownership.state.samples, machine, machine.records)
  }

  /** Whether this program's partition key of a type fits the samples of a partition. */
  fits(name: string, samples: Samples): boolean {
    const service = this.machine.services.get(name)?.service
    return service !== undefined && misplacementOf(service, samples) === undefined
  }

  /** Why this program's actors cannot spread over partitions, if so. */
  get whyIndivisible(): string | undefined {
    const all = Array.from(this.machine.services.values()).flatMap(({ service }) =>
      misplacementOf(service, [])?.why ?? this.driftOf(service) ?? []
    )
    return all.length === 0 ? undefined : all.join("; and ")
  }

  /** Whether this program has a service of that name. */
  runs(service: string): boolean {
    return this.machine.services.has(service)
  }

  /** Where this program puts some keys of each type of actor that it can place. */
  sample(): Samples {
    return this.machine.services.values().flatMap(({ service: { name, placement } }) => {
      const identity = placement && Result.getOrUndefined(placement.identity())
      if (placement === undefined || identity === undefined) return []
      const keys = placement.sampleKeys(this.machine.records.get(name)?.data.stored)
      return [{
        service: name,
        source: identity.source,
        fingerprint: identity.fingerprint,
        accepted: [identity.exact],
        keys: keys.map((key) => [key, placement.bucketOfKey(key)] as const),
      }]
    }).toArray()
  }

  /** The node knows the id of its cluster. */
  identify(): void {
    if (this.machine.unchecked === unidentified) this.checked(starting)
  }

  /** The node has passed its checks. */
  admit(): void {
    this.checked(undefined)
  }

  refuse(why: string): void {
    this.checked({ why, isLasting: true })
  }

  /** The node serves nobody but an operator, until it is admitted. */
  withhold(why: string): void {
    if (this.machine.unchecked?.why !== why) this.checked({ why, isLasting: true, awaitsOperator: true })
  }

  /** Begins a transfer, which follows the log until the scope closes. */
  transfer(kind: "copy" | "remove", range: Range): Effect.Effect<Transfer, never, Scope.Scope> {
    return Effect.suspend(() => whileIn(this.transfers, new Transfer(this.machine, kind, range)))
  }

  installed(writeSet: WriteSet): void {
    for (const transfer of this.transfers) transfer.installed(writeSet)
    this.observe()
  }

  restored(): void {
    for (const transfer of this.transfers) transfer.startOver()
    this.observe()
  }

  private driftOf({ name, placement }: Compiled): string | undefined {
    return placement?.sampleKeys(this.machine.records.get(name)?.data.stored).map(placement.driftOf).find(Boolean)
  }

  private checked(obstacle: Obstacle | undefined): void {
    if (this.machine.unchecked === undefined) return
    this.machine.unchecked = obstacle
    this.onChecked()
    this.observe()
  }

  private observe(): void {
    const { ownership, told } = this
    if (ownership === told) return
    this.told = ownership
    if (ownership.own?.to !== told.own?.to || ownership.own?.mode !== told.own?.mode) this.onRangeChange()
    for (const listener of this.listeners) listener(ownership)
  }
}

/** The partition of a replica, if that runs the service of partitions. */
export const localOf = ({ partition }: RunningReplica): LocalPartition | undefined =>
  partition instanceof LocalPartition ? partition : undefined

const whileIn = <A>(set: Set<A>, item: A): Effect.Effect<A, never, Scope.Scope> =>
  Effect.as(Effect.acquireRelease(Effect.sync(() => set.add(item)), () => Effect.sync(() => set.delete(item))), item)
