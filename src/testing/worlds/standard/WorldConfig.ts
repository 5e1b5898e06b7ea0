/**
 * What the standard worlds of all kinds share: their nodes, their values, and the faults that a protocol claims to
 * tolerate.
 *
 * @module
 */
import type { Effect } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import * as Address from "../../../model/Address.ts"
import type { Claims } from "../../../protocols/Claims.ts"
import type * as Message from "../../../role/Message.ts"
import { ignore, type Role } from "../../../role/Role.ts"
import type { StepContext } from "../../../role/Step.ts"
import type { Event } from "../../explore/Event.ts"
import * as Layout from "../../explore/Layout.ts"
import * as Model from "../../explore/Model.ts"
import { type Property, sometimes, type View } from "../../explore/Property.ts"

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
  /**
   * What the protocol claims to tolerate or may do, but this world leaves out to stay small. Its verdict does not cover
   * that.
   */
  readonly leftOut: ReadonlyArray<string>
  /** Whether `Size.commands` says how many commands compete in it. Default: false, and their number is fixed. */
  readonly takesCommands?: boolean
  /** In a world without end, the states after which a search should give up. */
  readonly maxStates?: number
  /**
   * In a world with restarts, a model whose goal shows that runs go on after one. It is a search of its own, because its
   * history would multiply the states of the world.
   */
  readonly resumption?: Model.Model
}

/** A world that can say which of its messages are urgent. */
export interface WorldDefinition
  extends Model.World, Pick<StandardWorld, "resumption" | "takesCommands" | "untilReached"> {
  /** Default: all of them, if it has `urgent`. */
  readonly urgentOnes?: string
}

/** What most worlds of one protocol have in common. */
export type Common<H> = Omit<Model.Model<H>, "name"> & { readonly history: Model.History<H> }

/** The reductions that every model states in the same way. */
function* reductionsOf(definition: WorldDefinition): Generator<string> {
  const { inTurn, network, timely, timers = {}, urgent, urgentOnes = "messages" } = definition
  if (network === "ordered") yield "lost, repeated and reordered messages"
  if (timely === true) yield "timeouts while a message is on its way"
  const idle = Object.keys(timers).filter((timer) => timers[timer] === 0)
  if (idle.length > 0) yield `the timer${idle.length > 1 ? "s" : ""} ${idle.join(", ")}`
  if (Object.keys(timers).length > idle.length) yield "further timeouts"
  if (urgent !== undefined) yield `network faults for ${urgentOnes} (these arrive at once)`
  if (inTurn === true) yield "other orders of the senders"
  if (definition.untilReached === true) {
    yield "runs that get stuck, as after a stop in mid-request (simulate looks for those)"
  }
}

const modelOf = <H>(definition: Model.Definition<H> & WorldDefinition): Model.Model<H> => {
  const { resumption: _, takesCommands: __, urgentOnes: ___, ...model } = definition
  return Model.make(model)
}

/** Makes a standard world. `leftOut` names the reductions that are hidden in its roles or its constraint. */
export const world = <H>(
  about: string,
  definition: Model.Definition<H> & WorldDefinition,
  leftOut: ReadonlyArray<string> = [],
): StandardWorld => ({
  ...Model.erase(modelOf(definition)),
  about,
  takesCommands: definition.takesCommands === true,
  ...definition.resumption && { resumption: definition.resumption },
  leftOut: [...reductionsOf(definition), ...leftOut],
})

