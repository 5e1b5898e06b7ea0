/**
 * Lies in the name of a node: to its peers, and in signed answers to its clients. It knows no protocol, and needs no
 * simulation.
 *
 * @module
 */
import { Context, Option, Predicate, Schema } from "effect"
import type { Address } from "../../model/Address.ts"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import type { Request, Response } from "../../replicated/wire/messages.ts"
import { statements } from "../../replicated/wire/signed.ts"
import type { Dice } from "./Dice.ts"
import type { Fault } from "./Fault.ts"
import { isCertificate, Signatures } from "./Signatures.ts"

/** Who forges, and among whom. */
export interface LiarOptions {
  readonly nodes: ReadonlyArray<NodeId>
  /** The keys of the lying node, if it has any. It cannot sign for another node. */
  readonly keys: Keys | undefined
  readonly dice: Dice
}

/** A part of a message, before and after a change. */
type Change = readonly [before: unknown, after: unknown]

/** How many earlier values of each field to remember. */
const maxEarlierValues = 8

/** Sooner or later a protocol must refuse a number, however well it is signed. */
const farStep = 1000

/** The fields that may change. Another kind or a broken signature would only get the message dropped. */
const fieldsOf = (value: object): ReadonlyArray<readonly [string, unknown]> =>
  Object.entries(value).filter(([key]) => !key.startsWith("_") && !(key === "signature" && Signed.is(value)))

const parse = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

/** The object in a text of JSON, such as a request that a client has signed. */
const objectIn = (value: unknown): unknown =>
  typeof value === "string" && value.startsWith("{") ? Option.getOrUndefined(parse(value)) : undefined

/** How many parts of a value may change, itself included. */
const sizeOf = (value: unknown): number => {
  const whole = objectIn(value) ?? value
  return Predicate.isObjectKeyword(whole) ? fieldsOf(whole).reduce((sum, [, part]) => sum + sizeOf(part), 1) : 1
}

/**
 * Changes one value in a message of any protocol, and signs the result. As in ByzzFuzz (Winter and others, OOPSLA
 * 2023), the new value is near the old one or was used before, so the message gets past the checks of its form.
 *
 * It serves one node, whose messages must be plain JSON.
 */
export class Forger {
  readonly #options: LiarOptions
  readonly #earlier = new Map<string, Array<unknown>>()

  constructor(options: LiarOptions) {
    this.#options = options
  }

