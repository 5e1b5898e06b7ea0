/**
 * What one run of a handler is given, and what its calls have done to other services. That takes effect only if the
 * outermost handler succeeds.
 *
 * @module
 */
import type { Context } from "effect"
import type { Changes } from "../Changes.ts"
import type { EntryContext } from "./EntryContext.ts"
import type { Limits } from "../limits.ts"
import type { Dispatch } from "../service/Local.ts"
import type { Overrun } from "./Runnable.ts"
import type { Call } from "../service/Service.ts"

/** The outcome of a handler that has succeeded. */
export interface Step<Service> {
  readonly service: Service
  /** The service's next state, already frozen. */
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

  /** The steps that leave a trace: the last one of each service, and those with changes. */
  get lasting(): ReadonlyArray<Step<Service>> {
    if (this.all.length === 1) return this.all
    return this.all.filter((step) => step.encoded.length > 0 || step === this.latest(step.service))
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

/** The calls that one handler makes. */
export interface Calls<Service> {
  readonly dispatch: Dispatch
  /** Shared with the handlers that have called this one. */
  readonly pending: Pending<Service>
  /** Undoes the calls that this handler has made. */
  readonly undo: () => void
}

/** Stands between handlers and the states of their services, while there are locks, and for live queries. */
export interface Isolation<Service> {
  /** The state for the first handler of a service. */
  readonly stateOf: (service: Service) => unknown
  readonly callOf: (service: Service, call: Call) => Call
  /** Takes what the handlers have done. Throws if that cannot be stored. Returns false if it is already clear that they must run again later. */
  readonly commit: (steps: ReadonlyArray<Step<Service>>) => boolean
}

/** What a handler runs with. */
export interface Frame<Service> {
  readonly context: EntryContext
  readonly limits: Limits
  /** `undefined` if the handler runs alone. */
  readonly calls: Calls<Service> | undefined
  /** The Effect services of the handler that has called this one, if any. */
  readonly inherits: Context.Context<never> | undefined
  readonly isolation: Isolation<Service> | undefined
  /** The defect with which the handler dies at once, because an earlier run did not end. */
  readonly overrun?: Overrun
}
