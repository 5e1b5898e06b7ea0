/**
 * The protocols by which the nodes of a cluster can agree.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import { majority } from "../model/Quorum.ts"
import { bearsLies, problemWithSize } from "../protocols/Claims.ts"
import { settle } from "../protocols/log/settings.ts"
import { goesByMajority } from "../protocols/reconfiguration/claims.ts"
import { clashAmong } from "../protocols/reconfiguration/clashes.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../protocols/multipaxos/layer.ts"
import type { WithViewService } from "../protocols/primary-backup/mod.ts"
import type { Protocol } from "../protocols/Protocol.ts"
import { raft } from "../protocols/raft/layer.ts"
import { viewstamped } from "../protocols/viewstamped/layer.ts"
import { disjointQuorums } from "./quorumSets.ts"
import type { Settings } from "./settings/settings.ts"

export { defaultProtocol as defaultName } from "./settings/settings.ts"

/** The protocols of a node. The first one gives the node's disk and messages their names, so it must never change. */
export type Protocols = NonEmptyReadonlyArray<LogProtocol & Partial<WithViewService>>

/** The protocols that every node knows. */
export const builtIn: Protocols = [multiPaxos, raft, viewstamped]

/** Protocols cannot run in one node. */
export class ProtocolsClash extends Schema.TaggedError<ProtocolsClash>()("ProtocolsClash", {
  problem: Schema.String,
}) {
  override get message(): string {
    return `the protocols of a node: ${this.problem}`
  }
}

/** Why a running cluster, or its backup, cannot go on under such a protocol. */
export const needsNewCluster = ({ name }: Protocol): string =>
  `a change to ${name} would trust single nodes to pass on the data: start a new cluster with it (docs/byzantine.md)`

/**
 * The protocols among which a cluster can change: the built-in ones, followed by a program's own, each with its twin for a
 * view service.
 */
export const including: (own: ReadonlyArray<Protocols[number]>) => Effect.Effect<Protocols, ProtocolsClash> = Effect
  .fnUntraced(function* (given) {
    const other = given.find((protocol): boolean => !("engineOf" in protocol))
    if (other !== undefined) return yield* new ProtocolsClash({ problem: keepsNoLog(other) })
    const names = [...builtIn, ...given].map(({ name }) => name)
    const twice = given.find((one) => bearsLies(one) && names.indexOf(one.name) !== names.lastIndexOf(one.name))
    if (twice !== undefined) {
      return yield* new ProtocolsClash({ problem: `two are named "${twice.name}"; give each a name of its own` })
    }
    const own = given.filter((protocol) => !bearsLies(protocol))
    // Codecs are cached by the identity of this list.
    if (own.length === 0) return builtIn
    const all: Protocols = [...builtIn, ...own, ...own.flatMap(({ withViewService }) => withViewService ?? [])]
    const problem = clashAmong(all, yield* Effect.orDie(settle(majority(1))))
    return problem === undefined ? all : yield* new ProtocolsClash({ problem })
  })

/** Whether one of these protocols needs a view service. */
export const needsViewService = (protocols: Protocols, name: string): boolean =>
  protocols.some(({ withViewService }) => withViewService?.name === name)

/** Whether two protocols differ only by the setting `viewService`. */
export const areTwins = (protocols: Protocols, one: string, other: string): boolean =>
  protocols.some(({ name, withViewService }) =>
    [name, withViewService?.name].every((twin) => twin === one || twin === other)
  )

/** The settings by which a node runs the protocol `wanted` in place of `given`, as words that follow "start it". */
export const settingsFor = (protocols: Protocols, wanted: string, given: string): string => {
  const plain = protocols.find(({ withViewService }) => withViewService?.name === wanted)
  if (plain !== undefined) return `with ${plain.name} and the setting "viewService"`
  return `with ${wanted}${areTwins(protocols, wanted, given) ? ', and without the setting "viewService"' : ""}`
}

/** The name of the protocol that a node runs by these settings. */
export const chosen = (
  protocols: Protocols,
  { protocol, viewService }: Pick<Settings, "protocol" | "viewService">,
): string => {
  const twin = protocols.find(({ name }) => name === protocol)?.withViewService
  return viewService.length > 0 && twin !== undefined ? twin.name : protocol
}

/** Why no node runs a protocol of another kind. */
export const keepsNoLog = ({ kind, name }: Protocol): string =>
  `${name} is a ${kind} protocol and keeps no log, so no service can run on it. Use it with explore, simulate or compare`

/** Why no node runs this log; `undefined` if one can. */
export const problemWithDeploying = (protocol: LogProtocol): string | undefined =>
  protocol.reads === "none"
    ? `${protocol.name} claims no linearizable reads, and services need them: choose another protocol`
    : builtIn.includes(protocol) || bearsLies(protocol)
    ? undefined
    : disjointQuorums(protocol)

/** Why this many nodes cannot found a cluster; `undefined` if they can. */
export const problemWithFounders = (protocol: LogProtocol, founders: number): string | undefined => {
  const addsNothing = founders % 2 === 0 && founders > protocol.sizes.least && goesByMajority(protocol, founders)
  return problemWithSize(protocol, founders) ??
    (addsNothing ? `${founders} members tolerate no more failures than ${founders - 1}; add or drop one` : undefined)
}
