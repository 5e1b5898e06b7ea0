/**
 * The settings of a day of deployed nodes, and what their operator does on it.
 *
 * @module
 */
import { Context, Effect, Random, Struct } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import { hasFixedMembers } from "../../../protocols/Claims.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { problemWithFounders } from "../../../serve/protocols.ts"
import { bySize, IsSmallDay, oneOf, pick } from "../chance.ts"
import { drawResignEveryMs } from "../log/cluster.ts"
import { drawLogConfig, type LogConfig } from "../log/config.ts"
import { drawSlowRuns } from "../RunCosts.ts"
import { neededOf, spareOf } from "../sizes.ts"
import type { Setup } from "../Subject.ts"

const accidentKinds = [
  "old copy of a stopped node",
  "old copy of a running node",
  "reused address",
  "second cluster",
  "interrupted command",
  "corrected command",
  "full node",
  "long absence",
  "last release",
  "moved member",
] as const

/** An accident that the operator has again and again while faults strike. Times are in milliseconds. */
export interface Accident {
  readonly kind: typeof accidentKinds[number]
  /** The member that it happens to. Once that has left the cluster, it happens to another one. */
  readonly node: NodeId
  /** The time before each accident, and between its steps. */
  readonly pauseMs: number
}

type OfLog = "nodes" | "minority" | "syncMs" | "defects" | "thinkMs" | "rhythm" | "maxDown" | "maxDrift" | "leaseMs"

/** The settings of a day. Times are in milliseconds. */
export interface DeploymentConfig extends Pick<LogConfig, OfLog | "canLoseDisks"> {
  /** The name of the cluster, on a day with several. The names of its machines begin with it. */
  readonly cluster?: string
  /** How many nodes may fail for good or lose their disks. */
  readonly canLose: number
  /** Set if a cluster of this size is founded at once, although the size is even. */
  readonly isFoundedWhole?: true
  /** Set if the cluster keeps its members and its protocol. */
  readonly isFixed?: true
  /** The nodes that always come back with their disks, if there are any. */
  readonly needed?: ReadonlyArray<NodeId>
  /** With `"tight"`, windows and batches are small, and replicas keep no slots below a snapshot. */
  readonly pace: "default" | "tight"
  readonly clients: number
  /** How many of the clients let a node pass their calls on, as it does with calls over HTTP. */
  readonly forwarded: number
  readonly compactAfterLength: number
  readonly sessionTimeToLiveMs: number
  /** The limit `historyCalls` of the nodes, if it is not the default. */
  readonly keptChanges?: number
  /** Tables move into the row store beyond this length. Default: a twentieth of `compactAfterLength`. */
  readonly heapLength?: number
  /** Set if each client has a link of its own, which is slow or fails while faults strike. */
  readonly clientLinks?: {
    readonly latencyMs: number
    /** Below 1, faults are shorter and more frequent. */
    readonly scale: number
    /** The timeout of those clients' calls. */
    readonly timeoutMs: number
  }
  /** Set if clients are given only the address of a balancer. */
  readonly balancer?: "hides the nodes" | "beside the nodes"
  /** Set if the metrics of the nodes are read. */
  readonly isScraped?: true
  readonly resignEveryMs: number
  /** The average time between two changes of the members or the protocol; `null` for none. */
  readonly changeEveryMs: number | null
  readonly accident: Accident | null
  /** The likelihood that the log refuses, loses, repeats or delays a write set while faults strike. Default: 0. */
  readonly mishaps?: number
  /** The likelihood that a use of the store of rows fails while faults strike. Such stores also refuse copied files. */
  readonly rowFailures?: number
  /** The likelihood that a run of a handler is slow while faults strike. Without it, no run takes any time. */
  readonly slowRuns?: number
  /** Whether faults and calls begin once the cluster has all its members, or as soon as its machines start. */
  readonly founding: "calm" | "under faults"
}

const machines = (count: number, cluster?: string): ReadonlyArray<NodeId> =>
  Array.from({ length: count }, (_, index) => String.fromCharCode("a".charCodeAt(0) + index))
    .map((letter) => NodeId.make(cluster === undefined ? letter : `${cluster}-${letter}`))

