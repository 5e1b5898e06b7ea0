/**
 * A server as the replica of a `LogProtocol`, which a node runs beside those of other protocols.
 *
 * Such a node knows its own disk, and runs no replica on one that is lost. So all disks have the same number here.
 *
 * @module
 */
import { Schema, Struct } from "effect"
import { invariant } from "../../internal/invariant.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { broadcastToPeers, emit, randomInt, reply, send } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import { type Fields, ignore, type Role, type Stimulus } from "../../role/Role.ts"
import type { AnyProgram, StepContext } from "../../role/Step.ts"
import { maxMissedPings } from "../limits.ts"
import type { Common, LogRules } from "../log/Action.ts"
import type { Replaceable } from "../log/Engine.ts"
import { answers, emitted } from "../log/handlers.ts"
import { Notice } from "../log/Notice.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { GroupPing, type Ping, viewService } from "./messages.ts"
import {
  fields as serverFields,
  makeServer,
  type Own,
  received,
  type ServerOptions,
  type ServerState,
} from "./Server.ts"
import type { Policy } from "./succession.ts"
import { format, type ServerId, View } from "./View.ts"

/** The state of a replica. It also holds the other fields of its server, which only that reads. */
export interface ReplicaState extends Replaceable {
  /** The server's `view`. A node has other uses for that name, and for `disk`. Durable. */
  readonly groupView: View
  /** The number of that view, but at least 1 once the replica has taken over a log. Durable. */
  readonly groupViewNumber: number
}

const disk = 1

export const serverOf = (node: NodeId): ServerId => ({ node, disk })

/** A server pings at each heartbeat, and is taken for dead after the shortest election timeout. All others are backups. */
export const serverOptionsOf = (options: ReplicaOptions): ServerOptions & Policy => {
  const { electionTimeout: { maxMs, minMs }, heartbeatMs: pingMs } = options
  const missedPings = Math.min(Math.ceil(minMs / pingMs), maxMissedPings)
  // A primary that misses a backup steps down in the end. First it waits for a view without that backup.
  const electionTimeout = { minMs, maxMs: maxMs + pingMs * (missedPings + 1) }
  const backups = Number.MAX_SAFE_INTEGER
  return { ...options, electionTimeout, lease: null, ackEarly: false, pingMs, missedPings, backups }
}

/** The views of a group begin at 1, whatever leadership has decided the log that it takes over. */
export const rules: Pick<LogRules<ReplicaState>, "isOrdered" | "ballotOf" | "enter"> = {
  isOrdered: true,
  ballotOf: ({ groupViewNumber: round }, { self: { node } }) => ({ round, node }),
  enter: (state) => ({ ...state, groupViewNumber: Math.max(state.groupViewNumber, 1) }),
}

const alone = "this primary has no backup, so the loss of its disk would end the group. Start the other members"

const pair = "a view of two survives no failure, because both must accept the next one. Start or add a third member"

/** Who decides the views. */
type Decider = "members" | "view service"

/** Tells the operator of a view. Every group with a view service passes through a first view without backups. */
const noticeOf = (view: View, { members, self }: StepContext, decider: Decider): Notice => {
  const text = format(view)
  if (view.primary?.node !== self.node) return Notice({ text })
  if (view.backups.length === 0 && members.length > 1 && view.number > 1) return Notice({ text, warning: alone })
  return decider === "members" && view.backups.length === 1 ? Notice({ text, warning: pair }) : Notice({ text })
}

