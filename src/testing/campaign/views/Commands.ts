/**
 * Checks the way of commands from their clients to the readers, across views.
 *
 * @module
 */
import type { Schema } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { Decided, Snapshotted } from "../../../protocols/log/events.ts"
import { ProposalRefused, Propose } from "../../../protocols/log/messages.ts"
import { is } from "../../../role/Message.ts"
import type { Stage } from "../Subject.ts"

/** What a replica has told its readers since it started. */
class Told {
  nextSlot = 0
  snapshotEnd = 0
}

/**
 * Follows commands that are texts:
 *
 * - no command is decided more often than it was received;
 * - only the node of its client refuses a command, because the network may repeat one that was forwarded;
 * - a node tells its readers every slot once and in order, and its snapshots do not get older.
 */
export class Commands {
  readonly #decided = new Set<number>()
  /** How often each command may still be decided. */
  readonly #received = new Map<Schema.Json, number>()
  readonly #told = new Map<NodeId, Told>()
  readonly #stage: Stage

  constructor(stage: Stage) {
    this.#stage = stage
  }

  observe(traced: TraceEvent): void {
    switch (traced._tag) {
      case "Started":
        return void this.#told.delete(traced.node)
      case "Restarted":
        return void this.#told.delete(traced.self.node)
      case "Received":
        if (is(Propose, traced.message)) this.#allow(traced.message.command, 1)
        return
      case "Sent":
        if (is(ProposalRefused, traced.message) && traced.from.node !== traced.to.node) {
          this.#stage.violated(`${traced.from.node} refuses a command that ${traced.to.node} has forwarded`)
        }
        return
      case "Emitted":
        if (is(Decided, traced.event)) this.#decides(traced.self.node, traced.event)
        else if (is(Snapshotted, traced.event)) this.#snapshots(traced.self.node, traced.event)
    }
  }

  #decides(node: NodeId, { commands, slot }: Decided): void {
    const told = this.#toldBy(node)
    if (slot !== told.nextSlot) this.#stage.violated(`${node} decides slot ${slot} instead of ${told.nextSlot}`)
    told.nextSlot = slot + 1
    if (!this.#decided.has(slot)) { for (const command of commands) this.#allow(command, -1) }
    this.#decided.add(slot)
  }

  #snapshots(node: NodeId, { end, first }: Snapshotted): void {
    const told = this.#toldBy(node)
    if (end < told.snapshotEnd) this.#stage.violated(`the snapshot of ${node} went back to the slots below ${end}`)
    told.snapshotEnd = end
    told.nextSlot = Math.max(told.nextSlot, first)
  }

  #allow(command: Schema.Json, more: number): void {
    const times = (this.#received.get(command) ?? 0) + more
    this.#received.set(command, times)
    if (times < 0) this.#stage.violated(`${JSON.stringify(command)} was decided more often than it was received`)
  }

  #toldBy(node: NodeId): Told {
    const told = this.#told.get(node) ?? new Told()
    this.#told.set(node, told)
    return told
  }
}
