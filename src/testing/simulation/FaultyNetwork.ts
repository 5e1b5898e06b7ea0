/**
 * An in-memory network with faults. Any number of faults can be active at once.
 *
 * @module
 */
import { Context, Effect, Random } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import * as Address from "../../model/Address.ts"
import { Keyring } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder, type TraceEvent } from "../../model/Trace.ts"
import { twinOf } from "../../model/twin.ts"
import * as Link from "../../network/Link.ts"
import {
  type Envelope,
  type Links,
  makeMemory,
  type MemoryNetworkService,
  type NetworkService,
} from "../../network/Network.ts"
import { Dice } from "../faults/Dice.ts"
import { type Fault, isLie } from "../faults/Fault.ts"
import { Liar, type MessageLie, Strategy } from "../faults/Liar.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { Events, type Listen, notSimulated } from "./Events.ts"
import { isSelected, kindOf } from "./TriggeredFault.ts"

// ---------------------------------------------------------------------------------------------------------------------
// How the active network faults affect each direction between two nodes.

/** A fault of the links between nodes. */
type LinkFault = Extract<
  Fault,
  { readonly _tag: "OmitSends" | "OmitReceives" | "Disturb" | "Withhold" | "Clog" | "Cut" | "Partition" }
>

type Withhold = Extract<Fault, { readonly _tag: "Withhold" }>

type Straggle = Extract<Fault, { readonly _tag: "Straggle" }>

/** How messages in one direction are disturbed. Likelihoods are from 0 to 1. */
interface LinkState {
  isCut: boolean
  isClogged: boolean
  readonly withholds: Array<Withhold>
  /** The likelihood that a message is lost at one of its ends, besides the losses of the link. */
  omission: number
  /** Replaces the normal link, if set. */
  link: Link.Link | undefined
}

/** The state of each direction, by sender and then by receiver. */
type LinkStates = ReadonlyMap<NodeId, ReadonlyMap<NodeId, LinkState>>

const either = (one: number, other: number): number => 1 - (1 - one) * (1 - other)

const applies = (ends: { readonly from: NodeId; readonly to: NodeId }, from: NodeId, to: NodeId): boolean =>
  ends.from === from && ends.to === to

const includes = (directions: Withhold["directions"], from: NodeId, to: NodeId): boolean =>
  directions === "all" || directions.some(([one, other]) => one === from && other === to)

/** Adds the effect of a fault to one direction. */
const addFault = (state: LinkState, fault: LinkFault, from: NodeId, to: NodeId): void => {
  switch (fault._tag) {
    case "OmitSends":
      if (fault.node === from) state.omission = either(state.omission, fault.likelihood)
      return
    case "OmitReceives":
      if (fault.node === to) state.omission = either(state.omission, fault.likelihood)
      return
    case "Clog":
      if (applies(fault, from, to)) state.isClogged = true
      return
    case "Cut":
      if (applies(fault, from, to)) state.isCut = true
      return
    case "Partition":
      if (!fault.groups.some((group) => group.includes(from) && group.includes(to))) state.isCut = true
      return
    case "Withhold":
      if (includes(fault.directions, from, to)) state.withholds.push(fault)
      return
    case "Disturb": {
      const { directions, duplication, loss, maxDelayMs, minDelayMs, reordering } = fault
      if (!includes(directions, from, to)) return
      state.link = { delay: Link.uniform(minDelayMs, maxDelayMs), loss, duplication, reordering }
    }
  }
}

/**
 * Combines the effects of all these faults. If several disturb one direction, the latest one applies. A twin has the
 * faults of its node, but a partition may put it into another group.
 */
