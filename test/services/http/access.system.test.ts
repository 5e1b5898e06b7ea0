/** Middleware and open services behind the port of a node that has a token. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Context, Effect, FileSystem, Layer, References, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { ReplicatedService } from "../../../src/mod.ts"
import { command } from "../../cli/inProcess.ts"
import { freePorts } from "../../cli/program.ts"
import { deployed } from "../../serve/fixture.ts"

class Stranger extends Schema.TaggedError<Stranger>()("Stranger", {}) {}
class Visitor extends Context.Service<Visitor, string>()("Visitor") {}
class Door extends RpcMiddleware.Service<Door, { provides: Visitor }>()("Door", { error: Stranger }) {}

const door = Layer.succeed(Door, (effect, { headers }) => {
  const name = headers["authorization"] ?? headers["x-name"]
  return name === undefined ? Effect.fail(new Stranger()) : Effect.provideService(effect, Visitor, name)
})

const bookOf = (name: string, open: boolean) =>
  ReplicatedService.make(name, {
    rpcs: RpcGroup.make(Rpc.make("Sign", { success: Schema.String })).middleware(Door),
    state: Schema.Int,
    initial: 0,
    changes: Schema.String,
    provided: { Visitor: Schema.String },
    open,
    handlers: {
      *Sign(count) {
        const line = `${count + 1}. ${yield* Visitor}`
        return [count + 1, line, [line]]
      },
    },
  }).provide(door)

const token = "a token that is long enough"

it.live("Only an open service answers without the token, and middleware sees every header but that token", () =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const port = freePorts()
    const settings = { node: "a", members: `a=127.0.0.1:0:${port}`, secret: token, token, directory, disk: "new" }
    yield* Layer.build(deployed(settings, { services: [bookOf("Guests", true), bookOf("Staff", false)] }))
    const send = (method: string, path: string, headers: Record<string, string>) =>
      fetch(`http://127.0.0.1:${port}/v1/services/${path}`, { method, headers })
    const sign = async (service: string, headers: Record<string, string> = {}) => {
      const response = await send("POST", `${service}/Sign`, headers)
      const body = await response.json()
      return response.ok ? body : `${response.status} ${body.title}`
    }
    const authorization = `Bearer ${token}`
    yield* Effect.promise(async () => {
      expect(await sign("Guests")).toBe("403 Stranger")
      // Two callers do not share a key.
      for (const [name, line] of [["Ada", "1. Ada"], ["Tony", "2. Tony"], ["Ada", "1. Ada"]] as const) {
        expect(await sign("Guests", { authorization: name, "idempotency-key": "a" })).toBe(line)
      }
      for (const service of ["Staff", "KeyValue", "Guests/../Staff", "Guests/%2E%2E/Staff", "Guests%2F..%2FStaff"]) {
        expect(await sign(service, { "x-name": "Ada" })).toBe("401 Unauthorized")
      }
      expect(await sign("Staff", { authorization })).toBe("403 Stranger")
      expect(await sign("Staff", { authorization, "x-name": "Ada" })).toBe("1. Ada")

      expect(await (await send("GET", "Guests/watch", {})).json()).toMatchObject({ status: 403, title: "Stranger" })
      const events = (await send("GET", "Guests/watch?index=2", { "x-name": "Ada" })).body?.pipeThrough(
        new TextDecoderStream(),
      )
      let text = ""
      for await (const part of events ?? []) if ((text += part).includes("data:")) break
      expect(text).toContain(`data: {"index":2,"changes":["2. Tony"]}`)

      const flags = ["--nodes", `127.0.0.1:${port}`, "--header", "X-Name: Leslie"]
      expect(await command("call", "Guests", "Sign", ...flags)).toMatchObject({ code: 0, out: `"3. Leslie"` })
    })
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), Effect.provide(NodeFileSystem.layer)))
