/**
 * The messages that Multi-Paxos adds to those of every log.
 *
 * @module
 */
import { Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"
import { CheckedJson } from "../../model/Json.ts"
import * as Slot from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import type { Common } from "../log/Action.ts"
import { Entry } from "../log/Entry.ts"

const Commands = Schema.Array(CheckedJson)

/**
 * Phase 1a, for all slots from `first` on. `first` is the candidate's first slot that it does not know to be chosen. If a
 * promise took more than one message, it is the first slot that the candidate has not been told of yet.
 */
export const Prepare = Message.make("Prepare", {
  ballot: Ballot.Ballot,
  first: Slot.Slot,
  /**
   * Names this election. A candidate that has lost its disk may use a ballot again, and old promises must not count. Nodes of
   * the first release neither send nor return it.
   */
  nonce: Schema.optionalKey(Schema.Int),
})
export type Prepare = typeof Prepare.Type

/**
 * Phase 1b: the sender will accept nothing below `ballot` any more. `entries` are what it has accepted in the slots from
 * `first` on. If there are more than one message holds, the candidate has to ask for the rest before the promise counts.
 */
export const Promise = Message.make("Promise", {
  ballot: Ballot.Ballot,
  first: Slot.Slot,
  entries: Schema.Array(Entry),
  hasMore: Schema.Boolean,
  /** The nonce of the `Prepare` that this promise answers. */
  nonce: Schema.optionalKey(Schema.Int),
})
export type Promise = typeof Promise.Type

/** Refuses a ballot below the one that the sender has promised. */
export const Nack = Message.make("Nack", { promised: Ballot.Ballot })
export type Nack = typeof Nack.Type

/** Phase 2a, for one slot. The leader of `ballot` knows that all slots below `chosen` are chosen. */
export const Accept = Message.make("Accept", {
  ballot: Ballot.Ballot,
  slot: Slot.Slot,
  commands: Commands,
  chosen: Slot.Slot,
})
export type Accept = typeof Accept.Type

/** Phase 2b, for one slot. */
export const Accepted = Message.make("Accepted", { ballot: Ballot.Ballot, slot: Slot.Slot })
export type Accepted = typeof Accepted.Type

/** The leader of `ballot` tells what was chosen in the slots from `first` on. All slots below `chosen` are chosen. */
export const Learn = Message.make("Learn", {
  ballot: Ballot.Ballot,
  first: Slot.Slot,
  slots: Schema.Array(Commands),
  chosen: Slot.Slot,
})
export type Learn = typeof Learn.Type

/** A member with an empty disk asks what it may have promised before, and what it may have accepted from `first` on. */
export const Rejoin = Message.make("Rejoin", {
  /** Drawn anew each time that the member starts. */
  nonce: Schema.Int,
  first: Slot.Slot,
  /** The member has a leader to learn from, so the answer may leave out chosen slots. */
  learns: Schema.optionalKey(Schema.Literal(true)),
})
export type Rejoin = typeof Rejoin.Type

/** The sender reports its promise, and its entries in the slots from `first` on. If it `hasMore`, the member asks again. */
export const Rejoined = Message.make("Rejoined", {
  nonce: Schema.Int,
  promised: Ballot.Ballot,
  first: Slot.Slot,
  entries: Schema.Array(Entry),
  hasMore: Schema.Boolean,
})
export type Rejoined = typeof Rejoined.Type

/** Answers a `Rejoin`: the sender's disk is empty too. It founds the cluster and has never voted. */
export const Blank = Message.make("Blank", { nonce: Schema.Int })
export type Blank = typeof Blank.Type

/** The messages that replicas receive. */
export type Internal = Common | Prepare | Promise | Nack | Accept | Accepted | Learn | Rejoin | Rejoined | Blank
