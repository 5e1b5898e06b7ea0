/**
 * Keeps messages until their receiver could mistake them for new ones: when it enters the same mode again, as in a later
 * election or leadership, or when it restarts.
 *
 * @module
 */
import type { Dice } from "../faults/Dice.ts"
import type { Fault } from "../faults/Fault.ts"
import * as Address from "../../model/Address.ts"
import type { TraceEvent } from "../../model/Trace.ts"
import type { Envelope } from "../../network/Network.ts"
import { kindOf } from "./Cues.ts"

/** The fault that a replayer carries out. */
export type Replay = Extract<Fault, { readonly _tag: "Replay" }>

interface Kept {
  readonly envelope: Envelope
  /** The mode of the receiver when the message was sent, if known. */
  readonly mode: string | undefined
}

/** The likelihood that a message takes an occasion. Otherwise it waits for a later one. */
const takesOccasion = 0.7

/** An active `Replay`. It keeps the first and the last message for each sender, receiver, kind and mode. */
export class Replayer {
  readonly #fault: Replay
  readonly #dice: Dice
  readonly #send: (envelope: Envelope) => void
  readonly #modes = new Map<string, string>()
  readonly #kept = new Map<string, Kept>()

  constructor(fault: Replay, dice: Dice, send: (envelope: Envelope) => void) {
    this.#fault = fault
    this.#dice = dice
    this.#send = send
  }

  /** Sees a message that is being sent. Returns whether it holds the message back. */
  holds(envelope: Envelope): boolean {
    if (!this.#dice.isDrawn(this.#fault.likelihood)) return false
    const to = Address.format(envelope.to)
    const mode = this.#modes.get(to)
    const first = `${envelope.from.node} ${to} ${kindOf(envelope.message)} ${mode}`
    this.#kept.set(this.#kept.has(first) ? `${first} last` : first, { envelope, mode })
    return this.#fault.original === "held"
  }

  readonly observe = (event: TraceEvent): void => {
    if (event._tag === "Started") this.#release(({ envelope }) => envelope.to.node === event.node)
    else if (event._tag === "Became") {
      const { mode: entered, self } = event
      this.#modes.set(Address.format(self), entered)
      this.#release(({ envelope, mode = entered }) => mode === entered && Address.equals(envelope.to, self))
    }
  }

  #release(isDue: (kept: Kept) => boolean): void {
    for (const [key, kept] of [...this.#kept]) {
      if (!isDue(kept) || !this.#dice.isDrawn(takesOccasion)) continue
      this.#kept.delete(key)
      this.#send(kept.envelope)
    }
  }
}
