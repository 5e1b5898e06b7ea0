/**
 * Reads the extended key usage of a certificate (RFC 5280, 4.2.1.12), which Deno 2.9.6 does not offer.
 *
 * @module
 */
import type { X509Certificate } from "node:crypto"
import { builtin } from "../../internal/builtin.ts"

const { Buffer } = builtin("node:buffer")

/** A side of TLS, by the name of its usage. */
export type Usage = "serverAuth" | "clientAuth"

/** The DER encodings of these identifiers. */
const extension = "0603551d25"
const usages = { serverAuth: "06082b06010505070301", clientAuth: "06082b06010505070302" }

/** The sides that a certificate is valid for: those that it lists, or both if it has no such list. */
export const usagesOf = ({ raw }: Pick<X509Certificate, "raw">): ReadonlyArray<Usage> => {
  const all: ReadonlyArray<Usage> = ["serverAuth", "clientAuth"]
  const [, list] = Buffer.from(raw).toString("hex").split(extension)
  // After the identifier come a flag, if the extension is critical, and the list, with its length in one or two bytes.
  const [, length = "", rest = ""] = /^(?:0101ff)?04(?:81)?(..)(.*)$/.exec(list ?? "") ?? []
  const listed = rest.slice(0, 2 * parseInt(length, 16))
  return list === undefined ? all : all.filter((usage) => listed.includes(usages[usage]))
}
