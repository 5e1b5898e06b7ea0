/**
 * Runs the calls that handlers make to other services. They nest like transactions (Moss, "Nested Transactions", 1981):
 * a handler that fails undoes its own calls, and only the outermost one commits.
 *
 * @module
 */
import { Cause, type Context, Exit, type Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import type * as messages from "../../wire/messages.ts"
import type { EntryContext } from "./EntryContext.ts"
import { type Frame, type Isolation, Pending } from "./Frame.ts"
import type { Limits } from "../limits.ts"
import { type Dispatch, undeclared } from "../service/Local.ts"
import type { Compiled, Procedure } from "../service/Procedure.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"

const quoted = (names: ReadonlyArray<string>): string => names.map((name) => `"${name}"`).join(" uses ")

/**
 * The names of all other services that the handlers of a service can reach, each before those that it uses. Throws if one of
 * them is missing, lacks a procedure, or leads back to a caller that is not reentrant.
 * In such a cycle, the waiting handler would return its own state and overwrite what the inner call changed.
 */
export const reachOf = (root: Compiled, services: ReadonlyArray<Compiled>): ReadonlyArray<string> => {
  const finished = new Set<string>()
  const visit = ({ name: caller, placement, uses }: Compiled, path: ReadonlyArray<Compiled>): void => {
    for (const [name, procedures] of uses) {
      const refuse = (problem: string) => new Error(`service "${caller}" uses "${name}", ${problem}`)
      const at = path.findIndex((service) => service.name === name)
      if (at >= 0 && !path.slice(at).every(({ isReentrant }) => isReentrant)) {
        const cycle = quoted([...path.slice(at).map(({ name }) => name), name])
        throw new Error(`services may not call in a cycle, but ${cycle}; move the shared work into a function`)
      }
      const callee = services.find((service) => service.name === name)
      if (callee === undefined) throw refuse(`which this node lacks; add it to the node's services`)
      if (callee.placement !== undefined && placement === undefined) {
        throw refuse(
          "whose actors may live in other partitions; call both in a transaction, or make the service an actor",
        )
      }
      const missing = procedures.find((procedure) => !callee.procedures.has(procedure))
      if (missing !== undefined) {
        throw refuse(`whose version on this node has no procedure "${missing}"; give the node a version that has it`)
      }
      if (at >= 0 || finished.has(name)) continue
      visit(callee, [...path, callee])
      finished.add(name)
    }
  }
  visit(root, [root])
  return [...finished].reverse()
}

/** What all handlers of one call share. */
interface Shared {
  readonly context: EntryContext
  readonly limits: Limits
  readonly pending: Pending<ServiceInstance>
  readonly isolation: Isolation<ServiceInstance> | undefined
  /** The services with a handler that waits for a call, and keeps its state meanwhile. */
  readonly waiting: Array<ServiceInstance>
}

const none: ReadonlyArray<ServiceInstance> = []

/** The calls between the services of one state machine. */
export class InnerCalls {
  private readonly services: ReadonlyMap<string, ServiceInstance>
  private readonly reaches = new Map<ServiceInstance, ReadonlyArray<ServiceInstance>>()

  constructor(services: ReadonlyMap<string, ServiceInstance>) {
    this.services = services
  }

  /** All services that the handlers of this one can reach, each before those that it uses. */
  reachOf(caller: ServiceInstance): ReadonlyArray<ServiceInstance> {
    const known = caller.service.uses.size === 0 ? none : this.reaches.get(caller)
    if (known !== undefined) return known
    const all = Array.from(this.services.values(), ({ service }) => service)
    const reach = reachOf(caller.service, all).map((name) => this.named(name))
    this.reaches.set(caller, reach)
    return reach
  }

  /** All services whose handlers can reach this one. */
  callersOf(callee: ServiceInstance): ReadonlyArray<ServiceInstance> {
    return [...this.services.values()].filter((caller) => this.reachOf(caller).includes(callee))
  }

  /** The frame of an outermost handler. */
  frameOf(
    service: ServiceInstance,
    isReadOnly: boolean,
    context: EntryContext,
    limits: Limits,
    isolation?: Isolation<ServiceInstance>,
  ): Frame<ServiceInstance> {
    if (service.service.uses.size === 0) return { context, limits, calls: undefined, inherits: undefined, isolation }
    return this.nest(
      service,
      isReadOnly,
      { context, limits, pending: new Pending(), isolation, waiting: [] },
      undefined,
    )
  }

  private nest(
    caller: ServiceInstance,
    isReadOnly: boolean,
    shared: Shared,
    inherits: Context.Context<never> | undefined,
  ): Frame<ServiceInstance> {
    const { context, isolation, limits, pending, waiting } = shared
    const dispatch: Dispatch = (service, name, payload, services, loan) => {
      const [callee, procedure] = this.find(caller, service, name, isReadOnly)
      if (loan === undefined) waiting.push(caller)
      else if (!isReadOnly) caller.lend(loan.state, frame)
      try {
        return this.run(callee, name, procedure, payload, shared, services)
      } finally {
        if (loan === undefined) waiting.pop()
        else if (!isReadOnly) loan.state = caller.stateIn(frame)
      }
    }
    const frame = { context, limits, calls: { dispatch, pending, undo: pending.savepoint() }, inherits, isolation }
    return frame
  }

  /** Throws if the caller may not call this procedure. */
  private find(
    caller: ServiceInstance,
    service: string,
    name: string,
    isReadOnly: boolean,
  ): readonly [ServiceInstance, Procedure] {
    if (!caller.service.uses.has(service)) throw undeclared(service, name)
    const callee = this.named(service)
    const procedure = callee.service.procedures.get(name)
    if (procedure === undefined) {
      throw new Error(`service "${service}" has no procedure "${name}"; deploy a version that has it`)
    }
    if (isReadOnly && !procedure.isReadOnly) {
      throw new Error(`it is read-only, and called ${service}.${name}, which is not; call only read-only procedures`)
    }
    return [callee, procedure]
  }

  private run(
    callee: ServiceInstance,
    name: string,
    procedure: Procedure,
    payload: Schema.Json,
    shared: Shared,
    services: Context.Context<never>,
  ): messages.Exit {
    if (shared.waiting.includes(callee)) {
      throw new Error(
        `${procedure.fullName} was called while a handler of its service waits, which would overwrite its changes; ` +
          "let that handler make its calls in ReplicatedService.reenter",
      )
    }
    const decode = () => {
      const decoded = procedure.payload.decode(payload)
      if (Exit.isSuccess(decoded)) return decoded.value
      throw new Error(`a payload does not match the Schema of ${procedure.fullName}: ${Cause.squash(decoded.cause)}`)
    }
    const frame = this.nest(callee, procedure.isReadOnly, shared, services)
    const exit = callee.call(name, procedure, decode(), decode, frame, (exit) => exit)
    if (exit._tag !== "Success") frame.calls?.undo()
    return exit
  }

  /** Throws if there is no such service. */
  named(name: string): ServiceInstance {
    return this.services.get(name) ?? violated(`there is no service "${name}"`)
  }
}
