/**
 * Reads and checks certificates and keys, and explains failures of TLS: which side is at fault, why, and what to do.
 *
 * @module
 */
import type { KeyObject, X509Certificate } from "node:crypto"
import type { Duplex } from "node:stream"
import { Option, Redacted, Result } from "effect"
import { builtin } from "../../internal/builtin.ts"
import { minRsaBits } from "../limits.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Reads certificates and keys from PEM text.
//
// A file may contain several: a chain, two authorities, or a key beside its certificate. Deno 2.9.6 sees only the first
// of two certificates without a line break between them, and none that is indented. So every text is rewritten before
// TLS gets it.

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
const certificatesIn = (pem: string): readonly [X509Certificate, ...ReadonlyArray<X509Certificate>] => {
  const [first, ...others] = blocksIn(pem, "CERTIFICATE").map((block) => new crypto.X509Certificate(block))
  if (first === undefined) throw missing(pem, "certificate")
  return [first, ...others]
}

/** Reads the first certificate. Throws if there is none. */
export const certificateIn = (pem: string): X509Certificate => certificatesIn(pem)[0]

/** Reads the first private key. Throws if there is none, or if it is encrypted. */
const keyIn = (pem: string): KeyObject => {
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

/** Turns certificates and keys into options for Node's modules. Throws if `problemWithTls` finds a fault. */
export const secured = (
  { authority, certificate, key }: Tls,
): { readonly ca?: string; readonly cert?: string; readonly key?: string } => ({
  ...authority === undefined ? {} : { ca: blocksIn(authority, "CERTIFICATE").join("") },
  ...certificate === undefined || key === undefined ? {} : {
    cert: chainIn(certificate, Redacted.value(key)),
    key: blocksIn(Redacted.value(key), privateKey)[0] ?? "",
  },
})

/** A side of TLS, by the name of its usage. */
export type Usage = "serverAuth" | "clientAuth"

// ---------------------------------------------------------------------------------------------------------------------
// Explains why TLS has failed.
//
// Deno 2.9.6 has one message for a certificate that has expired, one that is not valid yet, one of another authority
// and one for other uses. When it refuses a client's certificate, both sides only see that the socket hung up.

const { TLSSocket } = builtin("node:tls")

/** An error of Node's modules about a connection that failed. */
export interface Failure {
  readonly code?: string
  readonly message: string
}

const faultsOf = (usage: Usage) =>
  `has expired, is not valid yet, was revoked, was signed by another authority, or lacks ${usage} in its extended key usage`
const theirs = (usage: Usage) =>
  `its certificate ${faultsOf(usage)}: renew it, or check this side's authority and clock`
const ours = (usage: Usage) =>
  `the other side rejected this side's certificate, which ${faultsOf(usage)}: renew it, or check both clocks`
const lacks = (usage: Usage) =>
  `the other side rejected this side's certificate, which lacks ${usage} in its extended key usage: ` +
  "issue one for serverAuth and clientAuth"
const otherHost =
  "its certificate is for another host: connect by a name or address in it, or issue one for this address"
const hungUp = "it hung up without an answer, as a node that stops does, or a proxy whose node is down"
const silent = "it hung up, perhaps because it rejected this side's certificate: see its log, " +
  "and check that the certificate is valid for clientAuth"

/** The side that connects. */
export interface Caller {
  /** Whether it connects with TLS. */
  readonly isSecure: boolean
  /** Whether it showed a certificate. */
  readonly hasCertificate: boolean
  /** The sides that this certificate is valid for, if they are known. */
  readonly usages?: ReadonlyArray<Usage> | undefined
  /** What to do if the other side uses TLS and this one does not. */
  readonly toTls: string
  /** What to do if this side uses TLS and the other one does not. */
  readonly toPlain: string
}

/** Whether the other side seems not to use TLS: it answers in plaintext, or hangs up, as nodes do to each other. */
export const isPlain = ({ code, message }: Failure): boolean =>
  code === "ERR_SSL_WRONG_VERSION_NUMBER" ||
  /wrong version number|before secure TLS connection was established/.test(message)

const isDistrust = ({ code = "" }: Failure): boolean => /^UNABLE_TO_|^CERT_|SELF_SIGNED_CERT/.test(code)

/**
 * Alerts about certificates (RFC 8446, 6.2). The last one means that the authority has the right name but another key.
 */
const alerts =
  "BadCertificate|UnsupportedCertificate|CertificateExpired|CertificateRevoked|CertificateUnknown|UnknownCA|DecryptError"

const isAlert = ({ message }: Failure): boolean => new RegExp(`fatal alert: (${alerts})$`).test(message)

const reasonOf = (failure: Failure, caller: Caller): string | undefined => {
  const { code } = failure
  const { hasCertificate, isSecure, toPlain, toTls, usages } = caller
  if (isDistrust(failure)) return theirs("serverAuth")
  if (isAlert(failure)) return ours("clientAuth")
  if (code === "HPE_INVALID_CONSTANT") return `its answer is not HTTP, so it may use TLS: ${toTls}`
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") return `it does not use TLS, but this side does: ${toPlain}`
  if (isPlain(failure)) return `${hungUp}. If it runs without TLS, ${toPlain}`
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return otherHost
  if (code !== "ECONNRESET") return undefined
  // Node hangs up on a client without TLS. Deno answers with an alert first.
  if (!isSecure) return `${hungUp}. If it runs and uses TLS, ${toTls}`
  if (!hasCertificate) return undefined
  return usages === undefined || usages.includes("clientAuth") ? silent : lacks("clientAuth")
}

/** Whether TLS is the likely reason why a connection failed to open. A node that dies meanwhile resets it too. */
export const isOfTls = (failure: Failure, caller: Caller): boolean =>
  (caller.isSecure || failure.code !== "ECONNRESET") && reasonOf(failure, caller) !== undefined

/** Why a connection failed to open, for the connecting side. */
export const problemOf = (failure: Failure, caller: Caller): string => {
  const reason = reasonOf(failure, caller)
  return reason === undefined ? failure.message : `${reason} (${failure.message})`
}

/** Why TLS failed to open a connection, for the accepting side. `undefined` if TLS is not the cause. */
export const tlsProblemOf = (failure: Failure, socket: Duplex): string | undefined => {
  const { code = "", message } = failure
  // The types say that this is always an error; it is null until one happens.
  const isRejected = socket instanceof TLSSocket && Boolean(socket.authorizationError)
  if (isRejected) return `${theirs("clientAuth")} (${message})`
  if (message.endsWith("fatal alert: UnsupportedCertificate")) return `${lacks("serverAuth")} (${message})`
  if (isAlert(failure)) return `${ours("serverAuth")} (${message})`
  return code.startsWith("ERR_SSL_") ? message : undefined
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds faults in certificates and keys.

/** Curves by their names in OpenSSL, and in NIST's FIPS 186-5. */
const curves = new Map([["prime256v1", "P-256"], ["secp384r1", "P-384"], ["secp521r1", "P-521"]])

/** The usable keys, in words. */
const usable = `EC (${[...curves.values()].join(", ")}), Ed25519, or RSA with at least ${minRsaBits} bits`

/** Whether Deno 2.9.6 can use a certificate with this key. With any other it throws, or refuses every connection. */
const isUsable = ({ asymmetricKeyDetails, asymmetricKeyType }: KeyObject): boolean => {
  const { modulusLength = 0, namedCurve = "" } = asymmetricKeyDetails ?? {}
  return asymmetricKeyType === "ed25519" || (asymmetricKeyType === "ec" && curves.has(namedCurve)) ||
    (asymmetricKeyType === "rsa" && modulusLength >= minRsaBits)
}

const kindOf = ({ asymmetricKeyDetails, asymmetricKeyType }: KeyObject): string => {
  const detail = asymmetricKeyDetails?.namedCurve ?? asymmetricKeyDetails?.modulusLength
  return detail === undefined ? `${asymmetricKeyType}` : `${asymmetricKeyType} ${detail}`
}

/** A fault in a side's certificate, key or authorities, with its cure. */
interface Fault {
  readonly part: keyof Tls
  readonly problem: string
}

const fail = (part: keyof Tls, problem: string): Result.Result<never, Fault> => Result.fail({ part, problem })

const read = <A>(part: keyof Tls, read: () => A): Result.Result<A, Fault> =>
  Result.try({
    try: read,
    catch: (cause) => ({ part, problem: `cannot be read: ${cause instanceof Error ? cause.message : cause}` }),
  })

const check = ({ authority, certificate, key }: Tls) =>
  Result.gen(function* () {
    if (authority !== undefined) yield* read("authority", () => certificatesIn(authority))
    if (certificate === undefined || key === undefined) return
    const chain = yield* read("certificate", () => certificatesIn(certificate))
    const privateKey = yield* read("key", () => keyIn(Redacted.value(key)))
    if (!isUsable(privateKey)) {
      const kind = `is of the kind ${kindOf(privateKey)}, which does not work with TLS here`
      yield* fail("key", `${kind}; make one that is ${usable}, and a certificate for it`)
    }
    if (!chain.some((one) => one.checkPrivateKey(privateKey))) {
      yield* fail("key", "does not belong to the certificate; use the key that it was made with")
    }
  })

/** Finds a fault in certificates and keys now. TLS itself would report it only when somebody connects. */
export const faultOf = (tls: Tls): Fault | undefined => Option.getOrUndefined(Result.getFailure(check(tls)))

/** Describes a fault in certificates and keys in a sentence; `undefined` if there is none. */
export const problemWithTls = (tls: Tls): string | undefined => {
  const fault = faultOf(tls)
  return fault && `the ${fault.part} ${fault.problem}`
}
