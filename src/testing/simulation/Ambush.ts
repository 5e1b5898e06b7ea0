/**
 * Carries out an aimed fault: it waits for a cue, and then strikes the node that gave it with an ordinary fault.
 *
 * @module
 */
import type { Dice } from "../faults/Dice.ts"
import type { AimedFault, Fault } from "../faults/Fault.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Given } from "./Cues.ts"
import { foldValue } from "./Digest.ts"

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
export class Ambush {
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
