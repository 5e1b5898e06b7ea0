/**
 * The parts of global states, each interned once: the local states of roles, and messages.
 *
 * @module
 */
import type { Schema, SchemaAST } from "effect"
import * as Address from "../../model/Address.ts"
import { freeze, isSolid as isSolidThrough } from "../../model/storable/freeze.ts"
import * as Storable from "../../model/storable/Storable.ts"
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import { decoder, type Encode, encoder, text } from "./Canonical.ts"
import type { Envelope } from "./Event.ts"
import type { Layout, Slot } from "./Layout.ts"
import type { Orders, Reversals } from "./Orders.ts"

/** The local state of a role on a node, as part of a global state. */
export interface Local {
  readonly slot: Slot
  readonly state: object
  readonly reversals: () => Reversals<object>
  readonly json: Schema.Json
  /** Whether the state is fully frozen. If not, a handler could change it unnoticed, as it can change bytes. */
  readonly isSolid: boolean
  /** The timers that are set, as ascending indices of the role's timers. */
  readonly timers: ReadonlyArray<number>
  readonly down: boolean
}

/** A message in the network to a role of the model. */
export interface Letter {
  readonly envelope: Envelope
  readonly reversals: () => Reversals<Message.Any>
  readonly json: Schema.Json
  readonly codec: Codec<Message.Any>
}

/** Converts values to JSON and back. */
export interface Codec<A> {
  readonly encode: Encode
  readonly decode: (json: Schema.Json) => A
}

/** A role's codecs. */
export interface Codecs {
  readonly state: Codec<object>
  /** Throws `NotStorable` if the state would lose data when it is encoded. */
  readonly keep: (state: object, before?: object) => object
  readonly sends: Codec<Message.Any>
  readonly receives: Codec<Message.Any>
  readonly emits: Codec<Message.Any>
}

const codec = <A>(schema: Schema.Codec<A, unknown>, options?: SchemaAST.ParseOptions): Codec<A> => ({
  encode: encoder(schema, options),
  decode: decoder(schema, options),
})

/** The codec of states skips the Schema's checks, because `keep` already runs them. */
const unchecked: SchemaAST.ParseOptions = { disableChecks: true }

/** A rough estimate of the memory for a part whose canonical text is `key`. */
export const bytesOf = (key: string): number => 800 + 16 * key.length

/** The parts of all states of one exploration. */
export class Parts {
  readonly locals: Array<Local> = []
  readonly letters: Array<Letter> = []
  /** The receiving slot of each letter. */
  readonly targets: Array<number> = []
  /** A number for each letter's pair of sender and receiver. */
  readonly links: Array<number> = []
  /** A rough estimate of the memory for all parts. */
  bytes = 0
  readonly orders: Orders
  private readonly layout: Layout
  private readonly localIds = new Map<string, number>()
  private readonly letterIds = new Map<string, number>()
  private readonly linkIds = new Map<string, number>()
  private readonly codecs = new Map<Role, Codecs>()

  constructor(layout: Layout, orders: Orders) {
    this.layout = layout
    this.orders = orders
  }

  codecsOf(role: Role): Codecs {
    const known = this.codecs.get(role)
    if (known !== undefined) return known
    const { emits, receives, sends, state } = role
    const made = {
      state: codec(state, unchecked),
      keep: Storable.make(state),
      sends: codec(sends),
      receives: codec(receives),
      emits: codec(emits),
    }
    this.codecs.set(role, made)
    return made
  }

  /**
   * The id of a role's local state. Throws if the state does not belong to the role, or if the role's Schema would lose
   * part of it: two different states would then count as equal.
   */
  local(slot: Slot, state: object, timers: ReadonlyArray<number>, down = false, before?: object): number {
    const { fields, name } = slot.role
    const stray = Object.keys(state).find((field) => !Object.hasOwn(fields, field))
    // The compiler accepts an extra field, and the Schema would drop it. A misspelt field would silently lose its
    // value.
    if (stray !== undefined) {
      throw new Error(`the state of ${name} has a field "${stray}"; its fields are ${Object.keys(fields).join(", ")}`)
    }
    const { keep, state: codec } = this.codecsOf(slot.role)
    keep(state, before)
    const sort = { name, encode: codec.encode }
    const { identity, json } = this.orders.identify(state, sort)
    const key = `${slot.index} ${down} ${timers} ${identity}`
    const known = this.localIds.get(key)
    if (known !== undefined) {
      const first = this.locals[known]
      if (first !== undefined) this.orders.merge(state, first.state, first.reversals, sort)
      return known
    }
    const isSolid = isSolidThrough(freeze(state))
    const reversals = this.orders.reversals(state, sort)
    const id = this.locals.push({ slot, state, json, isSolid, timers, down, reversals }) - 1
    this.localIds.set(key, id)
    this.bytes += bytesOf(key)
    return id
  }

  /** The slot at this address, if the model has one. */
  target(to: Address.Address): Slot | undefined {
    return to.instance === "" ? this.layout.slotAt.get(to.node)?.get(to.role) : undefined
  }

  /** The id of a message to a role of the model. Throws if the message does not match the codec. */
  letter(from: Address.Address, to: Slot, message: Message.Any, codec: Codec<Message.Any>): number {
    const sort = { name: message._tag, encode: codec.encode }
    const { identity, json } = this.orders.identify(message, sort)
    const link = text([Address.format(from), to.index])
    const key = `${link}${identity}`
    const known = this.letterIds.get(key)
    if (known !== undefined) {
      const first = this.letters[known]
      if (first !== undefined) this.orders.merge(message, first.envelope.message, first.reversals, sort)
      return known
    }
    freeze(message)
    const envelope = { from, to: to.self, message }
    const id = this.letters.push({ envelope, json, codec, reversals: this.orders.reversals(message, sort) }) - 1
    this.letterIds.set(key, id)
    this.targets.push(to.index)
    this.links.push(this.linkId(link))
    this.bytes += bytesOf(key)
    return id
  }

  private linkId(link: string): number {
    const known = this.linkIds.get(link) ?? this.linkIds.size
    this.linkIds.set(link, known)
    return known
  }
}
