/**
 * Reads certificates and keys from PEM text.
 *
 * A file may contain several: a chain, two authorities, or a key beside its certificate. Deno 2.9.6 sees only the first
 * of two certificates without a line break between them, and none that is indented. So every text is rewritten before
 * TLS gets it.
 *
 * @module
 */
import { Redacted } from "effect"
import type { KeyObject, X509Certificate } from "node:crypto"
import { builtin } from "../../internal/builtin.ts"

const crypto = builtin("node:crypto")

const privateKey = "(?:[A-Z]+ )*PRIVATE KEY"

/** Finds all blocks with a label, and gives each its own lines. */
const blocksIn = (pem: string, label: string): ReadonlyArray<string> => {
  const block = new RegExp(`-----BEGIN (${label})-----(.*?)-----END \\1-----`, "gs")
  return Array.from(pem.matchAll(block), ([, label, body = ""]) => {
    const lines = body.split(/[\r\n]+/).map((line) => line.trim()).filter((line) => line !== "")
    return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n")
  })
}

/** The error for a file that lacks the wanted part. It names what the file contains instead. */
const missing = (pem: string, wanted: string): Error => {
  const [, found] = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(pem) ?? []
  return new Error(
    found === undefined
      ? "it is not PEM text: convert it (openssl x509 or openssl pkey, with -inform der)"
      : `it contains a ${found.toLowerCase()}, but no ${wanted}`,
  )
}

/** Reads all certificates. Throws if there is none, or if one cannot be read. */
export const certificatesIn = (pem: string): readonly [X509Certificate, ...ReadonlyArray<X509Certificate>] => {
  const [first, ...others] = blocksIn(pem, "CERTIFICATE").map((block) => new crypto.X509Certificate(block))
  if (first === undefined) throw missing(pem, "certificate")
  return [first, ...others]
}

/** Reads the first certificate. Throws if there is none. */
export const certificateIn = (pem: string): X509Certificate => certificatesIn(pem)[0]

/** Reads the first private key. Throws if there is none, or if it is encrypted. */
export const keyIn = (pem: string): KeyObject => {
  const [block] = blocksIn(pem, privateKey)
  if (block === undefined) throw missing(pem, "private key")
  if (block.includes("ENCRYPTED")) {
    throw new Error(
      "it is encrypted: decrypt it (openssl pkey -in KEY -out NEW), and make the new file readable only by the node",
    )
  }
  return crypto.createPrivateKey(block)
}

/**
 * The chain in the order that TLS requires: the certificate of this key comes first, wherever it is in the text (RFC
 * 8446, 4.4.2).
 */
const chainIn = (pem: string, key: string): string => {
  const own = keyIn(key)
  const isOwn = (block: string) => new crypto.X509Certificate(block).checkPrivateKey(own)
  const blocks = blocksIn(pem, "CERTIFICATE")
  return [...blocks.filter(isOwn), ...blocks.filter((block) => !isOwn(block))].join("")
}

/** The certificate and key of one side, and the authorities that it trusts, as PEM text. */
export interface Tls {
  readonly certificate?: string
  readonly key?: Redacted.Redacted<string>
  readonly authority?: string
}

/** The same as options for Node's modules. Throws if `problemWithTls` finds a fault. */
export const secured = (
  { authority, certificate, key }: Tls,
): { readonly ca?: string; readonly cert?: string; readonly key?: string } => ({
  ...authority === undefined ? {} : { ca: blocksIn(authority, "CERTIFICATE").join("") },
  ...certificate === undefined || key === undefined ? {} : {
    cert: chainIn(certificate, Redacted.value(key)),
    key: blocksIn(Redacted.value(key), privateKey)[0] ?? "",
  },
})
