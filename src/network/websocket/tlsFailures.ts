/**
 * Explains TLS failures to operators: which side's certificate is at fault, why, and what to do.
 *
 * Deno 2.9.6 has one message for a certificate that has expired, one that is not valid yet, one of another authority
 * and one for other uses. When it refuses a client's certificate, both sides only see that the socket hung up.
 *
 * @module
 */
import type { Duplex } from "node:stream"
import { builtin } from "../../internal/builtin.ts"
import { certificateIn } from "./pem.ts"
import { type Usage, usagesOf } from "./usages.ts"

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
const silent = "it hung up, perhaps because it rejected this side's certificate: see its log"

/** The side that connects. */
export interface Caller {
  /** Whether it connects with TLS. */
  readonly isSecure: boolean
  /** The certificate that it showed, as PEM text. */
  readonly certificate: string | undefined
  /** What to do if the other side uses TLS and this one does not. */
  readonly toTls: string
  /** What to do if this side uses TLS and the other one does not. */
  readonly toPlain: string
}

/** Whether the other side seems not to use TLS: it answers in plaintext, or hangs up, as nodes do to each other. */
export const isPlain = ({ code, message }: Failure): boolean =>
  code === "ERR_SSL_WRONG_VERSION_NUMBER" || message.includes("before secure TLS connection was established")

const isDistrust = ({ code = "" }: Failure): boolean => /^UNABLE_TO_|^CERT_|SELF_SIGNED_CERT/.test(code)

/**
 * Alerts about certificates (RFC 8446, 6.2). The last one means that the authority has the right name but another key.
 */
const alerts =
  "BadCertificate|UnsupportedCertificate|CertificateExpired|CertificateRevoked|CertificateUnknown|UnknownCA|DecryptError"

const isAlert = ({ message }: Failure): boolean => new RegExp(`fatal alert: (${alerts})$`).test(message)

const reasonOf = (failure: Failure, { certificate, isSecure, toPlain, toTls }: Caller): string | undefined => {
  const { code } = failure
  if (isDistrust(failure)) return theirs("serverAuth")
  if (isAlert(failure)) return ours("clientAuth")
  if (code === "HPE_INVALID_CONSTANT") return `its answer is not HTTP, so it may use TLS: ${toTls}`
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") return `it does not use TLS, but this side does: ${toPlain}`
  if (isPlain(failure)) return `${hungUp}. If it runs without TLS, ${toPlain}`
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return otherHost
  if (code !== "ECONNRESET") return undefined
  // Node hangs up on a client without TLS. Deno answers with an alert first.
  if (!isSecure) return `${hungUp}. If it runs and uses TLS, ${toTls}`
  if (certificate === undefined) return undefined
  return usagesOf(certificateIn(certificate)).includes("clientAuth") ? silent : lacks("clientAuth")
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
