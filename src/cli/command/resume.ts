/**
 * `synod partitions resume`.
 *
 * @module
 */
import { Context, Effect, Layer, Option, Struct } from "effect"
import { Argument, Command } from "effect/cli"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as Cluster from "../cluster.ts"
import { print } from "../output.ts"
import { accessOf, client } from "./asClient.ts"
import { runCommand } from "./ending.ts"
import { boolean, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

export const resumeCommand = Command.make(
  "resume",
  {
    ...client,
    access: Struct.omit(client.access, ["nodes", "cluster"]),
    addresses: Argument.String("addresses").pipe(
      Argument.withDescription("One argument per partition, restored or not: its nodes' addresses, as in --nodes"),
      Argument.atLeast(1),
    ),
    acceptsLoss: boolean("accept-loss", "Go on although the partitions are not from one backup"),
  },
  Effect.fnUntraced(function* ({ acceptsLoss, access, addresses, operatorToken }) {
    const { lossInWords, resume } = yield* Modules.resume
    const connect = Effect.fnUntraced(function* (nodes: string) {
      const own = yield* accessOf({ access: { ...access, nodes, cluster: Option.none() }, operatorToken })
      return Context.get(yield* Layer.build(Cluster.layer(own)), ReplicatedClient)
    })
    const done = yield* resume(yield* Effect.forEach(addresses, connect), acceptsLoss)
    const loss = done.lost + done.repeated === 0 ? "" : `. ${lossInWords(done)}`
    yield* print(done, `All ${done.partitions} partitions serve${loss}`)
  }, (effect) => runCommand(Effect.scoped(effect))),
).pipe(withJson, Command.withDescription("Checks restored partitions against each other, and lets them serve"))
