/**
 * What the worlds share in which a protocol must go on after nodes have stopped for good.
 *
 * Such a world asks only whether progress is possible. So every message arrives at once, timers fire only in between,
 * and the search ends when it has found a way.
 *
 * @module
 */
import type { Role } from "../../../role/Role.ts"
import type * as Model from "../../explore/Model.ts"
import { type Property, sometimes, type View } from "../../explore/Property.ts"
import { type Cast, everyTimer } from "./Cast.ts"

/** As many nodes stop as the protocol claims to survive. */
export interface Outage {
  /** The end of the sentence that describes the world. */
  readonly about: string
  readonly world: Omit<Model.Model, "nodes" | "history" | "properties">
  /** How many nodes have stopped. */
  stopped(view: View): number
  /** Whether all of them have. */
  isFull(view: View): boolean
  /** Whether all of them have, and this is the first node that is left. A client then asks it. */
  asks(node: string): (view: View) => boolean
  /** The goals: this must be possible without each node that may stop. */
  goals<H>(what: string, isDone: (view: View<H>) => boolean): ReadonlyArray<Property<H>>
}

/** How often each timer may fire at each node. It takes two timeouts to give up a leader and to stand. */
const firings = 3

/** The largest outage that the protocol claims to survive. */
export const outageOf = ({ claims, first, members }: Cast, roles: ReadonlyArray<Role>): Outage => {
  const mortal = members.filter((node) => claims.failOver || node !== first)
  const times = Math.min(claims.nodesThatMayFail(members.length), members.length - 1)
  const stopped = ({ down }: View) => mortal.filter(down).length
  const isFull = (view: View) => stopped(view) === times
  const others = times > 1 ? ` and ${times - 1} more` : ""
  const nameOf = (node: string) => node === first && claims.firstLeader !== "nobody" ? `the leader ${node}` : node
  return {
    about: times === 0 ? "while all nodes are up" : `after ${times} of ${members.length} nodes stopped for good`,
    world: {
      name: "progress",
      network: "ordered",
      timely: true,
      urgent: () => true,
      faults: { stops: { times, nodes: mortal } },
      timers: everyTimer(roles, Object.fromEntries(members.map((node) => [node, firings]))),
      untilReached: true,
    },
    stopped,
    isFull,
    asks: (node) => (view) => isFull(view) && members.find((member) => !view.down(member)) === node,
    goals: (what, isDone) =>
      times === 0
        ? [sometimes(what, isDone)]
        : mortal.map((node) =>
          sometimes(`${what} without ${nameOf(node)}${others}`, (view) => view.down(node) && isDone(view))
        ),
  }
}
