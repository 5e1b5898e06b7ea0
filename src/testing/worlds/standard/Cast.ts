/**
 * What the standard worlds of all kinds share: their nodes, their values, and the faults that a protocol claims to bear.
 *
 * @module
 */
import type { Claims } from "../../../protocols/Claims.ts"
import { invariant } from "../../../role/invariant.ts"
import type { Role } from "../../../role/Role.ts"
import type { Envelope } from "../../explore/Event.ts"
import * as Model from "../../explore/Model.ts"

/** How large the standard worlds are. */
export interface Size {
  /** The number of members. Default: 3, or the nearest size with which the protocol works. */
  readonly nodes: number
  /** How many different commands, values or writes compete. Default: 2. */
  readonly commands: number
  /** How often a node may crash and restart, in the worlds with crashes. Default: 1. */
  readonly crashes: number
}

/** One of the standard worlds, ready for `Explore.check`. */
export interface StandardWorld extends Model.Model {
  /** What happens in it, in a sentence or two. */
  readonly about: string
}

/** Makes a standard world. */
export const world = <H>(about: string, definition: Model.Definition<H>): StandardWorld => ({
  ...Model.erase(Model.make(definition)),
  about: definition.network === "ordered" ? `${about} Links keep their order.` : about,
})

/** The nodes of a world, and the parts that they play. */
export interface Cast {
  readonly claims: Claims
  /** `a`, `b`, `c`, … */
  readonly members: ReadonlyArray<string>
  /** The member that leads first, or else the first member. */
  readonly first: string
  /** The member after it, and the one before it. In a small cluster they may be the same. */
  readonly second: string
  readonly last: string
  /** What clients propose or write: `x`, `y`, `z`, … */
  readonly values: ReadonlyArray<string>
  readonly crashes: number
}

/** The names of nodes and of values. Their lengths limit the size of a world. */
export const names = { nodes: "abcdefghi", commands: "xyzuvw" } as const

/** The cast for a protocol in worlds of this size. */
export const castOf = (claims: Claims, { commands, crashes, nodes }: Size): Cast => {
  const members = Array.from(names.nodes.slice(0, nodes))
  const after = (steps: number) => {
    const member = members[((typeof claims.firstLeader === "number" ? claims.firstLeader : 0) + steps) % nodes]
    invariant(member !== undefined, `the first leader is ${claims.firstLeader}, which is not the index of a member`)
    return member
  }
  const values = Array.from(names.commands.slice(0, commands))
  return { claims, members, first: after(0), second: after(1), last: after(nodes - 1), values, crashes }
}

/** The worst network that the protocol bears. Unless it bears timing faults, no timer fires while a message is late. */
export const worstNetwork = ({ bears }: Claims): Pick<Model.World, "network" | "timely"> =>
  bears.includes("timing") ? { network: bears.includes("omission") ? "set" : "ordered" } : {
    network: "ordered",
    timely: true,
  }

/** Whether a message stays within its node. */
export const isLocal = ({ from, to }: Envelope): boolean => from.node === to.node

/** Whether a message stays within its node, or is for this role. If that is the only role, only the former counts. */
export const isLocalOrFor = (role: Role, roles: ReadonlyArray<Role>) => (envelope: Envelope): boolean =>
  isLocal(envelope) || (roles.length > 1 && envelope.to.role === role.name)

/** The same budget for every timer of these roles, whatever its name. */
export const everyTimer = (roles: ReadonlyArray<Role>, firings: Model.Firings): Record<string, Model.Firings> =>
  Object.fromEntries(roles.flatMap(({ timers }) => timers.map((name) => [name, firings])))
