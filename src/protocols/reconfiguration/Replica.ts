/**
 * The replica of a cluster that changes. It runs the replica of one view after another inside itself, and looks like
 * the replica of a single log from outside. Views and replicas share the log on the disk, so they are one role.
 *
 * @module
 */
import { Schema } from "effect"
import { knobs } from "../../internal/knobs.ts"
import * as Address from "../../model/Address.ts"
import { send } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import { isUnchecked } from "../../role/mistakes.ts"
import type { Fields, Role } from "../../role/Role.ts"
import type { StepContext } from "../../role/Step.ts"
import { Compact, ProposalRefused, ProposalsUnresolved, Propose, ReadIndex, ReadRefused } from "../log/messages.ts"
import { Notice } from "../log/Notice.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import * as Copying from "./copying.ts"
import { announce, gossip, report } from "./gossip.ts"
import * as Setup from "./Setup.ts"
import {
  type Action,
  Announce,
  between,
  durable,
  Entered,
  Fetch,
  FetchedParts,
  FetchedSlots,
  fieldsOf,
  Greeting,
  initial,
  type InView,
  inView,
  isInView,
  Poll,
  Report,
  Sidelined,
  Standby,
  type State,
} from "./state.ts"
import { deliver, greetFounders, isOfClient, meetFounder, run, start, startReplica, unmetBy } from "./succession.ts"

/** Keeps a message of a later view, and catches up with its sender. */
const postpone = (state: State, message: InView, context: StepContext, setup: Setup.Setup): Action => {
  const early = [...state.early, { from: context.from, message }].slice(-knobs.maxEarlyMessages)
  return Copying.catchUp({ ...state, early }, context, setup)
}

/** A node that runs no replica serves no client. */
function* refuse(state: State, message: Message.Any, { from }: StepContext): Action {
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

const receive = (state: State, message: Message.Any, context: StepContext, setup: Setup.Setup): Action | undefined => {
  const { omitsViewNumber, view } = setup.stageOf(state)
  if (isInView(message)) {
    if (message.inView > view.number) return postpone(state, message, context, setup)
    if (message.inView < view.number) return announce(state, [context.from.node], context)
    return message.protocol === view.protocol ? deliver(state, message.message, context, setup) : undefined
  }
  if (isOfClient(message)) {
    const isRefused = state.mode._tag === "Standby" && !Message.is(Compact, message)
    return isRefused ? refuse(state, message, context) : run(state, { _tag: "Message", message }, context, setup)
  }
  if (Message.is(Announce, message)) return Copying.announced(state, message, context, setup)
  if (Message.is(Fetch, message)) return Copying.serve(state, message, context, setup)
  if (Message.is(FetchedParts, message)) return Copying.takeParts(state, message, context, setup)
  if (Message.is(FetchedSlots, message)) return Copying.takeSlots(state, message, context, setup)
  if (Message.is(Poll, message)) return report(state, message, context, setup)
  if (Message.is(Greeting, message)) {
    return meetFounder(state, message, context, (met) => startReplica(met, context, setup))
  }
  // Any other message belongs to view 1.
  return omitsViewNumber ? deliver(state, message, context, setup) : announce(state, [context.from.node], context)
}

const drained = { _tag: "Drained" } as const

/** Most batches end without anything to do. Asking the replica for its program does not run that. */
const actsWhenDrained = (state: State, context: StepContext, setup: Setup.Setup): boolean =>
  state.mode._tag !== "Standby" && setup.stageOf(state).engine.role.handle(state, drained, context) !== undefined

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
    handle(state, stimulus, context) {
      switch (stimulus._tag) {
        case "Start":
          return start(state, context, setup)
        case "Message":
          return receive(state, stimulus.message, context, setup)
        case "Timer":
          if (stimulus.name === "Fetch") return Copying.timeOut(state, context, setup)
          if (stimulus.name !== "Gossip") return run(state, stimulus, context, setup)
          return unmetBy(state).length > 0
            ? greetFounders(state, context, setup)
            : gossip(state, state.mode._tag === "Leader", context, setup)
        case "Drained":
          return actsWhenDrained(state, context, setup) ? run(state, stimulus, context, setup) : undefined
      }
    },
  }
}
