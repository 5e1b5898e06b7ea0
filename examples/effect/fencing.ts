/**
 * A runner of Effect Cluster stalls in the middle of a request, for longer than its lease. Another runner takes over its
 * entity. When the first wakes up, it still believes that it holds the shard. Its fencing token gives it away.
 */
import { Console, Effect, Fiber, Layer, Option, References, Schema } from "effect"
import { ClusterSchema, Entity, RunnerAddress, RunnerHealth, Runners, Sharding, ShardingConfig } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { NodeId, ReplicatedClient } from "@synod/synod"
import { MultiPaxos } from "@synod/synod/protocols"
import { Replica } from "@synod/synod/serve"
import { Cluster, Simulation } from "@synod/synod/testing"
import * as Synod from "@synod/synod/effect"

let highest = 0

/** Stands for another system. It remembers the highest token, and refuses a lower one. */
const write = (runner: string, token: number) =>
  Effect.suspend(() => {
    if (token < highest) return Console.log(`${runner} is refused: its token is ${token}, and ${highest} has been seen`)
    highest = token
    return Console.log(`${runner} writes with token ${token}`)
  })

const Account = Entity.make("Account", [
  Rpc.make("Pay", { success: Schema.String }).annotate(ClusterSchema.Persisted, true),
])

const accounts = (runner: string) =>
  Account.toLayer(Effect.gen(function* () {
    const token = yield* Synod.fencingToken
    return { Pay: () => write(runner, token).pipe(Effect.delay("1 second"), Effect.as(runner)) }
  }))

const story = Effect.gen(function* () {
  const [id, a, b] = [NodeId.NodeId.make("group"), NodeId.NodeId.make("a"), NodeId.NodeId.make("b")]
  const group = yield* Cluster.make({
    nodes: [id],
    layer: () =>
      Layer.provide(Replica.layer({ id, services: Synod.services }), MultiPaxos.layer({ id, members: [id] })),
  })
  const client = ReplicatedClient.layerMemory({ [id]: yield* group.on(id)(Replica) })
  const layer = (runner: string) =>
    accounts(runner).pipe(
      Layer.provideMerge(Sharding.layer),
      Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
      Layer.provide([Synod.RunnerStorage.layer, Synod.MessageStorage.layer]),
      Layer.provide([
        client,
        ShardingConfig.layer({ runnerAddress: Option.some(RunnerAddress.make(runner, 1)), shardsPerGroup: 1 }),
      ]),
    )

  const first = yield* Cluster.make({ nodes: [a], layer })
  yield* Effect.sleep("3 seconds")
  const paid = yield* Effect.forkChild(first.on(a)(Effect.flatMap(Account.client, (account) => account("1").Pay())))
  yield* Effect.sleep("500 millis")
  yield* Console.log("a stalls")
  const resume = first.hardware(a).pause()
  yield* Cluster.make({ nodes: [b], layer })
  yield* Effect.sleep("40 seconds")
  resume()
  yield* Console.log(`The caller hears from ${yield* Fiber.join(paid)}`)
})

await Effect.runPromise(Simulation.run(Effect.provideService(story, References.MinimumLogLevel, "None"), { seed: 1 }))
