/**
 * Define replicated services, and call them. This entry imports nothing from Node, so a web page can bundle it.
 *
 * @example Define a service, and call it
 * ```ts
 * import { ReplicatedService, WebSocketClient } from "@synod/synod"
 * import { Effect, Schema } from "effect"
 * import { Rpc, RpcGroup } from "effect/rpc"
 *
 * const Tickets = ReplicatedService.make("Tickets", {
 *   rpcs: RpcGroup.make(Rpc.make("Next", { success: Schema.Int })),
 *   state: Schema.Int,
 *   initial: 0,
 *   handlers: {
 *     *Next(last) {
 *       return [last + 1, last + 1] // the new state, and the answer
 *     },
 *   },
 * })
 *
 * const next = Effect.flatMap(Tickets.client, (tickets) => tickets.Next())
 * const cluster = WebSocketClient.layer({ urls: ["ws://localhost:7200"] })
 * await Effect.runPromise(Effect.provide(next, cluster))
 * ```
 * @module
 */

// Defining actors
export * as Actor from "./actors/Actor.ts"
export { Forbidden } from "./actors/Forbidden.ts"
export * as Job from "./actors/Job.ts"
export { JobFailed } from "./actors/JobFailed.ts"

// Defining a service
export * as ReplicatedService from "./replicated/ReplicatedService.ts"
export * as Invariant from "./replicated/Invariant.ts"
export * as Table from "./model/Table.ts"
export type { TaggedErrorClass } from "./internal/TaggedError.ts"
export { Internal, NeedsToken, NonTransactional, TimeLimit } from "./replicated/machine/service/annotations.ts"
export { callerId } from "./replicated/machine/callers/callerId.ts"
export { cannotDecide, validUntil } from "./replicated/machine/service/admitting.ts"
export * as Migration from "./replicated/machine/deploy/Migration.ts"
export { ReadOnly } from "./replicated/machine/service/annotations.ts"

// Calling services
export { ReplicatedClient } from "./connect/ReplicatedClient.ts"
// Inferred types name this class, which has no Layers. A program that emits declarations must be able to import it.
export type {
  Options as ClientOptions,
  ReplicatedClient as ReplicatedClientKey,
} from "./replicated/client/ReplicatedClient.ts"
export * as WebSocketClient from "./connect/portable.ts"
export type { CallOptions, ReadOptions } from "./replicated/client/TypedClient.ts"
export type {
  Changes,
  LiveClient,
  Stale,
  StaleClient,
  TypedClient,
  WatchOptions,
} from "./replicated/client/TypedClient.ts"
export * as Live from "./replicated/client/live/Live.ts"
export * as SignIn from "./replicated/client/SignIn.ts"
export type { Position, Topics } from "./replicated/wire/watches.ts"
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
} from "./replicated/client/errors.ts"
export * as Transaction from "./replicated/client/transactions/Transaction.ts"
export { TransactionAborted } from "./replicated/client/transactions/Attempt.ts"
export { inFlatMemory, leaveAsyncContext } from "./runtime/AsyncContext.ts"

export { runMode } from "./services/runMode.ts"
// The cluster
export * as Members from "./replicated/client/Members.ts"
export * as NodeId from "./model/NodeId.ts"
export { ChangeRefused } from "./model/Reconfiguration.ts"
export type { NodeStatus } from "./replicated/client/ReplicatedClientService.ts"

// Ready-made services
export {
  CompareFailed,
  KeyValue,
  KeyWrittenTwice,
  LeaseNotFound,
  watchKeys,
  watchRevisions,
} from "./services/keyvalue/mod.ts"
export { type Holding, LeaseLost, LockBusy, type LockError, LockServer } from "./services/lock/mod.ts"
export { Election, type ElectionError } from "./services/election/mod.ts"
export * as ProcessGroup from "./services/groups/ProcessGroup.ts"
export { UnknownView, ViewService } from "./services/view/mod.ts"
export { LimitExceeded } from "./services/LimitExceeded.ts"
