/**
 * What a node's tasks for its partition share.
 *
 * @module
 */
import { Cause, Effect } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import type { Partition } from "../../model/Partition.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ClientPartitions } from "../../replicated/client/ReplicatedClientService.ts"
import type { LocalPartition } from "../../replicated/replica/LocalPartition.ts"
import type { Credentials } from "../../replicated/wire/partitions.ts"
import type { Partitions } from "../../services/partitions/contract.ts"

export interface Duty {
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
