/**
 * Replicated services: typed state machines on any replicated log, with sessions, snapshots, reads and watches.
 *
 * @example A replica of the key-value store
 * ```ts
 * import { KeyValue, NodeId } from "@synod/synod"
 * import { Replica } from "@synod/synod/replicated"
 *
 * const replica = Replica.layer({ id: NodeId.NodeId.make("a"), services: [KeyValue] })
 * ```
 * @module
 */
export * as ReplicatedService from "./ReplicatedService.ts"
export { ReadOnly } from "./machine/service/annotations.ts"
export { TimeLimit } from "./machine/service/annotations.ts"
export * as Migration from "./machine/deploy/Migration.ts"
export type { Connection, ReplicaService } from "./wire/Connection.ts"
export { Replica } from "./replica/Replica.ts"
export type { RunningReplica } from "./replica/Replica.ts"
export { InvalidReplica, type Options } from "./replica/options.ts"
export type { CrashNotes, Note as CrashNote } from "./replica/turns/Crashes.ts"
export type { Failure } from "./replica/Applier.ts"
export { Diverged } from "./replica/peers/divergence.ts"
export { InvalidImage } from "./machine/snapshot/Image.ts"
export type { Limits } from "./machine/limits.ts"
export { StrangeEntry, UnsupportedEntry } from "./machine/log/UnsupportedEntry.ts"
export * as messages from "./wire/messages.ts"
export {
  type CallError,
  ChangesCompacted,
  OutcomeUnknown,
  type QueryError,
  Rejected,
  SessionExpired,
  TokenRefused,
  Unavailable,
  type WatchError,
} from "./client/errors.ts"
export type { Consistency } from "./client/calls.ts"
export type { NodeStatus, ReplicatedClientService } from "./client/ReplicatedClientService.ts"
export { ReplicatedClient } from "../connect/ReplicatedClient.ts"
export type { Options as ClientOptions } from "./client/ReplicatedClient.ts"
export type { CallOptions, ReadOptions } from "./client/TypedClient.ts"
export type { Caller, Guest } from "./wire/calls.ts"
export type { ClientError, Denial, Of as MiddlewareOf } from "./machine/service/Middleware.ts"
export type { Schemas as ProvidedSchemas } from "./machine/callers/Provided.ts"
export type { Needs, Read } from "./client/TypedClient.ts"
export type { Procedure } from "./client/calls.ts"
export type { WatchOptions as ClientWatchOptions } from "./client/watches.ts"
export type { Listener, Transport } from "./client/Transport.ts"
export type { Catalog, ServiceVersion } from "./wire/Status.ts"
export type { Checkpoint, Digests, Divergence, ServiceDigest } from "./wire/Status.ts"
export type { Exit } from "./wire/calls.ts"
export type { Progress, Status, TableSize } from "./wire/Status.ts"
export type { Mode as PartitionMode, Moved } from "./wire/ownership.ts"
export type { Position } from "./wire/watches.ts"
export type { TopicRange, Topics } from "./wire/watches.ts"
export type {
  Changes,
  Clients,
  LiveClient,
  Stale,
  StaleClient,
  TypedClient,
  WatchOptions,
} from "./client/TypedClient.ts"
export type { TransportTo } from "./client/Discovery.ts"
export * as Members from "./client/Members.ts"
