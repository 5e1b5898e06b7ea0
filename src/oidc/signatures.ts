/**
 * Verifies tokens with the keys of their issuer. Each answer of a live query needs that, so a token is verified only once
 * for each download of the keys.
 *
 * @module
 */
import { Effect, Fiber } from "effect"
import { decodeProtectedHeader } from "jose/decode/protected_header"
import { JWKSMultipleMatchingKeys, JWKSNoMatchingKey } from "jose/errors"
import { compactVerify } from "jose/jws/compact/verify"
import { type Claims, claimsOf, invalid } from "./claims.ts"
import type { Unauthenticated } from "./contract.ts"
import type { KeySet, NoKeys } from "./download.ts"
import type { Keys } from "./Keys.ts"

/** Gives the claims of a genuine token. It may have expired. */
export type Verify = (token: string) => Effect.Effect<Claims, Unauthenticated | NoKeys>

/** With any other, a token has no signature, or one that anybody could make who knows the public key. */
const algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519"]

/** How many verified tokens are remembered. The oldest are forgotten first. */
const maxRemembered = 10_000

type Verdict = "genuine" | "forged" | "unknown key"

const judge = async (token: string, keys: KeySet): Promise<Verdict> => {
  try {
    await compactVerify(token, keys, { algorithms })
    return "genuine"
  } catch (error) {
    if (error instanceof JWKSNoMatchingKey) return "unknown key"
    if (!(error instanceof JWKSMultipleMatchingKeys)) return "forged"
    for await (const key of error) {
      if (await compactVerify(token, key, { algorithms }).then(() => true, () => false)) return "genuine"
    }
    return "forged"
  }
}

/** Returns the keys that prove a token genuine. */
const checkSignature = Effect.fnUntraced(function* (token: string, keys: Keys) {
  const { alg = "none", kid } = yield* Effect.try({
    try: () => decodeProtectedHeader(token),
    catch: () => invalid("is no JSON Web Token"),
  })
  if (!algorithms.includes(alg)) return yield* invalid("is not signed with a private key of its issuer")
  const current = yield* keys.current
  const verdict = yield* Effect.promise(() => judge(token, current))
  if (verdict === "genuine") return current
  // A token that names no key may have a new one too, and some issuers give a new key the name of the last.
  const newer = yield* verdict === "unknown key" || kid === undefined
    ? keys.next
    : Effect.orElseSucceed(keys.recent, () => current)
  if (newer !== current && (yield* Effect.promise(() => judge(token, newer))) === "genuine") return newer
  return yield* invalid("has a signature that no key of its issuer confirms")
})

export const makeVerify = (keys: Keys, issuer: string, audiences: ReadonlyArray<string>): Verify => {
  const remembered = new Map<string, { readonly claims: Claims; readonly by: KeySet }>()
  /** Requests with one token wait for one verification, and so go on in their order. */
  const running = new Map<string, Fiber.Fiber<Claims, Unauthenticated | NoKeys>>()
  const verify = Effect.fnUntraced(function* (token: string) {
    remembered.delete(token)
    const claims = yield* claimsOf(token, issuer, audiences)
    remembered.set(token, { claims, by: yield* checkSignature(token, keys) })
    const [oldest] = remembered.keys()
    if (remembered.size > maxRemembered && oldest !== undefined) remembered.delete(oldest)
    return claims
  })
  const begin = (token: string) =>
    Effect.map(Effect.forkDetach(verify(token), { startImmediately: true }), (fiber) => {
      running.set(token, fiber)
      fiber.addObserver(() => running.delete(token))
      return fiber
    })
  return Effect.fnUntraced(function* (token) {
    const known = remembered.get(token)
    if (known !== undefined && known.by === (yield* keys.current)) return known.claims
    return yield* Fiber.join(running.get(token) ?? (yield* begin(token)))
  })
}
