/** Handlers do not check watches, so a node warns of an open service that leaves them to the middleware of its procedures. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Logger, Predicate, Schema, Stream } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { ReplicatedService } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"

class SignIn extends RpcMiddleware.Service<SignIn>()("SignIn", { error: Schema.String }) {}

const chat = (name: string, more: object) =>
  ReplicatedService.make(name, {
    rpcs: RpcGroup.make(Rpc.make("Post", { payload: { tenant: Schema.String } })).middleware(SignIn),
    state: Schema.Null,
    initial: null,
    changes: Schema.String,
    topics: (tenant) => [tenant],
    open: true,
    handlers: {
      *Post(state, { tenant }) {
        return [state, undefined, [tenant]]
      },
    },
    ...more,
  })

const ownTopics = Layer.succeed(
  SignIn,
  (effect, { headers, payload }) =>
    Predicate.hasProperty(payload, "topics") && payload.topics !== headers["tenant"]
      ? Effect.fail("not yours")
      : effect,
)

it.effect("the warning names the service and a cure, which keeps a guest to its own topics", () => {
  const cured = chat("Cured", { watchMiddleware: [SignIn] })
  const services = [chat("Chat", {}), cured, chat("Closed", { open: false }), chat("Silent", { changes: Schema.Never })]
  const warnings = new Set<string>()
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && warnings.add(String(message)))
  const firstOf = (topics: string | undefined) =>
    Effect.match(Stream.runCollect(Stream.take(cured.watch({ from: 0, topics, headers: { tenant: "acme" } }), 1)), {
      onSuccess: (all) => all.flatMap(({ changes }) => changes),
      onFailure: String,
    })
  return Effect.gen(function* () {
    const { Post } = yield* cured.client
    for (const tenant of ["other", "acme"]) yield* Post({ tenant })
    expect(yield* Effect.forEach(["acme", "other", undefined], firstOf)).toEqual([["acme"], "not yours", "not yours"])
    expect([...warnings]).toEqual([expect.stringMatching(/^service "Chat": .*every topic.*"watchMiddleware"/)])
  }).pipe(
    Effect.provide(TestCluster.layer({ services: services.map((service) => service.provide(ownTopics)) })),
    Effect.provide(Logger.layer([logger])),
  )
})
