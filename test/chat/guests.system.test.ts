/** examples/chat on a real node: what a guest with a provider's token can reach. */
import { expect, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, References, Schema, Stream } from "effect"
import { Rpc, RpcClient, RpcGroup } from "effect/rpc"
import { ReplicatedService, WebSocketClient } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"
import { Room } from "../../examples/chat/contracts.ts"
import { RoomServer, TeamServer, UserServer } from "../../examples/chat/handlers.ts"
import { openRoutes } from "../../examples/chat/main.ts"
import { freePorts, temporaryDirectory } from "../cli/program.ts"
import { deployed } from "../serve/fixture.ts"
import { OpenIdProvider } from "../support/OpenIdProvider.ts"

const secret = "5".repeat(64)
const token = "a token that is long enough"

const general = { team: "acme", name: "general" }
/** An actor's contract has no `watch`, but its service can still be asked for one. */
const Watched = ReplicatedService.contract("Room", {
  rpcs: RpcGroup.make(Rpc.make("None")).middleware(Oidc.Auth),
  changes: Schema.Json,
})

const visit = Effect.fnUntraced(function* (url: string, provider: OpenIdProvider) {
  const post = (path: string, token: string, body?: unknown) =>
    Effect.promise(async () => {
      const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
      const response = await fetch(`${url}/${path}`, { method: "POST", headers, body: JSON.stringify(body) })
      return { status: response.status, text: await response.text() }
    })
  const statusOf = (...request: Parameters<typeof post>) => Effect.map(post(...request), ({ status }) => status)

  const ada = provider.tokenOf("ada")
  yield* post("v1/actors/Team/acme/Create", ada)
  yield* post("v1/actors/Room/acme/general/Post", ada, { text: "the plan" })
  const latest = (token: string) =>
    Effect.map(post("v1/actors/Room/acme/general/Latest", token, { limit: 9 }), ({ text }) => text)
  expect(yield* latest(ada)).toContain("the plan")

  const ofStandIn = Oidc.as(provider.idOf("ada")).headers.authorization.replace("Bearer ", "")
  for (const bad of ["", "ada", ofStandIn]) expect(yield* latest(bad)).toContain("Unauthenticated")

  const eve = provider.tokenOf("eve")
  expect(yield* latest(eve)).toContain("Forbidden")
  const closed = yield* Effect.all([
    statusOf("v1/actors/Team/acme/Introduce", ada, { id: "ada", name: "eve" }),
    statusOf("v1/actors/User/eve/Joined", eve, { team: "acme" }),
    statusOf("v1/actors/Room/acme/general/Notice", ada, { kind: "reminder", text: "hello" }),
    statusOf("v1/services/Room/_messages", eve, { limit: 9, onlyFaulty: false }),
  ])
  // A guest lacks the token, and an internal procedure has no route.
  expect(closed).toEqual([404, 404, 404, 401])

  const refusals = yield* Effect.all([
    Effect.flip(Room.list()),
    Effect.flip(Stream.runDrain(Room.live(general).Latest({ limit: 9 }))),
    Effect.flip(Stream.runDrain(Watched.watch())),
  ]).pipe(
    RpcClient.withHeaders({ authorization: `Bearer ${eve}` }),
    Effect.provide(WebSocketClient.layer({ urls: [url] })),
  )
  const rejected = (words: string) => ({ _tag: "Rejected", problem: expect.stringContaining(words) })
  expect(refusals).toMatchObject([
    rejected('has no procedure "_list"'),
    { _tag: "Forbidden" },
    rejected("does not let this caller watch"),
  ])
})

it.live("only the provider's tokens get in, and they open nothing of another team", () => {
  const provider = new OpenIdProvider()
  const signIn = Oidc.layer({ issuer: provider.variables.OIDC_ISSUER, audience: provider.variables.OIDC_CLIENT_ID })
  const services = [UserServer.provide(signIn), TeamServer.provide(signIn), RoomServer.provide(signIn)]
  const port = freePorts()
  const members = `a=127.0.0.1:${port}:${port + 100}`
  const settings = { node: "a", members, secret, token, directory: temporaryDirectory(), disk: "new" }
  const variables = ConfigProvider.layer(ConfigProvider.fromEnv({ env: { SYNOD_TOKEN: token } }))
  return visit(`http://127.0.0.1:${port + 100}`, provider).pipe(
    Effect.provide(Layer.provide(deployed(settings, { services, openRoutes }), variables)),
    Effect.provideService(References.MinimumLogLevel, "Error"),
  )
})
