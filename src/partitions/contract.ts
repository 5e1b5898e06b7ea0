/**
 * The procedures that change what a partition owns. Only the leaders of partitions and operators call them.
 *
 * @module
 */
import { Schema, Struct } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Directory, Partition } from "../model/Partition.ts"
import { ForOperators, NonTransactional, ReadOnly } from "../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"
import * as Wire from "../replicated/wire/ownership.ts"
import { serviceName } from "./names.ts"
import { Credentials, Joining, Samples } from "./state.ts"

/** A partition refuses a step, and nothing has changed. */
export class PartitionRefused
  extends Schema.TaggedError<PartitionRefused>()("PartitionRefused", { problem: Schema.String }) {
  override get message(): string {
    return this.problem
  }
}

export const noPartitions =
  "only a program with actors can have partitions, and only under a protocol with one leader, " +
  "so not under PBFT or Mencius"

const [error, epoch] = [PartitionRefused, Schema.Natural]

/** A node runs this service if it has actors, and one leader. */
export const Partitions = ReplicatedService.contract(serviceName, {
  rpcs: RpcGroup.make(
    Rpc.make("Report", { success: Wire.Report }).annotate(ReadOnly, true).annotate(ForOperators, false),
    // Answers only once the node has passed the checks at its start.
    Rpc.make("Serves", { success: Schema.Boolean }).annotate(ReadOnly, true),
    // Exchanges directories. The target of a split begins to serve when it finds itself in one.
    Rpc.make("Learn", { payload: { directory: Directory }, success: Directory }),
    // Takes the samples of new types of actors. The first partition also gets those of the others.
    Rpc.make("Register", { payload: { samples: Samples } }),
    // A type without rows takes another partition key. A tentative key serves once the leader has asked the others, and confirms.
    Rpc.make("Replace", { payload: { sample: Samples.value } }),
    Rpc.make("Samples", { success: Samples }).annotate(ReadOnly, true),
    Rpc.make("Confirm", { payload: { service: Schema.String, fingerprint: Schema.String } }),
    // An operator lets another partition key serve, which places all actors as before.
    Rpc.make("Accept", {
      payload: {
        service: Schema.String,
        fingerprint: Schema.String,
        strays: Schema.Int,
        /** Present if the earlier keys may no longer serve: what to note in their place. */
        sole: Schema.optionalKey(Samples.value.mapFields(Struct.pick(["source", "fingerprint"]))),
      },
    }),
    // An operator begins a split, or gives it up. Both are safe to repeat.
    Rpc.make("Split", { payload: { source: Partition, target: Partition }, error }),
    Rpc.make("Undo", { payload: { target: Schema.String, problem: Schema.String }, error }),
    // The steps of a split at its source, in their order. Each names the epoch that the last one has returned.
    Rpc.make("Copy", { payload: { target: Schema.String, samples: Samples }, success: epoch, error }),
    Rpc.make("Freeze", { payload: { epoch, forMs: Schema.Natural }, success: epoch, error }),
    Rpc.make("Cut", { payload: { epoch }, success: Schema.Boolean, error }),
    Rpc.make("Sweep", { payload: { epoch, text: Schema.String }, error }),
    Rpc.make("Finish", { payload: { epoch }, error }),
    Rpc.make("Note", { payload: { progress: Schema.Finite, problem: Schema.NullOr(Schema.String) } }),
    // The steps at its target. A page comes in pieces, and is applied with the last one.
    Rpc.make("Join", {
      payload: { source: Partition, target: Partition, epoch, credentials: Credentials, ...Joining.fields },
      error,
    }),
    Rpc.make("Receive", {
      payload: { epoch, number: Schema.Natural, text: Schema.String, isLast: Schema.Boolean, nowMs: Schema.Finite },
      error,
    }),
    // For a backup. `Seal` and `Release` take the number that `Hold` has returned, and answer whether that hold has lasted.
    Rpc.make("Hold", { payload: { backup: Schema.String, forMs: Schema.Natural }, success: epoch, error }),
    Rpc.make("Seal", { payload: { epoch, forMs: Schema.Natural }, success: Schema.Boolean }),
    Rpc.make("Release", { payload: { epoch }, success: Schema.Boolean }),
    Rpc.make("HeldFor", { success: Schema.NullOr(Schema.String) }).annotate(ReadOnly, true),
    // Lets a restored partition serve, once an operator has found all others.
    Rpc.make("Resume", { payload: { directory: Directory }, error }),
  ).annotateRpcs(NonTransactional, true).annotateRpcs(ForOperators, true),
})
