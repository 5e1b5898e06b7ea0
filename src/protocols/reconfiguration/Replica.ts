/**
 * The replica of a cluster that changes. It runs the replica of one view after another inside itself, and looks like
 * the replica of a single log from outside. Views and replicas share the log on the disk, so they are one role.
 *
 * @module
 */
import { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import { send } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import { isUnchecked } from "../../role/mistakes.ts"
import type { Fields, Role } from "../../role/Role.ts"
import type { Situation } from "../../role/Step.ts"
import { Compact, ProposalRefused, ProposalsUnresolved, Propose, ReadIndex, ReadRefused } from "../log/messages.ts"
import { Notice } from "../log/Notice.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import * as Copying from "./copying.ts"
import { announce, gossip, report } from "./gossip.ts"
import {
  Announce,
  between,
  Entered,
  Fetch,
  FetchedParts,
  FetchedSlots,
  Greeting,
  type InView,
  inView,
  isInView,
  Poll,
  Report,
  Sidelined,
} from "./messages.ts"
import * as Setup from "./Setup.ts"
import { type Action, durable, fieldsOf, initial, Standby, type State } from "./state.ts"
import { deliver, greet, isOfClient, meet, run, start, startReplica, unmetBy } from "./succession.ts"

/** How many messages of later views a node keeps. They save the first election of a view from a timeout. */
const maxEarly = 16

/** Keeps a message of a later view, and catches up with its sender. */
const postpone = (state: State, message: InView, situation: Situation, setup: Setup.Setup): Action => {
  const early = [...state.early, { from: situation.from, message }].slice(-maxEarly)
  return Copying.catchUp({ ...state, early }, situation, setup)
}

/** A node that runs no replica serves no client. */
function* refuse(state: State, message: Message.Any, { from }: Situation): Action {
  if (Message.is(Propose, message)) {
    const { client, request } = message
    // The network may have delivered a forwarded proposal before.
    const isOwn = Address.equals(client, from)
    yield* send(
      client,
      isOwn ? ProposalRefused({ request, reason: "NoLeader" }) : ProposalsUnresolved({ requests: [request] }),
    )
  } else if (Message.is(ReadIndex, message) && Address.equals(message.client, from)) {
    yield* send(message.client, ReadRefused({ request: message.request }))
  }
  return state
}

/** Chooses the action for a message. */
const receive = (state: State, message: Message.Any, situation: Situation, setup: Setup.Setup): Action | undefined => {
  const { omitsViewNumber, view } = setup.stageOf(state)
  if (isInView(message)) {
    if (message.inView > view.number) return postpone(state, message, situation, setup)
    if (message.inView < view.number) return announce(state, [situation.from.node], situation)
    return message.protocol === view.protocol ? deliver(state, message.message, situation, setup) : undefined
  }
  if (isOfClient(message)) {
    const isRefused = state.mode._tag === "Standby" && !Message.is(Compact, message)
    return isRefused ? refuse(state, message, situation) : run(state, { _tag: "Message", message }, situation, setup)
  }
  if (Message.is(Announce, message)) return Copying.announced(state, message, situation, setup)
  if (Message.is(Fetch, message)) return Copying.serve(state, message, situation, setup)
  if (Message.is(FetchedParts, message)) return Copying.takeParts(state, message, situation, setup)
  if (Message.is(FetchedSlots, message)) return Copying.takeSlots(state, message, situation, setup)
  if (Message.is(Poll, message)) return report(state, message, situation, setup)
  if (Message.is(Greeting, message)) {
    return meet(state, message, situation, (met) => startReplica(met, situation, setup))
  }
  // Any other message belongs to view 1.
  return omitsViewNumber ? deliver(state, message, situation, setup) : announce(state, [situation.from.node], situation)
}

const drained = { _tag: "Drained" } as const

/** Most batches end without anything to do. Asking the replica for its program does not run that. */
const actsWhenDrained = (state: State, situation: Situation, setup: Setup.Setup): boolean =>
  state.mode._tag !== "Standby" && setup.stageOf(state).engine.role.handle(state, drained, situation) !== undefined

type Schemas = Pick<Role<State>, "receives" | "sends" | "emits" | "fields" | "state">

/** Compiling codecs is slow, so a process makes the Schemas once for each list of protocols. */
const known = new WeakMap<Setup.Cluster["protocols"], Schemas>()

const schemasOf = (protocols: Setup.Cluster["protocols"], options: ReplicaOptions): Schemas => {
  const roles = protocols.map(({ engineOf, name }) => ({ ...engineOf(options).role, name }))
  const { emits, receives, sends } = protocols[0].engineOf(options).role
  const stamped = Schema.Union(roles.map(({ name, receives }) => inView(name, receives)))
  const fields: Fields = {
    ...Object.fromEntries(roles.flatMap(({ fields }) => Object.entries(fields))),
    ...fieldsOf(stamped),
    mode: Schema.Union([Standby.schema, ...roles.toReversed().flatMap(({ fields }) => fields.mode ?? [])]),
  }
  // The protocols supply the fields of `Replaceable`, and `fieldsOf` the rest.
  const state: Schema.Top = Schema.Struct(fields)
  return {
    receives: Schema.Union([stamped, receives, Message.union(between)]),
    sends: Schema.Union([stamped, sends, Message.union(between), Report.schema]),
    emits: Schema.Union([emits, Message.union([Entered, Notice, Sidelined])]),
    fields,
    state: state as Schema.Codec<State, unknown>,
  }
}

/** The replica of a node of this cluster. It takes the name of the first protocol's replica, and so its disk. */
export const makeReplica = (cluster: Setup.Cluster, options: ReplicaOptions): Role<State> => {
  const { protocols } = cluster
  const setup = Setup.make(cluster, options)
  const { role: defaultRole } = protocols[0].engineOf(options)
  const roles = protocols.map(({ engineOf }) => engineOf(options).role)
  const ofAll = (list: "timers" | "durable" | "lazy") => new Set(roles.flatMap((role) => role[list]))
  const schemas = known.get(protocols) ?? schemasOf(protocols, options)
  known.set(protocols, schemas)
  return {
    ...schemas,
    name: defaultRole.name,
    timers: [...ofAll("timers"), "Gossip", "Fetch"],
    durable: [...new Set([...ofAll("durable"), ...durable])],
    lazy: [...ofAll("lazy")],
    handlesDrained: true,
    unchecked: roles.every(isUnchecked),
    initial: (start) =>
      roles.reduce((all, role) => ({ ...role.initial(start), ...all }), { ...defaultRole.initial(start), ...initial }),
    handle(state, stimulus, situation) {
      switch (stimulus._tag) {
        case "Start":
          return start(state, situation, setup)
        case "Message":
          return receive(state, stimulus.message, situation, setup)
        case "Timer":
          if (stimulus.name === "Fetch") return Copying.timeOut(state, situation, setup)
          if (stimulus.name !== "Gossip") return run(state, stimulus, situation, setup)
          return unmetBy(state).length > 0
            ? greet(state, situation, setup)
            : gossip(state, state.mode._tag === "Leader", situation, setup)
        case "Drained":
          return actsWhenDrained(state, situation, setup) ? run(state, stimulus, situation, setup) : undefined
      }
    },
  }
}
