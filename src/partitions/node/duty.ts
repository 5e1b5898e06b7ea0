/**
 * What a node's tasks for its partition share.
 *
 * @module
 */
import { Cause, Effect, type Option, type Redacted } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Partition } from "../../model/Partition.ts"
import type { View } from "../../model/View.ts"
import type { TransportTo } from "../../replicated/client/Discovery.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ClientPartitions } from "../../replicated/client/ReplicatedClientService.ts"
import type { Credentials } from "../state.ts"
import type { LocalPartition } from "./LocalPartition.ts"
import type { Partitions } from "../contract.ts"

/** What the tasks need to know of their node. */
export interface Node {
  readonly id: NodeId
  /** `null` until the log has decided on one. */
  readonly clusterId: () => string | null
  readonly view: () => View
  /** Reaches a node of any cluster. */
  readonly transportTo: TransportTo
  readonly secret: Redacted.Redacted
  readonly token: Option.Option<Redacted.Redacted>
}

export interface Duty {
  readonly node: Node
  readonly local: LocalPartition
  readonly partitions: ClientPartitions
  readonly credentials: Credentials
  /** Calls the service of this partition. */
  readonly own: Effect.Success<typeof Partitions.client>
}

/** Makes a typed client of one partition. */
export const clientAt = <A>(
  { partitions }: Duty,
  partition: Partition,
  make: Effect.Effect<A, never, ReplicatedClient>,
): Effect.Effect<A> => Effect.provideServiceEffect(make, ReplicatedClient, partitions.at(partition))

/** Repeats an effect until it succeeds, and logs each new reason once. `what` completes "cannot …". */
export const persist = Effect.fnUntraced(function* <A>(what: string, run: Effect.Effect<A, Error>) {
  let logged: string | undefined
  for (;; yield* Effect.sleep("1 second")) {
    const exit = yield* Effect.exit(run)
    if (exit._tag === "Success") return exit.value
    const problem = messageOf(Cause.squash(exit.cause))
    if (problem !== logged) yield* Effect.logWarning(`this partition cannot ${what}, and keeps trying: ${problem}`)
    logged = problem
  }
})
