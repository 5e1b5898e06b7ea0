/**
 * The messages of Fast Paxos: those of Paxos, and two more.
 *
 * @module
 */
import { Schema } from "effect"
import { Paxos } from "../../protocols/mod.ts"
import { Message } from "../../role/mod.ts"

export const { Accept, Accepted, Ask, Decided, Learn, Nack, Prepare, Promise, Propose } = Paxos

/** A proposer sends its value straight to the acceptors, for the fast round. */
export const Offer = Message.make("Offer", { value: Schema.Json })

/**
 * A learner tells its node's proposer that the votes of a quorum in the fast round differ. The coordinator's rule picks
 * this value from them.
 */
export const Collision = Message.make("Collision", { value: Schema.Json })
