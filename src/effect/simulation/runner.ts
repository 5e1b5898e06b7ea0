/**
 * A simulated runner of Effect Cluster.
 *
 * @module
 */
import { Layer, Option } from "effect"
import { RunnerAddress, RunnerHealth, Runners, Sharding, ShardingConfig } from "effect/cluster"
import * as MessageStorage from "../cluster/MessageStorage.ts"
import * as RunnerStorage from "../cluster/RunnerStorage.ts"

/** Effect's own `Sharding` on the group. Runners have no connections to each other, so all messages go by the storage. */
export const runner = (host: string, config: Partial<ShardingConfig.ShardingConfig["Service"]>) =>
  Sharding.layer.pipe(
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provideMerge([RunnerStorage.layer, MessageStorage.layer]),
    Layer.provide(ShardingConfig.layer({ ...config, runnerAddress: Option.some(RunnerAddress.make(host, 1)) })),
  )
