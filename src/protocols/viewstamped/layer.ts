/**
 * Viewstamped Replication on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import type { Changeable } from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import type { Internal, Rules } from "./viewChange.ts"
import { typed } from "./Replica.ts"
import type { ViewstampedState } from "./state.ts"

export type { Options, Refused } from "../log/layer.ts"

/** Viewstamped Replication as a value, for programs that take the protocol as a parameter. */
export const viewstamped: LogProtocol = typed

/** A protocol that differs from Viewstamped Replication in some rules or handlers. */
export const variant: Changeable<ViewstampedState, Internal, Rules>["variant"] = typed.variant

/** A node of Viewstamped Replication as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = viewstamped.layer
