/**
 * Three nodes agree on lunch by Paxos, on a network in memory and in real time. All propose a dish at the same time.
 * Run it with `deno run examples/decide-a-value.ts`.
 *
 * @module
 */
import { Console, Effect, Layer, Schema } from "effect"
import { Consensus, Paxos } from "@synod/synod/protocols"
import { NodeId } from "@synod/synod/role"
import { Network, Storage } from "@synod/synod/serve"

const Dish = Schema.Literals(["soup", "pasta", "salad"])
type Dish = typeof Dish.Type

const [ada, barbara, grace] = [NodeId.NodeId.make("ada"), NodeId.NodeId.make("barbara"), NodeId.NodeId.make("grace")]
const members = [ada, barbara, grace]

/** Starts a node with its own disk. */
const start = (id: NodeId.NodeId) =>
  Layer.build(Paxos.layer({ id, members }).pipe(Layer.provide(Storage.layerMemory())))

/** The code of an application. It names the problem, not the protocol. */
const propose = Effect.fnUntraced(function* (name: string, dish: Dish) {
  const lunch = yield* Consensus.over(Dish)
  yield* Console.log(`${name} proposes ${dish}`)
  const chosen = yield* lunch.propose("lunch", dish)
  yield* Console.log(`${name} learns that it is ${chosen}`)
})

const program = Effect.gen(function* () {
  const [atAda, atBarbara, atGrace] = yield* Effect.all([start(ada), start(barbara), start(grace)])
  yield* Effect.all([
    Effect.provide(propose("Ada", "soup"), atAda),
    Effect.provide(propose("Barbara", "pasta"), atBarbara),
    Effect.provide(propose("Grace", "salad"), atGrace),
  ], { concurrency: "unbounded" })
})

await Effect.runPromise(Effect.scoped(Effect.provide(program, Network.layerMemory())))