  /** Remembers the values in a message, to use them in later ones. */
  note(message: unknown): void {
    if (Array.isArray(message)) return this.note(message.at(-1))
    if (!Predicate.isObject(message)) return
    for (const [field, value] of fieldsOf(message)) {
      const values = this.#earlier.get(field)
      if (values === undefined) this.#earlier.set(field, [value])
      else if (!values.includes(value)) {
        values[Math.min(values.length, this.#options.dice.below(maxEarlierValues))] = value
      }
      this.note(value)
    }
  }

  /**
   * The message with one value changed. Digests of that value follow it, and the node's own statements are signed
   * again.
   */
  forge(message: unknown): unknown {
    const changes: Array<Change> = []
    return this.#mended(this.#change(message, "", changes), changes)
  }

  /**
   * As `forge`, but deep values change as often as shallow ones, and a certificate is built anew for what it then says.
   * Now and then digests and signatures stay as they were, for a peer that does not check them.
   */
  rebuild(message: unknown, signatures: Signatures): unknown {
    const changes: Array<Change> = []
    const changed = this.#changeEvenly(message, "", changes, signatures)
    return this.#options.dice.isDrawn(1 / 3) ? changed : this.#mended(changed, changes, signatures)
  }

  #mended(changed: unknown, changes: ReadonlyArray<Change>, signatures?: Signatures): unknown {
    const { keys } = this.#options
    if (keys === undefined) return changed
    const digests = new Map<unknown, string>(
      changes.map(([before, after]) => [Signed.digestOf(keys, before), Signed.digestOf(keys, after)]),
    )
    const mend = (value: unknown): unknown => {
      if (signatures !== undefined && isCertificate(value)) {
        const [{ statement }] = value
        if (Object.values(statement).some((part) => digests.has(part))) {
          return signatures.restated(value, mend(statement))
        }
      }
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

  #changeEvenly(value: unknown, field: string, changes: Array<Change>, signatures: Signatures): unknown {
    const { dice } = this.#options
    const within = (part: unknown, name: string) => this.#changeEvenly(part, name, changes, signatures)
    if (Signed.is(value) && dice.isDrawn(1 / 3)) return signatures.falsified(value)
    if (isCertificate(value) && dice.isDrawn(1 / 2)) {
      const [{ statement }] = value
      return dice.isDrawn(1 / 3) ? signatures.weakened(value) : signatures.restated(value, within(statement, ""))
    }
    if (typeof value === "number" && dice.isDrawn(1 / 3)) return Math.max(0, value + dice.oneOf(-3, 1, 3) * farStep)
    const whole = objectIn(value) ?? value
    if (!Predicate.isObjectKeyword(whole)) return this.#change(value, field, changes)
    let drawn = dice.below(sizeOf(whole))
    const [name, part] = fieldsOf(whole).find(([, part]) => (drawn -= sizeOf(part)) < 0) ?? []
    if (name === undefined) return this.#change(value, field, changes)
    const inner = Array.isArray(whole)
      ? whole.with(Number(name), within(part, ""))
      : { ...whole, [name]: within(part, name) }
    const changed = whole === value ? inner : JSON.stringify(inner)
    changes.push([value, changed])
    return changed
  }

  /** Now and then, another value that this field has had. */
  #earlierThan(value: unknown, field: string): unknown {
    const { dice } = this.#options
    const values = this.#earlier.get(field)
    if (values === undefined || !dice.isDrawn(1 / 4)) return undefined
    return dice.shuffled(values).find((other) => JSON.stringify(other) !== JSON.stringify(value))
  }

  #near(value: unknown, changes: Array<Change>): unknown {
    const { dice, nodes } = this.#options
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
    const { dice } = this.#options
    const index = dice.below(items.length)
    if (dice.isDrawn(1 / 4)) return items.toSpliced(index, 1)
    const repeats = items.length > 1 && dice.isDrawn(1 / 4)
    return items.with(index, repeats ? items.at(index - 1) : this.#change(items[index], "", changes))
  }
}

/** A lie in the messages of a node. */
export type MessageLie = Extract<
  Fault,
  { readonly _tag: "Misreport" | "Equivocate" | "Resend" | "Forge" | "Misanswer" }
>

/** A message in its encoded form, and its two ends. */
export interface Datagram {
  readonly from: Address
  readonly to: Address
  readonly message: unknown
}

/** What a strategy works with. */
export interface Means extends LiarOptions {
  readonly keys: Keys
  readonly signatures: Signatures
  /** Changes one part of a value. */
  readonly forge: (value: unknown) => unknown
}

/** The goals of a liar that understands its protocol. */
export interface Strategy {
  /** Sees a message from this node. */
  readonly note: (from: NodeId, message: unknown) => void
  /** What to send in place of a message. Any whole number names a goal. */
  readonly pursue: (goal: number, to: NodeId, truth: unknown) => ReadonlyArray<unknown>
}

type MakeStrategy = (means: Means) => Strategy

/** Makes the strategy of each liar in a simulated network. Default: they have none. */
export const Strategy: Context.Reference<MakeStrategy | undefined> = Context.Reference<MakeStrategy | undefined>(
  "@synod/synod/testing/Strategy",
  { defaultValue: () => undefined },
)

const kindOf = (message: unknown): unknown => Predicate.hasProperty(message, "_tag") ? message._tag : undefined

/** How many earlier messages of each kind to keep. */
const maxEarlierMessages = 4

/** Stands between a node and its network, and lies in its name. */
export class Liar {
  /** The lies that it tells now. */
  lies: ReadonlyArray<MessageLie> = []
  readonly #dice: Dice
  readonly #forger: Forger
  /** What each message has become. A broadcast is one object for all receivers, so they all get the same. */
  readonly #reports = new WeakMap<object, unknown>()
  /** Earlier messages, its own and those of others, by kind. Rare kinds stay longest. */
  readonly #earlier = new Map<unknown, Array<Datagram>>()
  /** `undefined` without keys. */
  readonly #means: Means | undefined
  readonly #strategy: Strategy | undefined

