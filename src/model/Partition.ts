/**
 * Which cluster owns which actors. A partition key hashes to one of 256 buckets, and a partition owns a range of them.
 *
 * @module
 */
import { Schema } from "effect"
import { violated } from "../internal/invariant.ts"
import { Contact } from "./View.ts"

/** The number of buckets, and so the most partitions. Stored data depends on it. */
export const buckets = 256

/** A bucket never splits. */
export const Bucket = Schema.Natural.check(Schema.isLessThan(buckets))

/**
 * The bucket of a partition key, given as JSON. It is a stored format: FNV-1a over UTF-16 units, then the finalizer of
 * MurmurHash3, and of that the highest byte.
 */
export const bucketOf = (json: string): number => {
  let hash = 0x811c9dc5
  for (let at = 0; at < json.length; at++) hash = Math.imul(hash ^ json.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b)
  return Math.imul(hash ^ hash >>> 13, 0xc2b2ae35) >>> 24
}

/** The buckets from `from` on, and below `to`. */
export const Range = Schema.Struct({ from: Schema.Natural, to: Schema.Natural })
export type Range = typeof Range.Type

export const contains = ({ from, to }: Range, bucket: number): boolean => from <= bucket && bucket < to

/** The first bucket of a partition, if so many share all buckets evenly. */
export const evenStart = (number: number, count: number): number => Math.floor(number * buckets / count)

/** A cluster that owns the buckets from `from` on, up to those of the next one. */
export const Partition = Schema.Struct({
  /** For people. */
  number: Schema.Natural,
  /** Identifies it for good, because a split gives away the upper part of a range. */
  from: Bucket,
  /** The name and the id of its cluster. A restore changes both. */
  name: Schema.String,
  id: Schema.String,
  /** The ids of the clusters that it was restored from, if any. Earlier releases noted none. */
  ancestors: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Guests are shown none. */
  members: Schema.Array(Contact),
  /** Rises when its cluster or its members change. */
  version: Schema.Natural,
})
export type Partition = typeof Partition.Type

/**
 * The partitions that somebody knows of, sorted by `from`. It is empty, or begins at bucket 0. Partitions never merge, so an
 * old directory leads to a former owner, which knows a newer one.
 */
export const Directory = Schema.Array(Partition)
export type Directory = typeof Directory.Type

/** All that two directories say. Returns `known` itself if the other has no news. */
export const merge = (known: Directory, heard: Directory): Directory => {
  const byStart = new Map(known.map((partition) => [partition.from, partition]))
  const news = heard.filter(({ from, version }) => version > (byStart.get(from)?.version ?? -1))
  for (const partition of news) byStart.set(partition.from, partition)
  return news.length === 0 ? known : [...byStart.values()].sort((a, b) => a.from - b.from)
}

/** The owner of a bucket. The directory must not be empty. */
export const ownerOf = (directory: Directory, bucket: number): Partition =>
  directory.findLast(({ from }) => from <= bucket) ?? violated(`no partition owns bucket ${bucket}`)

/** The range of the partition that begins at a bucket. */
export const rangeAt = (directory: Directory, from: number): Range => ({
  from,
  to: directory.find((next) => next.from > from)?.from ?? buckets,
})
