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
import { foldValue } from "../search/Digest.ts"

/** A node gives a cue. `kind` is the tag of its new mode, of its message or of its event. */
interface Trigger {
  readonly cue: Cue
  readonly node: NodeId
  readonly kind: string
}

/** The tag of a message or an event. Those without a tag are all of one kind. */
export const kindOf = (value: unknown): string => Predicate.hasProperty(value, "_tag") ? String(value._tag) : ""

/** A kind of message is new again if its node has not sent it for this long. */
const newAfterMs = 1000

/** What a node has done in its current life. */
class NodeActivity {
  /** The mode of each of its roles. */
  readonly modes = new Map<string, string>()
  /** When it last sent each kind of message, since it last changed a mode. */
  readonly sentAtMs = new Map<string, number>()
  leads = false
}

/**
 * Finds the moments that faults are aimed at. It knows no protocol and no message, only the events that every log emits
 * about its leader. Where every member proposes, each counts as a leader, and decides as one when it answers a client.
 */
export class Cues {
  readonly #activities = new Map<NodeId, NodeActivity>()
  readonly #nowMs: () => number
  readonly #onTrigger: (trigger: Trigger) => void
  readonly #allLead: boolean

  constructor(nowMs: () => number, onTrigger: (trigger: Trigger) => void, allLead = false) {
    this.#allLead = allLead
    this.#nowMs = nowMs
    this.#onTrigger = onTrigger
  }

  readonly observe = (event: TraceEvent): void => {
    if (event._tag === "Started") this.#activities.delete(event.node)
    else if (event._tag === "Became") this.#became(event.self, event.mode)
    else if (event._tag === "Emitted") this.#emitted(event.self.node, kindOf(event.event))
    else if (event._tag === "Sent" && event.from.node !== event.to.node) {
      this.#sent(event.from.node, kindOf(event.message))
    } else if (this.#allLead && event._tag === "Sent" && kindOf(event.message) === "ProposalsDecided") {
      this.#onTrigger({ cue: "decides as a leader", node: event.from.node, kind: "Decided" })
    }
  }

  #became({ node, role }: Address, kind: string): void {
    const { modes, sentAtMs } = this.#activityOf(node)
    if (modes.get(role) === kind) return
    modes.set(role, kind)
    sentAtMs.clear()
    this.#onTrigger({ cue: "changes its mode", node, kind })
  }

  #emitted(node: NodeId, kind: string): void {
    const activity = this.#activityOf(node)
    if (kind === "Following" || kind === "Leaderless") activity.leads = false
    else if ((kind === "Decided" && activity.leads) || (kind === "Committed" && this.#allLead)) {
      this.#onTrigger({ cue: "decides as a leader", node, kind })
    } else if (kind === "Leading") {
      activity.leads = true
      this.#onTrigger({ cue: "is elected", node, kind })
    }
  }

  #sent(node: NodeId, kind: string): void {
    const { leads, sentAtMs } = this.#activityOf(node)
    const isNew = this.#nowMs() - (sentAtMs.get(kind) ?? -Infinity) >= newAfterMs
    sentAtMs.set(kind, this.#nowMs())
    if (isNew) this.#onTrigger({ cue: "sends a new kind of message", node, kind })
    if (leads || this.#allLead) this.#onTrigger({ cue: "sends as a leader", node, kind })
  }

  #activityOf(node: NodeId): NodeActivity {
    const activity = this.#activities.get(node) ?? new NodeActivity()
    this.#activities.set(node, activity)
    return activity
  }
}

export interface TriggerOptions {
  readonly nodes: ReadonlyArray<NodeId>
  readonly dice: Dice
  readonly timers: Timers
  /** Ends the partition that any triggered fault has begun last. */
  readonly partition: { end: () => void }
  /** Begins a fault. Returns a function that ends it. */
  readonly strike: (fault: Fault) => () => void
}

/** The faults that a cue has brought on a node. */
interface Injection {
  readonly kind: string
  readonly end: () => void
}

/** Whether a selection includes a kind. It includes about one in three. */
export const isSelected = (selection: number, kind: string): boolean => (foldValue(selection, kind) >>> 8) % 3 === 0

/** An active aimed fault. */
export class TriggeredFault {
  readonly #fault: AimedFault
  readonly #options: TriggerOptions
  readonly #injections = new Map<NodeId, Injection>()

  constructor(fault: AimedFault, options: TriggerOptions) {
    this.#fault = fault
    this.#options = options
  }

  /** Reacts to a cue, in the middle of the node's step. */
  take(trigger: Trigger): void {
    const fault = this.#fault
    const { dice, nodes, partition } = this.#options
    const { cue, kind, node } = trigger
    if (!nodes.includes(node)) return
    if (fault._tag === "Collide") {
      return cue === "changes its mode" ? this.#collide(trigger, fault.likelihood) : undefined
    }
    if (cue !== fault.cue || this.#injections.has(node)) return
    if (fault.selection !== undefined && !isSelected(fault.selection, kind)) return
    if (!dice.isDrawn(fault.likelihood)) return
    switch (fault._tag) {
      case "CrashOnCue":
        if (this.#injections.size > 0 || !fault.among.includes(node)) return
        return this.#afterStep(trigger, { _tag: "Crash", node, disk: fault.disk })
      case "PauseOnCue":
        return this.#afterStep(trigger, { _tag: "Pause", node })
      case "PartitionOnCue": {
        const others = dice.shuffled(nodes.filter((other) => other !== node))
        const minority = [node, ...others.splice(0, dice.below(Math.floor((nodes.length - 1) / 2)))]
        // The nodes of the last minority get no time to catch up.
        partition.end()
        partition.end = this.#strike(trigger, [{ _tag: "Partition", groups: [minority, others] }])
      }
    }
  }

  /** Ends the faults that it has begun. */
  end(): void {
    for (const { end } of this.#injections.values()) end()
  }

  #collide(trigger: Trigger, likelihood: number): void {
    const { dice, nodes } = this.#options
    const { kind, node: from } = trigger
    this.#injections.get(from)?.end()
    const rival = this.#injections.values().find((injection) => injection.kind === kind)
    if (rival !== undefined) return rival.end()
    if (!dice.isDrawn(likelihood)) return
    this.#strike(trigger, nodes.filter((to) => to !== from).map((to) => ({ _tag: "Clog", from, to })))
  }

  /** A node cannot be stopped from inside its own step. The step ends first, but no time passes. */
  #afterStep(trigger: Trigger, fault: Fault): void {
    const cancel = this.#options.timers.after(0, () => this.#strike(trigger, [fault]))
    this.#note(trigger, [cancel])
  }

  #strike(trigger: Trigger, faults: ReadonlyArray<Fault>): () => void {
    const { strike, timers } = this.#options
    const end: () => void = this.#note(trigger, [timers.after(this.#fault.lastsMs, () => end()), ...faults.map(strike)])
    return end
  }

  /** Returns a function that ends the injection. Calling it again does nothing. */
  #note({ kind, node }: Trigger, ends: ReadonlyArray<() => void>): () => void {
    const end = () => {
      if (this.#injections.get(node)?.end !== end) return
      this.#injections.delete(node)
      for (const one of ends) one()
    }
    this.#injections.set(node, { kind, end })
    return end
  }
}
