/**
 * Reads the certificates and keys that the settings name.
 *
 * @module
 */
import { Effect, Option, Redacted } from "effect"
import type { Tls } from "../../network/websocket/pem.ts"
import { faultOf } from "../../network/websocket/problemWithTls.ts"
import { bare } from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { problemOf } from "../../internal/files.ts"
import { InvalidSetting } from "../settings/load.ts"
import type { Member } from "../settings/Member.ts"
import type { OtherCluster } from "../settings/otherClusters.ts"
import type { Settings } from "../settings/settings.ts"
import { readText } from "../../internal/text.ts"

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

/** The same when it connects to the nodes of another cluster. */
export const trustedAt = Effect.fnUntraced(function* (settings: Settings, { authority }: OtherCluster) {
  if (Option.isNone(authority)) return yield* trusted(settings)
  const tls = { authority: yield* read("clusterAuthorities", authority.value) }
  return Option.some(yield* checked(tls, { ...ofClient, authority: "clusterAuthorities" }))
})
