/**
 * Checks a node's own certificates. If one is faulty, other nodes refuse this one, and otherwise only their logs would
 * say why.
 *
 * @module
 */
import type { X509Certificate } from "node:crypto"
import { checkServerIdentity } from "node:tls"
import { Clock, Effect, Schedule } from "effect"
import { certificateIn, secured, type Tls } from "../../network/websocket/pem.ts"
import { type Usage, usagesOf } from "../../network/websocket/usages.ts"
import { bare } from "../../model/Location.ts"
import * as Certificates from "./certificates.ts"
import { selfOf } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"

/** How long before its expiry a certificate causes a warning: 14 days. */
const noticeMs = 14 * 24 * 60 * 60 * 1000

const renewal = "replace it and restart this node"

/** A certificate that this node shows. */
interface Own {
  readonly setting: string
  readonly certificate: X509Certificate
  /** The sides of a connection on which it is shown. */
  readonly usages: ReadonlyArray<Usage>
  /** The names that it must be for, each with the reason. */
  readonly names: ReadonlyArray<readonly [name: string, why: string]>
}

const own = (setting: string, tls: Tls, usages: Own["usages"], names: Own["names"]): Own => ({
  setting,
  certificate: certificateIn(secured(tls).cert ?? ""),
  usages,
  names,
})

const faultsOf = ({ certificate, names, usages }: Own, now: number): ReadonlyArray<string> => {
  const { subjectAltName, validFromDate: from, validToDate: to } = certificate
  const leftMs = to.getTime() - now
  const faults: Array<string> = []
  if (now < from.getTime()) {
    faults.push(`is not valid before ${from.toISOString()}: correct this machine's clock if it is wrong, or ${renewal}`)
  } else if (leftMs <= 0) {
    faults.push(`expired at ${to.toISOString()}: new connections with it are refused; ${renewal}`)
  } else if (leftMs < noticeMs) {
    faults.push(`expires at ${to.toISOString()}: ${renewal} before then`)
  }
  // The check that other nodes make: `checkHost` knows no wildcards here.
  const missing = names.find(([name]) => checkServerIdentity(name, certificate.toLegacyObject()) !== undefined)
  if (missing !== undefined) {
    const [name, why] = missing
    faults.push(
      `is not for "${name}", ${why}, but for ${
        subjectAltName ?? "no name or address"
      }: other nodes refuse it; ${renewal}`,
    )
  }
  const lacking = usages.filter((usage) => !usagesOf(certificate).includes(usage))
  if (lacking.length > 0) {
    faults.push(`lacks ${lacking.join(" and ")} in its extended key usage: other nodes refuse it; ${renewal}`)
  }
  return faults
}

/**
 * Logs warnings about faulty certificates that this node shows to peers and clients, now and once a day until the scope
 * closes. A node keeps using the certificates that it read at its start, even if their files change later.
 */
export const watch = Effect.fnUntraced(function* (settings: Settings) {
  const peer = yield* Certificates.ofPeers(settings)
  const client = yield* Certificates.ofClients(settings)
  const { host, id } = yield* selfOf(settings)
  const found: Own["names"][number] = [bare(host), "where the members find this node"]
  const name = Certificates.nameOf(settings, { host, id })
  const names: Own["names"] = name === undefined ? [found] : [found, [name, "as peerCertificateName requires"]]
  const all = [
    peer && own("peerCertificate", peer, ["serverAuth", "clientAuth"], names),
    client && own("clientCertificate", client, ["serverAuth"], [found]),
  ].filter((one) => one !== undefined)
  const look = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    for (const one of all) {
      for (const fault of faultsOf(one, now)) {
        yield* Effect.logWarning(`its own certificate (setting "${one.setting}") ${fault}`)
      }
    }
  })
  yield* Effect.forkScoped(Effect.repeat(look, Schedule.spaced("1 day")), { startImmediately: true })
})
