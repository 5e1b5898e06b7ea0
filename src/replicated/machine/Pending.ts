/**
 * What the calls of one handler have done to other services. It takes effect only if that handler succeeds.
 *
 * @module
 */
import type { Changes } from "./Changes.ts"

/** The outcome of a handler that has succeeded. */
export interface Step<Service> {
  readonly service: Service
  /** The service's next state, already kept. */
  readonly state: unknown
  readonly changes: ReadonlyArray<unknown>
  readonly encoded: Changes
  /** The service's next index after this step. */
  readonly nextIndex: number
  /** Whether the changes count for the digest. */
  readonly isSampled: boolean
}

/** The steps that are not committed yet. States are immutable, so forgetting a step undoes it. */
export class Pending<Service> {
  private readonly all: Array<Step<Service>> = []
  private readonly byService = new Map<Service, Array<Step<Service>>>()

  /** In the order in which their handlers ended. */
  get steps(): ReadonlyArray<Step<Service>> {
    return this.all
  }

  /** The step that the next call of this service builds on, if any. */
  latest(service: Service): Step<Service> | undefined {
    return this.byService.get(service)?.at(-1)
  }

  add(step: Step<Service>): void {
    this.all.push(step)
    const own = this.byService.get(step.service)
    if (own === undefined) this.byService.set(step.service, [step])
    else own.push(step)
  }

  /** Returns a function that undoes all steps that are added from now on. */
  savepoint(): () => void {
    const { length } = this.all
    return () => {
      for (const { service } of this.all.splice(length)) this.byService.get(service)?.pop()
    }
  }
}
