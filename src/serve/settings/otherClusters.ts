/**
 * The other clusters that a node may reach, from the settings `clusters`, `clusterTokens` and `clusterAuthorities`.
 *
 * @module
 */
import { Effect, Option, Redacted } from "effect"
import * as Location from "../../model/Location.ts"
import * as Token from "../../replicated/wire/token.ts"
import { InvalidSetting } from "./load.ts"
import { isClientPort } from "./Member.ts"
import type { Settings } from "./settings.ts"

/** Another cluster, and how to connect to it. */
export interface OtherCluster {
  /** The cluster's name or id. */
  readonly key: string
  /** The client ports of the cluster's nodes, as `HOST:PORT`, or the URL of a proxy without its scheme. */
  readonly addresses: ReadonlyArray<string>
  readonly hasTls: boolean
  /** Only what `clusterTokens` lists. The node's own token would give the other cluster a way into this one. */
  readonly token: Option.Option<Redacted.Redacted>
  /** The file of its authorities, if those differ from the node's own. */
  readonly authority: Option.Option<string>
}

type Name = "clusters" | "clusterTokens" | "clusterAuthorities"

const forms: Record<Name, string> = {
  clusters: "CLUSTER=HOST:CLIENT-PORT,HOST:CLIENT-PORT",
  clusterTokens: "CLUSTER=TOKEN",
  clusterAuthorities: "CLUSTER=FILE",
}

/** The entries of a setting, by cluster. An error quotes nothing, since any part of a faulty entry may be a secret. */
const entriesOf = Effect.fnUntraced(function* (setting: Name, given: Option.Option<string>) {
  const entries = new Map<string, string>()
  for (const text of Option.isSome(given) ? given.value.split(";") : []) {
    const [, key = "", value = ""] = /^([^=]*)=(.*)$/s.exec(text)?.map((part) => part.trim()) ?? []
    const refuse = (problem: string) => new InvalidSetting({ setting, problem: `entry ${entries.size + 1} ${problem}` })
    if (key === "" || value === "") return yield* refuse(`is not ${forms[setting]}; put a semicolon between entries`)
    if (entries.has(key)) return yield* refuse("is for the same cluster as an earlier one: remove one of the two")
    entries.set(key, value)
  }
  return entries
})

/** The entries of a setting that adds to those of `clusters`. */
const additionsTo = Effect.fnUntraced(function* (
  clusters: ReadonlyMap<string, string>,
  setting: Name,
  given: Option.Option<string>,
) {
  const entries = yield* entriesOf(setting, given)
  const at = [...entries.keys()].findIndex((key) => !clusters.has(key))
  if (at < 0) return entries
  const problem = `entry ${at + 1} is for none of the clusters in the setting "clusters" ` +
    `(${[...clusters.keys()].join(", ") || "which is not set"}): write ${forms[setting]} with one of those`
  return yield* new InvalidSetting({ setting, problem })
})

const scheme = /^(https?|wss?):\/\//

/** Only a URL may have a path, or leave out the port. */
const isAddress = (url: string): boolean => scheme.test(url) ? URL.canParse(url) : isClientPort(url)

const problemWithAddresses = (urls: ReadonlyArray<string>): string | undefined => {
  if (urls.some((url) => url.includes("@"))) return 'an address has a password: set "clusterTokens" instead'
  if (urls.some((url) => url.includes("="))) return 'an address has a "=": put a semicolon between clusters'
  const wrong = urls.find((url) => !isAddress(url))
  if (wrong !== undefined) return `"${wrong}" is not HOST:CLIENT-PORT${Location.hintOn(wrong.replace(scheme, ""))}`
  const schemes = new Set(urls.map((url) => scheme.exec(url)?.[1]))
  return schemes.size > 1 ? "write http:// before all its addresses, https:// before all, or nothing" : undefined
}

/** Checks the settings about other clusters. It reads no files. */
export const otherClustersOf: (settings: Settings) => Effect.Effect<ReadonlyArray<OtherCluster>, InvalidSetting> =
  Effect.fnUntraced(function* (settings) {
    const clusters = yield* entriesOf("clusters", settings.clusters)
    const tokens = yield* additionsTo(clusters, "clusterTokens", Option.map(settings.clusterTokens, Redacted.value))
    const authorities = yield* additionsTo(clusters, "clusterAuthorities", settings.clusterAuthorities)
    return yield* Effect.forEach(clusters, ([key, list]) => {
      const refuse = (setting: Name, problem: string) =>
        Effect.fail(new InvalidSetting({ setting, problem: `cluster "${key}": ${problem}` }))
      if (key === settings.cluster) {
        return refuse("clusters", "that is this node's own name; remove the entry, or list a namesake by its id")
      }
      const urls = list.split(",").map((url) => url.trim())
      const ofAddresses = problemWithAddresses(urls)
      if (ofAddresses !== undefined) return refuse("clusters", ofAddresses)
      const token = Option.map(Option.fromUndefinedOr(tokens.get(key)), (text) => Redacted.make(text))
      const ofToken = Option.isSome(token) ? Token.problemWith(token.value) : undefined
      if (ofToken !== undefined) return refuse("clusterTokens", ofToken)
      const authority = Option.fromUndefinedOr(authorities.get(key))
      const isPlain = /^(http|ws):/.test(list)
      if (isPlain && Option.isSome(authority)) {
        return refuse("clusterAuthorities", "its addresses begin with http://, so it has no TLS; write https://")
      }
      const hasTls = scheme.test(list)
        ? !isPlain
        : Option.isSome(authority) || Option.isSome(settings.clientCertificate)
      return Effect.succeed({ key, addresses: urls.map((url) => url.replace(scheme, "")), hasTls, token, authority })
    })
  })
