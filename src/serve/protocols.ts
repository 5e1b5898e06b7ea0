/**
 * The protocols by which the nodes of a cluster can agree, and the checks that one must pass to be deployed.
 *
 * @module
 */
import { Array as Arr, Effect, Schema } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import { memoize } from "effect/Function"
import { NodeId } from "../model/NodeId.ts"
import { majority, type Quorums, type Sets } from "../model/Quorum.ts"
import { allPropose, hasFixedMembers, nearestSize, problemWithSize, toleratesByzantine } from "../protocols/Claims.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { settle } from "../protocols/log/settings.ts"
import { multiPaxos } from "../protocols/multipaxos/layer.ts"
import type { WithViewService } from "../protocols/primary-backup/mod.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import { raft } from "../protocols/raft/layer.ts"
import { clashAmong, goesByMajority } from "../protocols/reconfiguration/claims.ts"
import { viewstamped } from "../protocols/viewstamped/layer.ts"
import type { Settings } from "./settings/settings.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Checks the quorums of a protocol by trying every set of members, in each small cluster that it claims to work with.

type Nodes = ReadonlyArray<NodeId>

/** Clusters up to this size are tried. */
const maxTriedSize = 9

/** The quorums of a cluster of one size. */
interface Cluster {
  readonly members: Nodes
  readonly electing: ReadonlyArray<Nodes>
  readonly choosing: ReadonlyArray<Nodes>
  /** The rule `quorums`, if the protocol has one. */
  readonly quorums: Quorums | undefined
}

const rulesOf = (protocol: AnyProtocol, size: number): Partial<Sets> & { readonly quorums?: Quorums } =>
  protocol.kind !== "log"
    ? protocol.setsOf?.(majority(size)) ?? {}
    : hasFixedMembers(protocol)
    ? {}
    : protocol.engineOf(Effect.runSync(settle(majority(size))))

/** All sets of these members but the empty one, the smallest first. */
const subsetsOf = (members: Nodes): ReadonlyArray<Nodes> =>
  Arr.makeBy(2 ** members.length - 1, (set) => members.filter((_, index) => (set + 1) & (1 << index)))
    .sort((one, other) => one.length - other.length)

/** None if the protocol's rules do not say which sets are quorums. */
const clustersOf = memoize((protocol: AnyProtocol): ReadonlyArray<Cluster> =>
  Arr.range(1, maxTriedSize).filter((size) => nearestSize(protocol, size) === size).flatMap((size) => {
    const { chooses, elects, quorums } = rulesOf(protocol, size)
    if (elects === undefined || chooses === undefined) return []
    const members = Arr.makeBy(size, (index) => NodeId.make(String.fromCharCode(97 + index)))
    const sets = subsetsOf(members)
    const electing = sets.filter((set) => elects(set, members))
    const choosing = sets.filter((set) => chooses(set, members))
    return [{ members, electing, choosing, quorums }]
  })
)

const format = (nodes: Nodes): string => `{${nodes.join(", ")}}`

/** A set of each list, such that the two have no member in common. */
const disjoint = (ones: ReadonlyArray<Nodes>, others: ReadonlyArray<Nodes>): ReadonlyArray<string> | undefined => {
  for (const one of ones) {
    const other = others.find((set) => !set.some((node) => one.includes(node)))
    if (other !== undefined) return [format(one), format(other)]
  }
}

/** Why the quorums cannot work at all in the protocol's usual size; `undefined` if they can. Throws if a rule throws. */
export const impossibleQuorums = (protocol: AnyProtocol): string | undefined => {
  const size = nearestSize(protocol, 3)
  const cluster = clustersOf(protocol).find(({ members }) => members.length === size)
  if (cluster === undefined) return undefined
  const { choosing, electing, quorums } = cluster
  const cure = "or claim the sizes that it is meant for"
  if (Object.values(quorums ?? {}).some((count) => !Number.isInteger(count) || count < 1 || count > size)) {
    const counts = JSON.stringify(quorums)
    return `the rule "quorums" is ${counts} for ${size} members. Make each a whole number from 1 to ${size}, ${cure}`
  }
  const rule = electing.length === 0 ? "elects" : choosing.length === 0 ? "chooses" : undefined
  return rule &&
    `the rule "${rule}" is false even for all ${size} members. It gets two arrays of names: correct it, ${cure}`
}

/** Two quorums that must meet and do not; `undefined` if there are none. */
export const disjointQuorums = (protocol: AnyProtocol): string | undefined => checked(protocol).problem

