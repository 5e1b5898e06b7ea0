/**
 * What a leader does to fit the stored data to its program, besides its calls.
 *
 * @module
 */
import type { TableCodec } from "../codec/TableCodec.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { StoredState } from "../StoredState.ts"
import type { TransactionRecords } from "../transactions/TransactionRecords.ts"
import { Sweep } from "./Sweep.ts"

/** Whether every member runs a version of a service that has this migration. */
export type IsCommon = (service: string, migration: string) => boolean

/** Indexes of a table that have other keys than this program gives, although a sample did not show that. */
export interface Suspect {
  readonly service: string
  readonly table: string
  readonly indexes: ReadonlySet<string>
}

/** The next thing to do. */
export interface Task {
  /** Whether it is a single step of any length. */
  readonly mayBeLong: boolean
  readonly run: () => void
}

/** The state of a service under rules with write sets. */
export const storedStateOf = ({ service, state }: ServiceInstance): StoredState => {
  if (state instanceof StoredState) return state
  throw new Error(`service "${service.name}" has no stored state`)
}

/** The migrations and sweeps of one evaluator. */
export class Upkeep {
  private readonly sweeps: Map<ServiceInstance, Sweep>
  /** The services that may need something. */
  private readonly open: Map<ServiceInstance, Sweep>
  private readonly transactions: TransactionRecords
  private readonly become: (service: ServiceInstance, state: StoredState) => void

  constructor(services: Iterable<ServiceInstance>, transactions: TransactionRecords, become: Upkeep["become"]) {
    this.sweeps = new Map(Array.from(services, (service) => [service, new Sweep()]))
    this.open = new Map(this.sweeps)
    this.transactions = transactions
    this.become = become
  }

  /** Whether nothing is left, not even for later. */
  get isDone(): boolean {
    return this.open.size === 0
  }

  /** Begins anew with a service that has got rows from another version. */
  reopen(service: ServiceInstance): void {
    const sweep = new Sweep()
    this.sweeps.set(service, sweep)
    this.open.set(service, sweep)
  }

  /** Has indexes rebuilt, unless this evaluator has already begun with that. */
  distrust({ indexes, service: name, table }: Suspect): void {
    const [service, sweep] = this.named(name)
    this.become(service, sweep.distrust(storedStateOf(service), table, indexes))
    this.open.set(service, sweep)
  }

  /** How many rows of a table it has visited. */
  progressOf(service: string, table: TableCodec): number {
    return this.named(service)[1].progressOf(table)
  }

  /** What can be done now, if anything. */
  next(isCommon: IsCommon): Task | undefined {
    for (const [service, sweep] of this.open) {
      const state = storedStateOf(service)
      const { name } = service.service
      const shadows = this.transactions.open.values().map(({ shadows }) => shadows.get(name))
      if (state.pending.length > 0 && state.obstacle?.isLasting === false) {
        // The rows of an open transaction have the old form.
        if (shadows.some(Boolean) || !state.pending.every((migration) => isCommon(name, migration.name))) continue
        const mayBeLong = state.pending.some(({ table }) => table === undefined)
        return { mayBeLong, run: () => this.become(service, state.migrated()) }
      }
      if (!sweep.concerns(state)) this.open.delete(service)
      else if (!shadows.some((shadow) => shadow?.rest?.patch !== undefined)) {
        return { mayBeLong: false, run: () => this.advance(service, sweep) }
      }
    }
    return undefined
  }

  private named(name: string): readonly [ServiceInstance, Sweep] {
    const found = this.sweeps.entries().find(([{ service }]) => service.name === name)
    if (found === undefined) throw new Error(`there is no service "${name}"`)
    return found
  }

  private advance(service: ServiceInstance, sweep: Sweep): void {
    this.become(service, sweep.advance(storedStateOf(service)))
    // Due work may have needed an index.
    if (!sweep.concerns(storedStateOf(service))) service.dueWork.resume()
  }
}
