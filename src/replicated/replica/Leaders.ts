/**
 * Tells clients about a new leader.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { Leads, type Response, Unavailable } from "../wire/messages.ts"

/** A client that waits for a leader other than `other`. */
export interface Waiter {
  readonly id: number
  readonly other: NodeId | null
  readonly respond: (response: Response) => void
}

/** The leader, as far as this replica knows, and the clients that wait for another one. */
export class Leaders {
  leader: NodeId | null = null
  private waiters = new Set<Waiter>()

  /** Answers now if another leader is known, or else as soon as one is. */
  await(waiter: Waiter): void {
    if (this.leader === null || this.leader === waiter.other) this.waiters.add(waiter)
    else waiter.respond(Leads({ id: waiter.id, leader: this.leader }))
  }

  forget(waiter: Waiter): void {
    this.waiters.delete(waiter)
  }

  /** Notes the leader; `null` if none is known. */
  changed(leader: NodeId | null): void {
    this.leader = leader
    if (leader === null) return
    for (const waiter of this.waiters) {
      if (waiter.other === leader) continue
      this.waiters.delete(waiter)
      waiter.respond(Leads({ id: waiter.id, leader }))
    }
  }

  /** Ends all waiting requests. */
  stop(why: string): void {
    const { waiters } = this
    this.waiters = new Set()
    for (const { id, respond } of waiters) respond(Unavailable({ id, why }))
  }
}
