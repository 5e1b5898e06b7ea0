/**
 * What a snapshot holds.
 *
 * @module
 */
import { Schema } from "effect"
import { IndexName } from "../Batch.ts"
import * as History from "../History.ts"
import { Limits } from "../Limits.ts"
import { Chain } from "../chain/Chain.ts"
import { ServiceImage } from "../commands/CommandEvaluator.ts"
import { StoreImage } from "../rows/StoreImage.ts"
import { RecordImage } from "../ServiceRecord.ts"
import { SessionImage } from "../Sessions.ts"
import { TransactionsImage } from "../transactions/TransactionRecords.ts"

/** The contents of a snapshot: the whole state machine. */
export interface StateMachineImage {
  readonly nowMs: number
  readonly dateMs?: number
  readonly ordinal: number
  readonly batches: number
  readonly origin: string
  readonly since: number
  readonly history?: History.History
  readonly adoptedRules?: number
  /** The unique indexes that the latest batch named, if any. */
  readonly unique?: ReadonlyArray<IndexName>
  readonly limits: Limits
  readonly sessions: ReadonlyArray<SessionImage>
  /** Checked in slices, when it is restored. */
  readonly remembered?: ReadonlyArray<unknown>
  /** Only where nodes may lie; see `replica/byzantine/Signers.ts`. */
  readonly signers?: ReadonlyArray<readonly [signer: string, number: number, usedMs: number]>
  readonly transactions?: TransactionsImage
  /** The services while the log holds commands, and once it holds write sets. */
  readonly services: ReadonlyArray<ServiceImage>
  readonly stored?: { readonly chain: Chain; readonly records: ReadonlyArray<RecordImage> }
  readonly store?: StoreImage
}
export const StateMachineImage: Schema.Codec<StateMachineImage, unknown> = Schema.Struct({
  nowMs: Schema.Natural,
  dateMs: Schema.optionalKey(Schema.Int),
  ordinal: Schema.Natural,
  batches: Schema.Natural,
  origin: Schema.String,
  since: Schema.Natural,
  history: Schema.optionalKey(History.History),
  adoptedRules: Schema.optionalKey(Schema.Natural),
  unique: Schema.optionalKey(Schema.Array(IndexName)),
  limits: Limits,
  sessions: Schema.Array(SessionImage),
  remembered: Schema.optionalKey(Schema.Array(Schema.Any)),
  signers: Schema.optionalKey(Schema.Array(Schema.Tuple([Schema.String, Schema.Natural, Schema.Natural]))),
  transactions: Schema.optionalKey(TransactionsImage),
  services: Schema.Array(ServiceImage),
  stored: Schema.optionalKey(Schema.Struct({ chain: Chain, records: Schema.Array(RecordImage) })),
  store: Schema.optionalKey(StoreImage),
})
