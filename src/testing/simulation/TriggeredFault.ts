/**
 * Carries out an aimed fault: it waits for a cue, and then strikes the node that gave it with an ordinary fault.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Address } from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { TraceEvent } from "../../model/Trace.ts"
import type { Dice } from "../faults/Dice.ts"
import type { AimedFault, Cue, Fault } from "../faults/Fault.ts"
import { foldValue } from "./Digest.ts"

/** A node gives a cue. `kind` is the tag of its new mode, of its message or of its event. */
interface Given {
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

/**
 * Finds the moments that faults are aimed at. It knows no protocol and no message, only the events that every log emits
 * about its leader.
 */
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

/** What an ambush works with. */
export interface Means {
  readonly nodes: ReadonlyArray<NodeId>
  readonly dice: Dice
  readonly timers: Timers
  /** Ends the partition that any ambush has begun last. */
  readonly partition: { end: () => void }
  /** Begins a fault. Returns a function that ends it. */
  readonly strike: (fault: Fault) => () => void
}

/** The faults that a cue has brought on a node. */
interface Blow {
  readonly kind: string
  readonly end: () => void
}

/** Whether a selection includes a kind. It includes about one in three. */
const isSelected = (selection: number, kind: string): boolean => (foldValue(selection, kind) >>> 8) % 3 === 0

/** An active aimed fault. */
export class TriggeredFault {
  readonly #fault: AimedFault
  readonly #means: Means
  readonly #blows = new Map<NodeId, Blow>()

  constructor(fault: AimedFault, means: Means) {
    this.#fault = fault
    this.#means = means
  }

  /** Reacts to a cue, in the middle of the node's step. */
  take(given: Given): void {
    const fault = this.#fault
    const { dice, nodes, partition } = this.#means
    const { cue, kind, node } = given
    if (!nodes.includes(node)) return
    if (fault._tag === "Collide") return cue === "changes its mode" ? this.#collide(given, fault.likelihood) : undefined
    if (cue !== fault.cue || this.#blows.has(node)) return
    if (fault.selection !== undefined && !isSelected(fault.selection, kind)) return
    if (!dice.isDrawn(fault.likelihood)) return
    switch (fault._tag) {
      case "CrashOnCue":
        if (this.#blows.size > 0 || !fault.among.includes(node)) return
        return this.#afterStep(given, { _tag: "Crash", node, disk: fault.disk })
      case "PauseOnCue":
        return this.#afterStep(given, { _tag: "Pause", node })
      case "PartitionOnCue": {
        const others = dice.shuffled(nodes.filter((other) => other !== node))
        const minority = [node, ...others.splice(0, dice.below(Math.floor((nodes.length - 1) / 2)))]
        // The nodes of the last minority get no time to catch up.
        partition.end()
        partition.end = this.#strike(given, [{ _tag: "Partition", groups: [minority, others] }])
      }
    }
  }

  /** Ends the faults that it has begun. */
  end(): void {
    for (const { end } of this.#blows.values()) end()
  }

  #collide(given: Given, likelihood: number): void {
    const { dice, nodes } = this.#means
    const { kind, node: from } = given
    this.#blows.get(from)?.end()
    const rival = this.#blows.values().find((blow) => blow.kind === kind)
    if (rival !== undefined) return rival.end()
    if (!dice.isDrawn(likelihood)) return
    this.#strike(given, nodes.filter((to) => to !== from).map((to) => ({ _tag: "Clog", from, to })))
  }

  /** A node cannot be stopped from inside its own step. The step ends first, but no time passes. */
  #afterStep(given: Given, fault: Fault): void {
    const cancel = this.#means.timers.after(0, () => this.#strike(given, [fault]))
    this.#note(given, [cancel])
  }

  #strike(given: Given, faults: ReadonlyArray<Fault>): () => void {
    const { strike, timers } = this.#means
    const end: () => void = this.#note(given, [timers.after(this.#fault.lastsMs, () => end()), ...faults.map(strike)])
    return end
  }

  /** Returns a function that ends the blow. Calling it again does nothing. */
  #note({ kind, node }: Given, ends: ReadonlyArray<() => void>): () => void {
    const end = () => {
      if (this.#blows.get(node)?.end !== end) return
      this.#blows.delete(node)
      for (const one of ends) one()
    }
    this.#blows.set(node, { kind, end })
    return end
  }
}