/** The members when faults begin. */
export const membersOf = ({ cluster, nodes }: Pick<DeploymentConfig, "cluster" | "nodes">): ReadonlyArray<NodeId> =>
  machines(nodes, cluster)

/** A new cluster that decides by majority has an odd number of members. Any other size is reached by a node that joins. */
export const foundersOf = ({ cluster, isFoundedWhole, nodes }: DeploymentConfig): ReadonlyArray<NodeId> =>
  machines(nodes % 2 === 1 || isFoundedWhole ? nodes : nodes - 1, cluster)

const needSpare: ReadonlyArray<Accident["kind"] | undefined> = ["interrupted command", "corrected command"]

/** The machines that faults strike: those of the members, and a spare one if a node may join. */
export const machinesOf = ({ accident, changeEveryMs, cluster, nodes }: DeploymentConfig): ReadonlyArray<NodeId> =>
  machines(changeEveryMs !== null || needSpare.includes(accident?.kind) ? nodes + 1 : nodes, cluster)

/** The machines of a second cluster. No fault is aimed at them. */
export const strangersOf = (config: DeploymentConfig): ReadonlyArray<NodeId> => {
  const count = config.accident?.kind === "second cluster" ? foundersOf(config).length : 1
  const hasStrangers = config.accident?.kind === "second cluster" || config.accident?.kind === "reused address"
  return hasStrangers ? machines(count, "other") : []
}

/** The members to which an accident of this kind may happen, by the claims of the protocol. */
const victimsOf = (protocol: LogProtocol, nodes: number, kind: Accident["kind"]): ReadonlyArray<NodeId> => {
  const { disksThatMayBeLost, nodesThatMayFail, sizes } = protocol
  const all = membersOf({ nodes })
  const dispensable = all.filter((node) => !neededOf(protocol, all).includes(node))
  if (hasFixedMembers(protocol) && [...needSpare, "last release", "moved member"].includes(kind)) return []
  switch (kind) {
    case "old copy of a stopped node":
    case "old copy of a running node":
      // The cure is an empty disk.
      return disksThatMayBeLost(nodes) > 0 ? dispensable : []
    case "long absence":
    case "moved member":
      return nodesThatMayFail(nodes) > 0 ? dispensable : []
    case "corrected command":
      return nodes < sizes.most ? all : []
    case "full node":
      return nodes === 1 || nodes > sizes.least ? all : []
    case "reused address":
      // The stranger is a cluster of one.
      return sizes.least === 1 ? all : []
    default:
      return all
  }
}

/** One of these accidents; `null` if the cluster tolerates none of them. */
export const drawAccident = Effect.fnUntraced(
  function* (protocol: LogProtocol, nodes: number, kinds: ReadonlyArray<Accident["kind"]> = accidentKinds) {
    const possible = kinds.filter((kind) => victimsOf(protocol, nodes, kind).length > 0)
    if (possible.length === 0) return null
    const kind = yield* pick(possible)
    const node = yield* pick(victimsOf(protocol, nodes, kind))
    return { kind, node, pauseMs: yield* oneOf(500, 2000, 5000) } satisfies Accident
  },
)

/** A new cluster needs all its founders with their disks, so no fault of such a day lasts. */
const foundedUnderFaults = {
  founding: "under faults",
  canLose: 0,
  canLoseDisks: false,
  minority: "recovers too",
} as const

/** The `keptChanges` of a small day. Only a workload that expects `ChangesCompacted` sets it. */
export const KeptChanges: Context.Reference<number | null> = Context.Reference("synod/campaign/KeptChanges", {
  defaultValue: (): number | null => null,
})

/** Most bugs of services need no second node, and a day of one node is the cheapest. */
const smallNodeCounts = [1, 1, 1, 1, 2, 3, 3, 3, 3] as const

/** Limits that a few seconds of calls reach. */
const drawSmallLimits = Effect.gen(function* () {
  const keptChanges = yield* KeptChanges
  const clientLinks = yield* Effect.all({
    latencyMs: oneOf(5, 30, 100),
    scale: oneOf(1 / 8, 1 / 4, 1),
    timeoutMs: oneOf(400, 1000, 5000),
  })
  return {
    compactAfterLength: yield* oneOf(1000, 5000, 20_000, 1_000_000),
    heapLength: yield* oneOf(20, 200, 1000, 50_000),
    sessionTimeToLiveMs: yield* oneOf(1500, 10_000, 60_000),
    ...keptChanges !== null && { keptChanges },
    ...(yield* oneOf(true, true, false)) && { clientLinks, forwarded: 0 },
  }
})

