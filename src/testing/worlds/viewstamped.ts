/**
 * Small worlds for Viewstamped Replication: two slots, three replicas, and every fault within the budgets.
 *
 * @module
 */
import type * as Model from "../explore/Model.ts"
import { type Decisions, logsMatch } from "../../protocols/log/invariants.ts"
import { makeReplica } from "../../protocols/viewstamped/Replica.ts"
import type { ViewstampedState } from "../../protocols/viewstamped/state.ts"
import type { Internal } from "../../protocols/viewstamped/viewChange.ts"
import * as Log from "./log.ts"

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
