/**
 * What the installed state machine and an evaluator both have: a clock, client sessions, and services that answer reads.
 *
 * @module
 */
import type { Context } from "effect"
import type * as messages from "../wire/messages.ts"
import type { Head, Restoration } from "./Batch.ts"
import * as ClusterVersion from "./log/ClusterVersion.ts"
import { type Owner, ownerOf, type Ownership } from "./Ownership.ts"
import { EntryContext } from "./run/EntryContext.ts"
import type { Isolation } from "./run/Frame.ts"
import { IdempotencyCache } from "./sessions/IdempotencyCache.ts"
import { InnerCalls } from "./run/InnerCalls.ts"
import { type Limits, standard } from "./limits.ts"
import type { Obstacle } from "./Obstacle.ts"
import { procedureOfOperator } from "./operator/procedures.ts"
import type { Compiled, Procedure } from "./service/Procedure.ts"
import { type Machine, ServiceInstance, type ServiceResult, type Surroundings } from "./ServiceInstance.ts"
import { Sessions } from "./sessions/Sessions.ts"
import type { State } from "./stored/State.ts"
import type { Timestamp } from "./run/Timestamp.ts"
import type { TransactionRecords } from "./transactions/TransactionRecords.ts"
import type { ClientWrite } from "./WriteSet.ts"

/** A procedure, and the running service that it belongs to. */
export interface Located {
  readonly service: ServiceInstance
  readonly procedure: Procedure
}

/** Whether a request for it is refused at once, because its whole service cannot be served. */
export const mustNotWait = ({ procedure, service }: Located): boolean =>
  procedure.failsFast === true && service.state.obstacle !== undefined

interface Owning {
  readonly service: ServiceInstance
  readonly owner: Owner
}

const owningAmong = (services: Iterable<ServiceInstance>): Owning | undefined => {
  for (const service of services) {
    const owner = ownerOf(service.service)
    if (owner !== undefined) return { service, owner }
  }
  return undefined
}

const list = (names: Iterable<string>): string => Array.from(names).join(", ") || "none"

/** The state after some batches. */
export abstract class MachineState implements Timestamp {
  /** The service's time. It never goes back. */
  nowMs = 0
  /** The date of the latest batch. It follows each leader's wall clock, also backwards. */
  dateMs: number | undefined
  /** How many batches have counted. */
  batches = 0
  /** Counts runs of handlers and new sessions. It makes their random numbers and names differ. */
  ordinal = 0
  limits: Limits = standard
  sessions: Sessions = new Sessions()
  idempotencyCache: IdempotencyCache = new IdempotencyCache()
  abstract readonly transactions: TransactionRecords
  /** The services that this node has the code of, by name, and sorted by name. */
  readonly services: ReadonlyMap<string, ServiceInstance>
  readonly surroundings: Surroundings
  protected readonly context: EntryContext
  protected readonly inner: InnerCalls
  /** The service that says what this cluster owns, if the node runs one. */
  readonly owning: Owning | undefined
  /** See `Ownership.ts`. */
  unchecked: Obstacle | undefined
  private knownOwnership: Ownership | undefined

  constructor(states: Iterable<readonly [Compiled, State]>, surroundings: Surroundings) {
    const machine: Machine = {
      commit: (results) => this.commit(results),
      relatedTo: (service) => [...this.inner.reachOf(service), ...this.inner.callersOf(service)],
      isLocked: (service, table, key) => this.transactions.locks.hasRow(service, table, key),
      hasLocks: (service) => this.transactions.locks.concerns(service),
      misfitOf: (name) => {
        const instance = this.services.get(name)
        return instance && this.ownership?.misfitOf(instance.service)
      },
    }
    this.surroundings = surroundings
    this.context = new EntryContext(surroundings.telemetry, () => surroundings.obstacles.met !== undefined)
    this.services = new Map(
      Array.from(states).sort(([a], [b]) => a.name < b.name ? -1 : 1)
        .map(([service, state]) => [service.name, new ServiceInstance(service, state, surroundings, machine)]),
    )
    this.inner = new InnerCalls(this.services)
    this.owning = owningAmong(this.services.values())
  }

  get ownership(): Ownership | undefined {
    const { knownOwnership, owning, restoration } = this
    if (owning === undefined) return undefined
    const restoreIndex = restoration === undefined ? 0 : restoration.index
    return this.knownOwnership = owning.owner.ownershipOf(owning.service.value, this, restoreIndex, knownOwnership)
  }

  /** The latest restore from a backup, if there was one. */
  get restoration(): Restoration | undefined {
    return this.context.restoration
  }

