/**
 * An in-memory network with faults. Any number of faults can be active at once.
 *
 * @module
 */
import { Context, Effect, Random } from "effect"
import { Keyring } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import { twinOf } from "../../model/twin.ts"
import * as MemoryNetwork from "../../network/Memory.ts"
import * as Link from "../../network/Link.ts"
import type { Envelope, NetworkService } from "../../network/Network.ts"
import { type Hindrance, type Hindrances, hindrances, type LinkFault } from "./Hindrances.ts"
import { Dice } from "../faults/Dice.ts"
import { isLie } from "../faults/Fault.ts"
import { type Falsehood, Liar } from "../faults/Liar.ts"
import { Events, notSimulated } from "./Events.ts"
import { type Replay, Replayer } from "./Replayer.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { at, type Twin, Twins } from "./Twins.ts"

/** An in-memory network that faults can disturb. */
export interface FaultyNetwork extends MemoryNetwork.MemoryNetworkService {
  /** Begins a fault. Returns a function that ends it. */
  readonly hinder: (fault: LinkFault | Replay | Falsehood | Twin) => () => void
  /** The voice of a node that has lied, for its answers to clients, which do not go over this network. */
  readonly liar: (node: NodeId) => Liar | undefined
  /** The network as the twin of a node sees it. The twin reaches others while a `Twin` fault lasts. */
  readonly ofTwin: (node: NodeId) => NetworkService
}

/** Makes an in-memory network between these nodes. Its links are perfect by default. */
export const make: (
  nodes: ReadonlyArray<NodeId>,
  links?: MemoryNetwork.Links,
) => Effect.Effect<FaultyNetwork> = Effect.fnUntraced(function* (nodes, initialLinks = Link.perfect) {
  const random = yield* Random.Random
  const context = yield* Effect.context<never>()
  const [recorder, keyring] = [Context.get(context, Recorder), Context.get(context, Keyring)]
  const listen = yield* Events
  const twins = new Twins()
  let links = initialLinks
  let hindered: Hindrances | undefined
  let clogged: Array<Envelope> = []

  const hindranceOf = (from: NodeId, to: NodeId): Hindrance | undefined => hindered?.get(from)?.get(to)
  const network = yield* MemoryNetwork.make((from, to) =>
    hindranceOf(from, to)?.link ?? (typeof links === "function" ? links(twins.nodeOf(from), twins.nodeOf(to)) : links)
  )
  const lose = (envelope: Envelope, why: string) => recorder?.({ _tag: "Lost", ...envelope, why })
  const isDrawn = (likelihood: number) => likelihood > 0 && random.nextDoubleUnsafe() < likelihood

  const pass = (envelope: Envelope, hindrance: Hindrance) => {
    if (hindrance.isCut) lose(envelope, "partition")
    else if (hindrance.isClogged) clogged.push(envelope)
    else network.send(envelope)
  }
  const transmit = (envelope: Envelope) => {
    const hindrance = hindranceOf(envelope.from.node, envelope.to.node)
    if (hindrance === undefined) network.send(envelope)
    else if (isDrawn(hindrance.omission)) lose(envelope, "omission")
    else pass(envelope, hindrance)
  }
  const replayers = new Set<Replayer>()
  const post = (envelope: Envelope) => {
    for (const replayer of replayers) if (replayer.holds(envelope)) return
    transmit(envelope)
  }
  const replay = (fault: Replay) => {
    if (listen === undefined) throw notSimulated(fault._tag)
    const replayer = new Replayer(fault, new Dice(random), transmit)
    const stop = listen(replayer.observe)
    replayers.add(replayer)
    return () => {
      replayers.delete(replayer)
      stop()
    }
  }
  const inForce = new ActiveSet<LinkFault | Twin>((all) => {
    twins.set(all.filter((fault) => fault._tag === "Twin"))
    const faults = all.filter((fault) => fault._tag !== "Twin")
    hindered = faults.length === 0 ? undefined : hindrances(faults, [...nodes, ...twins.all], twins.nodeOf)
    const waited = clogged
    clogged = []
    for (const envelope of waited) {
      const hindrance = hindranceOf(envelope.from.node, envelope.to.node)
      if (hindrance === undefined) network.send(envelope)
      else pass(envelope, hindrance)
    }
  })
  const liars = new Map<NodeId, Liar>()
  const lies = new ActiveSet<Falsehood>((all) => {
    for (const { node } of all) {
      if (!liars.has(node)) liars.set(node, new Liar({ nodes, keys: keyring(node), dice: new Dice(random) }))
    }
    for (const [node, liar] of liars) liar.lies = all.filter((lie) => lie.node === node)
  })
  const route = (envelope: Envelope) => {
    const receivers = twins.receivers(envelope.from.node, envelope.to.node)
    if (receivers.length === 0) lose(envelope, "its receiver talks to the other copy")
    for (const to of receivers) post(to === envelope.to.node ? envelope : { ...envelope, to: at(to, envelope.to) })
  }
  /** A trace shows the true message as lost, and the lies as sent. */
  const send = (envelope: Envelope) => {
    const said = liars.get(twins.nodeOf(envelope.from.node))?.says(envelope)
    if (said === undefined) return route(envelope)
    if (said[0] !== envelope) lose(envelope, "its sender lied instead")
    for (const datagram of said) {
      if (datagram !== envelope) recorder?.({ _tag: "Sent", ...datagram })
      route(datagram)
    }
  }
  const asSeenBy = (node: NodeId, envelope: Envelope): Envelope => {
    const { from, to } = envelope
    const sender = twins.nodeOf(from.node)
    return sender === from.node && node === to.node
      ? envelope
      : { ...envelope, from: at(sender, from), to: at(node, to) }
  }
  const attach: NetworkService["attach"] = (copy, deliver) =>
    network.attach(copy, (envelope) => {
      if (hindranceOf(envelope.from.node, copy)?.isCut) return lose(envelope, "partition")
      const node = twins.nodeOf(copy)
      liars.get(node)?.hears(envelope)
      deliver(asSeenBy(node, envelope))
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
    setLinks: (changed) =>
      Effect.sync(() => {
        links = changed
      }),
    hinder: (fault) =>
      fault._tag === "Replay"
        ? replay(fault)
        : isLie(fault) && fault._tag !== "Twin"
        ? lies.begin(fault)
        : inForce.begin(fault),
  }
})
