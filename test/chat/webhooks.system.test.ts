/** The webhooks of examples/chat, against a `fetch` that reaches no network. */
import { expect } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import { as } from "./as.ts"
import { inChat } from "./fixture.ts"

const url = "https://hooks.example/acme"

/** An endpoint that answers with a status, or never. */
const endpoint = (statusOf: (attempt: number) => number | "never") => {
  const requests: Array<{ text: string; key: string | null; redirect: string | undefined }> = []
  const fetch: typeof globalThis.fetch = (_, { body, headers, redirect } = {}) => {
    const { text } = JSON.parse(body instanceof Uint8Array ? new TextDecoder().decode(body) : String(body))
    const status = statusOf(requests.push({ text, key: new Headers(headers).get("idempotency-key"), redirect }))
    return status === "never" ? new Promise(() => {}) : Promise.resolve(new Response(null, { status }))
  }
  const config = ConfigProvider.fromEnv({ env: { CHAT_WEBHOOKS: "https://other.example,https://hooks.example" } })
  return {
    requests,
    layer: () => Layer.merge(Layer.succeed(FetchHttpClient.Fetch, fetch), ConfigProvider.layer(config)),
  }
}

const flaky = endpoint((attempt) => attempt === 1 ? 500 : attempt === 2 ? "never" : 204)
inChat("posts arrive in order, after an error and a timeout, each with its own key", function* ({ hall }) {
  yield* as("ada", hall.SetWebhook({ url }))
  yield* as("bob", Effect.forEach(["a", "b", "c"], (text) => hall.Post({ text })))
  yield* Effect.sleep("20 seconds")
  expect(flaky.requests.map(({ text }) => text)).toEqual(["a", "a", "a", "b", "c"])
  expect(new Set(flaky.requests.map(({ key }) => key)).size).toBe(3)
  expect(flaky.requests.every(({ redirect }) => redirect === "error")).toBe(true)
  expect(yield* as("ada", hall.Webhook())).toEqual({ url, error: null })
}, flaky.layer)

const dead = endpoint(() => 503)
inChat("a webhook that has used up its retries is turned off, and its owner sees why", function* ({ hall }) {
  yield* as("ada", Effect.all([hall.SetWebhook({ url }), hall.Post({ text: "a" }), Effect.sleep("280 seconds")]))
  expect(yield* as("ada", hall.Webhook())).toEqual({ url: null, error: expect.stringContaining("503") })
  yield* as("ada", Effect.all([hall.Post({ text: "b" }), Effect.sleep("1 second")]))
  expect(dead.requests.map(({ text }) => text).join("")).toBe("a".repeat(9))
}, dead.layer)

const unused = endpoint(() => 204)
inChat("a URL outside the allowed origins gets no request", function* ({ hall }) {
  const outside = ["http://hooks.example", "https://hooks.example:8443", "https://hooks.example@evil.example", "hooks"]
  for (const url of [...outside, "https://hooks.example.evil.example", "data:,"]) {
    yield* as("ada", Effect.all([hall.SetWebhook({ url }), hall.Post({ text: "a" }), Effect.sleep("2 seconds")]))
    expect(yield* as("ada", hall.Webhook())).toEqual({ url: null, error: expect.stringContaining("does not allow") })
  }
  expect(unused.requests).toEqual([])
}, unused.layer)
