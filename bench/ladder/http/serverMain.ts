/**
 * An HTTP server with only the lower layers of a node. Its arguments are the top layer and the port.
 *
 * @module
 */
import { Context, Effect, Layer, Schema, Struct } from "effect"
import { createServer } from "node:http"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Replica, ReplicatedClient } from "../../../src/replicated/mod.ts"
import * as Server from "../../../src/replicated/server/mod.ts"
import { directRoutes } from "../../../src/services/http/direct.ts"
import { instant } from "../../clients/instant.ts"
import { say } from "../../live/orders.ts"
import { hostname } from "../../live/ports.ts"
import { runMain } from "../program.ts"
import { Counter } from "./Counter.ts"

const [node, listen] = [NodeId.make("a"), { hostname, port: Number(Deno.args[1]) }]

const decoder = new TextDecoder()

let count = 0
const add = (payload: string) => {
  const { by }: { readonly by: number } = JSON.parse(payload)
  const text = `${count += by}`
  return { status: 200, text, headers: { "content-type": "application/json", "content-length": `${text.length}` } }
}

const floor = Effect.callback<void>((resume) => {
  createServer((incoming, outgoing) => {
    let payload = ""
    incoming.on("data", (chunk) => payload += chunk).on("end", () => {
      const { headers, status, text } = add(payload)
      outgoing.writeHead(status, headers).end(text)
    })
  }).listen(listen.port, hostname, () => resume(Effect.void)).keepAliveTimeout = 0
})

const port = Server.make({
  node,
  listen,
  directRoutes: () => ({ body }) => Effect.succeed(add(decoder.decode(body))),
})

const API = Effect.gen(function* () {
  const client = Context.get(yield* Layer.build(ReplicatedClient.layerMemory({ [node]: instant })), ReplicatedClient)
  yield* Server.make({ node, listen, directRoutes: directRoutes([Counter], { client, versions: {} }, () => ({})) })
})

runMain(
  Effect.gen(function* () {
    const servers = { floor, port, API }
    yield* servers[yield* Schema.decodeUnknownEffect(Schema.Literals(Struct.keys(servers)))(Deno.args[0])]
    yield* say({ isReady: true })
    return yield* Effect.never
  }).pipe(Effect.provideService(Replica, instant)),
)
