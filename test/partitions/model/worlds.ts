/**
 * Small worlds around one split.
 *
 * @module
 */
import { Model, type Property } from "@synod/synod/testing"
import { ask, Command, giveUp } from "./Command.ts"
import { Activated, Cut } from "./messages.ts"
import * as Partition from "./Partition.ts"
import { type Effects, history, mayBeUndone, properties, type Script } from "./properties.ts"
import { Key, Name, post } from "./Store.ts"

export interface Options {
  readonly script: Script
  /** Without a command, the world starts when the new partition has caught up, and the cut comes at any moment. */
  readonly commands?: ReadonlyArray<string>
  /** By default the network loses, repeats and reorders without limit, and partitions restart without limit. */
  readonly network?: Model.Network
  readonly faults?: Model.Faults
}

export type World = Model.Model<Effects>
type Role = ReturnType<typeof Partition.make>
type IsDue = (view: Property.View, self: string, peer: string) => boolean

/** A "multiset" network stays finite if a node repeats itself only when nothing is under way between it and its peer. */
const isQuiet: IsDue = ({ messages }, self, peer) =>
  !messages.some(({ from, to }) => from.node === self && to.node === peer || from.node === peer && to.node === self)

/** Each actor follows its script, at the partition that serves it. */
const posts = (role: Role, script: Script) =>
  Key.literals.map((sender) =>
    Model.action(`${sender} sends`, role, function* (state) {
      const receiver = script[sender]?.[state.store.rows[sender].sent]
      return receiver === undefined ? state : { ...state, store: post(state.store, sender, receiver) }
    }, { when: (state, { self }) => Partition.serves(state, Partition.nameOf(self), sender) })
  )

/** What a partition does by its timers. */
const chores = (role: Role, isDue: IsDue) => [
  ...Name.literals.map((target) =>
    Model.action(`transmit to ${target}`, role, (state) => Partition.transmit(state, target), {
      when: (state, { self }, view) => Partition.isServing(state) && isDue(view, self.node, target),
    })
  ),
  Model.action("drive", role, Partition.drive, { when: (_, { self }, view) => isDue(view, self.node, "new") }),
  Model.action("sweep", role, function* (state) {
    return state.phase === "active" ? Partition.sweep(state) : state
  }),
]

const announcement = (role: Role, isDue: IsDue) =>
  Model.action("announce", role, Partition.announce, {
    when: (state, { self }, view) => self.node === "new" && Partition.isServing(state) && isDue(view, "new", "third"),
  })

/** A command that has died is run again. */
const operator = (isDue: IsDue) => [
  Model.action("ask", Command, ask, { when: (_, { self }, view) => isDue(view, self.node, "old") }),
  Model.action("give up", Command, giveUp, {
    when: ({ wish }, { self }, view) => wish === "split" && isDue(view, self.node, "old"),
    optional: true,
  }),
]

export const world = (options: Options, rules = Partition.rules): World => {
  const { commands = [], faults = { restarts: Infinity }, network = "set", script } = options
  const hasCommand = commands.length > 0
  // The announcement matters only to a third partition that sends.
  const isAnnounced = script.other !== undefined
  const old = Partition.make(rules, hasCommand ? "whole" : "ready")
  const isDue = network === "set" ? () => true : isQuiet
  return Model.make<Effects>({
    name: JSON.stringify(script),
    nodes: {
      old: [old],
      new: [Partition.make(rules, "following")],
      third: [Partition.make(rules, "whole")],
      ...Model.everywhere(commands, Command),
    },
    network,
    faults,
    // A partition's channel to itself never leaves its log. Only the worlds with a command delay `Activated`.
    urgent: ({ from, message, to }) => from.node === to.node || !hasCommand && message._tag === Activated.tag,
    clients: hasCommand ? [] : [Model.client("cut", { node: "old", role: old, message: Cut({}) })],
    actions: [
      ...posts(old, script),
      ...chores(old, isDue),
      ...isAnnounced ? [announcement(old, isDue)] : [],
      ...hasCommand ? operator(isDue) : [],
    ],
    fairness: { actions: "strong", messages: "strong", clients: "weak" },
    history,
    properties: [...properties(script), ...hasCommand ? [mayBeUndone] : []],
  })
}
