/**
 * Viewstamped Replication on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import type { LogProtocol } from "../log/LogProtocol.ts"
import { typed } from "./Replica.ts"

export type { Options, Refused } from "../log/layer.ts"

/** Viewstamped Replication as a value, for programs that take the protocol as a parameter. */
export const viewstamped: LogProtocol = typed

/** A protocol that differs from Viewstamped Replication in some rules or handlers. */
export const variant: typeof typed.variant = typed.variant

/** A node of Viewstamped Replication as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = viewstamped.layer
