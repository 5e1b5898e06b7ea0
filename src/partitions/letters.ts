/**
 * Messages between partitions, and the procedures by which each type of actor sends and takes them.
 *
 * A channel leads from the bucket of a sender to that of a receiver, and numbers its letters from 1. Each of its ends is rows
 * of its bucket. So a split moves channels like any other data, and no channel ever forks.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Bucket, Range } from "../model/Partition.ts"
import { ForOperators, Internal, ReadOnly } from "../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"

/** The procedure by which a type of actor takes messages from other partitions. */
export const acceptLetters = "~letters.Accept"

/** The procedure by which an operator mends the counters of channels. */
export const realignLetters = "~letters.Realign"

/** The partition that such a call comes from. */
export const Sender = Schema.Struct({ from: Bucket, id: Schema.String })

export const Channel = Schema.Struct({ source: Bucket, target: Bucket })
export type Channel = typeof Channel.Type

/** How many letters a channel has sent, or received. */
export const Counter = Schema.Struct({ ...Channel.fields, number: Schema.Natural })
export type Counter = typeof Counter.Type

/** Asks a sender to keep back the messages of one account, at one step of their chains. See `actors/holds.ts`. */
export const Hold = Schema.Struct({
  account: Schema.Literals(["origin", "sender", "receiver"]),
  name: Schema.String,
  hops: Schema.Natural,
  /** Then the sender refuses new messages instead, and passes on those that it has accepted. */
  refuses: Schema.optionalKey(Schema.Literal(true)),
})
export type Hold = typeof Hold.Type

/** A counter, with the holds on its channel if there are any. */
export const Receipt = Schema.Struct({ ...Counter.fields, holds: Schema.optionalKey(Schema.Array(Hold)) })
export type Receipt = typeof Receipt.Type

/** Some holds on one channel. */
export const Held = Schema.Struct({ ...Channel.fields, holds: Schema.Array(Hold) })
export type Held = typeof Held.Type

/** A message as text, or a piece of a long one. */
export const Letter = Schema.Struct({ ...Counter.fields, text: Schema.String, isLast: Schema.Boolean })
export type Letter = typeof Letter.Type

/** The sender's end of a channel. `broken` counts the waiting pieces of a message whose first piece it has dropped. */
export const Sent = Schema.Struct({ ...Counter.fields, dropped: Schema.Natural, broken: Schema.Natural })
export type Sent = typeof Sent.Type

/** A new counter for a receiver. It counts only if the old one is still as it `was`. */
export const Correction = Schema.Struct({ ...Counter.fields, was: Schema.Natural })
export type Correction = typeof Correction.Type

export const Procedures = RpcGroup.make(
  // The next letters for a range of buckets, from the channels after the given one.
  Rpc.make("~letters.Waiting", {
    payload: { range: Range, after: Schema.NullOr(Channel), limit: Schema.Natural },
    success: Schema.Array(Letter),
  }).annotate(ReadOnly, true),
  // Takes each letter that is the next of its channel, and returns the counters of the channels that end here.
  Rpc.make(acceptLetters, {
    payload: { sender: Sender, letters: Schema.Array(Letter) },
    success: Schema.Array(Receipt),
  }),
  // Drops the letters that those counters cover, and returns how many they were. It also stores the new holds.
  Rpc.make("~letters.Drop", { payload: { received: Schema.Array(Receipt) }, success: Schema.Natural }),
  // The sender's next channels with holds. The receiver says which of those are over, and the sender lifts them.
  Rpc.make("~letters.Held", { payload: { range: Range, after: Schema.NullOr(Channel) }, success: Schema.Array(Held) })
    .annotate(ReadOnly, true),
  Rpc.make("~letters.Over", { payload: { held: Schema.Array(Held) }, success: Schema.Array(Held) })
    .annotate(ReadOnly, true),
  Rpc.make("~letters.Lift", { payload: { over: Schema.Array(Held) } }),
  // After a restore: this partition's ends of the channels that lead to a range of buckets, and their repair.
  Rpc.make("~letters.Counters", {
    payload: Range,
    success: Schema.Struct({ sent: Schema.Array(Sent), received: Schema.Array(Counter) }),
  }).annotate(ReadOnly, true),
  Rpc.make(realignLetters, { payload: { counters: Schema.Array(Correction) } }),
).annotateRpcs(Internal, true).annotateRpcs(ForOperators, true)

export type Procedures = RpcGroup.Rpcs<typeof Procedures>

/** Reaches these procedures of any type of actor, by its name. */
export const contractOf = (actor: string): ReplicatedService.Contract<Procedures> =>
  ReplicatedService.contract(actor, { rpcs: Procedures })
