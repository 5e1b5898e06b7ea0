/**
 * A protocol as a value. Every tool takes it, and none knows it by name.
 *
 * @module
 */
import { Predicate } from "effect"
import { usualOfLog } from "./Claims.ts"
import type { ConsensusProtocol } from "./consensus/ConsensusProtocol.ts"
import type * as Literal from "./log/LiteralProtocol.ts"
import type { LogProtocol } from "./log/LogProtocol.ts"
import type { RegisterProtocol } from "./register/RegisterProtocol.ts"

/** A protocol behind one of the interfaces. Its `kind` says which. */
export type Protocol = LogProtocol | ConsensusProtocol | RegisterProtocol

const isLiteral = (value: unknown): value is Literal.LogProtocol =>
  Predicate.hasProperty(value, "engineOf") && !("madeOf" in value)

/** Gives a literal its default claims. Returns any other protocol as it is. */
export const withClaims = <Other = LogProtocol>(protocol: Literal.LogProtocol | NoInfer<Other>): LogProtocol | Other =>
  isLiteral(protocol) ? { ...usualOfLog(protocol), ...protocol, kind: "log", madeOf: protocol.makeReplica } : protocol