const checked = memoize((protocol: AnyProtocol) => ({ problem: findDisjoint(protocol) }))

const findDisjoint = (protocol: AnyProtocol): string | undefined => {
  // The only leader is in every quorum.
  if (!protocol.failOver) return undefined
  for (const { choosing, electing, members: { length: size } } of clustersOf(protocol)) {
    const start = `${protocol.name} is unsafe: of ${size} members,`
    const cure = "Make the sets meet, or claim only the sizes in which they do"
    const missed = disjoint(electing, choosing)
    if (missed !== undefined) {
      const [elects, chooses] = missed
      return `${start} ${elects} can elect and ${chooses} can choose, so a leader may miss what was chosen. ${cure}`
    }
    const needsOneWinner = protocol.kind === "log" && 2 * (protocol.leastToElect?.(size) ?? 0) > size
    const rivals = needsOneWinner ? disjoint(electing, electing) : undefined
    if (rivals !== undefined) {
      return `${start} ${rivals.join(" and ")} can each elect a leader of the same round. ${cure}`
    }
  }
}

/** Says so if a quorum is smaller than the rule `quorums`, by which the tools count votes and copies. */
export const miscountedQuorums = (protocol: AnyProtocol): string | undefined => {
  for (const { choosing: [chooses], electing: [elects], members, quorums } of clustersOf(protocol)) {
    if (quorums === undefined || elects === undefined || chooses === undefined) continue
    if (elects.length >= quorums.phase1 && chooses.length >= quorums.phase2) continue
    return `${protocol.name} has smaller quorums than its rule "quorums" says, so the tools will miss votes and copies. ` +
      `For ${members.length} members, add the rule quorums: { phase1: ${elects.length}, phase2: ${chooses.length} }`
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The protocols of a node.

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
export const needsNewCluster = ({ bears, name }: AnyProtocol): string =>
  toleratesByzantine({ bears })
    ? `a change to ${name} would trust single nodes to pass on the data: start a new cluster with it (docs/byzantine.md)`
    : `${name} has no leader that could take over the data: start a new cluster with it (docs/many-leaders.md)`

/**
 * The protocols among which a cluster can change: the built-in ones, followed by a program's own, each with its twin for a
 * view service.
 */
export const including: (own: ReadonlyArray<Protocols[number]>) => Effect.Effect<Protocols, ProtocolsClash> = Effect
  .fnUntraced(function* (given) {
    const other = given.find((protocol): boolean => !("engineOf" in protocol))
    if (other !== undefined) return yield* new ProtocolsClash({ problem: keepsNoLog(other) })
    const names = [...builtIn, ...given].map(({ name }) => name)
    const twice = given.find((one) => hasFixedMembers(one) && names.indexOf(one.name) !== names.lastIndexOf(one.name))
    if (twice !== undefined) {
      return yield* new ProtocolsClash({ problem: `two are named "${twice.name}"; give each a name of its own` })
    }
    const own = given.filter((protocol) => !hasFixedMembers(protocol))
    // Codecs are cached by the identity of this list.
    if (own.length === 0) return builtIn
    const all: Protocols = [...builtIn, ...own, ...own.flatMap(({ withViewService }) => withViewService ?? [])]
    const problem = clashAmong(all, yield* Effect.orDie(settle(majority(1))))
    return problem === undefined ? all : yield* new ProtocolsClash({ problem })
  })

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
export const keepsNoLog = ({ kind, name }: AnyProtocol): string =>
  `${name} is a ${kind} protocol and keeps no log, so no service can run on it. Use it with explore, simulate or compare`

/** Why no node runs this log; `undefined` if one can. */
export const problemWithDeploying = (protocol: LogProtocol): string | undefined =>
  protocol.reads === "none"
    ? `${protocol.name} claims no linearizable reads, and services need them: choose another protocol`
    : protocol.snapshots === false
    ? `${protocol.name} claims no snapshots, and services need them: choose another protocol`
    : builtIn.includes(protocol) || hasFixedMembers(protocol)
    ? undefined
    : disjointQuorums(protocol)

/** Why this many nodes cannot found a cluster; `undefined` if they can. */
export const problemWithFounders = (protocol: LogProtocol, founders: number): string | undefined => {
  // Where all propose, a further member at least serves its own clients.
  const addsNothing = founders % 2 === 0 && !allPropose(protocol) && founders > protocol.sizes.least &&
    goesByMajority(protocol, founders)
  return problemWithSize(protocol, founders) ??
    (addsNothing ? `${founders} members tolerate no more failures than ${founders - 1}; add or drop one` : undefined)
}
