/**
 * Watches nodes that run only views, and whose commands are texts. That allows more checks than on deployed nodes.
 *
 * @module
 */
import type { Schema } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { Decided } from "../../../protocols/log/events.ts"
import { Propose } from "../../../protocols/log/messages.ts"
import * as Seal from "../../../protocols/reconfiguration/seal.ts"
import type { Setup } from "../../../protocols/reconfiguration/Setup.ts"
import { is } from "../../../role/Message.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import type { Watcher } from "../watchedCluster.ts"
import { Disks } from "./Disks.ts"
import { Leaders } from "./Leaders.ts"
import { Watch } from "./Watch.ts"

/** Checks views, disks and leaders, and that no command is decided more often than it was received. */
export class BareWatch implements Watcher {
  readonly views: Watch
  readonly #decided = new Set<number>()
  /** How often each command may still be decided. */
  readonly #received = new Map<Schema.Json, number>()
  readonly #stage: Stage
  readonly #disks: Disks
  readonly #leaders: Leaders
  readonly #onSeal: (node: NodeId) => void

  /** `onSeal` is called whenever the proposal of a seal is sent to a node. */
  constructor(stage: Stage, setup: Setup, onSeal: (node: NodeId) => void) {
    this.views = new Watch(stage, setup.first)
    this.#stage = stage
    this.#disks = new Disks(stage)
    this.#leaders = new Leaders(stage, setup)
    this.#onSeal = onSeal
  }

  loaded(node: NodeId, contents: Contents): void {
    this.#disks.loaded(node, contents)
  }

  observe(traced: TraceEvent): void {
    this.#disks.observe(traced)
    this.#leaders.observe(traced)
    this.views.observe(traced)
    if (traced._tag === "Sent" && is(Propose, traced.message) && Seal.is(traced.message.command)) {
      this.#onSeal(traced.to.node)
    } else if (traced._tag === "Received" && is(Propose, traced.message)) this.#allow(traced.message.command, 1)
    else if (traced._tag === "Emitted" && is(Decided, traced.event) && !this.#decided.has(traced.event.slot)) {
      this.#decided.add(traced.event.slot)
      for (const command of traced.event.commands) this.#allow(command, -1)
    }
  }

  #allow(command: Schema.Json, more: number): void {
    const times = (this.#received.get(command) ?? 0) + more
    this.#received.set(command, times)
    if (times < 0) this.#stage.violated(`${JSON.stringify(command)} was decided more often than it was received`)
  }
}