  constructor(options: LiarOptions, makeStrategy?: MakeStrategy) {
    const { dice, keys, nodes } = options
    this.#dice = dice
    this.#forger = new Forger(options)
    if (keys === undefined) return
    const signatures = new Signatures(keys, nodes, dice)
    this.#means = { ...options, keys, signatures, forge: (value) => this.#forger.rebuild(value, signatures) }
    this.#strategy = makeStrategy?.(this.#means)
  }

  /** Sees a datagram that the node receives. */
  hears(datagram: Datagram): void {
    const { message } = datagram
    const kind = kindOf(message)
    const same = this.#earlier.get(kind)
    if (same === undefined) this.#earlier.set(kind, [datagram])
    else same[Math.min(same.length, this.#dice.below(maxEarlierMessages))] = datagram
    this.#forger.note(message)
    this.#means?.signatures.note(message)
    this.#strategy?.note(datagram.from.node, message)
  }

  /** What the node sends in place of a datagram: that one or changed ones, and then perhaps an earlier one. */
  says(datagram: Datagram): ReadonlyArray<Datagram> {
    const report = this.#report(datagram)
    const message = this.#tells("Equivocate") ? this.#forger.forge(report) : report
    const said = this.#forged(datagram.to.node, message)
      .map((message) => message === datagram.message ? datagram : { ...datagram, message })
    return this.#tells("Resend") ? [...said, ...this.#again(datagram)] : said
  }

  /** What the node tells a client in place of this JSON: the same value, or a changed one. */
  answers(truth: unknown): unknown {
    this.#forger.note(truth)
    return this.#tells("Misanswer") ? this.#forger.forge(truth) : truth
  }

  /** A selection spares most kinds of messages. Otherwise peers would catch the liar before it sends a rare one. */
  #forged(to: NodeId, message: unknown): ReadonlyArray<unknown> {
    const lie = this.lies.findLast((lie) => lie._tag === "Forge")
    if (lie === undefined || this.#means === undefined || !this.#dice.isDrawn(lie.likelihood)) return [message]
    const { forge, keys } = this.#means
    if (this.#strategy !== undefined && lie.selection % 3 > 0) return this.#strategy.pursue(lie.selection, to, message)
    const isSelected = keys.digest(`${lie.selection} ${kindOf(message)}`).charCodeAt(0) % 3 === 0
    if (!isSelected) return [message]
    const forged = forge(message)
    // A peer may count one sender twice.
    return this.#dice.oneOf([forged], [forged, forged], [forged, message, message])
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

  #tells(tag: MessageLie["_tag"]): boolean {
    return this.lies.some((lie) => lie._tag === tag && this.#dice.isDrawn(lie.likelihood))
  }
}

/** One connection of a client to a lying node. */
interface Misanswering {
  /** Sees a request of the client. */
  readonly asked: (request: Request) => void
  /** What the client gets in place of a response. */
  readonly answer: (response: Response) => Response
}

const nameIn = Schema.decodeSync(Schema.fromJsonString(Schema.Struct({ key: Schema.String, number: Schema.Finite })))

/** `change` takes the JSON of some responses, and returns the same value or another one, as `Liar.answers` does. */
export const misanswering = ({ digest, sign }: Keys, change: (responses: unknown) => unknown): Misanswering => {
  /** By open request: what the signature of its next response covers, given the digest of that. */
  const open = new Map<number, (digest: string) => string>()
  return {
    asked: (request) => {
      let count = 0
      if (request._tag === "Watch") open.set(request.id, (digest) => statements.changes(request, count++, digest))
      if (request._tag !== "Submit") return
      open.set(request.id, (digest) => statements.answers(nameIn(request.bundle.text), digest))
    },
    answer: (response) => {
      const statementOf = open.get(response.id)
      if (response._tag !== "Attested" || statementOf === undefined) return response
      if (response.isLive !== true) open.delete(response.id)
      const text = JSON.stringify(change(JSON.parse(response.text)))
      const statement = statementOf(digest(text))
      return text === response.text ? response : { ...response, text, signature: sign(statement) }
    },
  }
}
