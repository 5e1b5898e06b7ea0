/** examples/chat on a real node: its sign-in, and what a guest with a ticket can reach. */
import { expect, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Redacted, References, Schema, Stream } from "effect"
import { Mac, SecureRandom } from "effect/crypto"
import { Jwk, Jwt } from "effect/jose"
import { Rpc, RpcClient, RpcGroup } from "effect/rpc"
import { ReplicatedService, WebSocketClient } from "@synod/synod"
import { Auth, Room, User } from "../../examples/chat/contracts.ts"
import { openRoutes, services } from "../../examples/chat/main.ts"
import { auth } from "../../examples/chat/signIn.ts"
import { freePorts, temporaryDirectory } from "../cli/program.ts"
import { deployed } from "../serve/fixture.ts"

const [secret, token] = ["5".repeat(64), "a token that is long enough"]
const configured = (env: Record<string, string>) => ConfigProvider.layer(ConfigProvider.fromEnv({ env }))

const ticketOf = (k: string, claims: { sub: string; exp?: number }) =>
  Jwk.importSecret(Redacted.make({ kty: "oct", k }), "HS256").pipe(
    Effect.flatMap((key) => Jwt.sign(Schema.Unknown, claims, key)),
    Effect.map(Redacted.value),
    Effect.provide(Layer.provide(Mac.layerWebCrypto, SecureRandom.layerWebCrypto)),
  )

const general = { team: "acme", name: "general" }
/** An actor's contract has no `watch`, but its service can still be asked for one. */
const Watched = ReplicatedService.contract("Room", {
  rpcs: RpcGroup.make(Rpc.make("None")).middleware(Auth),
  changes: Schema.Json,
})

const visit = Effect.fnUntraced(function* (url: string) {
  const post = (path: string, ticket = "", body?: unknown) =>
    Effect.promise(async () => {
      const headers = { ticket, "content-type": "application/json" }
      const response = await fetch(`${url}/${path}`, { method: "POST", headers, body: JSON.stringify(body) })
      return { status: response.status, text: await response.text() }
    })
  const statusOf = (...request: Parameters<typeof post>) => Effect.map(post(...request), ({ status }) => status)
  const signIn = (name: string, password: string) => post("sign-in", "", { name, password })

  const { text: ada } = yield* signIn("ada", "her password")
  expect(yield* signIn("ada", "not her password")).toEqual({ status: 401, text: "" })
  expect([yield* signIn("Ada!", "her password"), yield* signIn("bob", "short")]).toMatchObject([{ status: 400 }, {
    status: 400,
  }])
  expect(yield* (yield* User.client)("ada").Hash()).toMatch(/^\$pbkdf2-sha256\$/)

  yield* post("v1/actors/Team/acme/Create", ada)
  yield* post("v1/actors/Room/acme/general/Post", ada, { text: "the plan" })
  const latest = (ticket: string) =>
    Effect.map(post("v1/actors/Room/acme/general/Latest", ticket, { limit: 9 }), ({ text }) => text)
  expect(yield* latest(ada)).toContain("the plan")

  const exp = Date.now() / 1000 + 3600
  const bad = yield* Effect.all([
    ticketOf("6".repeat(64), { sub: "ada", exp }),
    ticketOf(secret, { sub: "ada", exp: 1 }),
    ticketOf(secret, { sub: "ada" }),
  ])
  for (const ticket of ["", "ada", ...bad]) expect(yield* latest(ticket)).toContain("SignedOut")

  const eve = yield* ticketOf(secret, { sub: "eve", exp })
  expect(yield* latest(eve)).toContain("Forbidden")
  const closed = yield* Effect.all([
    statusOf("v1/actors/User/ada/Hash", eve),
    statusOf("v1/actors/User/bob/Register", eve, { hash: "mine" }),
    statusOf("v1/actors/User/eve/Joined", eve, { team: "acme" }),
    statusOf("v1/actors/Room/acme/general/Notice", ada, { kind: "reminder", text: "hello" }),
    statusOf("v1/services/Room/_messages", eve, { limit: 9, onlyFaulty: false }),
  ])
  // A guest lacks the token, and an internal procedure has no route.
  expect(closed).toEqual([401, 401, 404, 404, 401])

  const refusals = yield* Effect.all([
    Effect.flip(Room.list()),
    Effect.flip(Effect.flatMap(User.client, (user) => user("ada").Hash())),
    Effect.flip(Stream.runDrain(Room.live(general).Latest({ limit: 9 }))),
    Effect.flip(Stream.runDrain(Watched.watch())),
  ]).pipe(RpcClient.withHeaders({ ticket: eve }), Effect.provide(WebSocketClient.layer({ urls: [url] })))
  const rejected = (words: string) => ({ _tag: "Rejected", problem: expect.stringContaining(words) })
  expect(refusals).toMatchObject([
    rejected('has no procedure "_list"'),
    rejected('has no procedure "Hash"'),
    { _tag: "Forbidden" },
    rejected("does not let this caller watch"),
  ])
})

it.live("only the right password gives a ticket, and a ticket opens nothing of another team", () => {
  const port = freePorts()
  const members = `a=127.0.0.1:${port}:${port + 100}`
  const settings = { node: "a", members, secret, token, directory: temporaryDirectory(), disk: "new" }
  return visit(`http://127.0.0.1:${port + 100}`).pipe(
    Effect.provide(
      Layer.provide(
        deployed(settings, { services, openRoutes }),
        configured({ CHAT_SECRET: secret, SYNOD_TOKEN: token }),
      ),
    ),
    Effect.provideService(References.MinimumLogLevel, "Error"),
  )
})

it.live.each([
  { SYNOD_TOKEN: token },
  { SYNOD_TOKEN: token, CHAT_SECRET: "shortsecret" },
  { CHAT_SECRET: secret },
])(
  "the middleware refuses to start with only %o",
  (env) =>
    Effect.map(
      Effect.isFailure(Layer.build(Layer.provide(auth, configured(env)))),
      (hasFailed) => expect(hasFailed).toBe(true),
    ),
)
