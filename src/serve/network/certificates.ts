/**
 * Reads the certificates and keys that the settings name, and warns of faults in the node's own.
 *
 * @module
 */
import type { X509Certificate } from "node:crypto"
import { checkServerIdentity } from "node:tls"
import { Clock, Effect, Option, Redacted, Schedule } from "effect"
import { problemOf } from "../../internal/files.ts"
import { readText } from "../../internal/text.ts"
import { bare } from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { usagesOf } from "../../network/websocket/keyUsages.ts"
import { certificateIn, faultOf, secured, type Tls, type Usage } from "../../network/websocket/tls.ts"
import { InvalidSetting, selfOf } from "../settings/load.ts"
import type { Member } from "../settings/Member.ts"
import type { OtherCluster } from "../settings/otherClusters.ts"
import type { Settings } from "../settings/settings.ts"

const read = (setting: string, file: string) =>
  Effect.mapBoth(readText(file), {
    onFailure: (error) => new InvalidSetting({ setting, problem: `${file} cannot be read: ${problemOf(error)}` }),
    onSuccess: ({ text }) => text,
  })

/** Checks certificates and keys. The error names the setting whose file is at fault. */
const checked = <A extends Tls>(tls: A, settings: { readonly [Part in keyof Tls]-?: keyof Settings }) => {
  const fault = faultOf(tls)
  if (fault === undefined) return Effect.succeed(tls)
  return new InvalidSetting({ setting: settings[fault.part], problem: `the ${fault.part} ${fault.problem}` })
}

const missing = (setting: string, because: string) =>
  new InvalidSetting({ setting, problem: `"${setting}" is not set, but "${because}" is, and TLS needs both` })

/** The name that a node's certificate must be for; `undefined` if any will do. */
export const nameOf = (
  { peerCertificateName }: Settings,
  { host, id }: Pick<Member, "host" | "id">,
): string | undefined =>
  Option.getOrUndefined(peerCertificateName)?.replaceAll("{host}", bare(host)).replaceAll("{node}", id)

/** Checks that no member could pass for another by its certificate. */
const checkNames = Effect.fnUntraced(function* (settings: Settings) {
  const names = new Map<string, NodeId>()
  for (const { host, id } of settings.members) {
    const name = nameOf(settings, { host, id })
    if (name === undefined) return
    const other = names.get(name)
    if (other !== undefined) {
      const problem =
        `"${other}" and "${id}" would need a certificate for the same name, ${name}: use {host} or {node} to make them differ`
      return yield* new InvalidSetting({ setting: "peerCertificateName", problem })
    }
    names.set(name, id)
  }
})

/** This node's certificate and key for its peers, and the authorities that it trusts; `undefined` without TLS. */
export const ofPeers = Effect.fnUntraced(function* (settings: Settings) {
  const { peerAuthority, peerCertificate, peerCertificateName, peerKey } = settings
  const given = { peerCertificate, peerKey, peerAuthority }
  const present = Object.entries({ ...given, peerCertificateName }).find(([, value]) => Option.isSome(value))
  if (present === undefined) return undefined
  const absent = Object.entries(given).find(([, file]) => Option.isNone(file))
  if (absent !== undefined) return yield* missing(absent[0], present[0])
  yield* checkNames(settings)
  const text = (setting: keyof typeof given) => read(setting, Option.getOrElse(given[setting], () => ""))
  const tls = {
    certificate: yield* text("peerCertificate"),
    key: Redacted.make(yield* text("peerKey")),
    authority: yield* text("peerAuthority"),
  }
  return {
    ...yield* checked(tls, { certificate: "peerCertificate", key: "peerKey", authority: "peerAuthority" }),
    optional: settings.tls === "optional",
  }
})

const ofClient = { certificate: "clientCertificate", key: "clientKey", authority: "clientAuthority" } as const

