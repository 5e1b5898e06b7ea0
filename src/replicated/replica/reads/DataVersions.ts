/**
 * Tells an operator when the stored data of a service changes, without reading any of it.
 *
 * @module
 */
import { Effect } from "effect"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { type Data, unused } from "../../machine/stored/StoredState.ts"
import { maxVersionWaitMs } from "../limits.ts"
import { Waiters } from "../Waiters.ts"

/** A version is the number of batches when the data was first looked at. So no node gives one that precedes the last change. */
export class DataVersions {
  private readonly versions = new WeakMap<Data, number>()
  private readonly waiters = new Waiters()
  private readonly machine: StateMachine

  constructor(machine: StateMachine) {
    this.machine = machine
  }

  /** The version of a service's data, once it is above `after`, or when the wait is over. */
  await(service: string, after: number): Effect.Effect<number> {
    const changed = Effect.callback<void>((resume) =>
      Effect.sync(this.waiters.when(() => this.of(service) > after, () => resume(Effect.void)))
    )
    return Effect.map(Effect.timeoutOption(changed, maxVersionWaitMs), () => this.of(service))
  }

  /** Call it after each slot. */
  advanced(): void {
    this.waiters.check()
  }

  private of(service: string): number {
    const data = this.machine.records.get(service)?.data ?? unused
    const version = this.versions.get(data) ?? this.machine.batches
    this.versions.set(data, version)
    return version
  }
}
