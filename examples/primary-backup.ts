/**
 * Primary/backup with a single view server, in simulated time. The group survives the death of a primary, and that of
 * the view server, but not both. Run it with `deno run examples/primary-backup.ts`.
 *
 * @module
 */
import { Console, Effect, Exit, Layer, References, Scope } from "effect"
import { NodeId, ReplicatedClient, ViewService } from "@synod/synod"
import { PrimaryBackup, ReplicatedLog } from "@synod/synod/protocols"
import { Replica } from "@synod/synod/serve"
import { Cluster, Simulation } from "@synod/synod/testing"

const [a, b, c] = [NodeId.NodeId.make("a"), NodeId.NodeId.make("b"), NodeId.NodeId.make("c")]

/** A server of the group "orders". It needs a network, a disk, and a client of the view service. */
const server = (id: NodeId.NodeId) =>
  PrimaryBackup.layer({ id, members: [a, b, c], backups: 1 }).pipe(Layer.provide(ViewService.layer("orders")))

/** The view service on a log of one node. On a consensus log of three, it would survive the death of one. */
const id = NodeId.NodeId.make("views")
const viewServer = Replica.layer({ id, services: [ViewService] }).pipe(Layer.provide(ReplicatedLog.layerMemory(id)))

const program = Effect.gen(function* () {
  const life = yield* Scope.fork(yield* Effect.scope)
  const views = yield* Effect.provide(Replica, yield* Layer.buildWithScope(viewServer, life))
  const client = () => ReplicatedClient.layerMemory({ views })
  const group = yield* Cluster.make({ nodes: [a, b, c], layer: (id) => Layer.provide(server(id), client()) })
  const { Get } = yield* Effect.provide(ViewService.client, yield* Layer.build(client()))

  const look = Get({ group: "orders" }).pipe(
    Effect.delay("1 second"),
    Effect.tap((view) => Console.log(PrimaryBackup.View.format(view))),
    Effect.map(({ primary }) => primary?.node ?? a),
  )
  const kill = (node: NodeId.NodeId) => Effect.andThen(group.crash(node), Console.log(`${node} dies`))
  const order = Effect.fnUntraced(function* (what: string) {
    const [node = a] = yield* group.up
    const outcome = yield* Effect.match(group.on(node)(Effect.flatMap(ReplicatedLog, (log) => log.propose(what))), {
      onSuccess: ({ slot }) => `is in slot ${slot}`,
      onFailure: ({ _tag }) => `fails with ${_tag}`,
    })
    yield* Console.log(`"${what}" ${outcome}`)
  })

  const first = yield* look
  yield* order("tea")
  yield* kill(first)
  const second = yield* look
  yield* order("milk")
  yield* Scope.close(life, Exit.void)
  yield* Console.log("the view server dies")
  yield* order("sugar")
  yield* kill(second)
  yield* Effect.sleep("1 minute")
  yield* order("biscuits")
  yield* Console.log("The backup has every order, but nobody can make it primary.")
})

// The servers would warn that they cannot reach the view server.
const quietly = Effect.provideService(program, References.MinimumLogLevel, "Error")
await Effect.runPromise(Simulation.run(quietly, { seed: 1 }))
