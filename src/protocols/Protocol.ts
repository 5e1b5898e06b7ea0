/**
 * A protocol as a value. Every tool takes it, and none knows it by name.
 *
 * @module
 */
import type { ConsensusProtocol } from "./consensus/ConsensusProtocol.ts"
import type { LogProtocol } from "./log/LogProtocol.ts"
import type { RegisterProtocol } from "./register/RegisterProtocol.ts"

/** A protocol behind one of the interfaces. Its `kind` says which. */
export type Protocol = LogProtocol | ConsensusProtocol | RegisterProtocol
