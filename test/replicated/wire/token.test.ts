/** How a node's token is read, shown and compared. */
import { expect, it } from "vitest"
import { Redacted } from "effect"
import { Buffer } from "node:buffer"
import {
  headerIn,
  headerOf,
  isShownBy,
  problemWith,
  protocolsOf,
  riskOf,
  trimmed,
} from "../../../src/replicated/wire/token.ts"

const long = "correct horse battery staple"

it.each([
  ["the usual scheme", long, `Bearer ${long}`],
  ["the scheme in lower case", long, `bearer ${long}`],
  ["several spaces before the token", long, `Bearer  ${long}`],
  ["a letter of Latin-1, sent as Latin-1", "clé", "Bearer clé"],
  ["a letter of Latin-1, sent as UTF-8, as curl does", "clé", `Bearer ${Buffer.from("clé").toString("latin1")}`],
])("Token: a header may show it with %s", (_, token, header) => {
  expect(isShownBy(header, Redacted.make(token))).toBe(true)
})

it.each(["", "Bearer", "Bearer ", long, `Basic ${long}`, `Bearer ${long}x`, "Bearer correct", `Bearer${long}`])(
  "Token: the header %j does not match it",
  (header) => expect(isShownBy(header, Redacted.make(long))).toBe(false),
)

it.each([long, "clé", "密码", `${"😀".repeat(9)}`])("Token: the header made of %j matches it", (token) => {
  const header = headerOf(Redacted.make(token))
  // Node.js refuses to send other characters.
  expect(header).toMatch(/^[\x20-\xff]+$/)
  expect(isShownBy(header, Redacted.make(token))).toBe(true)
})

it.each([long, "clé", "密码", "a,b=c/d+e???>>>"])(
  "Token: the subprotocols made of %j match it, and no other",
  (token) => {
    const protocols = protocolsOf(Redacted.make(token))
    // Browsers refuse to send other characters.
    expect(protocols.join("")).toMatch(/^[\w.-]+$/)
    const header = headerIn(protocols.join(", "))
    expect([token, `${token}x`].map((one) => isShownBy(header, Redacted.make(one)))).toEqual([true, false])
  },
)

it("Token: other subprotocols show none", () => expect(headerIn("synod, chat")).toBe(""))

it("Token: drops the whitespace around it, refuses what no header can hold, and warns if it can be guessed", () => {
  const faults = ["secret\n", "\uFEFFsecret\r\n", " \n", "one\ntwo"].map((text) => trimmed(Redacted.make(text)))
  expect(faults.map(Redacted.value)).toEqual(["secret", "secret", "", "one\ntwo"])
  expect(faults.map((fault) => problemWith(fault))).toEqual([
    undefined,
    undefined,
    "the token is empty; give one, or none at all",
    "the token has a line break or another control character within; give it on one line",
  ])
  expect(riskOf(Redacted.make("secret"))).toContain("fewer than 16 characters")
  expect(riskOf(Redacted.make(long))).toBeUndefined()
})
