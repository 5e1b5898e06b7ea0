/**
 * The interface of a client, in JSON. Each service's own client adds the types.
 *
 * @module
 */
import type { Effect, Result, Stream } from "effect"
import type { Directory, Partition } from "../../model/Partition.ts"
import type { Answered, Changed, Exit, Status } from "../wire/messages.ts"
import type { Consistency, Procedure } from "./calls.ts"
import type { CallError, QueryError, Unavailable, WatchError } from "./errors.ts"
import type { WatchOptions } from "./watches.ts"

/** The status of a node, or the reason why it does not report one. */
export interface NodeStatus {
  readonly address: string
  readonly status: Result.Result<Status, Unavailable>
  /** True if a node runs there, but is of another cluster or does not take the client's token. */
  readonly isRefused?: boolean
  /** How far the node's clock is ahead of this client's, if the node reports its clock. */
  readonly aheadMs?: { readonly least: number; readonly most: number }
}

/** Calls, queries and watches in JSON. */
export interface ReplicatedClientService {
  /** Calls a procedure. The call takes effect once, however often the client sends it. */
  readonly call: (procedure: Procedure) => Effect.Effect<Exit, CallError>
  /** Calls a read-only procedure: at the leader, or at any node if a stale answer is enough. */
  readonly query: (procedure: Procedure, consistency: Consistency) => Effect.Effect<Answered, QueryError>
  /** The present answer to a query, and later ones that differ. It waits for a node as long as necessary. */
  readonly live: (procedure: Procedure) => Stream.Stream<Exit, QueryError>
  /** What `Live` needs. Every client that Synod makes has it. */
  readonly liveQueries?: {
    /** The answers to several queries, of one moment. `begin` gets a function that names them, at once and again later. */
    readonly all: (
      begin: (follow: (procedures: ReadonlyArray<Procedure>) => void) => void,
    ) => Stream.Stream<ReadonlyArray<Exit>, QueryError>
    /** Waits until the open live queries show all that was acknowledged before. */
    readonly caughtUp: Effect.Effect<void>
    /** Why waiting queries have had no answer for two seconds, as without a majority. Otherwise it is `undefined`. */
    readonly stall: Stream.Stream<string | undefined>
  }
  /**
   * Watches the changes of a service from an index on, or only new ones (`null`). Each change comes once, and in order.
   */
  readonly watch: (
    service: string,
    from: number | null,
    options?: WatchOptions,
  ) => Stream.Stream<Changed, WatchError>
  /** The status of every node. A node that the cluster has left is listed only until the client has learned that. */
  readonly status: Effect.Effect<ReadonlyArray<NodeStatus>>
  /**
   * The reason why no node can be reached, now and whenever it changes. It is `undefined` while a node can be reached,
   * and before the first attempt. The stream ends with the client.
   */
  readonly outage: Stream.Stream<string | undefined>
  /** What `SignIn` needs. A client has it with the option `userToken`. */
  readonly signIn?: { readonly refresh: Effect.Effect<void>; readonly users: Stream.Stream<number> } | undefined
  /** What transactions and lists need to reach single partitions. A client that wraps another should pass it on. */
  readonly partitions?: ClientPartitions | undefined
}

/**
 * The partitions that a client knows.
 *
 * @internal
 */
export interface ClientPartitions {
  /** Empty until it hears of a second partition. */
  readonly directory: Directory
  /** A client of only the partition at its own addresses. */
  readonly home: ReplicatedClientService
  /** A client of only this partition. */
  at(partition: Partition): Effect.Effect<ReplicatedClientService>
  learn(directory: Directory, homeFrom?: number): void
  /** The client of the likely owner. It follows no hints. */
  clientFor(request: Procedure): Effect.Effect<ReplicatedClientService>
  /** Learns from an error of such a client. Returns whether the request should go elsewhere. */
  follows(error: CallError, request: Procedure): boolean
}
