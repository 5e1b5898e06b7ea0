/**
 * Gives the cluster its id through the log.
 *
 * @module
 */
import type { Founding } from "../machine/Batch.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import type { Host } from "./Host.ts"

/** Passes the id between the log and the node, and tells the clients that wait for it. */
export class Identification {
  private readonly waiters = new Set<() => void>()
  private readonly host: Host | undefined
  private readonly machine: StateMachine

  constructor(host: Host | undefined, machine: StateMachine) {
    this.host = host
    this.machine = machine
  }

  /** What a new batch should propose; `undefined` if the log has this cluster's id, or cannot get one yet. */
  get founding(): Founding | undefined {
    const { host, machine } = this
    if (host === undefined || machine.history?.source === host.source()) return undefined
    const id = host.proposedId()
    return id === undefined ? undefined : { id, source: host.source() }
  }

  /** Call it after the state machine has changed. The log of a restored cluster begins with the id of another one. */
  observe(): void {
    const { host, machine: { history } } = this
    if (host === undefined || history === undefined || history.source !== host.source()) return
    if (host.identity().id === null) host.identified({ id: history.id, ancestors: history.ancestors })
    for (const wake of this.waiters) wake()
    this.waiters.clear()
  }

  /** Wakes a client as soon as the node knows the id. Returns a function that ends the wait. */
  await(wake: () => void): () => void {
    if (this.host?.identity().id === null) this.waiters.add(wake)
    else wake()
    return () => this.waiters.delete(wake)
  }
}
