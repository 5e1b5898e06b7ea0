/**
 * A protocol for a log that is written as a literal, without claims. The entries `protocols/log` and
 * `protocols/multipaxos` export this type as `LogProtocol`.
 *
 * @module
 */
import type { LogClaims } from "../Claims.ts"
import type { LogProtocol as Whole } from "./LogProtocol.ts"

export { type Definition, make } from "./LogProtocol.ts"

/** The fields that a literal may leave out. */
export type Optional = Exclude<keyof LogClaims, "disksThatMayBeLost"> | "kind" | "madeOf"

/** A protocol for a replicated log. The claims that it leaves out have their defaults. */
export interface LogProtocol extends Omit<Whole, Optional>, Partial<Pick<Whole, Optional>> {}
