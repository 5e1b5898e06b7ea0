/**
 * The messages between a client and the roles of its node, in every protocol for consensus.
 *
 * @module
 */
import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** A client asks its node's proposer to get a value chosen, unless another has been. */
export interface Propose {
  readonly _tag: "Propose"
  readonly value: Schema.Json
}
export const Propose: Message.Message<Propose> = Message.make("Propose", { value: Schema.Json })

/** Asks a learner for the chosen value. It answers as soon as it knows. */
export interface Learn {
  readonly _tag: "Learn"
}
export const Learn: Message.Message<Learn> = Message.make("Learn", {})

/** A learner knows the chosen value. It sends this to everybody who asked, and emits it once. */
export interface Decided {
  readonly _tag: "Decided"
  readonly value: Schema.Json
}
export const Decided: Message.Message<Decided> = Message.make("Decided", { value: Schema.Json })
