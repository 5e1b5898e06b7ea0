/** The job that takes a post to a webhook. Users choose the URL, so it reaches only the origins in `CHAT_WEBHOOKS`. */
import { Config, Effect, Schedule, Schema } from "effect"
import { FetchHttpClient, HttpBody, HttpClient, HttpClientResponse } from "effect/http"
import { Job } from "@synod/synod"

const origins = Config.withDefault(Config.Array(Schema.URL, "CHAT_WEBHOOKS"), [])

export const Deliver = Job.make("Deliver", {
  payload: Schema.Struct({ url: Schema.String, post: Schema.Json }),
  retry: Schedule.upTo(Schedule.exponential("1 second"), { times: 8 }),
  timeout: "10 seconds",
  run: Effect.fnUntraced(
    function* ({ url, post }, { id }) {
      const isAllowed = (yield* origins).some(({ origin }) => origin === URL.parse(url)?.origin)
      // A defect is not retried.
      if (!isAllowed) return yield* Effect.die(new Error("The operator does not allow webhooks at this origin."))
      const options = { body: HttpBody.jsonUnsafe(post), headers: { "idempotency-key": id } }
      yield* HttpClientResponse.filterStatusOk(yield* HttpClient.post(url, options))
    },
    Effect.provideService(FetchHttpClient.RequestInit, { redirect: "error" }),
    Effect.provide(FetchHttpClient.layer),
  ),
})
