/**
 * A protocol for a log that is written as a literal, without claims. The entries `protocols/log` and
 * `protocols/multipaxos` are older than claims, so they export this type as `LogProtocol`.
 *
 * @module
 */
import type { LogProtocol as Whole, Optional } from "./LogProtocol.ts"

export { type Definition, make, type Optional } from "./LogProtocol.ts"

/** A protocol for a replicated log. The claims that it leaves out have their defaults. */
export interface LogProtocol extends Omit<Whole, Optional>, Partial<Pick<Whole, Optional>> {}
