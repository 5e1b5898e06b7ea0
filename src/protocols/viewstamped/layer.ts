/**
 * Viewstamped Replication on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import * as LogProtocol from "../log/LogProtocol.ts"
import { makeReplica } from "./Replica.ts"
import { rulesOf } from "./rules.ts"

export type { Options, Refused } from "../log/layer.ts"

/** Viewstamped Replication as a value, for programs that take the protocol as a parameter. */
export const viewstamped: LogProtocol.LogProtocol = LogProtocol.make({
  name: "viewstamped",
  latest: "Viewstamped.view/",
  makeReplica,
  rulesOf,
  // The first change of view leads to view 1.
  firstLeader: 1,
  // A member without a disk needs an answer from every other member, so two of them would wait for each other.
  disksThatMayBeLost: (members) => members > 1 ? 1 : 0,
})

/** A node of Viewstamped Replication as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol.LogProtocol["layer"] = viewstamped.layer
