/**
 * Changes one value in a message of any protocol, and signs the result. As in ByzzFuzz (Winter and others, OOPSLA 2023),
 * the new value is near the old one or was used before, so the message gets past the checks of its form.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import type { Dice } from "./Dice.ts"

/** Who forges, and among whom. */
export interface Means {
  readonly nodes: ReadonlyArray<NodeId>
  /** The keys of the lying node, if it has any. It cannot sign for another node. */
  readonly keys: Keys | undefined
  readonly dice: Dice
}

/** A part of a message, before and after a change. */
type Change = readonly [before: unknown, after: unknown]

/** How many earlier values of each field to remember. */
const remembered = 8

/** Sooner or later a protocol must refuse a number, however well it is signed. */
const farStep = 1000

/** The fields that may change. Another kind or a broken signature would only get the message dropped. */
const fieldsOf = (value: object): ReadonlyArray<readonly [string, unknown]> =>
  Object.entries(value).filter(([key]) => !key.startsWith("_") && !(key === "signature" && Signed.is(value)))

/** Forges the messages of one node. They must be plain JSON. */
export class Forger {
  readonly #means: Means
  readonly #earlier = new Map<string, Array<unknown>>()

  constructor(means: Means) {
    this.#means = means
  }

  /** Remembers the values in a message, to use them in later ones. */
  note(message: unknown): void {
    if (Array.isArray(message)) return this.note(message.at(-1))
    if (!Predicate.isObject(message)) return
    for (const [field, value] of fieldsOf(message)) {
      const values = this.#earlier.get(field)
      if (values === undefined) this.#earlier.set(field, [value])
      else if (!values.includes(value)) values[Math.min(values.length, this.#means.dice.below(remembered))] = value
      this.note(value)
    }
  }

  /** The message with one value changed. Digests of that value follow it, and the node's own statements are signed again. */
  forge(message: unknown): unknown {
    const changes: Array<Change> = []
    const changed = this.#change(message, "", changes)
    const { keys } = this.#means
    if (keys === undefined) return changed
    const digests = new Map<unknown, string>(
      changes.map(([before, after]) => [Signed.digestOf(keys, before), Signed.digestOf(keys, after)]),
    )
    const mend = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(mend)
      if (!Predicate.isObject(value)) return digests.get(value) ?? value
      if (Signed.is(value) && value.signer !== keys.node) return value
      const mended = Object.fromEntries(Object.entries(value).map(([field, part]) => [field, mend(part)]))
      return Signed.is(mended) ? Signed.make(keys, mended.statement) : mended
    }
    return mend(changed)
  }

  /** Walks down to a random part and changes it. Adds that part, and each one around it, to `changes`. */
  #change(value: unknown, field: string, changes: Array<Change>): unknown {
    const changed = this.#earlierThan(value, field) ?? this.#near(value, changes)
    if (value !== undefined) changes.push([value, changed])
    return changed
  }

  /** Now and then, another value that this field has had. */
  #earlierThan(value: unknown, field: string): unknown {
    const { dice } = this.#means
    const values = this.#earlier.get(field)
    if (values === undefined || !dice.isDrawn(1 / 4)) return undefined
    return dice.shuffled(values).find((other) => JSON.stringify(other) !== JSON.stringify(value))
  }

  #near(value: unknown, changes: Array<Change>): unknown {
    const { dice, nodes } = this.#means
    if (typeof value === "boolean") return !value
    if (typeof value === "number") {
      const step = dice.isDrawn(1 / 16) ? farStep : 1 + dice.below(3)
      return value < step || dice.isDrawn(1 / 2) ? value + step : value - step
    }
    if (typeof value === "string") {
      const peers = nodes.filter((node) => node !== value)
      return peers.length > 0 && peers.length < nodes.length ? peers[dice.below(peers.length)] : `${value}'`
    }
    if (Array.isArray(value)) return value.length === 0 ? value : this.#changeItem(value, changes)
    if (!Predicate.isObject(value)) return value
    const [drawn] = dice.shuffled(fieldsOf(value))
    if (drawn === undefined) return value
    const [field, part] = drawn
    return { ...value, [field]: this.#change(part, field, changes) }
  }

  /** Drops an item, puts another one in its place, or changes it. */
  #changeItem(items: ReadonlyArray<unknown>, changes: Array<Change>): unknown {
    const { dice } = this.#means
    const index = dice.below(items.length)
    if (dice.isDrawn(1 / 4)) return items.toSpliced(index, 1)
    const repeats = items.length > 1 && dice.isDrawn(1 / 4)
    return items.with(index, repeats ? items.at(index - 1) : this.#change(items[index], "", changes))
  }
}