const drawSurroundings = oneOf<Pick<DeploymentConfig, "balancer" | "isScraped">>(
  {},
  {},
  {},
  { isScraped: true },
  { balancer: "hides the nodes" },
  { balancer: "beside the nodes" },
)

const drawWork = oneOf<"none" | "changes" | "accident">("none", "none", "changes", "accident", "accident")

/** The operator's work outlasts a small day, so few of those have any. */
const drawRareWork = Effect.flatMap(Random.next, (drawn) => drawn < 1 / 5 ? drawWork : Effect.succeed("none" as const))

/**
 * Draws the settings. Two long days in five have an accident, and one in five has orderly changes. One in three of the days
 * without an accident founds its cluster under faults.
 */
export const drawDeploymentConfig: (protocol: LogProtocol) => Effect.Effect<DeploymentConfig> = Effect.fnUntraced(
  function* (protocol) {
    const isFixed = hasFixedMembers(protocol)
    const { minority, nodes, ...ofLog } = yield* drawLogConfig(protocol, isFixed ? [1, 2, 3, 3, 3] : smallNodeCounts)
    const drawn = yield* bySize(drawWork, drawRareWork)
    const work = isFixed && drawn === "changes" ? "none" : drawn
    const clients = yield* bySize(oneOf(1, 3, 5), oneOf(1, 2, 2, 3))
    // An accident is the one thing that may go wrong for good, and its cure needs all nodes.
    const claimed = spareOf(protocol, { nodes, quorums: majority(nodes) })
    const needed = neededOf(protocol, membersOf({ nodes }))
    // After a change of members, a protocol without fail-over may need any of them.
    const spare = work === "accident" || (work === "changes" && needed.length > 0) ? 0 : claimed
    const survivesMinority = claimed >= nodes - majority(nodes).phase2 && needed.length < nodes
    const canLoseDisks = spare > 0 && protocol.disksThatMayBeLost(nodes) > 0 && (yield* Random.nextBoolean)
    const config: DeploymentConfig = {
      nodes,
      ...Struct.pick(ofLog, ["syncMs", "defects", "thinkMs", "rhythm", "maxDown", "maxDrift", "leaseMs"]),
      clients,
      canLoseDisks,
      ...nodes % 2 === 0 && problemWithFounders(protocol, nodes) === undefined && { isFoundedWhole: true },
      ...isFixed && { isFixed },
      ...needed.length > 0 && { needed },
      canLose: canLoseDisks || work === "changes" ? Math.min(spare, 1) : spare,
      // After changes, a majority of the machines need not be a majority of the members.
      minority: work === "none" && survivesMinority ? minority : "recovers too",
      pace: yield* oneOf<DeploymentConfig["pace"]>("default", "tight", "tight"),
      forwarded: yield* oneOf(0, 1, clients),
      compactAfterLength: yield* oneOf(1000, 5000, 1_000_000),
      sessionTimeToLiveMs: yield* oneOf(10_000, 60_000),
      resignEveryMs: yield* drawResignEveryMs,
      changeEveryMs: work === "changes" ? yield* oneOf(1000, 5000) : null,
      accident: work === "accident" ? yield* drawAccident(protocol, nodes) : null,
      founding: "calm",
      ...(yield* IsSmallDay) && (yield* drawSmallLimits),
      slowRuns: yield* drawSlowRuns,
    }
    const isEarly = bySize(oneOf(true, false, false), Effect.map(Random.next, (drawn) => drawn < 1 / 10))
    if (work === "accident") return config
    return {
      ...config,
      ...(yield* isEarly) && foundedUnderFaults,
      rowFailures: yield* oneOf(0, 0, 0, 0.001, 0.01),
      ...config.clientLinks === undefined && (yield* drawSurroundings),
    }
  },
)

/** The faults that a day may have. */
export const limitsOf = ({ canLose, canLoseDisks, maxDown, maxDrift, needed }: DeploymentConfig): Setup["limits"] => ({
  canLose,
  canLoseDisks,
  maxDown,
  maxDrift,
  ...needed && { needed },
})
