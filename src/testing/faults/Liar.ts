/**
 * Stands between a node and its network, and lies in its name. It knows no protocol, and needs no simulation.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Address } from "../../model/Address.ts"
import type { Dice } from "./Dice.ts"
import type { Fault } from "./Fault.ts"
import { Forger, type Means } from "./Forger.ts"

/** A lie in the messages of a node. */
export type Falsehood = Extract<Fault, { readonly _tag: "Misreport" | "Equivocate" | "Resend" | "Misanswer" }>

/** A message in its encoded form, and its two ends. */
export interface Datagram {
  readonly from: Address
  readonly to: Address
  readonly message: unknown
}

/** How many earlier messages of each kind to keep. */
const kept = 4

/** The voice of a lying node. */
export class Liar {
  /** The lies that it tells now. */
  lies: ReadonlyArray<Falsehood> = []
  readonly #dice: Dice
  readonly #forger: Forger
  /** What each message has become. A broadcast is one object for all receivers, so they all get the same. */
  readonly #reports = new WeakMap<object, unknown>()
  /** Earlier messages, its own and those of others, by kind. Rare kinds stay longest. */
  readonly #earlier = new Map<unknown, Array<Datagram>>()

  constructor(means: Means) {
    this.#dice = means.dice
    this.#forger = new Forger(means)
  }

  /** Sees a datagram that the node receives. */
  hears(datagram: Datagram): void {
    const { message } = datagram
    const kind = Predicate.hasProperty(message, "_tag") ? message._tag : undefined
    const same = this.#earlier.get(kind)
    if (same === undefined) this.#earlier.set(kind, [datagram])
    else same[Math.min(same.length, this.#dice.below(kept))] = datagram
    this.#forger.note(message)
  }

  /** What the node sends in place of a datagram: that one or a changed one, and then perhaps an earlier one. */
  says(datagram: Datagram): readonly [Datagram, ...ReadonlyArray<Datagram>] {
    const report = this.#report(datagram)
    const message = this.#tells("Equivocate") ? this.#forger.forge(report) : report
    const said = message === datagram.message ? datagram : { ...datagram, message }
    return this.#tells("Resend") ? [said, ...this.#again(datagram)] : [said]
  }

  /** What the node tells a client in place of this JSON: the same value, or a changed one. */
  answers(truth: unknown): unknown {
    this.#forger.note(truth)
    return this.#tells("Misanswer") ? this.#forger.forge(truth) : truth
  }

  #report(datagram: Datagram): unknown {
    const { message } = datagram
    if (!Predicate.isObjectKeyword(message)) return message
    if (!this.#reports.has(message)) {
      this.#reports.set(message, this.#tells("Misreport") ? this.#forger.forge(message) : message)
      this.hears(datagram)
    }
    return this.#reports.get(message)
  }

  /** An earlier message between the nodes of this datagram, whoever sent or got it at the time. */
  #again({ from, to }: Datagram): ReadonlyArray<Datagram> {
    const [same = []] = this.#dice.shuffled([...this.#earlier.values()])
    return this.#dice.shuffled(same).slice(0, 1).map((earlier) => ({
      from: { ...earlier.from, node: from.node },
      to: { ...earlier.to, node: to.node },
      message: earlier.message,
    }))
  }

  #tells(tag: Falsehood["_tag"]): boolean {
    return this.lies.some((lie) => lie._tag === tag && this.#dice.isDrawn(lie.likelihood))
  }
}
