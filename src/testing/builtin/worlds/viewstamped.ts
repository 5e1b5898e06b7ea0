/**
 * Small worlds for Viewstamped Replication: two slots, three replicas, and every fault within the budgets.
 *
 * @module
 */
import { type Decisions, logsMatch } from "../../../protocols/log/invariants.ts"
import { makeReplica } from "../../../protocols/viewstamped/layer.ts"
import type { ViewstampedState } from "../../../protocols/viewstamped/state.ts"
import type { Internal } from "../../../protocols/viewstamped/viewChange.ts"
import type * as Model from "../../explore/Model.ts"
import * as Log from "../../worlds/log.ts"
import type { Readings } from "../../worlds/logProperties.ts"

/** A small world for Viewstamped Replication: the replicas `a`, `b` and `c`. */
export type World = Log.World<ViewstampedState, Internal>

const subject: Log.Subject<ViewstampedState, Internal> = {
  makeReplica,
  // The first change makes `b` the primary, and the second `c`.
  oneAfterTheOther: { a: ({ view }) => view === 0, b: ({ view }) => view === 1 },
  invariants: { "logs match": logsMatch },
}

/**
 * Replicas that take over from each other, on a network that loses, duplicates and reorders messages. Checks that no two
 * replicas decide different commands for a slot.
 */
export const takeover = (name: string, options: World = {}): Model.Model<Decisions> =>
  Log.takeover(subject, name, options)

/** A world of Viewstamped Replication that is set up, without properties. */
export const stage = (options: World = {}): Log.Stage<ViewstampedState, Internal> => Log.stage(subject, options)

/** A small world with readers. */
export interface ReadWorld extends Omit<World, "reaches">, Log.Readers {}

/** Replicas that take over from each other while clients read. Checks that no read returns a stale slot. */
export const reads = (name: string, { reaches = {}, readers, ...world }: ReadWorld): Model.Model<Readings> =>
  Log.readsOn(stage(world), name, { reaches, readers })

/** A small world in which replicas make snapshots. */
export interface SnapshotWorld extends World, Log.Compactions {}

/** Replicas that take over from each other, drop decided slots, and send snapshots to replicas that lack those slots. */
export const snapshots = (name: string, world: SnapshotWorld): Model.Model<Decisions> =>
  Log.snapshots<ViewstampedState, Internal>(subject, name, world)
