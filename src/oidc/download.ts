/**
 * Finds and downloads the keys of an issuer, within bounds.
 *
 * @module
 */
import { Data, Effect, Schema, Stream } from "effect"
import { createLocalJWKSet } from "jose/jwks/local"
import { downloadTimeoutMs, maxDownloadBytes } from "./limits.ts"

/** Picks the key for a token's header. */
export type KeySet = ReturnType<typeof createLocalJWKSet>

/** The issuer is down, or its answer is of no use. */
export class NoKeys extends Data.TaggedError("NoKeys")<{ readonly problem: string }> {}

const tooSlow = Effect.fail(`it has not answered within ${downloadTimeoutMs / 1000} seconds`)

const Configuration = Schema.Struct({ issuer: Schema.String, jwks_uri: Schema.String })

const Keys = Schema.Struct({ keys: Schema.NonEmptyArray(Schema.Record(Schema.String, Schema.Json)) })

const isLoopback = ({ hostname }: URL): boolean => /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)

/** Whether nobody on the way can replace what comes from this address. */
export const isSecure = (url: URL): boolean =>
  url.protocol === "https:" || (url.protocol === "http:" && isLoopback(url))

/** Node says only "fetch failed", and keeps the reason in the cause. */
const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.cause === undefined ? error.message : reasonOf(error.cause) : String(error)

const textOf = (body: ReadableStream<Uint8Array>): Effect.Effect<string, string> =>
  Stream.fromReadableStream({ evaluate: () => body, onError: reasonOf }).pipe(
    Stream.mapAccumEffect(
      () => 0,
      (bytes, chunk) =>
        bytes + chunk.length > maxDownloadBytes
          ? Effect.fail(`its answer is longer than ${maxDownloadBytes} bytes`)
          : Effect.succeed([bytes + chunk.length, [chunk]] as const),
    ),
    Stream.decodeText(),
    Stream.mkString,
  )

const download = <A>(url: string, schema: Schema.Codec<A, unknown>): Effect.Effect<A, NoKeys> =>
  Effect.gen(function* () {
    const signal = yield* Effect.abortSignal
    const { body, status } = yield* Effect.tryPromise({
      try: () => fetch(url, { headers: { accept: "application/json" }, redirect: "manual", signal }),
      catch: reasonOf,
    })
    if (status >= 300 && status < 400) return yield* Effect.fail("it redirects, and no redirect is followed")
    if (status !== 200 || body === null) return yield* Effect.fail(`it answers with the status ${status}`)
    const decoded = Schema.decodeEffect(Schema.fromJsonString(schema))(yield* textOf(body))
    return yield* Effect.mapError(decoded, () => "its answer is not the JSON that OpenID Connect specifies")
  }).pipe(
    Effect.scoped,
    Effect.timeoutOrElse({ duration: downloadTimeoutMs, orElse: () => tooSlow }),
    Effect.mapError((problem) => new NoKeys({ problem: `${url}: ${problem}` })),
  )

/** Asks the issuer where its keys are, and downloads them. */
export const downloadKeys: (issuer: string) => Effect.Effect<KeySet, NoKeys> = Effect.fnUntraced(function* (issuer) {
  const found = yield* download(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`, Configuration)
  if (found.issuer !== issuer) {
    const problem = `it calls itself ${
      JSON.stringify(found.issuer.slice(0, 200))
    }; the option "issuer" must be exactly that`
    return yield* new NoKeys({ problem })
  }
  const url = URL.parse(found.jwks_uri)
  // An issuer elsewhere must not send the node to a port of its own machine.
  if (url === null || !isSecure(url) || (isLoopback(url) && !isLoopback(new URL(issuer)))) {
    return yield* new NoKeys({ problem: 'its "jwks_uri" is no https: address of another machine' })
  }
  const { keys } = yield* download(url.href, Keys)
  return createLocalJWKSet({ keys: [...keys] })
})