  /** Whether the latest read has asked for the time. */
  get hasToldTime(): boolean {
    return this.context.hasToldTime
  }

  /** Whether the latest read may have used what middleware has provided. */
  get mayKnowCaller(): boolean {
    return this.context.hasRunEffect
  }

  /** What has kept the latest handler from its work, if anything. Then its exit means nothing. */
  get obstacle(): Obstacle | undefined {
    return this.surroundings.obstacles.met
  }

  /** Finds a procedure. If there is none, returns an error message. */
  find(service: string, procedure: string): Located | string {
    const found = this.services.get(service)
    if (found === undefined) return `there is no service "${service}"; there are ${list(this.services.keys())}`
    const own = found.service.procedures
    const named = own.get(procedure) ?? procedureOfOperator(found, procedure)
    if (named !== undefined) return { service: found, procedure: named }
    const offered = [...own].flatMap(([name, { access }]) => access === "handlers" ? [] : [name])
    return `service "${service}" has no procedure "${procedure}"; it has ${list(offered)}`
  }

  /** The service of this name, and all that its handlers can reach. */
  reachOf(name: string): ReadonlyArray<ServiceInstance> {
    const service = this.inner.named(name)
    return [service, ...this.inner.reachOf(service)]
  }

  /** Whether a handler of this service could meet a lock. If not, it need not run speculatively. */
  mayMeetLocks(service: ServiceInstance): boolean {
    const { locks } = this.transactions
    if (locks.isEmpty) return false
    const isLocked = ({ service: { name } }: ServiceInstance) => locks.concerns(name)
    return isLocked(service) || this.inner.reachOf(service).some(isLocked)
  }

  /** Runs a read-only procedure on a decoded payload. Its random numbers come from `seed`. */
  query(
    { procedure, service }: Located,
    name: string,
    payload: unknown,
    seed: number,
    provided?: Context.Context<never>,
    timestamp: Timestamp = this,
    isolation?: Isolation<ServiceInstance>,
  ): messages.Exit {
    this.surroundings.obstacles.met = undefined
    this.context.partition = this.ownership?.own
    this.context.setForRead(timestamp, seed, this.ordinal, provided)
    const frame = this.inner.frameOf(service, true, this.context, this.limits, isolation)
    return service.call(name, procedure, payload, () => payload, frame, (exit) => exit)
  }

  /** Takes what handlers have done. */
  protected abstract commit(results: ReadonlyArray<ServiceResult>): void

  /** Goes on from another state, without changing that. */
  protected continueFrom(other: MachineState): void {
    this.unchecked = other.unchecked
    this.nowMs = other.nowMs
    this.dateMs = other.dateMs
    this.batches = other.batches
    this.ordinal = other.ordinal
    this.limits = other.limits
    this.context.restoration = other.restoration
    this.sessions = other.sessions.copy()
    this.idempotencyCache = other.idempotencyCache.copy()
    for (const [name, { nextIndex }] of other.services) this.inner.named(name).nextIndex = nextIndex
  }

  /** Begins a batch: time passes, and sessions and remembered answers expire. */
  protected enter(head: Head): void {
    const { dateOffsetMs = 0, isSealed = false, nowMs, origin, restoration, rules = ClusterVersion.first } = head
    if (restoration !== undefined && restoration.source !== this.restoration?.source) this.beginAfter(restoration)
    this.batches++
    this.nowMs = Math.max(this.nowMs, nowMs)
    this.dateMs = rules < ClusterVersion.withDates ? undefined : nowMs + dateOffsetMs
    this.context.enter(origin, rules, isSealed)
    this.sessions.expire(this.nowMs, this.limits)
    this.idempotencyCache.expire(this.nowMs)
  }

  protected beginAfter(restoration: Restoration): void {
    this.context.restoration = restoration
    this.sessions = new Sessions()
    for (const service of this.services.values()) service.nextIndex = Math.max(service.nextIndex, restoration.index)
  }

  protected write(write: ClientWrite): void {
    const { idempotencyCache, limits, nowMs, sessions } = this
    switch (write._tag) {
      case "Kept":
        sessions.keep(write.session, write)
        return sessions.makeRoom(limits)
      case "Used":
        return sessions.use(write.session, nowMs, write.settled)
      case "Opened":
        sessions.begin(write.session, nowMs, write.guest)
        return sessions.makeRoom(limits)
      case "Closed":
        return sessions.end(write.session)
      case "Remembered":
        return idempotencyCache.keep(write.key, write.exit, write.length, nowMs)
      case "Configured":
        this.limits = write.limits
    }
  }
}
