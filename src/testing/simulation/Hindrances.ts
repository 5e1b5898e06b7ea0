/**
 * How the active network faults affect each direction between two nodes.
 *
 * @module
 */
import type { Fault } from "../faults/Fault.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Link from "../../network/Link.ts"

/** A fault of the links between nodes. */
export type LinkFault = Extract<
  Fault,
  { readonly _tag: "OmitSends" | "OmitReceives" | "Disturb" | "Clog" | "Cut" | "Partition" }
>

/** How messages in one direction are disturbed. Likelihoods are from 0 to 1. */
export interface Hindrance {
  isCut: boolean
  isClogged: boolean
  /** The likelihood that a message is lost at one of its ends, besides the losses of the link. */
  omission: number
  /** Replaces the normal link, if set. */
  link: Link.Link | undefined
}

/** The hindrance of each direction, by sender and then by receiver. */
export type Hindrances = ReadonlyMap<NodeId, ReadonlyMap<NodeId, Hindrance>>

const none = (): Hindrance => ({
  isCut: false,
  isClogged: false,
  omission: 0,
  link: undefined,
})

const either = (one: number, other: number): number => 1 - (1 - one) * (1 - other)

const applies = (ends: { readonly from: NodeId; readonly to: NodeId }, from: NodeId, to: NodeId): boolean =>
  ends.from === from && ends.to === to

/** Adds the effect of a fault to one direction. */
const hinder = (hindrance: Hindrance, fault: LinkFault, from: NodeId, to: NodeId): void => {
  switch (fault._tag) {
    case "OmitSends":
      if (fault.node === from) hindrance.omission = either(hindrance.omission, fault.likelihood)
      return
    case "OmitReceives":
      if (fault.node === to) hindrance.omission = either(hindrance.omission, fault.likelihood)
      return
    case "Clog":
      if (applies(fault, from, to)) hindrance.isClogged = true
      return
    case "Cut":
      if (applies(fault, from, to)) hindrance.isCut = true
      return
    case "Partition":
      if (!fault.groups.some((group) => group.includes(from) && group.includes(to))) hindrance.isCut = true
      return
    case "Disturb": {
      const { directions, duplication, loss, maxDelayMs, minDelayMs, reordering } = fault
      const isHit = directions === "all" || directions.some(([one, other]) => one === from && other === to)
      if (isHit) hindrance.link = { delay: Link.uniform(minDelayMs, maxDelayMs), loss, duplication, reordering }
    }
  }
}

/**
 * Combines the effects of all these faults. If several disturb one direction, the latest one applies. A twin has the
 * faults of its node, but a partition may put it into another group.
 */
export const hindrances = (
  faults: ReadonlyArray<LinkFault>,
  copies: ReadonlyArray<NodeId>,
  nodeOf: (copy: NodeId) => NodeId,
): Hindrances => {
  const between = (from: NodeId, to: NodeId): Hindrance => {
    const hindrance = none()
    for (const fault of faults) {
      const nameOf = (copy: NodeId) =>
        fault._tag === "Partition" && fault.groups.some((group) => group.includes(copy)) ? copy : nodeOf(copy)
      hinder(hindrance, fault, nameOf(from), nameOf(to))
    }
    return hindrance
  }
  return new Map(
    copies.map((from) => [from, new Map(copies.filter((to) => to !== from).map((to) => [to, between(from, to)]))]),
  )
}
