/**
 * The token that clients show to nodes, in the header `Authorization: Bearer`.
 *
 * @module
 */
import { Redacted } from "effect"
import { Buffer } from "node:buffer"
import { timingSafeEqual } from "node:crypto"

/** A shorter token is easy to guess. */
const safeLength = 16

/** Removes whitespace around the token. Files often end with a newline, and HTTP drops such whitespace anyway. */
export const trimmed = (token: Redacted.Redacted<string>): Redacted.Redacted<string> =>
  Redacted.make(Redacted.value(token).trim())

/** Explains why a trimmed token cannot be sent, and what to do; `undefined` if it can. */
export const problemWith = (token: Redacted.Redacted<string>, name = "token"): string | undefined => {
  const text = Redacted.value(token)
  if (text === "") return `the ${name} is empty; give one, or none at all`
  if (/\p{Cc}/u.test(text)) {
    return `the ${name} has a line break or another control character within; give it on one line`
  }
}

/** Warns of a weak token, and says what to do; `undefined` if it is strong. */
export const riskOf = (token: Redacted.Redacted<string>, name = "token"): string | undefined =>
  Redacted.value(token).length < safeLength
    ? `the ${name} has fewer than ${safeLength} characters and can be guessed: make one with "openssl rand -base64 32"`
    : undefined

const latin1 = /^[\0-\xff]*$/

/**
 * The header that shows the token. Node writes each character as one byte, so text beyond Latin-1 is sent as its UTF-8
 * bytes.
 */
export const headerOf = (token: Redacted.Redacted<string>): string => {
  const text = Redacted.value(token)
  return `Bearer ${latin1.test(text) ? text : Buffer.from(text).toString("latin1")}`
}

const isEqual = (one: Uint8Array, other: Uint8Array): boolean =>
  one.length === other.length && timingSafeEqual(one, other)

/**
 * Whether a header shows the token, in Latin-1 or in UTF-8. The case of the scheme does not matter (RFC 9110, 11.1).
 */
export const isShownBy = (header: string, token: Redacted.Redacted<string>): boolean => {
  const [, shown] = /^bearer[ \t]+(.*)$/i.exec(header) ?? []
  if (shown === undefined) return false
  const expected = Buffer.from(Redacted.value(token))
  return isEqual(Buffer.from(shown, "latin1"), expected) || isEqual(Buffer.from(shown), expected)
}
