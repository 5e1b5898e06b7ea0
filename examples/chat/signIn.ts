/** A password buys a signed ticket, and a ticket names the caller. Handlers and the log see neither. */
import { Clock, Config, Effect, Layer, Redacted, Schema } from "effect"
import { Kdf, Mac, Password, SecureRandom } from "effect/crypto"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { Jwk, Jwt } from "effect/jose"
import { Auth, Caller, Name, SignedOut, User } from "./contracts.ts"

const Credentials = Schema.Struct({ name: Name, password: Schema.String.check(Schema.isBetweenLength(8, 200)) })
const Ticket = Schema.Struct({ sub: Name, exp: Schema.Finite })
const ticketSeconds = 12 * 60 * 60

const crypto = Layer.merge(Password.layer({ algorithm: Kdf.pbkdf2Sha256 }), Mac.layerWebCrypto).pipe(
  Layer.provide([Kdf.layerWebCrypto, SecureRandom.layerWebCrypto]),
)

/** A node starts only with a secret of 32 bytes or more, and with a token: without one, it would serve anybody anything. */
const key = Effect.flatMap(
  Config.all([Config.String("CHAT_SECRET"), Config.NonEmptyString("SYNOD_TOKEN")]),
  ([k]) => Jwk.importSecret(Redacted.make({ kty: "oct", k }), "HS256"),
)

/** Answers a name and its password with a ticket. The first to sign in with a name takes it. */
export const signIn = HttpRouter.add(
  "POST",
  "/sign-in",
  Effect.gen(function* () {
    const { name, password } = yield* HttpServerRequest.schemaBodyJson(Credentials)
    const [user, { hash, verify }] = [(yield* User.client)(name), yield* Password.Password]
    const stored = (yield* user.Hash()) || (yield* user.Register({ hash: yield* hash(password) }))
    if (!(yield* verify(password, stored))) return HttpServerResponse.empty({ status: 401 })
    const exp = Math.floor((yield* Clock.currentTimeMillis) / 1000) + ticketSeconds
    return HttpServerResponse.text(Redacted.value(yield* Jwt.sign(Ticket, { sub: name, exp }, yield* key)))
  }).pipe(
    // The error may quote the password, so it must not reach the node's output.
    Effect.catchTag("SchemaError", () => Effect.succeed(HttpServerResponse.empty({ status: 400 }))),
    Effect.provide(crypto),
  ),
)

/** Checks the ticket of every call, and again for every answer of a live query. */
export const auth = Layer.effect(
  Auth,
  Effect.map(key, (key) => (call, { headers: { ticket = "" } }) =>
    Jwt.verify(Ticket, ticket, key).pipe(
      Effect.provide(crypto),
      Effect.mapError(() => new SignedOut()),
      Effect.flatMap(({ claims }) => Effect.provideService(call, Caller, claims.sub)),
    )),
)
