/**
 * The services that a batch must look at. A node runs many services that its users never call, and those cost nothing.
 *
 * @module
 */
import type { InnerCalls } from "./InnerCalls.ts"
import type { ServiceInstance } from "./ServiceInstance.ts"

/** The services that have run or are due from the start, and those that they may call. */
export class ActiveServices {
  /** In the order of all services. */
  services: ReadonlyArray<ServiceInstance> = []
  /** The proposer and the rules of the last batch, which all services know. */
  private origin: string | undefined
  private rules: number | undefined
  private readonly all: ReadonlyArray<ServiceInstance>
  private readonly inner: InnerCalls

  constructor(all: ReadonlyArray<ServiceInstance>, inner: InnerCalls) {
    this.all = all
    this.inner = inner
    this.find()
  }

  /** Begins a batch. */
  enter(origin: string, rules: number): void {
    for (const { dueWork } of this.services) dueWork.handledRows = 0
    if (origin === this.origin && rules === this.rules) return
    this.origin = origin
    this.rules = rules
    for (const service of this.all) {
      service.history.enter(origin)
      service.follow(rules)
    }
    this.find()
  }

  /** Call it before a handler of a service runs. */
  add(service: ServiceInstance): void {
    if (this.services.includes(service)) return
    const active = new Set([...this.services, service, ...this.inner.reachOf(service)])
    this.services = this.all.filter((one) => active.has(one))
  }

  /** Call it after a snapshot has replaced the states. */
  reset(): void {
    this.origin = this.rules = undefined
    this.find()
  }

  private find(): void {
    for (const service of this.all) {
      if (Math.min(service.dueWork.due, service.dueWork.dueDate) < Infinity) this.add(service)
    }
  }
}
