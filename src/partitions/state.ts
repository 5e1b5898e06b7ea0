/**
 * What a partition stores about itself.
 *
 * @module
 */
import { Schema } from "effect"
import { Bucket, Partition } from "../model/Partition.ts"
import { shown } from "../replicated/wire/ownership.ts"

/** For each type of actor, some keys as JSON, with their buckets. They show if a deploy has changed a partition key. */
export const Samples = Schema.Array(
  Schema.Struct({
    service: Schema.String,
    keys: Schema.Array(Schema.Tuple([Schema.String, Bucket])),
    /** The source and the fingerprint of its `partitionKey`, if it has one. */
    source: Schema.optional(Schema.String),
    fingerprint: Schema.optional(Schema.String),
    /** The exact fingerprints of the partition keys that may serve. Earlier releases noted none. */
    accepted: Schema.optional(Schema.Array(Schema.String)),
    /** A digest of the rows of other partitions that an operator has left here. */
    strays: Schema.optional(Schema.Int),
    /** Set until the other partitions have been found to agree. Its type does not serve meanwhile. */
    isTentative: Schema.optional(Schema.Boolean),
  }),
)
export type Samples = typeof Samples.Type

/** What the target of a split learns about the types of actors. It need not have those that the source has retired. */
export const Joining = Schema.Struct({ samples: Samples, retired: Schema.optionalKey(Schema.Array(Schema.String)) })

/** Short digests of the settings that all partitions share. They are too short to give those away. */
export const Credentials = Schema.Struct({ secret: Schema.String, token: Schema.String })
export type Credentials = typeof Credentials.Type

/** A copy, at the partition that receives it. */
const Incoming = Schema.Struct({
  source: Partition,
  credentials: Credentials,
  /** The id of its own cluster. */
  target: Schema.String,
  epoch: Schema.Natural,
  /** How many pieces of pages have come, and those of the page that is not complete. */
  received: Schema.Natural,
  pieces: Schema.Array(Schema.String),
})
export type Incoming = typeof Incoming.Type

export const State = Schema.Struct({
  ...shown,
  /** `null` until it takes part in a split. Until then, the setting `partition` counts. */
  number: Schema.NullOr(Schema.Natural),
  samples: Samples,
  /** Rises with each copy and freeze, and with a hold outside a split, so a former leader cannot go on with its own. */
  epoch: Schema.Natural,
  /** The id of the latest target to which it has begun to copy. No other partition can take that one's number. */
  copiesTo: Schema.optionalKey(Schema.String),
  /** The id of a backup of all partitions, while messages and transactions wait for it to begin. */
  heldFor: Schema.NullOr(Schema.String),
  /** The number of the latest hold, and whether all writes wait for it. An earlier release names its holds by the epoch. */
  hold: Schema.optionalKey(Schema.Struct({ number: Schema.Natural, isSealed: Schema.Boolean })),
  /** When a freeze or a hold ends by itself. */
  untilMs: Schema.NullOr(Schema.Finite),
  incoming: Schema.NullOr(Incoming),

  /** The service's time at the source of its actors. Their time must not go back. */
  notBeforeMs: Schema.Finite,
  /** `Call.restoreIndex` when it last agreed with the other partitions; 0 if it was never restored. */
  restoreIndex: Schema.Natural,
  /** Whether it has heard that a restored cluster has taken its place. */
  isReplaced: Schema.Boolean,
})
export type State = typeof State.Type
