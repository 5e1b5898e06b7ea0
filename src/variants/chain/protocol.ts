/**
 * Chain replication as a value.
 *
 * @module
 */
import type { LogProtocol } from "../../protocols/mod.ts"
import { typed } from "./server.ts"

/** Chain replication (van Renesse and Schneider 2004): a log whose entries pass through all members, one after another. */
export const chain: LogProtocol.LogProtocol = typed