/** The nodes of a world, and the parts that they play. */
export interface WorldConfig {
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

export const configOf = (claims: Claims, { commands, crashes, nodes }: Size): WorldConfig => {
  const members = Array.from(names.nodes.slice(0, nodes))
  const after = (steps: number) => {
    const member = members[((typeof claims.firstLeader === "number" ? claims.firstLeader : 0) + steps) % nodes]
    invariant(member !== undefined, `the first leader is ${claims.firstLeader}, which is not the index of a member`)
    return member
  }
  const values = Array.from(names.commands.slice(0, commands))
  return { claims, members, first: after(0), second: after(1), last: after(nodes - 1), values, crashes }
}

/**
 * The worst network that the protocol tolerates. Unless it tolerates timing faults, no timer fires while a message is
 * late.
 */
export const worstNetwork = ({ bears }: Claims): Pick<Model.World, "network" | "timely"> =>
  bears.includes("timing") ? { network: bears.includes("omission") ? "set" : "ordered" } : {
    network: "ordered",
    timely: true,
  }

/** The messages that arrive at once. */
export interface Urgency {
  /** Whether those within a node do. */
  readonly local: boolean
  /** Messages for these roles or these nodes arrive at once too. */
  readonly roles?: ReadonlyArray<Role>
  readonly nodes?: ReadonlyArray<string>
}

/** A world's urgent messages, and the same in words. */
export const urgentMessages = (
  { local, nodes = [], roles = [] }: Urgency,
): Pick<WorldDefinition, "urgent" | "urgentOnes"> => {
  const names = roles.map(({ name }) => name)
  const receivers = [...names, ...nodes]
  const kinds = [...local ? ["within a node"] : [], ...receivers.length > 0 ? [`to ${receivers.join(" or ")}`] : []]
  return kinds.length === 0 ? {} : {
    urgent: ({ from, to }) => (local && from.node === to.node) || names.includes(to.role) || nodes.includes(to.node),
    urgentOnes: `messages ${kinds.join(" and for messages ")}`,
  }
}

/**
 * A world without budgets, for a reader who chooses each step. It has only the faults that the protocol claims to
 * tolerate.
 */
export const freeOf = <H>(
  { claims, crashes }: WorldConfig,
  definition: Omit<Model.Definition<H>, "name" | "network">,
): StandardWorld => ({
  ...world("You are free: any timer may fire, and clients may ask any node.", {
    ...definition,
    ...worstNetwork(claims),
    name: "free",
    takesCommands: true,
    faults: crashes === 0 ? {} : { restarts: Infinity, stops: Infinity },
  }),
  maxStates: 30_000,
})

export interface Worlds {
  /** Small enough to be explored. */
  readonly standard: ReadonlyArray<StandardWorld>
  /** More standard worlds, for a protocol whose roles read clocks. Default: none. */
  readonly timed?: ReadonlyArray<StandardWorld>
  /** Endless, so only for stepping through and for a guided search. */
  readonly free: StandardWorld
  /** More endless worlds for a guided search, which reach sooner what is rare in the free one. Default: none. */
  readonly endless?: ReadonlyArray<StandardWorld>
  /** Why these worlds do not fit the protocol, with the cure. It runs the roles, so it is an effect. Default: they fit. */
  readonly problem?: Effect.Effect<string | undefined>
}

/** Whether a world has as many commands and as many crashes as its size says. */
export const follows = (world: StandardWorld, what: "commands" | "crashes", count: number): boolean =>
  what === "commands" ? world.takesCommands === true : Layout.crashes(world.faults?.restarts).times === count

/** One budget for every timer of these roles, whatever its name. */
export const everyTimer = (roles: ReadonlyArray<Role>, firings: Model.Firings): Record<string, Model.Firings> =>
  Object.fromEntries(roles.flatMap(({ timers }) => timers.map((name) => [name, firings])))

/** The client that requests name as their sender. */
export const client: Address.Address = Address.make(Model.environment, "Client")

/**
 * A role that handles requests right after each start. They may depend on the state with which it starts. They cost far
 * fewer states than clients that may ask at any moment.
 */
export const askedAtStart = <State extends object>(
  role: Role<State>,
  requests: (state: State, context: StepContext) => ReadonlyArray<Message.Any>,
): Role<State> => ({
  ...role,
  *handle(state, stimulus, context) {
    let next = yield* role.handle(state, stimulus, context) ?? ignore(state)
    for (const message of stimulus._tag === "Start" ? requests(state, context) : []) {
      const { members, self } = context
      next = yield* role.handle(next, { _tag: "Message", message }, { members, self, from: client }) ?? ignore(next)
    }
    return next
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// What the worlds share in which a protocol must go on after nodes have stopped for good.
//
// Such a world asks only whether progress is possible. So every message arrives at once, timers fire only in between,
// and the search ends when it has found a way.

/** As many nodes stop as the protocol claims to survive. */
interface Outage {
  /** The end of the sentence that describes the world. */
  readonly about: string
  readonly world: Omit<Model.Model, "nodes" | "history" | "properties">
  /** How many nodes have stopped. */
  stopped(view: View): number
  isFull(view: View): boolean
  /** Whether all of them have, and this is the first node that is left. A client then asks it. */
  asks(node: string): (view: View) => boolean
  /** The goals: this must be possible without each node that may stop. */
  goals<H>(what: string, isDone: (view: View<H>) => boolean): ReadonlyArray<Property<H>>
}

/** How often each timer may fire at each node. It takes two timeouts to give up a leader and to stand. */
const firings = 3

/** The largest outage that the protocol claims to survive. */
export const outageOf = ({ claims, first, members }: WorldConfig, roles: ReadonlyArray<Role>): Outage => {
  const stoppable = members.filter((node) => claims.failOver || node !== first)
  const times = Math.min(claims.nodesThatMayFail(members.length), members.length - 1)
  const stopped = ({ down }: View) => stoppable.filter(down).length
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
      faults: { stops: { times, nodes: stoppable } },
      timers: everyTimer(roles, Object.fromEntries(members.map((node) => [node, firings]))),
      untilReached: true,
    },
    stopped,
    isFull,
    asks: (node) => (view) => isFull(view) && members.find((member) => !view.down(member)) === node,
    goals: (what, isDone) =>
      times === 0
        ? [sometimes(what, isDone)]
        : stoppable.map((node) =>
          sometimes(`${what} without ${nameOf(node)}${others}`, (view) => view.down(node) && isDone(view))
        ),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Lets a node restart in a world, and checks that runs go on afterwards. If none did, the world's properties would hold
// without saying anything about restarts.

/** How far a node has come. A restart counts only once the node has taken part: before that, it has nothing to forget. */
type RestartPhase = "idle" | "busy" | "restarted" | "back" | "resumed"

/** What a protocol achieves, and how much of it a history has recorded. */
export interface ProgressMeasure<H> {
  readonly what: string
  count(history: H): number
}

const phaseAfter = (stage: RestartPhase, event: Event, node: string, hasAchieved: boolean): RestartPhase => {
  if (event._tag === "Restarted") return stage === "busy" ? "restarted" : stage
  const takesPart = event._tag === "Handled" && event.self.node === node && event.stimulus._tag !== "Start" &&
    event.sent.length + event.emitted.length > 0
  if (stage === "idle" && takesPart) return "busy"
  if (stage === "back" || (stage === "restarted" && takesPart)) return hasAchieved ? "resumed" : "back"
  return stage
}

/** Lets this node of a world restart so many times. Some run must achieve more once the node is back. */
export const restarting = <H extends object>(
  node: string,
  times: number,
  { count, what }: ProgressMeasure<H>,
  base: WorldDefinition & Model.Model<H> & { readonly history: Model.History<H> },
): WorldDefinition & Model.Model<H> => {
  if (times === 0) return base
  const world = { ...base, faults: { restarts: { times, nodes: [node] } } }
  const resumption = modelOf<H & { readonly stage: RestartPhase }>({
    ...world,
    untilReached: true,
    history: {
      initial: { ...base.history.initial, stage: "idle" },
      record: (before, event) => {
        const after = base.history.record(before, event)
        return { ...after, stage: phaseAfter(before.stage, event, node, count(after) > count(before)) }
      },
    },
    properties: [sometimes(`${what} after ${node} has restarted`, ({ history }) => history.stage === "resumed")],
  })
  return { ...world, resumption: Model.erase(resumption) }
}
