/**
 * What a partition stores about itself, and what it tells clients and other partitions.
 *
 * @module
 */
import { Schema } from "effect"
import { maxNodeIdLength } from "../../model/limits.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Bucket, Directory, Partition } from "../../model/Partition.ts"

/** The service that holds that state. A node runs it if it has actors, and one leader. */
export const service = "~partitions"

/** The procedure by which a type of actor takes messages from other partitions. */
export const acceptLetters = "~letters.Accept"

/** The partition that such a call comes from. */
export const Sender = Schema.Struct({ from: Bucket, id: Schema.String })

/** Whether only partitions and operators may make a request. */
export const isOfPartitions = (request: { readonly service: string; readonly procedure: string }): boolean =>
  request.service === service ? request.procedure !== "Report" : request.procedure.startsWith("~letters.")

/** Refuses a request that belongs to another partition. It has had no effect here, and no copy of it ever will. */
export const Moved = Schema.Struct({
  service: Schema.String,
  /** `null` for a service without keys, which lives in the first partition. */
  bucket: Schema.NullOr(Bucket),
  /** The first bucket of the partition that refuses. */
  by: Bucket,
  directory: Directory,
})
export type Moved = typeof Moved.Type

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
    /** Set if it has replaced another key, and the other partitions have yet to be found to agree. */
    isTentative: Schema.optional(Schema.Boolean),
  }),
)
export type Samples = typeof Samples.Type

/** What the target of a split learns about the types of actors. It need not have those that the source has retired. */
export const Joining = Schema.Struct({ samples: Samples, retired: Schema.optionalKey(Schema.Array(Schema.String)) })

/** A split, at the partition that gives buckets away. It can be undone until the cut, which begins the phase "sweeping". */
export const Split = Schema.Struct({
  target: Partition,
  /** The end of the range that moves. */
  to: Schema.Natural,
  phase: Schema.Literals(["copying", "frozen", "sweeping"]),
  /** The share of the rows that this phase has looked at, from 0 to 1. */
  progress: Schema.Finite,
})
export type Split = typeof Split.Type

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

const shown = {
  /** Its first bucket. */
  from: Bucket,
  /** Empty until it splits, or has received its buckets. */
  directory: Directory,
  split: Schema.NullOr(Split),
  /** Why the latest split is held up, or was undone. */
  problem: Schema.NullOr(Schema.String),
}

export const State = Schema.Struct({
  ...shown,
  /** `null` until it takes part in a split. Until then, the setting `partition` counts. */
  number: Schema.NullOr(Schema.Natural),
  samples: Samples,
  /** Rises with each copy and freeze, and with a hold outside a split, so a former leader cannot go on with its own. */
  epoch: Schema.Natural,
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

/** A spare cluster waits for a split. A restored one waits until an operator has checked it against the others. */
export const Mode = Schema.Literals(["serving", "spare", "restored", "replaced"])
export type Mode = typeof Mode.Type

/** Completes "partition 1 …". */
export const whyIdle: Record<Exclude<Mode, "serving">, string> = {
  spare: "has no actors yet: give it some with synod partitions split",
  restored: "was restored from a backup: run synod partitions resume",
  replaced: "was replaced by a restored cluster: stop its nodes for good, and use the new ones",
}

/** What a partition says about itself. */
export const Report = Schema.Struct({ ...shown, number: Schema.Natural, mode: Mode })
export type Report = typeof Report.Type

/** The name under which a node forwards to a node of another partition, or to any of them if `node` is empty. */
export const forwardingName = (from: number, node: string): NodeId =>
  NodeId.make(`_p${from}.${node}`.slice(0, maxNodeIdLength))

/** The node that a request is forwarded to, for people. */
export const forwardedInWords = (name: string): string => {
  const [, from, node] = /^_p(\d+)\.(.*)/.exec(name) ?? []
  return from === undefined
    ? `node "${name}"`
    : `${node ? `node "${node}"` : "a node"} in the partition of bucket ${from}`
}