export const replicaOf = <State extends ServerState>(
  server: Role<State>,
  { rejoin }: ReplicaOptions,
  decider: Decider,
): Role<ReplicaState> => {
  const own = { groupView: View, groupViewNumber: Schema.Natural, whole: Schema.Boolean }
  const fields: Fields = { ...Struct.omit(server.fields, ["disk", "view"]), ...own }
  // The server supplies the fields of `LogState`.
  const state: Schema.Top = Schema.Struct(fields)
  function* after(
    before: ReplicaState,
    inner: object,
    step: AnyProgram<State>,
    context: StepContext,
  ): AnyProgram<ReplicaState> {
    const next = yield* step
    if (next === inner) return before
    const { disk: _, view, ...rest } = next
    if (view.number === before.groupView.number) return { ...before, ...rest }
    yield* emit(noticeOf(view, context, decider))
    return { ...before, ...rest, groupView: view, groupViewNumber: view.number }
  }
  return {
    ...server,
    name: "PrimaryBackupReplica",
    emits: Message.union([...emitted, Notice]),
    fields,
    state: state as Schema.Codec<ReplicaState, unknown>,
    durable: [...server.durable.filter((field) => Object.hasOwn(fields, field)), "groupView", "groupViewNumber"],
    initial: (start) => {
      const { disk: _, view, ...rest } = server.initial(start)
      return { ...rest, groupView: view, groupViewNumber: 0, whole: true }
    },
    handle(state, stimulus, context) {
      invariant(!rejoin || state.groupViewNumber > 0, "primary/backup cannot take back a member that has lost its disk")
      // `initial` has put the other fields of the server there.
      const renamed: object = { ...state, disk, view: state.groupView }
      const step = server.handle(renamed as State, stimulus, context)
      return step && after(state, renamed, step, context)
    },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A server that gets its views from a view service, under a number that the group has drawn itself.
//
// The first member draws that number, and the others ask for it. So no two groups share their views, even if their
// clusters have the same name, or one was restored from the other.

/** The number of the sender's group; 0 asks for it. */
const Group = Message.make("Group", { groupNumber: Schema.Natural })
type Group = typeof Group.Type

interface SubscriberState extends ServerState {
  /** 0 until it is known. Durable. */
  readonly groupNumber: number
}

const fields = { ...serverFields, groupNumber: Schema.Natural }

type Action = AnyProgram<SubscriberState>

export const makeSubscriber = (
  options: ServerOptions & Policy,
): Role<SubscriberState, Common | Own | Group | GroupPing> => {
  const server = makeServer(options, "itself")
  const { backups, missedPings, nonces } = options

  function* serve(state: SubscriberState, stimulus: Stimulus<Common | Own>, context: StepContext): Action {
    const next = yield* server.handle(state, stimulus, context) ?? ignore(state)
    return next === state ? state : { ...next, groupNumber: state.groupNumber }
  }

  function* start(state: SubscriberState, context: StepContext): Action {
    const draws = state.groupNumber === 0 && context.self.node === context.members[0]
    const groupNumber = draws ? 1 + (yield* randomInt(nonces)) : state.groupNumber
    return yield* serve({ ...state, groupNumber }, { _tag: "Start" }, context)
  }

  function* passOn(state: SubscriberState, ping: Ping, { self }: StepContext): Action {
    const { groupNumber } = state
    if (groupNumber === 0) yield* broadcastToPeers(self.role, Group({ groupNumber }))
    else yield* send(viewService, GroupPing({ groupNumber, ping, backups, missedPings }))
    return state
  }

  function* share(state: SubscriberState, { groupNumber }: Group): Action {
    if (groupNumber > 0) return { ...state, groupNumber }
    if (state.groupNumber > 0) yield* reply(Group({ groupNumber: state.groupNumber }))
    return state
  }

  return {
    ...server,
    receives: Message.union([...received, Group, GroupPing]),
    sends: Message.union([...received, ...answers, Group, GroupPing]),
    state: Schema.Struct(fields),
    fields,
    durable: [...server.durable, "groupNumber"],
    initial: (start) => ({ ...server.initial(start), groupNumber: 0 }),
    handle(state, stimulus, context) {
      if (stimulus._tag === "Start") return start(state, context)
      if (stimulus._tag !== "Message") return serve(state, stimulus, context)
      const { message } = stimulus
      if (message._tag === "Ping") return passOn(state, message, context)
      if (message._tag === "Group") return share(state, message)
      return message._tag === "GroupPing" ? undefined : serve(state, { _tag: "Message", message }, context)
    },
  }
}
