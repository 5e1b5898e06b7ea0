/**
 * Small worlds for Raft: two slots, three replicas, and every fault within the budgets.
 *
 * @module
 */
import { type Decisions, logsMatch } from "../../../protocols/log/invariants.ts"
import type { Internal } from "../../../protocols/raft/election.ts"
import { makeReplica } from "../../../protocols/raft/layer.ts"
import type { RaftState } from "../../../protocols/raft/state.ts"
import type * as Model from "../../explore/Model.ts"
import * as Log from "../../worlds/log.ts"
import type { Readings } from "../../worlds/logProperties.ts"

/** A small world for Raft: the replicas `a`, `b` and `c`. */
export type World = Log.World<RaftState, Internal>

/** Election safety: at most one leader per term (Figure 3). */
const oneLeaderPerTerm = (replicas: ReadonlyArray<RaftState>): boolean => {
  const terms = replicas.filter(({ mode }) => mode._tag === "Leader").map(({ term }) => term)
  return new Set(terms).size === terms.length
}

const subject: Log.Subject<RaftState, Internal> = {
  makeReplica,
  oneAfterTheOther: { a: ({ term }) => term === 0, b: ({ votedFor }) => votedFor !== "b" },
  invariants: { "at most one leader is elected per term": oneLeaderPerTerm, "logs match": logsMatch },
}

/**
 * Replicas that take over from each other, on a network that loses, duplicates and reorders messages. Checks the safety
 * properties of Raft's Figure 3.
 */
export const takeover = (name: string, options: World = {}): Model.Model<Decisions> =>
  Log.takeover(subject, name, options)

/** A world of Raft that is set up, without properties. */
export const stage = (options: World = {}): Log.Stage<RaftState, Internal> => Log.stage(subject, options)

/** A small world with readers. */
export interface ReadWorld extends Omit<World, "reaches">, Log.Readers {}

/** Replicas that take over from each other while clients read. Checks that no read returns a stale slot. */
export const reads = (name: string, { reaches = {}, readers, ...world }: ReadWorld): Model.Model<Readings> =>
  Log.readsOn(stage(world), name, { reaches, readers })

/** A small world in which replicas make snapshots. */
export interface SnapshotWorld extends World, Log.Compactions {}

/** Replicas that take over from each other, drop decided slots, and send snapshots to replicas that lack those slots. */
export const snapshots = (name: string, world: SnapshotWorld): Model.Model<Decisions> =>
  Log.snapshots<RaftState, Internal>(subject, name, world)