const linkStatesOf = (
  faults: ReadonlyArray<LinkFault>,
  copies: ReadonlyArray<NodeId>,
  nodeOf: (copy: NodeId) => NodeId,
): LinkStates => {
  const between = (from: NodeId, to: NodeId): LinkState => {
    const state: LinkState = { isCut: false, isClogged: false, withholds: [], omission: 0, link: undefined }
    for (const fault of faults) {
      const nameOf = (copy: NodeId) =>
        fault._tag === "Partition" && fault.groups.some((group) => group.includes(copy)) ? copy : nodeOf(copy)
      addFault(state, fault, nameOf(from), nameOf(to))
    }
    return state
  }
  return new Map(
    copies.map((from) => [from, new Map(copies.filter((to) => to !== from).map((to) => [to, between(from, to)]))]),
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// Keeps messages until their receiver could mistake them for new ones: when it enters the same mode again, as in a later
// election or leadership, or when it restarts.

/** The fault that a replayer carries out. */
type Replay = Extract<Fault, { readonly _tag: "Replay" }>

interface Kept {
  readonly envelope: Envelope
  /** The mode of the receiver when the message was sent, if known. */
  readonly mode: string | undefined
}

/** The likelihood that a message takes an occasion. Otherwise it waits for a later one. */
const replayLikelihood = 0.7

/** An active `Replay`. It keeps the first and the last message for each sender, receiver, kind and mode. */
class Replayer {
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
      if (!isDue(kept) || !this.#dice.isDrawn(replayLikelihood)) continue
      this.#kept.delete(key)
      this.#send(kept.envelope)
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The twins in a network, and who talks to which copy of a node ("Twins: BFT systems made robust", Bano and others, OPODIS
// 2021). Both copies run the correct program under one name and one key. Together they contradict each other, and forget.

/** The fault that gives a node a twin. */
export type Twin = Extract<Fault, { readonly _tag: "Twin" }>

/** Moves an address to another node. */
const at = (node: NodeId, address: Address.Address): Address.Address =>
  address.node === node ? address : { ...address, node }

/** An event of a node as one of its twin. */
export const ofTwin = (node: NodeId, event: TraceEvent): TraceEvent => {
  const renamed = (address: Address.Address) => address.node === node ? at(twinOf(node), address) : address
  if ("node" in event) return { ...event, node: twinOf(node) }
  if ("self" in event) return { ...event, self: renamed(event.self) }
  return "from" in event ? { ...event, from: renamed(event.from), to: renamed(event.to) } : event
}

/** A copy is a node or a twin. */
export class Twins {
  /** The node of each twin that has ever run. Its messages may still be in flight. */
  readonly #nodes = new Map<NodeId, NodeId>()
  #seenBy = new Map<NodeId, Twin["seenBy"]>()

  /** Sets the active faults. If a node has several, the latest one applies. */
  set(faults: ReadonlyArray<Twin>): void {
    this.#seenBy = new Map(faults.map(({ node, seenBy }) => [node, seenBy]))
    for (const { node } of faults) this.#nodes.set(twinOf(node), node)
  }

  /** The names of all twins that have ever run. */
  get all(): ReadonlyArray<NodeId> {
    return [...this.#nodes.keys()]
  }

  /** The node that a copy claims to be. */
  readonly nodeOf = (copy: NodeId): NodeId => this.#nodes.get(copy) ?? copy

  /** The copies of a node that get what this copy sends to it. */
  receivers(from: NodeId, node: NodeId): ReadonlyArray<NodeId> {
    const copies = this.#seenBy.has(node) ? [node, twinOf(node)] : [node]
    return copies.filter((to) => this.#isSeen(to, from) && this.#isSeen(from, to))
  }

  /** A message between two copies, as one between their nodes. `node` is that of its receiver. */
  asSeenBy(node: NodeId, envelope: Envelope): Envelope {
    const { from, to } = envelope
    const sender = this.nodeOf(from.node)
    if (sender === from.node && node === to.node) return envelope
    return { ...envelope, from: at(sender, from), to: at(node, to) }
  }

  #isSeen(copy: NodeId, peer: NodeId): boolean {
    const node = this.nodeOf(copy)
    const seenBy = this.#seenBy.get(node)
    if (seenBy === undefined) return copy === node
    return seenBy === "all" || seenBy.includes(peer) === (copy !== node)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The network.

/** An in-memory network that faults can disturb. */
export interface FaultyNetwork extends MemoryNetworkService {
  /** Begins a fault. Returns a function that ends it. */
  readonly hinder: (fault: LinkFault | Replay | Straggle | MessageLie | Twin) => () => void
  /** The liar of a node that has lied, for its answers to clients, which do not go over this network. */
  readonly liar: (node: NodeId) => Liar | undefined
  /** The network as the twin of a node sees it. The twin reaches others while a `Twin` fault lasts. */
  readonly ofTwin: (node: NodeId) => NetworkService
}

/** What the links take from their network and their world. */
interface LinkOptions {
  readonly nodes: ReadonlyArray<NodeId>
  readonly twins: Twins
  readonly dice: Dice
  readonly timers: Timers
  readonly listen: Listen | undefined
  /** Sends a message that has passed all faults. */
  readonly send: (envelope: Envelope) => void
  readonly lose: (envelope: Envelope, why: string) => void
}

/** The links between all copies. Unless a fault holds a message back, it passes the omissions, and then the cuts and clogs. */
class FaultyLinks {
  readonly faults = new ActiveSet<LinkFault | Twin>((all) => this.#update(all))
  readonly #options: LinkOptions
  readonly #holders = new Set<Pick<Replayer, "holds">>()
  #states: LinkStates | undefined
  #clogged: Array<Envelope> = []

  constructor(options: LinkOptions) {
    this.#options = options
  }

  stateOf(from: NodeId, to: NodeId): LinkState | undefined {
    return this.#states?.get(from)?.get(to)
  }

  /** Begins a replay. Returns a function that ends it. */
  replay(fault: Replay): () => void {
    const { dice, listen } = this.#options
    if (listen === undefined) throw notSimulated(fault._tag)
    const replayer = new Replayer(fault, dice, (envelope) => this.#transmit(envelope))
    const stop = listen(replayer.observe)
    this.#holders.add(replayer)
    return () => {
      this.#holders.delete(replayer)
      stop()
    }
  }

  /** Begins to delay single messages. Returns a function that ends it. */
  straggle({ likelihood, maxDelayMs }: Straggle): () => void {
    const [{ dice, timers }, late] = [this.#options, new Set<Envelope>()]
    const release = (envelope: Envelope) => late.delete(envelope) && this.#transmit(envelope)
    const holder = {
      holds: (envelope: Envelope) => {
        if (!dice.isDrawn(likelihood)) return false
        late.add(envelope)
        timers.after(dice.below(maxDelayMs), () => release(envelope))
        return true
      },
    }
    this.#holders.add(holder)
    return () => {
      this.#holders.delete(holder)
      late.forEach(release)
    }
  }

  send(envelope: Envelope): void {
    for (const holder of this.#holders) if (holder.holds(envelope)) return
    this.#transmit(envelope)
  }

  #transmit(envelope: Envelope): void {
    const { dice, lose, send } = this.#options
    const state = this.stateOf(envelope.from.node, envelope.to.node)
    if (state === undefined) send(envelope)
    else if (state.omission > 0 && dice.isDrawn(state.omission)) lose(envelope, "omission")
    else this.#pass(envelope, state)
  }

  #pass(envelope: Envelope, state: LinkState | undefined): void {
    const withhold = state?.withholds.find(({ selection }) => isSelected(selection, kindOf(envelope.message)))
    if (state?.isCut) this.#options.lose(envelope, "partition")
    else if (withhold?.afterwards === "lost") this.#options.lose(envelope, "its kind is withheld")
    else if (state?.isClogged || withhold !== undefined) this.#clogged.push(envelope)
    else this.#options.send(envelope)
  }

  #update(all: ReadonlyArray<LinkFault | Twin>): void {
    const { nodes, twins } = this.#options
    twins.set(all.filter((fault) => fault._tag === "Twin"))
    const faults = all.filter((fault) => fault._tag !== "Twin")
    this.#states = faults.length === 0 ? undefined : linkStatesOf(faults, [...nodes, ...twins.all], twins.nodeOf)
    const waited = this.#clogged
    this.#clogged = []
    for (const envelope of waited) this.#pass(envelope, this.stateOf(envelope.from.node, envelope.to.node))
  }
}

/** Makes an in-memory network between these nodes. Its links are perfect by default. */
export const makeFaultyNetwork: (
  nodes: ReadonlyArray<NodeId>,
  links?: Links,
) => Effect.Effect<FaultyNetwork> = Effect.fnUntraced(function* (nodes, initialLinks = Link.perfect) {
  const dice = new Dice(yield* Random.Random)
  const context = yield* Effect.context<never>()
  const [recorder, keyring] = [Context.get(context, Recorder), Context.get(context, Keyring)]
  const [listen, timers] = [yield* Events, yield* Timers]
  const twins = new Twins()
  let normal = initialLinks
  const network = yield* makeMemory((from, to) =>
    links.stateOf(from, to)?.link ??
      (typeof normal === "function" ? normal(twins.nodeOf(from), twins.nodeOf(to)) : normal)
  )
  const lose = (envelope: Envelope, why: string) => recorder?.({ _tag: "Lost", ...envelope, why })
  const links: FaultyLinks = new FaultyLinks({ nodes, twins, dice, timers, listen, send: network.send, lose })
  const liars = new Map<NodeId, Liar>()
  const lies = new ActiveSet<MessageLie>((all) => {
    for (const { node } of all) {
      if (!liars.has(node)) {
        liars.set(node, new Liar({ nodes, keys: keyring(node), dice }, Context.get(context, Strategy)))
      }
    }
    for (const [node, liar] of liars) liar.lies = all.filter((lie) => lie.node === node)
  })
  const route = (envelope: Envelope) => {
    const receivers = twins.receivers(envelope.from.node, envelope.to.node)
    if (receivers.length === 0) lose(envelope, "its receiver talks to the other copy")
    for (const to of receivers) {
      links.send(to === envelope.to.node ? envelope : { ...envelope, to: at(to, envelope.to) })
    }
  }
  /** A trace shows the true message as lost, and the lies as sent. */
  const send = (envelope: Envelope) => {
    const said = liars.get(twins.nodeOf(envelope.from.node))?.says(envelope)
    if (said === undefined) return route(envelope)
    if (!said.includes(envelope)) lose(envelope, "its sender lied instead")
    for (const datagram of said) {
      if (datagram !== envelope) recorder?.({ _tag: "Sent", ...datagram })
      route(datagram)
    }
  }
  const attach: NetworkService["attach"] = (copy, deliver) =>
    network.attach(copy, (envelope) => {
      if (links.stateOf(envelope.from.node, copy)?.isCut) return lose(envelope, "partition")
      const node = twins.nodeOf(copy)
      liars.get(node)?.hears(envelope)
      deliver(twins.asSeenBy(node, envelope))
    })

  return {
    ...network,
    send,
    attach,
    liar: (node) => liars.get(node),
    ofTwin: (node) => ({
      send: (envelope) => send({ ...envelope, from: at(twinOf(node), envelope.from) }),
      attach: (_, deliver) => attach(twinOf(node), deliver),
    }),
    setLinks: (changed) => Effect.sync(() => void (normal = changed)),
    hinder: (fault) => {
      if (fault._tag === "Replay") return links.replay(fault)
      if (fault._tag === "Straggle") return links.straggle(fault)
      return isLie(fault) && fault._tag !== "Twin" ? lies.begin(fault) : links.faults.begin(fault)
    },
  }
})
