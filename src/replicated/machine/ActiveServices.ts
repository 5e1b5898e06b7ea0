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
  private readonly all: ReadonlyArray<ServiceInstance>
  private readonly inner: InnerCalls

  constructor(all: ReadonlyArray<ServiceInstance>, inner: InnerCalls) {
    this.all = all
    this.inner = inner
  }

  /** Call it before a handler of a service runs. */
  add(service: ServiceInstance): void {
    if (this.services.includes(service)) return
    const active = new Set([...this.services, service, ...this.inner.reachOf(service)])
    this.services = this.all.filter((one) => active.has(one))
  }

  /** Adds those that are due at some time. */
  find(): void {
    for (const service of this.all) {
      if (Math.min(service.dueWork.due, service.dueWork.dueDate) < Infinity) this.add(service)
    }
  }
}
