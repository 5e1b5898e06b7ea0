/**
 * Reads what a certificate may be used for, which Deno 2.9.6 does not. Only a node with TLS loads the parser.
 *
 * @module
 */
import type { X509Certificate } from "node:crypto"
import { Effect } from "effect"
import { lazy } from "../../internal/lazy.ts"
import type { Usage } from "./tls.ts"

const parser = Effect.all([
  lazy<typeof import("@peculiar/asn1-schema")>(() => import("@peculiar/asn1-schema" satisfies string)),
  lazy<typeof import("@peculiar/asn1-x509")>(() => import("@peculiar/asn1-x509" satisfies string)),
])

const sides: ReadonlyArray<Usage> = ["serverAuth", "clientAuth"]

/** The sides that a certificate is valid for: those in its extended key usage (RFC 5280, 4.2.1.12), or both if it has none. */
export const usagesOf = ({ raw }: Pick<X509Certificate, "raw">): Effect.Effect<ReadonlyArray<Usage>> =>
  Effect.map(parser, ([{ AsnConvert }, x509]) => {
    const { extensions } = AsnConvert.parse(raw, x509.Certificate).tbsCertificate
    const extension = extensions?.find(({ extnID }) => extnID === x509.id_ce_extKeyUsage)
    if (extension === undefined) return sides
    const listed = AsnConvert.parse(extension.extnValue, x509.ExtendedKeyUsage)
    return sides.filter((side) => listed.includes(x509[`id_kp_${side}`]))
  })
