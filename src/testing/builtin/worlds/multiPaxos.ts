/**
 * Small worlds for Multi-Paxos: two slots, three replicas, and every fault within the budgets.
 *
 * @module
 */
import { Record } from "effect"
import type * as Ballot from "../../../model/Ballot.ts"
import { type Decisions, oneProposalABallot } from "../../../protocols/log/invariants.ts"
import { makeReplica } from "../../../protocols/multipaxos/Replica.ts"
import type { Internal } from "../../../protocols/multipaxos/messages.ts"
import type { ReplicaState } from "../../../protocols/multipaxos/state.ts"
import type * as Model from "../../explore/Model.ts"
import * as Log from "../../worlds/log.ts"

export { isHeartbeat } from "../../worlds/log.ts"
export { decisions } from "../../worlds/logProperties.ts"

/** A condition that must be reachable, on the replicas and everything that they have decided. */
export type Reach = Log.Reach<ReplicaState>

/** A small world for Multi-Paxos: the replicas `a`, `b` and `c`. */
export interface World extends Omit<Log.World<ReplicaState, Internal>, "mayStand"> {
  /**
   * Whether a node may stand for election, given the ballot that it has promised. Default: `a` before it has promised
   * any ballot, and `b` once.
   */
  readonly mayStand?: { readonly [node: string]: (promised: Ballot.Ballot) => boolean }
}

/** A world that is set up: the role of its replicas, and a model without properties. */
export type Stage = Log.Stage<ReplicaState, Internal>

const subject: Log.Subject<ReplicaState, Internal> = {
  makeReplica,
  oneAfterTheOther: {
    a: ({ promised }) => promised.round === 0,
    b: ({ promised }) => promised.node !== "b",
  },
  invariants: { "a ballot proposes one thing per slot": oneProposalABallot },
}

const settle = ({ mayStand, ...world }: World): Log.World<ReplicaState, Internal> =>
  mayStand === undefined ? world : {
    ...world,
    mayStand: Record.map(mayStand, (may) => ({ promised }: ReplicaState) => may(promised)),
  }

/** Sets up the replicas, clients and faults of a world. */
export const stage = (options: World): Stage => Log.stage(subject, settle(options))

/**
 * Replicas that take over from each other, on a network that loses, duplicates and reorders messages. Checks that no
 * two replicas decide different commands for a slot.
 */
export const takeover = (name: string, options: World = {}): Model.Model<Decisions> =>
  Log.takeover(subject, name, settle(options))

/** A small world in which replicas make snapshots. */
export interface SnapshotWorld extends World, Log.Compactions {}

/** Replicas that take over from each other, drop decided slots, and send snapshots to replicas that lack those slots. */
export const snapshots = (name: string, { compacts, ...world }: SnapshotWorld): Model.Model<Decisions> =>
  Log.snapshots<ReplicaState, Internal>(subject, name, { ...settle(world), compacts })
