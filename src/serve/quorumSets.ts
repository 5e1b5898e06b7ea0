/**
 * Checks the quorums of a protocol by trying every set of members, in each small cluster that it claims to work with.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import { memoize } from "effect/Function"
import { NodeId } from "../model/NodeId.ts"
import { majority, type Quorums, type Sets } from "../model/Quorum.ts"
import { bearsLies, nearestSize } from "../protocols/Claims.ts"
import { settle } from "../protocols/log/settings.ts"
import type { Protocol } from "../protocols/Protocol.ts"

type Nodes = ReadonlyArray<NodeId>

/** Clusters up to this size are tried. */
const largest = 9

/** The quorums of a cluster of one size. */
interface Cluster {
  readonly members: Nodes
  readonly electing: ReadonlyArray<Nodes>
  readonly choosing: ReadonlyArray<Nodes>
  /** The rule `quorums`, if the protocol has one. */
  readonly quorums: Quorums | undefined
}

const rulesOf = (protocol: Protocol, size: number): Partial<Sets> & { readonly quorums?: Quorums } =>
  protocol.kind !== "log"
    ? protocol.setsOf?.(majority(size)) ?? {}
    : bearsLies(protocol)
    ? {}
    : protocol.engineOf(Effect.runSync(settle(majority(size))))

/** All sets of these members but the empty one, the smallest first. */
const subsetsOf = (members: Nodes): ReadonlyArray<Nodes> =>
  Arr.makeBy(2 ** members.length - 1, (set) => members.filter((_, index) => (set + 1) & (1 << index)))
    .sort((one, other) => one.length - other.length)

/** None if the protocol's rules do not say which sets are quorums. */
const clustersOf = memoize((protocol: Protocol): ReadonlyArray<Cluster> =>
  Arr.range(1, largest).filter((size) => nearestSize(protocol, size) === size).flatMap((size) => {
    const { chooses, elects, quorums } = rulesOf(protocol, size)
    if (elects === undefined || chooses === undefined) return []
    const members = Arr.makeBy(size, (index) => NodeId.make(String.fromCharCode(97 + index)))
    const sets = subsetsOf(members)
    const [electing, choosing] = [
      sets.filter((set) => elects(set, members)),
      sets.filter((set) => chooses(set, members)),
    ]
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
export const impossibleQuorums = (protocol: Protocol): string | undefined => {
  const size = nearestSize(protocol, 3)
  const cluster = clustersOf(protocol).find(({ members }) => members.length === size)
  if (cluster === undefined) return undefined
  const { choosing, electing, quorums } = cluster
  const cure = "or claim the sizes that it is meant for"
  if (Object.values(quorums ?? {}).some((count) => !Number.isInteger(count) || count < 1 || count > size)) {
    return `the rule "quorums" is ${
      JSON.stringify(quorums)
    } for ${size} members. Make each a whole number from 1 to ${size}, ${cure}`
  }
  const rule = electing.length === 0 ? "elects" : choosing.length === 0 ? "chooses" : undefined
  return rule &&
    `the rule "${rule}" is false even for all ${size} members. It gets two arrays of names: correct it, ${cure}`
}

/** Two quorums that must meet and do not; `undefined` if there are none. */
export const disjointQuorums = (protocol: Protocol): string | undefined => {
  // The only leader is in every quorum.
  if (!protocol.failOver) return undefined
  for (const { choosing, electing, members: { length: size } } of clustersOf(protocol)) {
    const start = `${protocol.name} is unsafe: of ${size} members,`
    const cure = "Make the sets meet, or claim only the sizes in which they do"
    const missed = disjoint(electing, choosing)
    if (missed !== undefined) {
      return `${start} ${missed[0]} can elect and ${
        missed[1]
      } can choose, so a leader may miss what was chosen. ${cure}`
    }
    const needsOneWinner = protocol.kind === "log" && 2 * (protocol.leastToElect?.(size) ?? 0) > size
    const rivals = needsOneWinner ? disjoint(electing, electing) : undefined
    if (rivals !== undefined) {
      return `${start} ${rivals.join(" and ")} can each elect a leader of the same round. ${cure}`
    }
  }
}

/** Says so if a quorum is smaller than the rule `quorums`, by which the tools count votes and copies. */
export const miscountedQuorums = (protocol: Protocol): string | undefined => {
  for (const { choosing: [chooses], electing: [elects], members, quorums } of clustersOf(protocol)) {
    if (quorums === undefined || elects === undefined || chooses === undefined) continue
    if (elects.length >= quorums.phase1 && chooses.length >= quorums.phase2) continue
    return `${protocol.name} has smaller quorums than its rule "quorums" says, so the tools will miss votes and copies. ` +
      `For ${members.length} members, add the rule quorums: { phase1: ${elects.length}, phase2: ${chooses.length} }`
  }
}
