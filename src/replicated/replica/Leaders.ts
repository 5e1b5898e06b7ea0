/**
 * Tells clients about a new leader.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Leads, type Response, Unavailable } from "../wire/messages.ts"
import type { Reads } from "./Reads.ts"

/** A client that waits for a leader other than `other`. */
export interface LeaderWaiter {
  readonly id: number
  readonly other: NodeId | null
  readonly respond: (response: Response) => void
}

/** The leader, as far as this replica knows, and the clients that wait for another one. */
export class Leaders {
  leader: NodeId | null = null
  private waiters = new Set<LeaderWaiter>()

  /** Answers now if another leader is known, or else as soon as one is. */
  await(waiter: LeaderWaiter): void {
    if (this.leader === null || this.leader === waiter.other) this.waiters.add(waiter)
    else waiter.respond(Leads({ id: waiter.id, leader: this.leader }))
  }

  forget(waiter: LeaderWaiter): void {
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

// ---------------------------------------------------------------------------------------------------------------------
// Notices that a replica is cut off from its cluster. Its watches and live queries would just fall silent, and their
// clients could not tell that from a quiet service.

/** How often a replica confirms that it is up to date, and how long that may take. */
const confirmMs = 2000

/** Clients that wait at a replica for as long as they like. */
export interface Subscribers {
  readonly isEmpty: boolean
  /** Sends them to another node. */
  dismiss(why: string): void
}

/**
 * While there are subscribers, confirms by a read that the replica is up to date. If it cannot, it dismisses them. Returns a
 * function that stops the checks.
 */
export const dismissWhenCutOff = (
  all: ReadonlyArray<Subscribers>,
  reads: Pick<Reads, "whenCurrent">,
  after: Timers["after"],
  onConfirmed: () => void,
): () => void => {
  const confirm = (): void => {
    let isInDoubt = all.some(({ isEmpty }) => !isEmpty)
    cancel = after(confirmMs, () => {
      if (isInDoubt) { for (const some of all) some.dismiss("it cannot confirm that it is up to date") }
      confirm()
    })
    const onCurrent = () => {
      isInDoubt = false
      onConfirmed()
    }
    if (isInDoubt) reads.whenCurrent({ onCurrent, onRefused: () => {} })
  }
  let cancel = after(confirmMs, confirm)
  return () => cancel()
}
