/**
 * The tokens of tests and of development. Anybody may have one for any user, so a signature would prove nothing, and they
 * have none. A node with a provider refuses them.
 *
 * @module
 */
import type { Schema } from "effect"
import { encode } from "jose/base64url"
import { claimsOf } from "../claims.ts"
import type { Verify } from "../signatures.ts"

const standIn = "synod-stand-in"

/** The end of the year 9999, in seconds. */
const never = 253_402_300_799

type Claims = { readonly [claim: string]: Schema.Json }

export const tokenOf = (claims: Claims): string =>
  `${encode('{"alg":"none"}')}.${encode(JSON.stringify({ ...claims, iss: standIn, aud: standIn }))}.`

export const verify: Verify = (token) => claimsOf(token, standIn, [standIn])

/**
 * The options of a call as this user, in a `TestCluster` or a workload of `check`: `cart.Items(undefined, Oidc.as("ann"))`.
 * The user's name is the id, unless `claims` has a `name`.
 */
export const as = (id: string, claims: Claims = {}): { readonly headers: { readonly authorization: string } } => ({
  headers: { authorization: `Bearer ${tokenOf({ name: id, exp: never, ...claims, sub: id })}` },
})
