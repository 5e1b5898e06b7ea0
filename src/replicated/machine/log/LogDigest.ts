/**
 * The id of a cluster, and a digest of all batches since the log decided on that id.
 *
 * @module
 */
import { Schema } from "effect"
import { chain, ofNumber } from "../../../model/hash.ts"
import type { Head } from "../Batch.ts"
import { maxAncestors } from "../limits.ts"

/** Only a cluster that has an id has one. */
export const LogDigest = Schema.Struct({
  id: Schema.String,
  /** The checksum of the backup from which the cluster was restored, and the ids of the clusters before it. */
  source: Schema.NullOr(Schema.String),
  ancestors: Schema.Array(Schema.String),
  /** How many batches came before the one that brought the id. */
  since: Schema.Natural,
  digest: Schema.Int,
})
export type LogDigest = typeof LogDigest.Type

/**
 * The digest after a batch, before which `batches` were applied. The first id that is proposed counts, and the first
 * one after each restore. The random seed of a batch stands for its contents.
 */
export const after = (
  last: LogDigest | undefined,
  { founding, length, seed }: Head,
  entries: number,
  batches: number,
): LogDigest | undefined => {
  if (founding !== undefined && founding.source !== last?.source) {
    const ancestors = last === undefined ? [] : [...last.ancestors, last.id].slice(-maxAncestors)
    return { id: founding.id, source: founding.source, ancestors, since: batches, digest: ofNumber(seed) }
  }
  return last && { ...last, digest: chain(chain(chain(last.digest, ofNumber(seed)), length), entries) }
}
