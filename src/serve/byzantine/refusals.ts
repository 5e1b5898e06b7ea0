/**
 * Refuses the settings and the features that would rest on the word of one node.
 *
 * @module
 */
import { Effect, Option, Redacted } from "effect"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import { propsOf, watchOf } from "../../replicated/machine/Middleware.ts"
import { isTraced } from "../../replicated/machine/annotations.ts"
import type * as Service from "../../replicated/machine/Service.ts"
import { trustsOneNode } from "../../replicated/replica/byzantine/refused.ts"
import type { Options } from "../node.ts"
import { problemWithFounders } from "../protocols.ts"
import { InvalidSetting } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"

function* problemsWith(settings: Settings, protocol: LogProtocol): Generator<readonly [keyof Settings, string]> {
  if (settings.join.length > 0) yield ["join", `${trustsOneNode("joining")}: list all nodes in "members"`]
  if (settings.viewService.length > 0) {
    yield ["viewService", `${protocol.name} uses no view service: remove the setting`]
  }
  if (settings.serves === "views") yield ["serves", trustsOneNode("a cluster that asks this one for its views")]
  for (const setting of ["clusters", "clusterTokens", "clusterAuthorities"] as const) {
    if (Option.isSome<unknown>(settings[setting])) {
      yield [setting, `${protocol.name} has no transactions: remove the setting`]
    }
  }
  if (Option.isSome(settings.lease)) yield ["lease", `${trustsOneNode("a read under a lease")}: remove the setting`]
  if (Option.isSome(settings.operatorToken)) {
    const problem =
      "it guards backups and changes of the members, which this cluster refuses, and every node could use it"
    yield ["operatorToken", `${problem}: remove the setting`]
  }
  if (Redacted.value(settings.secret) !== "") {
    yield [
      "secret",
      `under ${protocol.name}, each node has a key of its own in place of a shared secret: remove the setting, ` +
      'and set "privateKey" and "publicKeys" to the files from synod keys',
    ]
  }
  const ofSize = problemWithFounders(protocol, settings.members.length)
  if (ofSize !== undefined) yield ["members", ofSize]
}

const problemWithService = (service: Service.Any): string | undefined => {
  const rpcs = [...Array.from(service.rpcs.requests.values(), propsOf), watchOf(service)]
  if (service.migrations?.[0] !== undefined) {
    return `${trustsOneNode("a migration runs at the leader. Its result")}: let the Schema decode the old form too`
  }
  if (service.open === true || rpcs.some(({ middlewares }) => middlewares.size > 0)) {
    return `${trustsOneNode("middleware runs at one node, before the log. Its verdict")}: check callers in the handlers`
  }
  return rpcs.some((rpc) => isTraced(rpc, "server"))
    ? "no single node serves a call, so none can record a span for it: trace it at the client only"
    : undefined
}

/** Checks what a node is to run with this protocol. */
export const check = Effect.fnUntraced(
  function* ({ services, settings, singletons = {} }: Options, protocol: LogProtocol) {
    for (const [setting, problem] of problemsWith(settings, protocol)) {
      return yield* new InvalidSetting({ setting, problem })
    }
    for (const name of Object.keys(singletons)) {
      const problem = `${trustsOneNode(`the singleton "${name}"`)}: run the work in a client that wins an election`
      return yield* Effect.fail(new Error(problem))
    }
    for (const service of services) {
      const problem = problemWithService(service)
      if (problem !== undefined) return yield* Effect.fail(new Error(`service "${service.name}": ${problem}`))
    }
  },
)
