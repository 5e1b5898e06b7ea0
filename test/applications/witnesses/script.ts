/** Where the witnesses run. None of this knows the search. */
import { Effect, Option } from "effect"
import type { Actor, ReplicatedClient } from "@synod/synod"
import { type EnqueuedJob, TestActor, TestCluster } from "@synod/synod/testing"
import { contractOf } from "../../../src/actors/contract.ts"
import { evenStart } from "../../../src/model/Partition.ts"
import type { Witness } from "../Application.ts"

/** Runs a script on one machine, where messages arrive at once, and days pass quickly. */
export const alone =
  (script: Effect.Effect<boolean, unknown, ReplicatedClient | TestActor>): Witness => ({ services }) =>
    Effect.provide(script, TestActor.layer({ services }))

/** Runs a script on two partitions, so that it can hold messages up. */
export const onPartitions =
  (script: Effect.Effect<boolean, unknown, ReplicatedClient | TestCluster>): Witness => ({ services }) =>
    Effect.provide(script, TestCluster.layer({ services, partitions: 2, workers: "none" }))

/** A key of this type of actor that the partition owns. */
export const keyAt = (actor: Actor.Usable, partition: 0 | 1): string => {
  const { bucketOf } = contractOf(actor, "keyAt")
  const keys = Array.from("abcdefghijklmnopqrstuvwxyz")
  return Option.getOrThrow(
    Option.fromUndefinedOr(keys.find((key) => +(bucketOf(key) >= evenStart(1, 2)) === partition)),
  )
}

/** Lets the messages between the partitions arrive. */
export const settle: Effect.Effect<void> = Effect.sleep("1 second")

/** Runs an effect while no message passes between the partitions. */
export const apart = Effect.fnUntraced(function* <E, R>(effect: Effect.Effect<unknown, E, R>) {
  const { heal, isolate } = yield* TestCluster
  yield* isolate
  yield* effect
  yield* heal
  yield* Effect.sleep("5 seconds")
})

/** Runs one attempt at each of these jobs, in their order, and ends each with its success. */
export const finish = <Payload, Failure, E, R>(
  jobs: ReadonlyArray<EnqueuedJob<Payload, void, Failure>>,
  attempt: (payload: Payload) => Effect.Effect<void, E, R>,
): Effect.Effect<void, E, R> =>
  Effect.forEach(jobs, (job) => Effect.andThen(attempt(job.payload), job.succeed()), { discard: true })
