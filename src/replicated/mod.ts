/**
 * Replicated services: typed state machines on any replicated log, with sessions, snapshots, reads and watches.
 *
 * @module
 */
export * as ReplicatedService from "./ReplicatedService.ts"
export { ReadOnly } from "./machine/ReadOnly.ts"
export { TimeLimit } from "./machine/TimeLimit.ts"
export * as Migration from "./machine/deploy/Migration.ts"
export type { Connection, ReplicaService } from "./wire/Connection.ts"
export { Replica } from "./replica/Replica.ts"
export type { RunningReplica } from "./replica/make.ts"
export { InvalidReplica, type Options } from "./replica/options.ts"
export type { Failure } from "./replica/Applier.ts"
export { Diverged } from "./replica/Diverged.ts"
export { InvalidImage } from "./machine/snapshot/Image.ts"
export type { Limits } from "./machine/Limits.ts"
export { StrangeEntry, UnsupportedEntry } from "./machine/StateMachine.ts"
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
export type { Consistency } from "./client/Query.ts"
export type { NodeStatus, ReplicatedClientService } from "./client/ReplicatedClientService.ts"
export { type Options as ClientOptions, ReplicatedClient } from "./client/ReplicatedClient.ts"
export type { CallOptions, ReadOptions } from "./client/Calling.ts"
export type { Caller, Guest } from "./wire/Caller.ts"
export type { ClientError, Denial, Of as MiddlewareOf } from "./machine/Middleware.ts"
export type { Schemas as ProvidedSchemas } from "./machine/Provided.ts"
export type { Needs, Read } from "./client/TypedClient.ts"
export type { Procedure } from "./client/Command.ts"
export type { WatchOptions as ClientWatchOptions } from "./client/Watching.ts"
export type { Listener, Transport } from "./client/Transport.ts"
export type { Catalog, ServiceVersion } from "./wire/Catalog.ts"
export type { Checkpoint, Digests, Divergence, ServiceDigest } from "./wire/Digests.ts"
export type { Exit } from "./wire/Exit.ts"
export type { Progress, Status, TableSize } from "./wire/Status.ts"
export type { Position } from "./wire/Position.ts"
export type { TopicRange, Topics } from "./wire/Topics.ts"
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
