/**
 * What replicas compare, and the differences that they find. Each digest is a 32-bit integer.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"

/** What a service has computed. */
export interface ServiceDigest {
  readonly name: string
  /** Of the service's Schemas. The other two digests can be compared only if this one is equal. */
  readonly schemas: number
  /** Of its whole state; `null` if that is unknown. */
  readonly state: number | null
  /** Of its answers and changes since the checkpoint before. */
  readonly outputs: number
}

/** The digests of a replica that has applied the slots below `end`. The checkpoint before it ended at `from`. */
export interface Checkpoint {
  readonly from: number
  readonly end: number
  /** Of all batches after the first `since`; `null` until the cluster has an id. */
  readonly log: { readonly since: number; readonly digest: number } | null
  readonly services: ReadonlyArray<ServiceDigest>
}

const Checkpoint: Schema.Codec<Checkpoint, unknown> = Schema.Struct({
  from: Schema.Natural,
  end: Schema.Natural,
  log: Schema.NullOr(Schema.Struct({ since: Schema.Natural, digest: Schema.Int })),
  services: Schema.Array(Schema.Struct({
    name: Schema.String,
    schemas: Schema.Int,
    state: Schema.NullOr(Schema.Int),
    outputs: Schema.Int,
  })),
})

/** The latest checkpoints of a run of a replica, oldest first. */
export const Digests = Schema.Struct({ run: Schema.String, checkpoints: Schema.Array(Checkpoint) })
export type Digests = typeof Digests.Type

/** Two replicas differ. The cause lies in the slots from `from` up to `end`, which is not one of them. */
export const Divergence = Schema.Struct({
  nodes: Schema.Tuple([NodeId, NodeId]),
  /** The service that differs; `null` if the logs do, or the snapshots of nodes that may lie. */
  service: Schema.NullOr(Schema.String),
  from: Schema.Natural,
  end: Schema.Natural,
})
export type Divergence = typeof Divergence.Type
