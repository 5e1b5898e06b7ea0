/**
 * A server as the replica of a `LogProtocol`, which a node runs beside those of other protocols.
 *
 * Such a node knows its own disk, and runs no replica on one that is lost. So all disks have the same number here.
 *
 * @module
 */
import { Schema, Struct } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { emit } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import * as Message from "../../role/Message.ts"
import type { Fields, Role } from "../../role/Role.ts"
import type { AnyProgram, Situation } from "../../role/Step.ts"
import type { Rules } from "../log/Action.ts"
import { emitted } from "../log/handlers.ts"
import { Notice } from "../log/Notice.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import type { Replaceable } from "../log/restore.ts"
import type { ServerOptions } from "./Server.ts"
import type { ServerState } from "./state.ts"
import { maxMissedPings, type Policy } from "./succession.ts"
import { format, type ServerId, View } from "./View.ts"

/** The state of a replica. It also holds the other fields of its server, which only that reads. */
export interface ReplicaState extends Replaceable {
  /** The server's `view`. A node has other uses for that name, and for `disk`. Durable. */
  readonly groupView: View
  /** The number of that view, but at least 1 once the replica has taken over a log. Durable. */
  readonly groupViewNumber: number
}

const disk = 1

/** The server of a node. */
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
export const rules: Pick<Rules<ReplicaState>, "isOrdered" | "ballotOf" | "enter"> = {
  isOrdered: true,
  ballotOf: ({ groupViewNumber: round }, { self: { node } }) => ({ round, node }),
  enter: (state) => ({ ...state, groupViewNumber: Math.max(state.groupViewNumber, 1) }),
}

const alone = "this primary has no backup, so the loss of its disk would end the group. Start the other members"

const pair = "a view of two survives no failure, because both must accept the next one. Start or add a third member"

/** Who decides the views. */
type Decider = "members" | "view service"

/** Tells the operator of a view. Every group with a view service passes through a first view without backups. */
const noticeOf = (view: View, { members, self }: Situation, decider: Decider): Notice => {
  const text = format(view)
  if (view.primary?.node !== self.node) return Notice({ text })
  if (view.backups.length === 0 && members.length > 1 && view.number > 1) return Notice({ text, warning: alone })
  return decider === "members" && view.backups.length === 1 ? Notice({ text, warning: pair }) : Notice({ text })
}

/** The replica that runs this server. */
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
    situation: Situation,
  ): AnyProgram<ReplicaState> {
    const next = yield* step
    if (next === inner) return before
    const { disk: _, view, ...rest } = next
    if (view.number === before.groupView.number) return { ...before, ...rest }
    yield* emit(noticeOf(view, situation, decider))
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
    handle(state, stimulus, situation) {
      invariant(!rejoin || state.groupViewNumber > 0, "primary/backup cannot take back a member that has lost its disk")
      // `initial` has put the other fields of the server there.
      const renamed: object = { ...state, disk, view: state.groupView }
      const step = server.handle(renamed as State, stimulus, situation)
      return step && after(state, renamed, step, situation)
    },
  }
}
