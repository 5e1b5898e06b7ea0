/**
 * All that the core knows of partitions. One service may say which requests its cluster serves, and the core asks it through
 * this interface. `src/partitions` has that service.
 *
 * @module
 */
import { Context, type Schema } from "effect"
import type { Status } from "../wire/Status.ts"
import type { Call } from "./Batch.ts"
import type { Obstacle } from "./Obstacle.ts"
import type { Compiled, Procedure } from "./service/Procedure.ts"
import type { OwnPartition } from "./service/Service.ts"
import type { ServiceInstance, Surroundings } from "./ServiceInstance.ts"
import type { ServiceRecord } from "./ServiceRecord.ts"
import type { IdempotencyCache } from "./sessions/IdempotencyCache.ts"
import type { Work } from "./snapshot/Work.ts"
import type { Data, StoredState } from "./stored/StoredState.ts"
import type { TransactionRecords } from "./transactions/TransactionRecords.ts"
import type { ClientWrite, WriteSet } from "./WriteSet.ts"

/** A call, a query or a watch. */
export interface Asked {
  readonly procedure?: string
  readonly payload?: Schema.Json
  readonly isLocal?: boolean | undefined
  readonly transaction?: unknown
}

/** A state machine, as the owner sees it. */
export interface Machine {
  readonly nowMs: number
  readonly services: ReadonlyMap<string, ServiceInstance>
  readonly idempotencyCache: IdempotencyCache
  readonly transactions: TransactionRecords
  readonly surroundings: Surroundings
  readonly ownership: Ownership | undefined
  /** What keeps a node from serving until it has passed the owner's checks. An evaluator keeps what it began with. */
  unchecked: Obstacle | undefined
}

/** The installed one. */
export interface Installed extends Machine {
  readonly records: ReadonlyMap<string, ServiceRecord>
}

/** What a call of the owner changes outside its own state. */
export interface Effects {
  readonly states: ReadonlyMap<ServiceInstance, StoredState>
  readonly remembered: ReadonlyArray<Omit<Extract<ClientWrite, { readonly _tag: "Remembered" }>, "_tag">>
}

/** Something that a version of a service would meet in this partition. */
export interface Misfit {
  readonly text: string
  readonly fails: boolean
}

/** What a cluster owns, in one state of its log. */
export interface Ownership {
  /** `undefined` if it is the only partition. */
  readonly own: OwnPartition | undefined
  /** The service's time must not be earlier. */
  readonly notBeforeMs: number
  /** Whether only the owner's checks keep this node from serving. */
  readonly isChecking: boolean
  /** Why a request cannot run here now; `undefined` if it can. A watch has no procedure. */
  obstacleTo(service: Compiled, procedure: Procedure | undefined, asked: Asked): Obstacle | undefined
  /** Why this version cannot tell which partition has the rows of a service; `undefined` if it can. */
  misfitOf(service: Compiled): Obstacle | undefined
  /** The reason of a misfit, unless the service is only new, and no leader has noted its key yet. */
  whyUnplaced(service: Compiled): string | undefined
  /** Whether a service must run no due rows. */
  suspends(service: Compiled): boolean
  /** Whether its migrations and index builds must wait. */
  suspendsUpkeep(service: Compiled): boolean
  /** What a call of the owner changes elsewhere if it succeeds. Throws if it must not run. */
  effectsOf(call: Call, machine: Machine, records: ReadonlyMap<string, { readonly data: Data }>): Effects
  warningsOf(machine: Installed): ReadonlyArray<string>
  statusOf(machine: Machine): Status["partition"]
  /** For `preflight`. It reads all rows of the service. */
  inspect(machine: Installed, service: Compiled): Work<ReadonlyArray<Misfit>>
}

/** The owner's part of a running replica. */
export interface Observer {
  /** Whether this program looks for all rows where they are. */
  readonly fitsProgram: boolean
  installed(writeSet: WriteSet): void
  /** A snapshot has replaced the state. */
  restored(): void
}

/** What an observer tells its replica. */
export interface Signals {
  readonly onRangeChange: () => void
  readonly onChecked: () => void
}

/** The service that says what a cluster owns. */
export interface Owner {
  /** `state` is that of the service. `last` may be returned if nothing has changed. */
  ownershipOf(state: unknown, machine: Machine, restoreIndex: number, last: Ownership | undefined): Ownership
  observe(machine: Installed, signals: Signals): Observer
}

/** Annotates the RpcGroup of that service. */
export const Owner: Context.Reference<Owner | undefined> = Context.Reference<Owner | undefined>(
  "@synod/synod/replicated/Owner",
  { defaultValue: () => undefined },
)

export const ownerOf = ({ annotations }: Compiled): Owner | undefined => annotations && Context.get(annotations, Owner)
