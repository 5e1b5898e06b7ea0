/**
 * The parts of global states, each interned once: the local states of roles, messages, and the sites that combine them.
 *
 * @module
 */
import { Schema, type SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { Rows } from "../../internal/Rows.ts"
import * as Address from "../../model/Address.ts"
import { freeze, isSolid as isSolidThrough } from "../../model/storable/freeze.ts"
import * as Storable from "../../model/storable/Storable.ts"
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import { type Encode, encoder, type Orders, type Reversals, text } from "./Canonical.ts"
import type { Envelope } from "./Event.ts"
import type { Actor, Layout } from "./Layout.ts"
import type { Network, World } from "./Model.ts"

/** The local state of a role on a node, as part of a global state. */
export interface Local {
  readonly actor: Actor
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
export interface Packet {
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
  decode: Schema.decodeUnknownSync(Schema.toCodecJson(schema), options),
})

/** The codec of states skips the Schema's checks, because `keep` already runs them. */
const unchecked: SchemaAST.ParseOptions = { disableChecks: true }

/** A rough estimate of the memory for a part whose canonical text is `key`. */
export const bytesOf = (key: string): number => 800 + 16 * key.length

/** The parts of all states of one exploration. */
export class Parts {
  readonly locals: Array<Local> = []
  readonly packets: Array<Packet> = []
  /** The receiving actor of each packet. */
  readonly targets: Array<number> = []
  /** A number for each packet's pair of sender and receiver. */
  readonly links: Array<number> = []
  /** A rough estimate of the memory for all parts. */
  bytes = 0
  readonly orders: Orders
  private readonly layout: Layout
  private readonly localIds = new Map<string, number>()
  private readonly packetIds = new Map<string, number>()
  private readonly linkIds = new Map<string, number>()

  constructor(layout: Layout, orders: Orders) {
    this.layout = layout
    this.orders = orders
  }

  readonly codecsOf: (role: Role) => Codecs = memoize(({ emits, receives, sends, state }: Role) => ({
    state: codec(state, unchecked),
    keep: Storable.make(state),
    sends: codec(sends),
    receives: codec(receives),
    emits: codec(emits),
  }))

  /**
   * The id of a role's local state. Throws if the state does not belong to the role, or if the role's Schema would lose
   * part of it: two different states would then count as equal.
   */
  local(actor: Actor, state: object, timers: ReadonlyArray<number>, down = false, before?: object): number {
    const { fields, name } = actor.role
    const stray = Object.keys(state).find((field) => !Object.hasOwn(fields, field))
    // The compiler accepts an extra field, and the Schema would drop it. A misspelt field would silently lose its
    // value.
    if (stray !== undefined) {
      throw new Error(`the state of ${name} has a field "${stray}"; its fields are ${Object.keys(fields).join(", ")}`)
    }
    const { keep, state: codec } = this.codecsOf(actor.role)
    keep(state, before)
    const sort = { name, encode: codec.encode }
    const { identity, json } = this.orders.identify(state, sort)
    const key = `${actor.index} ${down} ${timers} ${identity}`
    const known = this.localIds.get(key)
    if (known !== undefined) {
      const first = this.locals[known]
      if (first !== undefined) this.orders.merge(state, first.state, first.reversals, sort)
      return known
    }
    const isSolid = isSolidThrough(freeze(state))
    const reversals = this.orders.reversals(state, sort)
    const id = this.locals.push({ actor, state, json, isSolid, timers, down, reversals }) - 1
    this.localIds.set(key, id)
    this.bytes += bytesOf(key)
    return id
  }

  /** The actor at this address, if the model has one. */
  target(to: Address.Address): Actor | undefined {
    return to.instance === "" ? this.layout.actorAt.get(to.node)?.get(to.role) : undefined
  }

  /** The id of a message to a role of the model. Throws if the message does not match the codec. */
  packet(from: Address.Address, to: Actor, message: Message.Any, codec: Codec<Message.Any>): number {
    const sort = { name: message._tag, encode: codec.encode }
    const { identity, json } = this.orders.identify(message, sort)
    const link = text([Address.format(from), to.index])
    const key = `${link}${identity}`
    const known = this.packetIds.get(key)
    if (known !== undefined) {
      const first = this.packets[known]
      if (first !== undefined) this.orders.merge(message, first.envelope.message, first.reversals, sort)
      return known
    }
    freeze(message)
    const envelope = { from, to: to.self, message }
    const id = this.packets.push({ envelope, json, codec, reversals: this.orders.reversals(message, sort) }) - 1
    this.packetIds.set(key, id)
    this.targets.push(to.index)
    const linkId = this.linkIds.get(link) ?? this.linkIds.size
    this.linkIds.set(link, linkId)
    this.links.push(linkId)
    this.bytes += bytesOf(key)
    return id
  }
}

/** The most integers in a grid. */
const maxGridLength = 2 ** 21

/** Maps pairs of integers to integers, all from 0. Small pairs are found in a grid, without hashing. */
export class Pairs {
  count = 0
  /** Open addressing with three integers per place: the pair, and its value + 1, which is 0 in an empty place. */
  private table = new Int32Array(3 * 64)
  private mask = 63
  /** Copies of the values + 1, in a row for each first integer. */
  private grid = new Int32Array(1)
  private rows = 1
  private columns = 1

  get bytes(): number {
    return this.table.byteLength + this.grid.byteLength
  }

  /** The value of a pair, or -1 if it has none. */
  get(first: number, second: number): number {
    const copy = first < this.rows && second < this.columns ? this.grid[first * this.columns + second] ?? 0 : 0
    return (copy > 0 ? copy : this.find(first, second)) - 1
  }

  /** Gives a value to a pair that has none, and returns it. */
  add(first: number, second: number, value: number): number {
    if (++this.count * 2 > this.mask) this.widen()
    this.write(first, second, value + 1)
    if (first >= this.rows || second >= this.columns) this.cover(first, second)
    return value
  }

  clear(): void {
    this.table.fill(0)
    this.grid.fill(0)
    this.count = 0
  }

  private find(first: number, second: number): number {
    const stored = this.table[this.place(first, second) + 2] ?? 0
    if (first < this.rows && second < this.columns) this.grid[first * this.columns + second] = stored
    return stored
  }

  /** Starts a new grid with room for this pair, unless it would be too large. */
  private cover(first: number, second: number): void {
    const rows = first < this.rows ? this.rows : 2 * first
    const columns = second < this.columns ? this.columns : second + (second >> 1) + 1
    if (rows * columns > maxGridLength) return
    this.grid = new Int32Array(rows * columns)
    this.rows = rows
    this.columns = columns
  }

  /** The place of the pair, or the free place where it belongs. */
  private place(first: number, second: number): number {
    const { mask, table } = this
    // Knuth's multiplicative hashing, with a different odd constant for each integer.
    const hash = Math.imul(first, 0x9e3779b1) ^ Math.imul(second, 0x85ebca6b)
    for (let bucket = hash ^ (hash >>> 15);; bucket++) {
      const place = 3 * (bucket &= mask)
      if (table[place] === first && table[place + 1] === second || table[place + 2] === 0) return place
    }
  }

  private write(first: number, second: number, stored: number): void {
    const place = this.place(first, second)
    this.table[place] = first
    this.table[place + 1] = second
    this.table[place + 2] = stored
  }

  private widen(): void {
    const old = this.table
    this.table = new Int32Array(old.length * 2)
    this.mask = this.mask * 2 + 1
    for (let from = 0; from < old.length; from += 3) {
      if (old[from + 2] !== 0) this.write(old[from] ?? 0, old[from + 1] ?? 0, old[from + 2] ?? 0)
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Sites: the local state of a role together with its inbox, the packets on their way to it.
//
// A model has far fewer sites than networks: Paxos has 1,300 sites in 330,000 states. So a global state keeps its
// network split by receiver, and every change of a site is computed once.

export const noPacket = -1

/** The interned sites of one exploration. */
export class Sites {
  /** The local state of each site. */
  readonly locals: Array<number> = []
  /** The inbox of each site. The empty inbox has the id 0. */
  readonly inboxes: Array<number> = []
  private readonly network: Network
  private readonly isTimely: boolean
  private readonly parts: Parts
  /** The packets of each inbox, sorted by queue. */
  private readonly contents = new Rows()
  /** Sites, by local state and inbox. */
  private readonly ids = new Pairs()
  /** Sites with one more packet, by site and packet. */
  private readonly sums = new Pairs()
  /** Inboxes with one more packet, and with one less, by inbox and packet. */
  private readonly longer = new Pairs()
  private readonly shorter = new Pairs()

  constructor({ network, timely = false }: World, parts: Parts) {
    this.network = network
    this.isTimely = timely
    this.parts = parts
    this.inbox([])
  }

  get bytes(): number {
    const { contents, ids, locals, longer, shorter, sums } = this
    return 24 * locals.length + contents.bytes + ids.bytes + sums.bytes + longer.bytes + shorter.bytes
  }

  /** The site with this local state and this inbox. In a timely world, a stopped node has an empty inbox. */
  of(local: number, inbox: number): number {
    const known = this.ids.get(local, inbox)
    if (known >= 0) return known
    if (inbox !== 0 && this.isTimely && this.parts.locals[local]?.down) return this.of(local, 0)
    this.inboxes.push(inbox)
    return this.ids.add(local, inbox, this.locals.push(local) - 1)
  }

  /** The inbox with these packets, sent in this order. */
  inbox(packets: ReadonlyArray<number>): number {
    const sorted = this.sorted(packets)
    return this.contents.intern(new Int32Array(sorted), sorted.length)
  }

  /** The queue in which a packet waits: its link in an ordered network, and otherwise one for all its copies. */
  queue(packet: number): number {
    return this.network === "ordered" ? this.parts.links[packet] ?? 0 : packet
  }

  packets(site: number): Array<number> {
    const { contents } = this
    const inbox = this.inboxes[site] ?? 0
    const packets: Array<number> = []
    for (let i = contents.start(inbox); i < contents.end(inbox); i++) packets.push(contents.ints[i] ?? 0)
    return packets
  }

  allPackets(sites: Iterable<number>): ReadonlyArray<number> {
    return this.sorted(Array.from(sites).flatMap((site) => this.packets(site)))
  }

  /** The packets that can be received next: the first of each queue. */
  receivable(site: number): ReadonlyArray<number> {
    return this.packets(site).filter((packet, i, all) => i === 0 || this.queue(packet) !== this.queue(all[i - 1] ?? 0))
  }

  /**
   * The packets behind the first of their queue, each with how many are ahead of it. Of equal neighbours it lists only
   * the first, since it makes no difference which of them is lost.
   */
  behind(site: number): ReadonlyArray<{ readonly packet: number; readonly ahead: number }> {
    return this.packets(site).flatMap((packet, i, all) => {
      const ahead = i - this.front(all, packet)
      return ahead === 0 || all[i - 1] === packet ? [] : { packet, ahead }
    })
  }

  /** The site with another local state. */
  with(site: number, local: number): number {
    return this.locals[site] === local ? site : this.of(local, this.inboxes[site] ?? 0)
  }

  /** The site after this packet was sent to it. */
  plus(site: number, packet: number): number {
    const known = this.sums.get(site, packet)
    return known >= 0 ? known : this.sums.add(site, packet, this.add(site, packet))
  }

  /** The site without this packet, which has this many others ahead of it in its queue. */
  minus(site: number, packet: number, ahead = 0): number {
    if (packet === noPacket) return site
    if (ahead > 0) {
      const packets = this.packets(site)
      return this.of(this.locals[site] ?? 0, this.inbox(packets.toSpliced(this.front(packets, packet) + ahead, 1)))
    }
    return this.edit(this.shorter, site, packet, (packets) => packets.toSpliced(packets.indexOf(packet), 1))
  }

  /** The index at which the queue of this packet begins. */
  private front(packets: ReadonlyArray<number>, packet: number): number {
    return packets.findIndex((other) => this.queue(other) === this.queue(packet))
  }

  private add(site: number, packet: number): number {
    const isSet = this.network === "set"
    return this.edit(this.longer, site, packet, (all) => isSet && all.includes(packet) ? all : [...all, packet])
  }

  private edit(
    results: Pairs,
    site: number,
    packet: number,
    change: (packets: Array<number>) => Array<number>,
  ): number {
    const inbox = this.inboxes[site] ?? 0
    const known = results.get(inbox, packet)
    const next = known >= 0 ? known : results.add(inbox, packet, this.inbox(change(this.packets(site))))
    return this.of(this.locals[site] ?? 0, next)
  }

  private sorted(packets: ReadonlyArray<number>): ReadonlyArray<number> {
    return packets.toSorted((a, b) => this.queue(a) - this.queue(b))
  }
}
