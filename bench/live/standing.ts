/**
 * The status of the nodes of a cluster, and ways to wait for a change.
 *
 * @module
 */
import { Effect, Result } from "effect"
import type { NodeId } from "../../src/model/NodeId.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import type { Status } from "../../src/replicated/wire/messages.ts"

/** The part of a status that the nodes of every system can give. */
export type Standing = Pick<Status, "node" | "leader" | "reign" | "votes" | "applied" | "decided" | "snapshotEnd">

/** How often to check. */
const interval = "20 millis"

/** Waits until the condition holds. */
export const waitFor = <E, R>(holds: Effect.Effect<boolean, E, R>): Effect.Effect<void, E, R> =>
  Effect.asVoid(Effect.repeat(Effect.delay(holds, interval), { until: (isSo) => isSo }))

/** Looks until it finds something. */
export const firstFound = <A, E, R>(look: Effect.Effect<A | undefined, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(
    Effect.delay(look, interval),
    (found) => found === undefined ? firstFound(look) : Effect.succeed(found),
  )

/** The leader, once all nodes that answer agree on it. */
export const leaderAmong = <R>(
  statuses: Effect.Effect<ReadonlyArray<Standing>, never, R>,
): Effect.Effect<NodeId, never, R> =>
  firstFound(Effect.map(statuses, (all) => {
    const first = all[0]?.leader ?? undefined
    return all.every(({ leader }) => leader === first) ? first : undefined
  }))

/** The status of each node of Synod that answers. */
export const statuses = Effect.map(
  Effect.flatMap(ReplicatedClient, ({ status }) => status),
  (all) => all.flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : []),
)

/** The leader of Synod's nodes. */
export const leader = leaderAmong(statuses)
