/**
 * The middleware at a node.
 *
 * @module
 */
import { Clock, DateTime, Effect, Layer, Schema, type Scope } from "effect"
import { checkOptions } from "../internal/options.ts"
import { cannotDecide, runMode, validUntil } from "../mod.ts"
import { checkTime, expiryMsOf, invalid, userOf, volatile } from "./claims.ts"
import { Auth, Unauthenticated, User } from "./contract.ts"
import { downloadKeys, isSecure } from "./download.ts"
import { makeKeys } from "./Keys.ts"
import { maxTokenLength } from "./limits.ts"
import { makeVerify, type Verify } from "./signatures.ts"
import { signInPath } from "./standIn/page.ts"
import * as StandIn from "./standIn/tokens.ts"

/** Whose tokens to accept. */
export interface Options {
  /**
   * The provider's URL, exactly as its tokens have it in `iss`. Without one, `synod dev` accepts the tokens of `devRoutes`,
   * and a deployed node refuses to start.
   */
  readonly issuer: string | undefined
  /** What your tokens have in `aud`, or a list of such values. Without it, the tokens of other programs would get in. */
  readonly audience: string | ReadonlyArray<string> | undefined
  /** Further claims for handlers, such as `["org_id", "roles"]`. They are stored with messages and timers. Default: none. */
  readonly claims?: ReadonlyArray<string> | undefined
}

/** The node cannot start with these options. */
export class InvalidOptions extends Schema.TaggedError<InvalidOptions>()("InvalidOptions", { problem: Schema.String }) {
  override get message(): string {
    return `Oidc.layer: ${this.problem}`
  }
}

const noIssuer = 'the option "issuer" is not set. Only "synod dev" runs without one, since its stand-in lets anybody ' +
  "sign in as anybody. Give the URL of your provider"

const refuse = (problem: string) => new InvalidOptions({ problem })

const forProvider = Effect.fnUntraced(function* (issuer: string, audience: Options["audience"]) {
  const url = URL.parse(issuer)
  if (url === null || !isSecure(url) || url.search + url.hash + url.username + url.password !== "") {
    return yield* refuse(
      'the option "issuer" must be an https: URL without a query, such as "https://example.auth0.com/"',
    )
  }
  const audiences = [audience ?? []].flat()
  if (audiences.length === 0 || !audiences.every((one) => typeof one === "string" && one !== "")) {
    return yield* refuse('the option "audience" is not set; give the value that your tokens have in "aud"')
  }
  return makeVerify(yield* makeKeys(downloadKeys(issuer)), issuer, audiences)
})

const verifierFor: (options: Options) => Effect.Effect<Verify, InvalidOptions, Scope.Scope> = Effect.fnUntraced(
  function* ({ audience, issuer = "" }) {
    const mode = yield* runMode
    if (mode === "simulation") return StandIn.verify
    if (issuer !== "") return yield* forProvider(issuer, audience)
    if (mode === "production") return yield* refuse(noIssuer)
    yield* Effect.logInfo(`sign-in has no issuer, so anybody can sign in as anybody at ${signInPath}`)
    return StandIn.verify
  },
)

const tokenIn = (authorization = ""): Effect.Effect<string, Unauthenticated> => {
  const [, token] = /^bearer +(\S+)$/i.exec(authorization) ?? []
  if (token === undefined) {
    const problem = 'nobody is signed in: the request has no header "Authorization: Bearer TOKEN"'
    return new Unauthenticated({ code: "NoToken", problem })
  }
  return token.length > maxTokenLength ? invalid(`is longer than ${maxTokenLength} characters`) : Effect.succeed(token)
}

const middlewareOf = (verify: Verify, wanted: ReadonlyArray<string>): Auth["Service"] =>
  Effect.fnUntraced(function* (request, { headers }) {
    const claims = yield* Effect.catchTag(
      verify(yield* tokenIn(headers.authorization)),
      "NoKeys",
      ({ problem }) => cannotDecide(`sign-in cannot get the issuer's keys: ${problem}`),
    )
    yield* checkTime(claims, yield* Clock.currentTimeMillis)
    const admitted = Effect.provideService(request, User, userOf(claims, wanted))
    return yield* validUntil(admitted, DateTime.makeUnsafe(expiryMsOf(claims)))
  })

/**
 * Implements `Auth` for the tokens of one provider. Give all actors the same Layer, so that they share the provider's keys.
 * In a `TestCluster` and in `check`, it accepts the callers of `as` instead.
 */
export const layer = (options: Options): Layer.Layer<Auth, InvalidOptions> => {
  checkOptions("Oidc.layer", options, { issuer: "string", audience: "any", claims: "array" }, "all")
  const wanted = options?.claims ?? []
  const changing = wanted.find((claim) => volatile.includes(claim))
  if (changing !== undefined) {
    throw new TypeError(`Oidc.layer: the claim "${changing}" changes with each token; remove it from "claims"`)
  }
  return Layer.effect(Auth, Effect.map(verifierFor({ ...options }), (verify) => middlewareOf(verify, wanted)))
}
