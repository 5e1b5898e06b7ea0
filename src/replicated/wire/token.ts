/**
 * The token that clients show to nodes, in the header `Authorization: Bearer`. A browser cannot add that header to a
 * WebSocket, so it offers the token as a subprotocol. Unlike a URL, that stays out of access logs.
 *
 * @module
 */
import { Redacted } from "effect"
import { builtin } from "../../internal/builtin.ts"

const { Buffer } = builtin("node:buffer")
const { timingSafeEqual } = builtin("node:crypto")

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

/** A text in UTF-8, with one character per byte. */
const bytesOf = (text: string): string =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("")

/**
 * The header that shows the token. Node writes each character as one byte, so text beyond Latin-1 is sent as its UTF-8
 * bytes.
 */
export const headerOf = (token: Redacted.Redacted<string>): string => {
  const text = Redacted.value(token)
  return `Bearer ${latin1.test(text) ? text : bytesOf(text)}`
}

const bearer = "synod.bearer."

/** The subprotocols that show the token. The node selects the first, so that it does not send the token back. */
export const protocolsOf = (token: Redacted.Redacted<string>): Array<string> => {
  const base64 = btoa(bytesOf(Redacted.value(token)))
  return ["synod", bearer + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")]
}

/** The header that means the same as the offered subprotocols; empty if they show no token. */
export const headerIn = (protocols: string): string => {
  const shown = protocols.split(",").map((name) => name.trim()).find((name) => name.startsWith(bearer))
  return shown === undefined ? "" : `Bearer ${Buffer.from(shown.slice(bearer.length), "base64url").toString("latin1")}`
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
