/**
 * A node's replicated log: its protocols, one view after the other.
 *
 * @module
 */
import { Effect, Layer, Option } from "effect"
import * as Location from "../model/Location.ts"
import type { NodeId } from "../model/NodeId.ts"
import { majority } from "../model/Quorum.ts"
import type { Options as LogOptions } from "../protocols/log/layer.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { problemWithSize } from "../protocols/Claims.ts"
import { settle } from "../protocols/log/settings.ts"
import * as Reconfiguration from "../protocols/reconfiguration/mod.ts"
import { ProtocolMissing } from "../protocols/reconfiguration/ProtocolMissing.ts"
import { SqliteDisk } from "../storage/sqlite/SqliteDisk.ts"
import * as CheckedViews from "./membership/checkedViews.ts"
import * as Learners from "./membership/learners.ts"
import type { Reach } from "./membership/lookUp.ts"
import { Members } from "./membership/Members.ts"
import { withinCluster } from "./membership/withinCluster.ts"
import { builtIn, needsViewService, problemWithDeploying, problemWithFounders, type Protocols } from "./protocols.ts"
import { InvalidSetting } from "./settings/load.ts"
import type { Settings } from "./settings/settings.ts"
import * as ViewService from "./viewService.ts"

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

/** Why a node with these settings cannot run a protocol; `undefined` if it can. */
const misfit = (
  { lease, viewService }: Settings,
  protocols: Protocols,
  protocol: LogProtocol,
): InvalidSetting | undefined => {
  const problem = problemWithDeploying(protocol)
  if (problem !== undefined) return new InvalidSetting({ setting: "protocol", problem })
  if (viewService.length === 0 && needsViewService(protocols, protocol.name)) {
    const problem = `${protocol.name} gets its views from a view service: give all nodes its addresses`
    return new InvalidSetting({ setting: "viewService", problem })
  }
  if (Option.isSome(lease) && protocol.reads !== "leased") {
    return new InvalidSetting({
      setting: "lease",
      problem: `${protocol.name} holds no leases: start all nodes without one`,
    })
  }
}

/** The protocol of this name, if a node with these settings can run it. */
const runnable = (
  settings: Settings,
  protocols: Protocols,
  wanted: string,
): Effect.Effect<LogProtocol, InvalidSetting> => {
  const protocol = protocols.find(({ name }) => name === wanted)
  if (protocol !== undefined) return misfit(settings, protocols, protocol) ?? Effect.succeed(protocol)
  const problem = `there is no protocol "${wanted}": use ${
    protocols.map(({ name }) => name).join(", ")
  }, or the program of the other nodes. A program adds others, such as Pbft.pbft, by the option "protocols"`
  return new InvalidSetting({ setting: "protocol", problem })
}

const checkPace = (settings: Settings) => {
  const options = optionsOf(settings, [settings.node], false)
  return Effect.asVoid(settle(majority(1), options.pace, options))
}

const checkFounders = (protocol: LogProtocol, founders: number) => {
  const problem = problemWithFounders(protocol, founders)
  return problem === undefined ? Effect.void : new InvalidSetting({ setting: "members", problem })
}

/** Checks the settings of the log. It skips the members if the node will take them from its disk or from its cluster. */
export const check = Effect.fnUntraced(function* (settings: Settings, protocols: Protocols) {
  const { disk, join, members } = settings
  const protocol = yield* runnable(settings, protocols, settings.protocol)
  if (disk === "existing" || join.length > 0) return yield* checkPace(settings)
  if (disk === "replaced" && members.length === 1) {
    const problem =
      `"members" names no other node, so this one cannot get its data back. If the cluster has grown, start this node ` +
      "with --join and the address of another one. Otherwise restore a backup"
    return yield* new InvalidSetting({ setting: "disk", problem })
  }
  // A cluster that has changed may have another size.
  if (disk === "new") yield* checkFounders(protocol, members.length)
  const options = optionsOf(settings, members.map(({ id }) => id), false)
  yield* protocol.check({ ...options, founds: false, quorums: majority(members.length) })
})

/** The log and its views. */
export const layer = (settings: Settings, protocols: Protocols, spans: boolean, reach: Reach) =>
  Layer.unwrap(Effect.gen(function* () {
    const { isReplaced } = yield* SqliteDisk
    const { book, first, identity, self } = yield* Members
    if (!protocols.some(({ name }) => name === book.view.protocol)) {
      return yield* new ProtocolMissing({ node: self.id, protocol: book.view.protocol, isPast: false })
    }
    // The cluster may have changed its protocol. A restored disk learns its members only now.
    const problem = problemWithSize(yield* runnable(settings, protocols, book.view.protocol), book.view.members.length)
    if (problem !== undefined) return yield* new InvalidSetting({ setting: "members", problem })
    if (settings.viewService.length > 0 && !needsViewService(protocols, book.view.protocol)) {
      yield* Effect.logWarning(`the setting "viewService" has no effect while the cluster runs ${book.view.protocol}`)
    }
    const problems = new Map(
      protocols.map((protocol) => [protocol.name, misfit(settings, protocols, protocol)?.message]),
    )
    const options = optionsOf(settings, first.founders, yield* isReplaced)
    const reachOwn = withinCluster(reach, identity)
    const obstacleOf = Learners.obstacleOf(reachOwn)
    const { network, warning } = yield* ViewService.connect(settings, reach)
    const address = Location.format(self)
    const log = Reconfiguration.layer({
      ...{ ...options, first, protocols, address, spans, obstacleOf, warning },
      common: builtIn.map(({ name }) => name),
      problemWith: (name) => problems.get(name),
      // Each view of the cluster is a new group, which cannot begin without the service.
      objectionTo: ({ members, protocol }) =>
        needsViewService(protocols, protocol) ? ViewService.obstacleAmong(members, reachOwn) : Effect.undefined,
    })
    return Layer.provideMerge(CheckedViews.layer, Layer.provide(log, network))
  }))
