/**
 * The messages of Paxos between replicas. Those that all replicated logs share are in [`log/messages.ts`](../log/messages.ts).
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../model/Ballot.ts"
import { CheckedJson } from "../../model/CheckedJson.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Entry } from "../log/Entry.ts"

const Commands = Schema.Array(CheckedJson)

/**
 * Phase 1a, for all slots from `first` on. `first` is the candidate's first slot that it does not know to be chosen. If a
 * promise took more than one message, it is the first slot that the candidate has not been told of yet.
 */
export interface Prepare {
  readonly _tag: "Prepare"
  readonly ballot: Ballot
  readonly first: Slot
  /**
   * Names this election. A candidate that has lost its disk may use a ballot again, and old promises must not count. Nodes of
   * the first release neither send nor return it.
   */
  readonly nonce?: number
}
export const Prepare: Message.Message<Prepare> = Message.make("Prepare", {
  ballot: Ballot,
  first: Slot,
  nonce: Schema.optionalKey(Schema.Int),
})

/**
 * Phase 1b: the sender will accept nothing below `ballot` any more. `entries` are what it has accepted in the slots from
 * `first` on. If there are more than one message holds, the candidate has to ask for the rest before the promise counts.
 */
export interface Promise {
  readonly _tag: "Promise"
  readonly ballot: Ballot
  readonly first: Slot
  readonly entries: ReadonlyArray<Entry>
  readonly hasMore: boolean
  /** From the `Prepare`. */
  readonly nonce?: number
}
export const Promise: Message.Message<Promise> = Message.make("Promise", {
  ballot: Ballot,
  first: Slot,
  entries: Schema.Array(Entry),
  hasMore: Schema.Boolean,
  nonce: Schema.optionalKey(Schema.Int),
})

/** Refuses a ballot below the one that the sender has promised. */
export interface Nack {
  readonly _tag: "Nack"
  readonly promised: Ballot
}
export const Nack: Message.Message<Nack> = Message.make("Nack", { promised: Ballot })

/** Phase 2a, for one slot. The leader of `ballot` knows that all slots below `chosen` are chosen. */
export interface Accept {
  readonly _tag: "Accept"
  readonly ballot: Ballot
  readonly slot: Slot
  readonly commands: ReadonlyArray<Schema.Json>
  readonly chosen: Slot
}
export const Accept: Message.Message<Accept> = Message.make("Accept", {
  ballot: Ballot,
  slot: Slot,
  commands: Commands,
  chosen: Slot,
})

/** Phase 2b, for one slot. */
export interface Accepted {
  readonly _tag: "Accepted"
  readonly ballot: Ballot
  readonly slot: Slot
}
export const Accepted: Message.Message<Accepted> = Message.make("Accepted", { ballot: Ballot, slot: Slot })

/** The leader of `ballot` tells what was chosen in the slots from `first` on. All slots below `chosen` are chosen. */
export interface Learn {
  readonly _tag: "Learn"
  readonly ballot: Ballot
  readonly first: Slot
  readonly slots: ReadonlyArray<ReadonlyArray<Schema.Json>>
  readonly chosen: Slot
}
export const Learn: Message.Message<Learn> = Message.make("Learn", {
  ballot: Ballot,
  first: Slot,
  slots: Schema.Array(Commands),
  chosen: Slot,
})

/** A member with an empty disk asks what it may have promised before, and what it may have accepted from `first` on. */
export interface Rejoin {
  readonly _tag: "Rejoin"
  /** Drawn anew each time that the member starts. */
  readonly nonce: number
  readonly first: Slot
  /** The member has a leader to learn from, so the answer may leave out chosen slots. */
  readonly learns?: true
}
export const Rejoin: Message.Message<Rejoin> = Message.make("Rejoin", {
  nonce: Schema.Int,
  first: Slot,
  learns: Schema.optionalKey(Schema.Literal(true)),
})

/** The sender reports its promise, and its entries in the slots from `first` on. If it `hasMore`, the member asks again. */
export interface Rejoined {
  readonly _tag: "Rejoined"
  readonly nonce: number
  readonly promised: Ballot
  readonly first: Slot
  readonly entries: ReadonlyArray<Entry>
  readonly hasMore: boolean
}
export const Rejoined: Message.Message<Rejoined> = Message.make("Rejoined", {
  nonce: Schema.Int,
  promised: Ballot,
  first: Slot,
  entries: Schema.Array(Entry),
  hasMore: Schema.Boolean,
})

/** Answers a `Rejoin`: the sender's disk is empty too. It founds the cluster and has never voted. */
export interface Blank {
  readonly _tag: "Blank"
  readonly nonce: number
}
export const Blank: Message.Message<Blank> = Message.make("Blank", { nonce: Schema.Int })
