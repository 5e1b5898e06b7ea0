/**
 * Whose log this is, and a digest of all its batches since that was decided.
 *
 * @module
 */
import { Schema } from "effect"
import { chain, ofNumber } from "../../model/digest/hash.ts"
import type { Head } from "./Batch.ts"

/** The history of a cluster that has an id. */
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

/** A client that has run through more restores than this does not follow the last one. */
const maxAncestors = 4

/**
 * The history after a batch, before which `batches` were applied. The first id that is proposed counts, and the first
 * one after each restore. The random seed of a batch stands for its contents.
 */
export const after = (
  history: LogDigest | undefined,
  { founding, length, seed }: Head,
  entries: number,
  batches: number,
): LogDigest | undefined => {
  if (founding !== undefined && founding.source !== history?.source) {
    const ancestors = history === undefined ? [] : [...history.ancestors, history.id].slice(-maxAncestors)
    return { id: founding.id, source: founding.source, ancestors, since: batches, digest: ofNumber(seed) }
  }
  return history && { ...history, digest: chain(chain(chain(history.digest, ofNumber(seed)), length), entries) }
}
