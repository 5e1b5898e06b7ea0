/**
 * How a service says which bucket each of its calls and rows belongs to. A service that says nothing lives in the first
 * partition.
 *
 * @module
 */
import { Context, type Result, type Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type { Fields } from "../../../internal/functionText.ts"
import type { Key } from "../../../model/table/Key.ts"
import type { Stored } from "../../../model/table/Rows.ts"
import type { AnyContract } from "./Service.ts"

/** Finds the bucket of a call in the JSON of its payload. */
export interface BucketOf {
  (payload: Schema.Json): number
  /** Whether it runs code of the author's that may never end. A node then tries it under a time limit first. */
  readonly mayBeSlow?: boolean
}

/** Annotates a procedure. In a service with a `Placement`, one without it concerns all buckets of a partition. */
export const BucketOf: Context.Reference<BucketOf | undefined> = Context.Reference<BucketOf | undefined>(
  "@synod/synod/replicated/BucketOf",
  { defaultValue: () => undefined },
)

/** A frozen copy of a partition key. It throws where the original would change what it uses. */
export interface Pinned {
  readonly copy: (key: unknown) => unknown
  readonly fingerprint: string
  readonly exact: string
}

/** Tells the partition key of one version from that of another. */
export interface Identity {
  /** For people. `undefined` stands for the whole key. */
  readonly source: string | undefined
  /** The only one that earlier releases compare. It also changes with some names of variables. */
  readonly fingerprint: string | undefined
  /** It is the same for declared fields, and for a function that only picks those. */
  readonly exact: string
}

export const fingerprintOfFields = (fields: Fields): string => `fields ${JSON.stringify(fields)}`

/** All data of such a service must be rows of tables. */
export interface Placement {
  /** Whether stored data is that of a service like this one. It tells which of the services that a version lacks have buckets. */
  readonly recognises: (state: Stored) => boolean
  /** Whether stored data has keys of another shape than this version's. No migration mends that. */
  readonly hasOtherKeys: (state: Stored | undefined) => boolean
  /** It also answers for tables that only other versions have. */
  readonly bucketOfRow: (path: ReadonlyArray<string>, key: Key, row: Stored) => number
  /** The bucket of the row with a key; `undefined` if the key alone does not tell. */
  readonly bucketAt: (path: ReadonlyArray<string>, key: Key) => number | undefined
  /** The key is that of an actor, as JSON. */
  readonly bucketOfKey: (key: string) => number
  /** The function that gives partition keys, if there is one. */
  readonly code: object | undefined
  /** From now on, buckets follow from this copy of that function, if there is one. */
  readonly pin: (pinned: Result.Result<Pinned, string>) => void
  /** The identity of its partition key, or why its function cannot be trusted. */
  readonly identity: () => Result.Result<Identity, string>
  /** Whether earlier releases chose buckets by the order of a caller's fields, for these keys or for made-up ones. */
  readonly mindsOrder: (keys: ReadonlyArray<string>) => boolean
  /** Why the function no longer leads to the bucket of this key; `undefined` if it does. */
  readonly driftOf: (key: string) => string | undefined
  /** Whether the rows of a table would be in the wrong place under another partition key. */
  readonly followsKey: (path: ReadonlyArray<string>) => boolean
  /** Describes the messages in this state that may have been routed by the partition key of a service. */
  readonly routedTo: (receiver: string, state: Stored | undefined) => ReadonlyArray<string>
  /** The places of the tables with its actors, and with their messages for other partitions. A status shows their sizes. */
  readonly counted: Record<"actors" | "outgoingMessages", ReadonlyArray<string>>
  /** Some keys of this state, and some made-up ones. */
  readonly sampleKeys: (state: Stored | undefined) => ReadonlyArray<string>
}

/** Annotates the RpcGroup of a service. */
export const Placement: Context.Reference<Placement | undefined> = Context.Reference<Placement | undefined>(
  "@synod/synod/replicated/Placement",
  { defaultValue: () => undefined },
)

export const placementOf = ({ rpcs: { annotations } }: AnyContract): Placement | undefined =>
  annotations && Context.get(annotations, Placement)

/** The fields of a request that let its client choose the partition. */
export const routingOf = ({ annotations }: Rpc.Any): { readonly bucketOf: BucketOf } | undefined => {
  const bucketOf = Context.get(annotations, BucketOf)
  return bucketOf && { bucketOf }
}