/** This node's certificate and key for clients; `undefined` without TLS. */
export const ofClients = Effect.fnUntraced(function* ({ clientCertificate, clientKey }: Settings) {
  if (Option.isNone(clientCertificate) && Option.isNone(clientKey)) return undefined
  if (Option.isNone(clientKey)) return yield* missing("clientKey", "clientCertificate")
  if (Option.isNone(clientCertificate)) return yield* missing("clientCertificate", "clientKey")
  const tls = {
    certificate: yield* read("clientCertificate", clientCertificate.value),
    key: Redacted.make(yield* read("clientKey", clientKey.value)),
  }
  return yield* checked(tls, ofClient)
})

/** The authorities that this node trusts when it connects to other nodes as a client. */
export const trusted = ({ clientAuthority }: Settings) =>
  Effect.transposeOption(
    Option.map(clientAuthority, (file) =>
      Effect.flatMap(read("clientAuthority", file), (authority) => checked({ authority }, ofClient))),
  )

/** The authorities that this node trusts when it connects to the nodes of another cluster. */
export const trustedAt = Effect.fnUntraced(function* (settings: Settings, { authority }: OtherCluster) {
  if (Option.isNone(authority)) return yield* trusted(settings)
  const tls = { authority: yield* read("clusterAuthorities", authority.value) }
  return Option.some(yield* checked(tls, { ...ofClient, authority: "clusterAuthorities" }))
})

// ---------------------------------------------------------------------------------------------------------------------
// Checks a node's own certificates. If one is faulty, other nodes refuse this one, and otherwise only their logs would
// say why.

/** How long before its expiry a certificate causes a warning: 14 days. */
const noticeMs = 14 * 24 * 60 * 60 * 1000

const renewal = "replace it and restart this node"

/** A certificate that this node shows. */
interface Own {
  readonly setting: string
  readonly certificate: X509Certificate
  /** The sides of a connection on which it is shown, although it is not valid for them. */
  readonly lacking: ReadonlyArray<Usage>
  /** The names that it must be for, each with the reason. */
  readonly names: ReadonlyArray<readonly [name: string, why: string]>
}

const own = Effect.fnUntraced(function* (setting: string, tls: Tls, usages: Own["lacking"], names: Own["names"]) {
  const certificate = certificateIn(secured(tls).cert ?? "")
  const validFor = yield* usagesOf(certificate)
  return { setting, certificate, names, lacking: usages.filter((usage) => !validFor.includes(usage)) } satisfies Own
})

function* faultsOf({ certificate, lacking, names }: Own, now: number): Generator<string> {
  const { subjectAltName, validFromDate: from, validToDate: to } = certificate
  const leftMs = to.getTime() - now
  if (now < from.getTime()) {
    yield `is not valid before ${from.toISOString()}: correct this machine's clock if it is wrong, or ${renewal}`
  } else if (leftMs <= 0) {
    yield `expired at ${to.toISOString()}: new connections with it are refused; ${renewal}`
  } else if (leftMs < noticeMs) {
    yield `expires at ${to.toISOString()}: ${renewal} before then`
  }
  const refused = `other nodes refuse it; ${renewal}`
  // The check that other nodes make: `checkHost` knows no wildcards here.
  const missing = names.find(([name]) => checkServerIdentity(name, certificate.toLegacyObject()) !== undefined)
  if (missing !== undefined) {
    const [name, why] = missing
    yield `is not for "${name}", ${why}, but for ${subjectAltName ?? "no name or address"}: ${refused}`
  }
  if (lacking.length > 0) yield `lacks ${lacking.join(" and ")} in its extended key usage: ${refused}`
}

/**
 * Logs warnings about faulty certificates that this node shows to peers and clients, now and once a day until the scope
 * closes. A node keeps using the certificates that it read at its start, even if their files change later.
 */
export const watchOwnCertificates = Effect.fnUntraced(function* (settings: Settings) {
  const peer = yield* ofPeers(settings)
  const client = yield* ofClients(settings)
  const { host, id } = yield* selfOf(settings)
  const found: Own["names"][number] = [bare(host), "where the members find this node"]
  const name = nameOf(settings, { host, id })
  const names: Own["names"] = name === undefined ? [found] : [found, [name, "as peerCertificateName requires"]]
  const all = [
    peer && (yield* own("peerCertificate", peer, ["serverAuth", "clientAuth"], names)),
    client && (yield* own("clientCertificate", client, ["serverAuth"], [found])),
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
