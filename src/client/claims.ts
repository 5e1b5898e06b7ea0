/**
 * What a client can read in a JSON Web Token without verifying it. It only plans by that; the node is the judge.
 *
 * @module
 */

/** A token of another format has neither. */
export interface Claims {
  /** Equal for the tokens of one user. */
  readonly user?: string | undefined
  /** When it was issued and when it expires, by the issuer's clock. Invariant: `fromMs < untilMs`. */
  readonly life?: { readonly fromMs: number; readonly untilMs: number } | undefined
}

const payloadOf = (token: string): { readonly [claim: string]: unknown } => {
  const [, base64] = /^[\w-]+\.([\w-]+)\.[\w-]*$/.exec(token) ?? []
  if (base64 === undefined) return {}
  try {
    return { ...JSON.parse(atob(base64.replaceAll("-", "+").replaceAll("_", "/"))) }
  } catch {
    // It only looks like such a token.
    return {}
  }
}

export const claimsOf = (token: string): Claims => {
  const { exp, iss, nbf, iat = nbf, sub } = payloadOf(token)
  const hasLife = typeof iat === "number" && typeof exp === "number" && Number.isFinite(exp - iat) && iat < exp
  return {
    user: sub === undefined ? undefined : JSON.stringify([iss, sub]),
    life: hasLife ? { fromMs: iat * 1000, untilMs: exp * 1000 } : undefined,
  }
}
