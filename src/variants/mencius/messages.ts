/**
 * What the servers of Mencius tell each other.
 *
 * @module
 */
import { Schema } from "effect"
import { LogParts } from "../../protocols/mod.ts"
import { Address, Ballot, Message, NodeId, Slot } from "../../role/mod.ts"

const slot = Slot.Slot
const ballot = Ballot.Ballot
const { commands } = LogParts.Entry.fields

/** The slots of one owner: `first`, and its later ones below `end`. */
export const Range = Schema.Struct({ first: slot, end: slot })
export type Range = typeof Range.Type

/** The value of a slot: its owner's commands, or none for a no-op. */
export const Value = Schema.Struct({ slot, commands })
export type Value = typeof Value.Type

/** A value that a server has accepted. */
export const Vote = Schema.Struct({ slot, ballot, commands })
export type Vote = typeof Vote.Type

/** Lists travel in runs: see runs.ts. */
const values = Schema.Array(Schema.Struct({ value: Value, turns: Schema.Natural }))
const votes = Schema.Array(Schema.Struct({ value: Vote, turns: Schema.Natural }))

/** The owner of a slot proposes commands for it. It needs no phase 1. */
export const Suggest = Message.make("Suggest", Value.fields)
export type Suggest = typeof Suggest.Type

/** The sender has accepted the suggestion. */
export const Accept = Message.make("Accept", { slot })
export type Accept = typeof Accept.Type

/** A quorum has accepted the suggestion. This is the paper's LEARN, without the value. */
export const Chosen = Message.make("Chosen", { slot })
export type Chosen = typeof Chosen.Type

/** The owner will never suggest anything for these slots. So only a no-op can be chosen there. */
export const Skip = Message.make("Skip", Range.fields)
export type Skip = typeof Skip.Type

/** Phase 1a of a revocation. */
export const Prepare = Message.make("Prepare", { ballot, ...Range.fields })
export type Prepare = typeof Prepare.Type

/** Phase 1b: the sender's votes. The range ends earlier than that of the `Prepare` if they do not fit into a message. */
export const Ack = Message.make("Ack", { ballot, ...Range.fields, votes })
export type Ack = typeof Ack.Type

/** Phase 2a, the paper's PROPOSE: a value for each slot of the range. */
export const Revoke = Message.make("Revoke", { ballot, ...Range.fields, values })
export type Revoke = typeof Revoke.Type

/** Phase 2b. */
export const Revoked = Message.make("Revoked", { ballot, first: slot })
export type Revoked = typeof Revoked.Type

/** The sender has promised a higher ballot for the slots of `owner` below `end`. */
export const Reject = Message.make("Reject", { owner: NodeId.NodeId, ballot, end: slot })
export type Reject = typeof Reject.Type

/** These values are chosen. */
export const Learn = Message.make("Learn", { values })
export type Learn = typeof Learn.Type

/** The sender has decided nothing for a while, and asks how far the others are. `beat` numbers the question. */
export const Probe = Message.make("Probe", { beat: Schema.Natural, horizon: slot })
export type Probe = typeof Probe.Type

/** The answer repeats the probe, and adds the first slot that the sender has not decided. */
export const Probed = Message.make("Probed", { beat: Schema.Natural, horizon: slot, chosen: slot })
export type Probed = typeof Probed.Type

/** The sender has not learned these slots. The answer is `Learn`. */
export const Missing = Message.make("Missing", Range.fields)
export type Missing = typeof Missing.Type

/** The sender has decided all slots that it knows to be used. They end at `chosen`. */
export const Idle = Message.make("Idle", { chosen: slot })
export type Idle = typeof Idle.Type

/** The answer to `CatchUp`: chosen values, and the first slot that the sender has not decided. */
export const Slots = Message.make("Slots", { values, chosen: slot })
export type Slots = typeof Slots.Type

/** The answer to `CatchUp` if the slots are compacted: parts of a snapshot, from `index` on. */
export const Parts = Message.make("Parts", {
  image: LogParts.Image.Image,
  index: Schema.Natural,
  parts: Schema.Array(Schema.String),
})
export type Parts = typeof Parts.Type

/** A round of reads is named after its last read. Unlike a counter, that name does not return after a restart. */
export const RoundName = Schema.Struct({ client: Address.Address, request: Schema.Int })

/** For a round of reads: where do the used slots end? */
export const AskHorizon = Message.make("AskHorizon", { name: RoundName })
export type AskHorizon = typeof AskHorizon.Type

/** The sender has accepted no commands from `horizon` on. */
export const Horizon = Message.make("Horizon", { name: RoundName, horizon: slot })
export type Horizon = typeof Horizon.Type

export const betweenServers = [
  Suggest,
  Accept,
  Chosen,
  Skip,
  Prepare,
  Ack,
  Revoke,
  Revoked,
  Reject,
  Learn,
  Probe,
  Probed,
  Missing,
  Idle,
  LogParts.CatchUp,
  Slots,
  Parts,
  AskHorizon,
  Horizon,
] as const
