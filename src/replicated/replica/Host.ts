/**
 * What a replica needs from a deployed node.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Identity, Lineage } from "../../model/Identity.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Founding } from "../machine/Batch.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import type { Status } from "../wire/messages.ts"

/**
 * The node that runs a replica, and keeps the record of its cluster.
 *
 * @internal
 */
export interface Host {
  readonly identity: () => Identity
  /** The checksum of the backup from which the cluster was restored; `null` if it was not. */
  readonly source: () => Founding["source"]
  /** The id to propose if the log has none; `undefined` until all members can keep one. */
  readonly proposedId: () => string | undefined
  /** Takes the id that the log has decided on. From then on, `identity` has one. */
  readonly identified: (lineage: Lineage) => void
  /** The latest rules that all members and learners have said they know; at least `Rules.assumed`. */
  readonly commonRules: () => number
  /** Takes rules that the log has adopted. From then on, the node refuses peers that do not know them. */
  readonly adopted: (rules: number) => void
  /** The digest of each peer's catalog, as it said when it last connected. */
  readonly catalogs: ReadonlyMap<NodeId, number>
  /** The quota that the node sets when it leads. */
  readonly quota: number
  /** How far the node's disk has come. */
  readonly disk: () => Status["disk"]
  /** Keeps the node from ever running on its disk again, for this reason. */
  readonly retire: (problem: string) => Effect.Effect<void>
}

// ---------------------------------------------------------------------------------------------------------------------
// Gives the cluster its id through the log.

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
