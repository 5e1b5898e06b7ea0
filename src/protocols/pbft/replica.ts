/**
 * The rules of PBFT, which a variant may change, and the role of a replica.
 *
 * @module
 */
import * as Role from "../../role/Role.ts"
import type { StepContext } from "../../role/Step.ts"
import { maxLiars } from "../Claims.ts"
import * as Events from "../log/events.ts"
import * as Clients from "../log/messages.ts"
import {
  type Action,
  type Between,
  certifies,
  type Context,
  leads,
  type Local,
  type PbftRules,
  peerOf,
  role,
  type Settings,
} from "./Action.ts"
import { onFetch, onHeartbeat, onManifest, onParts, onSlots, onStart, onStatus } from "./catchUp.ts"
import { onCheckpoint, onCompact, onStable } from "./checkpoints.ts"
import * as M from "./messages.ts"
import { onChecked, onCommit, onPrepare, onPrePrepare, order } from "./ordering.ts"
import { broadcastStatus, bundle, join, onPropose, onRequest, suspect, withdrawn } from "./requests.ts"
import { durable, fields, initial, isActive, type State } from "./state.ts"
import * as ViewChange from "./viewChange.ts"

/** The least number of members such that any two such sets share f + 1. Of 3f + 1 members, that is 2f + 1. */
export const quorum = (members: number): number => Math.ceil((members + maxLiars(members) + 1) / 2)

/** The rules of a replica with these settings. */
export const rulesOf = ({ checks = false, ...options }: Settings): PbftRules => ({
  ...options,
  checks,
  checkpointInterval: 16,
  span: 64,
  quorum,
  joinAt: (members) => maxLiars(members) + 1,
  leaveAt: quorum,
  certifies,
  brings: ViewChange.brings,
  isSound: ViewChange.isSound,
  plan: ViewChange.plan,
})

const between = [
  ...[M.Request, M.PrePrepare, M.Prepare, M.Commit, M.Checkpoint, M.Stable],
  ...[M.ViewChange, M.NewView, M.FetchBatch, M.FetchedBatch],
  ...[M.Status, M.Fetch, M.Slots, M.Manifest, M.Parts],
] as const

const receives = [
  ...between,
  ...[Clients.Propose, Clients.Withdraw, Clients.ReadIndex, Clients.Compact, Clients.Resign, M.Checked, M.Distrust],
] as const

const sends = [
  ...between,
  ...[Clients.ProposalsDecided, Clients.ProposalsUnresolved, Clients.ProposalRefused, Clients.ReadAt],
] as const

const emits = [
  ...[Events.Snapshotted, Events.Decided, Events.Leading, Events.Following, Events.Leaderless],
  ...[M.Unchecked, M.Suspected, M.Caught, M.Milestone, M.Outvoted, M.Reconciled],
] as const

type Handler<M> = (state: State, message: M, context: Context) => Action

/** Does what the latest messages have made possible. Requests that have arrived together share a slot. */
function* onDrained(state: State, context: Context): Action {
  const inView = yield* ViewChange.announce(yield* ViewChange.changeView(yield* join(state, context), context), context)
  return yield* order(yield* bundle(inView, context), context)
}

/** A replica that follows these rules. */
export const replicaOf = (rules: PbftRules): Role.Role<State, Between | Local> => {
  const contextOf = ({ from, members, self }: StepContext): Context => ({
    self: self.node,
    from: from.node,
    members,
    rules,
  })
  const isPeer = ({ from, members, self }: Context) => from !== self && members.includes(from)
  const fromPeer = <M>(handle: Handler<M>) => (state: State, message: M, step: StepContext): Action => {
    const context = contextOf(step)
    const isHeard = isPeer(context) && peerOf(state, context.from, context).muted === 0
    return isHeard ? handle(state, message, context) : Role.ignore(state)
  }
  const local = <M>(handle: Handler<M>) => (state: State, message: M, step: StepContext): Action => {
    const context = contextOf(step)
    return isPeer(context) ? Role.ignore(state) : handle(state, message, context)
  }
  return Role.make(role, {
    receives,
    sends,
    emits,
    timers: ["Heartbeat", "Election"],
    state: fields,
    durable,
    signs: true,
    unchecked: true,
    initial,
    onStart: (state, step) => onStart(state, contextOf(step)),
    onDrained: (state, step) => onDrained(state, contextOf(step)),
    onTimer: {
      Heartbeat: (state, step) => onHeartbeat(state, contextOf(step)),
      Election: (state, step) => suspect(state, contextOf(step), "it has made no progress in time"),
    },
    on: {
      Propose: local(onPropose),
      Withdraw: local((state, message) => Role.ignore(withdrawn(state, message))),
      ReadIndex: local((state, read) => Role.ignore({ ...state, read })),
      Compact: local(onCompact),
      Checked: local(onChecked),
      Distrust: local((state, { reason }, context) =>
        isActive(state) ? suspect(state, context, reason) : Role.ignore(state)
      ),
      Resign: local((state, _, context) =>
        leads(state, context)
          ? broadcastStatus({ ...state, wish: Math.max(state.wish, state.view + 1) })
          : Role.ignore(state)
      ),
      Request: fromPeer(onRequest),
      PrePrepare: fromPeer(onPrePrepare),
      Prepare: fromPeer(onPrepare),
      Commit: fromPeer(onCommit),
      Checkpoint: fromPeer(onCheckpoint),
      Stable: fromPeer(onStable),
      ViewChange: fromPeer(ViewChange.onViewChange),
      NewView: fromPeer(ViewChange.onNewView),
      FetchBatch: fromPeer(ViewChange.onFetchBatch),
      FetchedBatch: fromPeer(ViewChange.onFetchedBatch),
      Status: fromPeer(onStatus),
      Fetch: fromPeer(onFetch),
      Slots: fromPeer(onSlots),
      Manifest: fromPeer(onManifest),
      Parts: fromPeer(onParts),
    },
  })
}
