/** The routes of a node. It describes most of them in OpenAPI. For the others, it is asked for each path in the source. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Effect, FileSystem, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "../../src/mod.ts"
import { deployed } from "../serve/fixture.ts"
import type { File } from "../tidiness/rule.ts"
import { describedBy, type OpenApi } from "./openApi.ts"

/** Stands for the services of a user. */
const Own = ReplicatedService.make("Own", {
  rpcs: RpcGroup.make(Rpc.make("Call")),
  state: Schema.Null,
  initial: null,
  changes: Schema.Null,
  handlers: {
    *Call(state) {
      return [state, undefined]
    },
  },
})

/** Starts a node on this machine, and asks it. */
export const routesOf = (files: ReadonlyArray<File>): Promise<ReadonlyArray<string>> =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const settings = { node: "a", members: "a=127.0.0.1:0:0", secret: "x".repeat(32), disk: "new", directory }
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    yield* Layer.build(Layer.provide(deployed(settings, { services: [Own] }), logger))
    const [origin] = /(?<=serves clients at )http:\/\/127\.0\.0\.1:\d+/.exec(lines.join())!
    const ask = (method: string, path: string) => Effect.promise(() => fetch(origin + path, { method }))
    const description = yield* ask("GET", "/openapi.json")
    const openApi: OpenApi = yield* Effect.promise(() => description.json())
    const facts = [...describedBy(openApi)]
    for (const path of new Set(files.flatMap(({ text }) => text.match(/(?<=")(\/[a-z][a-z\d.-]*)+(?=")/g) ?? []))) {
      for (const method of ["GET", "POST"].filter(() => !(path in openApi.paths))) {
        const { body, status } = yield* ask(method, path)
        yield* Effect.promise(async () => await body?.cancel())
        if (status === 404 || status === 405) continue
        facts.push(`${method} ${path}`)
        break
      }
    }
    return facts
  }).pipe(
    Effect.scoped,
    Effect.provide(NodeFileSystem.layer),
    Effect.runPromise,
  )
