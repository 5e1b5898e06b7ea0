/** An API that answers five requests per user and hour, whichever of its three processes is asked. */
import { Config, Effect, Layer, ManagedRuntime } from "effect"
import { RateLimiter } from "effect/persistence"
import * as Synod from "@synod/synod/effect"

const Limiter = RateLimiter.layer.pipe(
  Layer.provide(Synod.RateLimiterStore.layer),
  Layer.provide(Synod.Group.layerEmbedded()),
)

const greet = (user: string) =>
  RateLimiter.RateLimiter.use((limiter) => limiter.consume({ key: user, limit: 5, window: "1 hour" })).pipe(
    Effect.match({
      onSuccess: ({ remaining }) => new Response(`Hello ${user}, you have ${remaining} left\n`),
      onFailure: ({ reason }) =>
        new Response(`${reason.message}\n`, { status: reason._tag === "RateLimitExceeded" ? 429 : 503 }),
    }),
  )

const runtime = ManagedRuntime.make(Limiter)
const port = await runtime.runPromise(Config.Port("PORT"))
Deno.serve({ hostname: "127.0.0.1", port }, ({ url }) => runtime.runPromise(greet(new URL(url).pathname.slice(1))))
