/**
 * An in-memory network with faults. Any number of faults can be active at once.
 *
 * @module
 */
import { Effect, Random } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { Recorder } from "../../model/Trace.ts"
import * as MemoryNetwork from "../../network/Memory.ts"
import * as Link from "../../network/Link.ts"
import type { Envelope } from "../../network/Network.ts"
import { type Hindrance, type Hindrances, hindrances, type NetworkFault } from "./Hindrances.ts"
import { Dice } from "../faults/Dice.ts"
import { Events, notSimulated } from "./Events.ts"
import { type Replay, Replayer } from "./Replayer.ts"
import { ActiveSet } from "./ActiveSet.ts"
import * as Lies from "./Lies.ts"

/** An in-memory network that faults can disturb. */
export interface FaultyNetwork extends MemoryNetwork.MemoryNetworkService {
  /** Begins a fault. Returns a function that ends it. */
  readonly hinder: (fault: NetworkFault | Replay) => () => void
}

/** Makes an in-memory network between these nodes. Its links are perfect by default. */
export const make: (
  nodes: ReadonlyArray<NodeId>,
  links?: MemoryNetwork.Links,
) => Effect.Effect<FaultyNetwork> = Effect.fnUntraced(function* (nodes, initialLinks = Link.perfect) {
  const random = yield* Random.Random
  const recorder = yield* Recorder
  const listen = yield* Events
  let links = initialLinks
  let hindered: Hindrances | undefined
  let clogged: Array<Envelope> = []

  const hindranceOf = (from: NodeId, to: NodeId): Hindrance | undefined => hindered?.get(from)?.get(to)
  const network = yield* MemoryNetwork.make((from, to) =>
    hindranceOf(from, to)?.link ?? (typeof links === "function" ? links(from, to) : links)
  )
  const lose = (envelope: Envelope, why: string) => recorder?.({ _tag: "Lost", ...envelope, why })
  const isDrawn = (likelihood: number) => likelihood > 0 && random.nextDoubleUnsafe() < likelihood

  /**
   * The replacement of each message. A broadcast is one object for all receivers, so they all get the same replacement.
   */
  const replacements = new WeakMap<object, unknown>()
  const misreport = (message: unknown, likelihood: number): unknown => {
    if (likelihood === 0 || typeof message !== "object" || message === null) return message
    const known = replacements.get(message)
    if (known !== undefined) return known
    const lie = isDrawn(likelihood) ? Lies.changed(message, nodes, random) : message
    replacements.set(message, lie)
    return lie
  }
  const falsify = ({ message, ...ends }: Envelope, hindrance: Hindrance): Envelope => {
    const same = misreport(message, hindrance.misreport)
    return { ...ends, message: isDrawn(hindrance.equivocation) ? Lies.changed(same, nodes, random) : same }
  }
  const pass = (envelope: Envelope, hindrance: Hindrance) => {
    if (hindrance.isCut) lose(envelope, "partition")
    else if (hindrance.isClogged) clogged.push(envelope)
    else network.send(falsify(envelope, hindrance))
  }
  const transmit = (envelope: Envelope) => {
    const hindrance = hindranceOf(envelope.from.node, envelope.to.node)
    if (hindrance === undefined) network.send(envelope)
    else if (isDrawn(hindrance.omission)) lose(envelope, "omission")
    else pass(envelope, hindrance)
  }
  const replayers = new Set<Replayer>()
  const send = (envelope: Envelope) => {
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
  const inForce = new ActiveSet<NetworkFault>((faults) => {
    hindered = faults.length === 0 ? undefined : hindrances(faults, nodes)
    const waited = clogged
    clogged = []
    for (const envelope of waited) {
      const hindrance = hindranceOf(envelope.from.node, envelope.to.node)
      if (hindrance === undefined) network.send(envelope)
      else pass(envelope, hindrance)
    }
  })

  return {
    ...network,
    send,
    attach: (node, deliver) =>
      network.attach(node, (envelope) => {
        if (hindranceOf(envelope.from.node, node)?.isCut) lose(envelope, "partition")
        else deliver(envelope)
      }),
    setLinks: (changed) =>
      Effect.sync(() => {
        links = changed
      }),
    hinder: (fault) => fault._tag === "Replay" ? replay(fault) : inForce.begin(fault),
  }
})
