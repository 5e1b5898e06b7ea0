/**
 * Reads the claims of a token, and checks those that do not depend on its signature.
 *
 * @module
 */
import { Effect, Record, Schema } from "effect"
import { decodeJwt } from "jose/jwt/decode"
import { Unauthenticated, type UserInfo } from "./contract.ts"

/** How far the clocks of the issuer and of a node may differ. */
const toleranceMs = 5000

/** A date in seconds, up to the year 9999. */
const Seconds = Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 253_402_300_799 }))

const Claims = Schema.StructWithRest(
  Schema.Struct({ sub: Schema.NonEmptyString, exp: Seconds, nbf: Schema.optionalKey(Seconds) }),
  [Schema.Record(Schema.String, Schema.Json)],
)
export type Claims = typeof Claims.Type

/** These change with each token. They would make every renewal a new caller, whose live queries must all run again. */
export const volatile: ReadonlyArray<string> = ["exp", "iat", "nbf", "jti", "at_hash", "c_hash", "nonce"]

export const invalid = (fault: string): Unauthenticated =>
  new Unauthenticated({ code: "Invalid", problem: `the token ${fault}` })

/** The claims of a token that is meant for this program. It may still be forged, or expired. */
export const claimsOf = Effect.fnUntraced(function* (token: string, issuer: string, audiences: ReadonlyArray<string>) {
  const payload = yield* Effect.try({ try: () => decodeJwt(token), catch: () => invalid("is no JSON Web Token") })
  if (payload.iss !== issuer) return yield* invalid(`is not from the issuer ${issuer}`)
  if (![payload.aud].flat().some((one) => one !== undefined && audiences.includes(one))) {
    return yield* invalid(`is not for the audience ${audiences.join(" or ")}`)
  }
  const decoded = Schema.decodeUnknownEffect(Claims)(payload)
  return yield* Effect.mapError(decoded, () => invalid('lacks a valid "sub" or "exp", or has an invalid "nbf"'))
})

/** The time from which a token is refused. */
export const expiryMsOf = ({ exp }: Claims): number => exp * 1000 + toleranceMs

export const checkTime = (claims: Claims, nowMs: number): Effect.Effect<void, Unauthenticated> => {
  const { nbf = 0 } = claims
  if (nowMs >= expiryMsOf(claims)) return new Unauthenticated({ code: "Expired", problem: "the token has expired" })
  return nowMs < nbf * 1000 - toleranceMs ? invalid("is not valid yet; check the clock of the node") : Effect.void
}

export const userOf = (all: Claims, wanted: ReadonlyArray<string>): UserInfo => {
  const name = [all.name, all.preferred_username].find((one) => typeof one === "string")
  const entries = Object.entries(all).filter(([claim]) => wanted.includes(claim))
  // An issuer may order them differently in each token.
  const claims = Record.fromEntries(entries.toSorted(([a], [b]) => wanted.indexOf(a) - wanted.indexOf(b)))
  return { id: all.sub, ...name !== undefined && { name }, ...entries.length > 0 && { claims } }
}
