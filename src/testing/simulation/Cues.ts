/**
 * Finds the moments that faults are aimed at. It knows no protocol and no message, only the events that every log emits
 * about its leader.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Cue } from "../faults/Fault.ts"
import type { Address } from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { TraceEvent } from "../../model/Trace.ts"

/** A node gives a cue. `kind` is the tag of its new mode, of its message or of its event. */
export interface Given {
  readonly cue: Cue
  readonly node: NodeId
  readonly kind: string
}

/** The tag of a message or an event. Those without a tag are all of one kind. */
export const kindOf = (value: unknown): string => Predicate.hasProperty(value, "_tag") ? String(value._tag) : ""

/** A kind of message is news again if its node has not sent it for this long. */
const newsAfterMs = 1000

/** What a node has done in its current life. */
class Life {
  /** The mode of each of its roles. */
  readonly modes = new Map<string, string>()
  /** When it last sent each kind of message, since it last changed a mode. */
  readonly sentAtMs = new Map<string, number>()
  leads = false
}

/** Turns events into cues. */
export class Cues {
  readonly #lives = new Map<NodeId, Life>()
  readonly #nowMs: () => number
  readonly #give: (given: Given) => void

  constructor(nowMs: () => number, give: (given: Given) => void) {
    this.#nowMs = nowMs
    this.#give = give
  }

  readonly observe = (event: TraceEvent): void => {
    if (event._tag === "Started") this.#lives.delete(event.node)
    else if (event._tag === "Became") this.#became(event.self, event.mode)
    else if (event._tag === "Emitted") this.#emitted(event.self.node, kindOf(event.event))
    else if (event._tag === "Sent" && event.from.node !== event.to.node) {
      this.#sent(event.from.node, kindOf(event.message))
    }
  }

  #became({ node, role }: Address, kind: string): void {
    const { modes, sentAtMs } = this.#lifeOf(node)
    if (modes.get(role) === kind) return
    modes.set(role, kind)
    sentAtMs.clear()
    this.#give({ cue: "changes its mode", node, kind })
  }

  #emitted(node: NodeId, kind: string): void {
    const life = this.#lifeOf(node)
    if (kind === "Following" || kind === "Leaderless") life.leads = false
    else if (kind === "Decided" && life.leads) this.#give({ cue: "decides as a leader", node, kind })
    else if (kind === "Leading") {
      life.leads = true
      this.#give({ cue: "is elected", node, kind })
    }
  }

  #sent(node: NodeId, kind: string): void {
    const { leads, sentAtMs } = this.#lifeOf(node)
    const isNews = this.#nowMs() - (sentAtMs.get(kind) ?? -Infinity) >= newsAfterMs
    sentAtMs.set(kind, this.#nowMs())
    if (isNews) this.#give({ cue: "sends a new kind of message", node, kind })
    if (leads) this.#give({ cue: "sends as a leader", node, kind })
  }

  #lifeOf(node: NodeId): Life {
    const life = this.#lives.get(node) ?? new Life()
    this.#lives.set(node, life)
    return life
  }
}
