/**
 * Watches nodes that run only views, and whose commands are texts. That allows more checks than on deployed nodes.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { Propose } from "../../../protocols/log/messages.ts"
import * as Seal from "../../../protocols/reconfiguration/seal.ts"
import type { Setup } from "../../../protocols/reconfiguration/Setup.ts"
import { is } from "../../../role/Message.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import type { Watcher } from "../watchedCluster.ts"
import { Borders } from "./Borders.ts"
import { Commands } from "./Commands.ts"
import { Disks } from "./Disks.ts"
import { Leaders } from "./Leaders.ts"
import { Watch } from "./Watch.ts"

/** Passes the events of nodes on to every check. */
export class BareWatch implements Watcher {
  readonly views: Watch
  readonly #disks: Disks
  readonly #checks: ReadonlyArray<Pick<Watcher, "observe">>
  readonly #onSeal: (node: NodeId) => void

  /** `onSeal` is called whenever the proposal of a seal is sent to a node. */
  constructor(stage: Stage, setup: Setup, onSeal: (node: NodeId) => void) {
    this.views = new Watch(stage, setup.first)
    this.#disks = new Disks(stage)
    this.#checks = [this.views, this.#disks, new Leaders(stage, setup), new Borders(stage), new Commands(stage)]
    this.#onSeal = onSeal
  }

  loaded(node: NodeId, contents: Contents): void {
    this.#disks.loaded(node, contents)
  }

  observe(traced: TraceEvent): void {
    for (const check of this.#checks) check.observe(traced)
    if (traced._tag === "Sent" && is(Propose, traced.message) && Seal.is(traced.message.command)) {
      this.#onSeal(traced.to.node)
    }
  }
}
