/**
 * The due rows of all services, for one evaluator. Services that are behind take turns by slices.
 *
 * The calls of a service without owners expect that its rows have been handled. So they wait for those, until it is clear that
 * the service has a backlog. Other calls never do.
 *
 * @module
 */
import type { Entry } from "../../machine/Batch.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import { maxDueRowsPerBatch } from "../../machine/limits.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import type { Turns } from "../turns/Turns.ts"
import { Agenda, type Chosen } from "./Agenda.ts"

/** A due row, and its service. */
export interface Located extends Chosen {
  readonly service: ServiceInstance
}

/** The longest that calls wait for the rows of their service, by the service's time. */
const maxWaitMs = 1000

/** Time ends a slice first, except in a simulation. */
const maxRowsOfBacklog = 1024

/** The services without owners that have rows left, and until when their calls wait for those. It outlasts a stopped evaluator. */
export type AwaitedUntil = Map<string, number>

export class Agendas {
  private readonly agendas = new Map<ServiceInstance, Agenda>()
  /** The services that are behind. The one that has waited longest for a row comes first. */
  private readonly behind = new Set<ServiceInstance>()
  private readonly awaitedUntilMs: AwaitedUntil
  private readonly evaluator: LeaderEvaluator
  private readonly turns: Turns
  private readonly wake: () => void

  /** `wake` is called when rows that had stood aside can go on. */
  constructor(evaluator: LeaderEvaluator, turns: Turns, wake: () => void, awaitedUntilMs: AwaitedUntil) {
    this.awaitedUntilMs = awaitedUntilMs
    this.evaluator = evaluator
    this.turns = turns
    this.wake = wake
    // An earlier leader may have left rows before one that it has skipped.
    for (const service of evaluator.services.values()) {
      if (service.dueWork.rows.skipped !== undefined) this.of(service).settle(false)
      if (!this.isOverdue(service)) awaitedUntilMs.delete(service.service.name)
    }
  }

  /** Whether rows wait that could run now. */
  get areBehind(): boolean {
    for (const { hasRows } of this.agendas.values()) if (hasRows) return true
    return this.behind.size > 0
  }

  /** How many rows wait in lanes. */
  get sortedRows(): number {
    return this.agendas.values().reduce((sum, { sortedRows }) => sum + sortedRows, 0)
  }

  /** The slow row that has the turn. */
  get slow(): Located | undefined {
    for (const [service, { slow }] of this.agendas) if (slow !== undefined) return { ...slow, service }
    return undefined
  }

  isBehind(service: ServiceInstance): boolean {
    return this.behind.has(service)
  }

  /** A batch costs as much as a hundred light rows. So a backlog whose owners take turns may use its whole slice. */
  maxRows(service: ServiceInstance): number {
    return this.behind.has(service) && this.of(service).hasOwners ? maxRowsOfBacklog : maxDueRowsPerBatch
  }

  hasRows(service: ServiceInstance): boolean {
    return this.agendas.get(service)?.hasRows === true
  }

  of(service: ServiceInstance): Agenda {
    let agenda = this.agendas.get(service)
    if (agenda === undefined) {
      this.agendas.set(service, agenda = new Agenda(service, this.evaluator, this.turns, this.wake))
    }
    return agenda
  }

  /** Whether an entry must wait for due rows. */
  holdUp(entry: Entry): boolean {
    const { awaitedUntilMs, evaluator } = this
    if (awaitedUntilMs.size === 0 || entry._tag !== "Call" || !evaluator.services.has(entry.service)) return false
    return evaluator.reachOf(entry.service).some((service) => {
      const untilMs = awaitedUntilMs.get(service.service.name)
      return untilMs !== undefined && evaluator.nowMs < untilMs && this.isOverdue(service)
    })
  }

  /** Notes that a batch runs no further row of a service for now. */
  left(service: ServiceInstance): void {
    if (this.awaitedUntilMs.has(service.service.name) || this.of(service).hasOwners || !this.isOverdue(service)) return
    this.awaitedUntilMs.set(service.service.name, this.evaluator.nowMs + maxWaitMs)
  }

  /** Takes back the rows whose locks are free again. Returns whether there are any. */
  freeRows(): boolean {
    return Array.from(this.agendas.values(), (agenda) => agenda.freeRows()).includes(true)
  }

  /** Puts the services that are behind after the others, which need little time. */
  order(services: ReadonlyArray<ServiceInstance>): ReadonlyArray<ServiceInstance> {
    const { behind } = this
    return behind.size === 0 ? services : [...services.filter((service) => !behind.has(service)), ...behind]
  }

  /** Ends a batch, outside its time limit. `cut` has the services whose rows it has left for lack of time. */
  settle(cut: ReadonlySet<ServiceInstance>): void {
    for (const [service, agenda] of this.agendas) {
      const { handledRows } = service.dueWork
      agenda.settle(cut.has(service) || handledRows >= this.maxRows(service))
      if (handledRows > 0 || !agenda.isBehind) this.behind.delete(service)
      if (agenda.isBehind) this.behind.add(service)
      if (!this.isOverdue(service)) this.awaitedUntilMs.delete(service.service.name)
      else if (handledRows >= maxDueRowsPerBatch) this.awaitedUntilMs.set(service.service.name, -Infinity)
    }
  }

  close(): void {
    for (const agenda of this.agendas.values()) agenda.close()
  }

  private isOverdue({ dueWork }: ServiceInstance): boolean {
    return dueWork.nextMs(this.evaluator) <= this.evaluator.nowMs
  }
}
