/**
 * What a batch has changed. A replica installs it without any code of its services.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/CheckedJson.ts"
import { Exit } from "../wire/Exit.ts"
import { type Head, headFields } from "./Batch.ts"
import { Due } from "./DueWork.ts"
import { Limits } from "./Limits.ts"
import { Key } from "./Remembered.ts"
import { Patch } from "./stored/Patch.ts"
import { TransactionWrite } from "./transactions/TransactionRecords.ts"

const session = Schema.String

/** Each call has several, and the checks of `Schema.Natural` would take a thirtieth of a follower's time. */
const count = Schema.Number

/** A change to what replicas keep for their clients. */
export type ClientWrite =
  | {
    readonly _tag: "Kept"
    readonly session: string
    readonly request: number
    readonly exit: Exit
    readonly length: number
    readonly owner?: string
  }
  | { readonly _tag: "Used"; readonly session: string; readonly settled: number }
  | { readonly _tag: "Opened"; readonly session: string; readonly guest?: string }
  | { readonly _tag: "Closed"; readonly session: string }
  | { readonly _tag: "Remembered"; readonly key: Key; readonly exit: Exit; readonly length: number }
  | { readonly _tag: "Configured"; readonly limits: Limits }
export const ClientWrite: Schema.Codec<ClientWrite, unknown> = Schema.Union([
  Schema.TaggedStruct("Kept", {
    session,
    request: count,
    exit: Exit,
    length: count,
    owner: Schema.optionalKey(Schema.String),
  }),
  Schema.TaggedStruct("Used", { session, settled: count }),
  Schema.TaggedStruct("Opened", { session, guest: Schema.optionalKey(Schema.String) }),
  Schema.TaggedStruct("Closed", { session }),
  Schema.TaggedStruct("Remembered", { key: Key, exit: Exit, length: Schema.Natural }),
  Schema.TaggedStruct("Configured", { limits: Limits }),
])

/** What has changed in a service. */
export interface ServiceWrite {
  readonly service: string
  readonly patch?: Patch
  readonly migrations?: ReadonlyArray<string>
  readonly due?: Due
}
export const ServiceWrite: Schema.Codec<ServiceWrite, unknown> = Schema.Struct({
  service: Schema.String,
  patch: Schema.optionalKey(Patch),
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
  due: Schema.optionalKey(Due),
})

/** The changes of one call for watches, and the topics of each, as far as they are known. */
export interface Publication {
  readonly service: string
  readonly changes: ReadonlyArray<Schema.Json>
  readonly topics: ReadonlyArray<ReadonlyArray<string>>
}
export const Publication: Schema.Codec<Publication, unknown> = Schema.Struct({
  service: Schema.String,
  changes: Schema.Array(CheckedJson),
  topics: Schema.Array(Schema.Array(Schema.String)),
})

/** The result of a batch. */
export interface WriteSet {
  readonly head: Head
  /** How many entries the batch had, and how many due rows it has handled. */
  readonly entries: number
  readonly dueRows: number
  /** See `MachineState.ordinal`. */
  readonly ordinal: number
  readonly clients: ReadonlyArray<ClientWrite>
  readonly transactions: ReadonlyArray<TransactionWrite>
  readonly services: ReadonlyArray<ServiceWrite>
  readonly published: ReadonlyArray<Publication>
  /** Asks other leaders to wait so long for the next batch of this proposer; see `replica/proposing/Pipeline.ts`. */
  readonly holdMs?: number
}
export const WriteSet: Schema.Codec<WriteSet, unknown> = Schema.Struct({
  head: Schema.Struct(headFields),
  entries: Schema.Natural,
  dueRows: Schema.Natural,
  ordinal: Schema.Natural,
  clients: Schema.Array(ClientWrite),
  transactions: Schema.Array(TransactionWrite),
  services: Schema.Array(ServiceWrite),
  published: Schema.Array(Publication),
  holdMs: Schema.optionalKey(Schema.Natural),
})
