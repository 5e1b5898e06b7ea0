/**
 * The messages between a client and the roles of its node, in every protocol for consensus.
 *
 * @module
 */
import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** A client asks its node's proposer to get a value chosen, unless another has been. */
export const Propose = Message.make("Propose", { value: Schema.Json })
export type Propose = typeof Propose.Type

/** Asks a learner for the chosen value. It answers as soon as it knows. */
export const Learn = Message.make("Learn", {})
export type Learn = typeof Learn.Type

/** A learner knows the chosen value. It sends this to everybody who asked, and emits it once. */
export const Decided = Message.make("Decided", { value: Schema.Json })
export type Decided = typeof Decided.Type
