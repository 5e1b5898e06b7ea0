/**
 * Checks that the messages of a protocol stay within their view.
 *
 * @module
 */
import { Predicate } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { between, Entered, isInView, Report } from "../../../protocols/reconfiguration/messages.ts"
import { isOfClient } from "../../../protocols/reconfiguration/outputs.ts"
import type { State } from "../../../protocols/reconfiguration/state.ts"
import * as Message from "../../../role/Message.ts"
import type { Stage } from "../Subject.ts"

const ofViews = new Set<string>([Report, ...between].map(({ tag }) => tag))

const isMessage = (value: unknown): value is Message.Any => Predicate.hasProperty(value, "_tag")

/** The view that the message of a protocol names; `undefined` for any other message. */
const viewOf = (message: unknown): number | undefined => {
  if (!isMessage(message) || isOfClient(message) || ofViews.has(message._tag)) return undefined
  return isInView(message) ? message.inView : 1
}

/** Follows the messages of all replicas. */
export class Borders {
  /** The last view that each node has reported in its current life. */
  readonly #entered = new Map<NodeId, number>()
  readonly #states = new Map<NodeId, State>()
  /** The view of the message that was received in the last event. */
  #received: { readonly node: NodeId; readonly view: number | undefined } | undefined
  readonly #stage: Stage

  constructor(stage: Stage) {
    this.#stage = stage
  }

  observe(traced: TraceEvent): void {
    // The replica is the only role of these nodes.
    if (traced._tag === "Changed") this.#changed(traced.self.node, traced.state as State)
    else if (traced._tag === "Started") this.#entered.delete(traced.node)
    else if (traced._tag === "Sent") this.#sent(traced.from.node, viewOf(traced.message))
    else if (traced._tag === "Emitted" && Message.is(Entered, traced.event)) {
      this.#entered.set(traced.self.node, traced.event.view.number)
    }
    this.#received = traced._tag === "Received" ? { node: traced.to.node, view: viewOf(traced.message) } : undefined
  }

  #sent(node: NodeId, view: number | undefined): void {
    const entered = this.#entered.get(node) ?? 1
    if (view !== undefined && view < entered) {
      this.#stage.violated(`${node} is in view ${entered}, but sends a message of view ${view}`)
    }
  }

  #changed(node: NodeId, state: State): void {
    const before = this.#states.get(node)
    this.#states.set(node, state)
    const view = this.#received?.node === node ? this.#received.view : undefined
    // A leader also acts when its mailbox is drained, and no event announces that step.
    if (before === undefined || view === undefined || before.mode._tag === "Leader") return
    const own = before.current?.number ?? 1
    if (view !== own && (state.mode !== before.mode || state.log !== before.log || state.chosen !== before.chosen)) {
      this.#stage.violated(`${node} is in view ${own}, but acts on a message of view ${view}`)
    }
  }
}
