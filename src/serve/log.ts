/**
 * A node's replicated log: its protocols, one view after the other.
 *
 * @module
 */
import { Effect, Layer, Option } from "effect"
import * as Location from "../model/Location.ts"
import type { NodeId } from "../model/NodeId.ts"
import { majority } from "../model/Quorum.ts"
import { votesAtOnce } from "../protocols/log/emptyDisk.ts"
import type { Options as LogOptions } from "../protocols/log/layer.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { settle } from "../protocols/log/settings.ts"
import * as Reconfiguration from "../protocols/reconfiguration/mod.ts"
import { SqliteDisk } from "../storage/sqlite/SqliteDisk.ts"
import * as CheckedViews from "./membership/checkedViews.ts"
import * as Learners from "./membership/learners.ts"
import type { Reach } from "./membership/lookUp.ts"
import { Members } from "./membership/Members.ts"
import { withinCluster } from "./membership/withinCluster.ts"
import type { Protocols } from "./protocols.ts"
import { InvalidSetting } from "./settings/load.ts"
import type { Settings } from "./settings/settings.ts"

/**
 * The options of the node's log. With an empty disk, it has no vote until every other member has taken part. This holds
 * in a new cluster, and after a disk was lost.
 */
const optionsOf = (settings: Settings, founders: ReadonlyArray<NodeId>, isReplaced: boolean): LogOptions => {
  const { electionTimeoutMax, electionTimeoutMin, heartbeat, lease, leaseClockDrift, node } = settings
  return {
    id: node,
    members: founders,
    pace: { heartbeat, electionTimeout: [electionTimeoutMin, electionTimeoutMax] },
    ...Option.isSome(lease) ? { lease: { duration: lease.value, maxClockDrift: leaseClockDrift } } : {},
    rejoin: isReplaced,
    founds: !isReplaced && founders.length > 1,
  }
}

/**
 * Refuses a protocol that votes on an empty disk before it has asked the other members. On a replaced disk it would
 * break its promises. In a new cluster, the others would take it for a member of an older one.
 */
const checkEmptyDisk = Effect.fnUntraced(function* ({ engineOf, name }: LogProtocol, options: LogOptions) {
  const { founds, id, members, pace, rejoin } = options
  if (founds !== true && rejoin !== true) return
  if (!votesAtOnce(engineOf(yield* settle(majority(members.length), pace, options)), members, id)) return
  const problem = `"${name}" votes at once on an empty disk: let it wait for the other members, as OrderedLog.Rejoin ` +
    "does (docs/log-protocol.md)"
  return yield* new InvalidSetting({ setting: "protocol", problem })
})

/** Checks the settings of the log. It skips the members if the node will take them from its disk or from its cluster. */
export const check = Effect.fnUntraced(function* (settings: Settings, protocols: Protocols) {
  const { disk, join, members, node } = settings
  const protocol = protocols.find(({ name }) => name === settings.protocol)
  if (protocol === undefined) {
    const problem = `there is no protocol "${settings.protocol}": use ${protocols.map(({ name }) => name).join(", ")}`
    return yield* new InvalidSetting({ setting: "protocol", problem })
  }
  if (disk === "existing" || join.length > 0) return yield* protocol.check(optionsOf(settings, [node], false))
  if (disk === "replaced" && members.length === 1) {
    const problem =
      `"members" names no other node, so this one cannot get its data back. If the cluster has grown, start this node ` +
      "with --join and the address of another one. Otherwise restore a backup"
    return yield* new InvalidSetting({ setting: "disk", problem })
  }
  const options = optionsOf(settings, members.map(({ id }) => id), disk === "replaced")
  // A cluster that has changed may have an even number of members.
  yield* protocol.check(disk === "new" ? options : { ...options, quorums: majority(members.length) })
  yield* checkEmptyDisk(protocol, options)
})

/** The log and its views. */
export const layer = (settings: Settings, protocols: Protocols, spans: boolean, reach: Reach) =>
  Layer.unwrap(Effect.gen(function* () {
    const { isReplaced } = yield* SqliteDisk
    const { first, identity, self } = yield* Members
    const options = optionsOf(settings, first.founders, yield* isReplaced)
    const obstacleOf = Learners.obstacleOf(withinCluster(reach, identity))
    const address = Location.format(self)
    const log = Reconfiguration.layer({ ...options, first, protocols, address, spans, obstacleOf })
    return Layer.provideMerge(CheckedViews.layer, log)
  }))
