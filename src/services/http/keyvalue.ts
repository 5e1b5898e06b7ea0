/**
 * The endpoints of the key-value store.
 *
 * @module
 */
import { Schema } from "effect"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import { Change, Entry, putFields } from "../keyvalue/model.ts"
import { CompareAndSwap, Delete, Grant, KeepAlive, Put, Range, Revoke, Transact } from "../keyvalue/procedures.ts"
import { rangeFields } from "../keyvalue/range.ts"
import { EventId } from "./EventId.ts"
import { Compacted, Ended } from "./events.ts"
import { compareFailed, keyNotFound, leaseNotFound, limitExceeded, ofCalls, ofCluster, ofWrites } from "./problems.ts"

const { key: _, ...value } = putFields
const { limit: __, ...keys } = rangeFields
const key = { key: Schema.String }
const lease = { lease: Schema.String }

/** The events of a watch: the changes of one revision, or the reason why the stream ends. */
export const Watched = Schema.Union([
  Schema.Struct({
    event: Schema.Literal("changes"),
    id: Schema.String,
    data: Schema.fromJsonString(Schema.Struct({ revision: Schema.Natural, changes: Schema.Array(Change) })),
  }),
  Compacted,
  Ended,
])

const described = (summary: string, description: string) => OpenApi.annotations({ summary, description })

export const KeyValueGroup = HttpApiGroup.make("keyvalue").add(
  HttpApiEndpoint.get("get", "/v1/kv/:key", {
    params: key,
    success: Entry,
    error: [keyNotFound, ...ofCluster],
  }).annotateMerge(
    described("Read a key", "Reads a key. The answer includes every write that was acknowledged before the request."),
  ),
  HttpApiEndpoint.put("put", "/v1/kv/:key", {
    params: key,
    payload: Schema.Struct(value),
    success: Put.successSchema,
    error: [...ofWrites, ...ofCalls],
  }).annotateMerge(
    described("Write a key", "Writes a value. If you name a lease, the key is deleted when the lease ends."),
  ),
  HttpApiEndpoint.delete("delete", "/v1/kv/:key", {
    params: key,
    success: Delete.successSchema,
    error: ofCalls,
  }).annotateMerge(described("Delete a key", "Deletes a key, if it exists.")),
  HttpApiEndpoint.get("range", "/v1/kv", {
    query: rangeFields,
    success: Range.successSchema,
    error: [limitExceeded, ...ofCluster],
  }).annotateMerge(
    described(
      "Read a range of keys",
      "Reads the keys that start with `prefix`, from `from` up to but excluding `to`. To continue, pass `next` as `from`.",
    ),
  ),
  HttpApiEndpoint.post("compareAndSwap", "/v1/kv/cas", {
    payload: CompareAndSwap.payloadSchema,
    success: CompareAndSwap.successSchema,
    error: [compareFailed, ...ofWrites, ...ofCalls],
  }).annotateMerge(
    described(
      "Compare and swap",
      "Writes a value if the key meets one expectation: `exists`, `value` or `modRevision`.",
    ),
  ),
  HttpApiEndpoint.post("transact", "/v1/kv/txn", {
    payload: Transact.payloadSchema,
    success: Transact.successSchema,
    error: [...ofWrites, ...ofCalls],
  }).annotateMerge(
    described(
      "Run a transaction",
      "Checks conditions on keys. Then makes all writes of `then` or all of `else`, in one revision.",
    ),
  ),
  HttpApiEndpoint.get("watch", "/v1/watch", {
    query: { key: Schema.optional(Schema.String), ...keys, revision: Schema.optional(Schema.Natural) },
    headers: { "last-event-id": Schema.optional(EventId) },
    success: HttpApiSchema.StreamSse({ events: Watched }),
    error: ofCluster,
  }).annotateMerge(
    described(
      "Watch keys",
      "Streams the changes of a key or a range, each exactly once. The stream starts at `revision`, after `Last-Event-ID`, or now. " +
        "After an event `compacted`, read the keys again: some changes are no longer kept, or the cluster was " +
        "restored from a backup.",
    ),
  ),
  HttpApiEndpoint.post("grant", "/v1/leases", {
    payload: Grant.payloadSchema,
    success: Grant.successSchema,
    error: [limitExceeded, ...ofCalls],
  }).annotateMerge(
    described("Grant a lease", "Grants a lease. Keys that are written with it are deleted when it ends."),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/leases/:lease/keepalive", {
    params: lease,
    success: KeepAlive.successSchema,
    error: [leaseNotFound, ...ofCalls],
  }).annotateMerge(described("Keep a lease alive", "Restarts the time of a lease.")),
  HttpApiEndpoint.delete("revoke", "/v1/leases/:lease", {
    params: lease,
    success: Revoke.successSchema,
    error: [leaseNotFound, ...ofCalls],
  }).annotateMerge(described("Revoke a lease", "Ends a lease, and deletes its keys.")),
).annotateMerge(OpenApi.annotations({ title: "Keys and values" }))
