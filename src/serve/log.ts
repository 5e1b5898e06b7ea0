/**
 * A node's replicated log: its protocols, one view after the other.
 *
 * @module
 */
import { Effect, Layer, Option, Schedule, Schema, type Scope } from "effect"
import { violated } from "../internal/invariant.ts"
import * as Location from "../model/Location.ts"
import { irreplaceable } from "../model/Membership.ts"
import type { NodeId } from "../model/NodeId.ts"
import { majority } from "../model/Quorum.ts"
import type { Contact } from "../model/View.ts"
import { Network } from "../network/Network.ts"
import { problemWithSize } from "../protocols/Claims.ts"
import type { Options as LogOptions } from "../protocols/log/layer.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { settle } from "../protocols/log/settings.ts"
import { GroupPing, NewView } from "../protocols/primary-backup/messages.ts"
import { relay } from "../protocols/primary-backup/viewSourceLayer.ts"
import { ProtocolMissing } from "../protocols/reconfiguration/claims.ts"
import * as Reconfiguration from "../protocols/reconfiguration/mod.ts"
import { ReplicatedLog } from "../protocols/ReplicatedLog.ts"
import { ReplicatedClient } from "../replicated/mod.ts"
import { ViewService } from "../services/view/mod.ts"
import { SqliteDisk } from "../storage/sqlite/serve.ts"
import * as CheckedViews from "./membership/checkedViews.ts"
import * as Fixed from "./membership/fixed.ts"
import { askStatus, type Reach, withinCluster } from "./membership/lookUp.ts"
import { Members } from "./membership/Members.ts"
import { builtIn, needsViewService, problemWithDeploying, problemWithFounders, type Protocols } from "./protocols.ts"
import { InvalidSetting } from "./settings/load.ts"
import type { Settings } from "./settings/settings.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Connects the replica of a node to the cluster that runs its view service, and tells whether that answers.

const isPing = Schema.is(Schema.Struct({ inView: Schema.Natural, protocol: Schema.String, message: GroupPing.schema }))

/** A node's connection to its view service. */
interface ViewServiceConnection {
  /** The node's network, on which the address of the view service leads to the cluster that the settings name. */
  readonly network: Layer.Layer<never, never, Network>
  /** What is wrong with the service, with the cure; `undefined` if it answers. */
  readonly warning: Effect.Effect<string | undefined>
}

/** The warning of a node begins with this while the service is silent. */
const noAnswer = "gets no answer from the view service"

const forgotten =
  'the view service does not know this group, so it cannot fail over. If the setting "viewService" is right, the service ' +
  "has lost its disks or was restored: run synod protocol primary-backup, and then change back"

/** Connects. A node that does not ping the service asks it once per second, so that a wrong address shows early. */
const connectViewService: (
  settings: Settings,
  reach: Reach,
) => Effect.Effect<ViewServiceConnection, never, Scope.Scope> = Effect
  .fnUntraced(function* ({ cluster, viewService }, reach) {
    if (viewService.length === 0) return { network: Layer.empty, warning: Effect.undefined }
    const client = yield* Layer.build(ReplicatedClient.layer(viewService.map(reach), { timeout: "2 seconds" }))
    const { Get, Ping } = yield* Effect.provideContext(ViewService.client, client)
    const silence = (why: string) =>
      `${noAnswer} at ${viewService.join(",")} (${why}). Start that service, or correct the setting "viewService"`
    let warning: string | undefined = silence("none has come yet")
    let hasPinged = false

    const noted = <A, E extends Error & { readonly _tag: string }>(call: Effect.Effect<A, E>) =>
      call.pipe(
        Effect.mapError((error) => {
          warning = error._tag === "UnknownView"
            ? forgotten
            : silence("problem" in error ? `${error.problem}` : error.message)
          return new Error(warning)
        }),
        Effect.tap(Effect.sync(() => warning = undefined)),
      )

    /** A replica's message for the view service is a ping, stamped with the view of the cluster. So is the answer. */
    const ask = Effect.fnUntraced(function* (stamped: unknown) {
      if (!isPing(stamped)) return violated("only pings go to the view service")
      const { backups, groupNumber, missedPings, ping } = stamped.message
      hasPinged = true
      const view = yield* noted(Ping({ group: `${cluster}/${groupNumber}`, ping, backups, missedPings }))
      return view.number > ping.view ? { ...stamped, _tag: NewView.tag, message: NewView({ view }) } : undefined
    })

    const probe = Effect.suspend(() => {
      const isDue = !hasPinged
      hasPinged = false
      return isDue ? Effect.ignore(noted(Get({ group: cluster }))) : Effect.void
    })
    yield* Effect.forkScoped(Effect.repeat(probe, Schedule.spaced("1 second")))
    const isLast = (stamped: unknown) => isPing(stamped) && stamped.message.ping.leaves === true
    return { network: relay(ask, isLast), warning: Effect.sync(() => warning) }
  })

/** Asks these members whether they reach the view service. Returns the first obstacle; `undefined` if all do. */
const obstacleAmong = (members: ReadonlyArray<Contact>, reach: Reach): Effect.Effect<string | undefined> =>
  Effect.map(
    Effect.forEach(members, (member) =>
      Effect.match(askStatus(member, reach), {
        onFailure: (problem) =>
          `${member.node} does not say whether it reaches the view service: it is silent at its port for clients (${problem})`,
        onSuccess: ({ warnings }) => {
          const warning = warnings.find((warning) => warning.startsWith(noAnswer))
          return warning && `${member.node} ${warning}`
        },
      }), { concurrency: "unbounded" }),
    (obstacles) => obstacles.find((obstacle) => obstacle !== undefined),
  )

// ---------------------------------------------------------------------------------------------------------------------
// The log.

/** The options that every log takes. */
export const basicOptionsOf = (
  { electionTimeoutMax, electionTimeoutMin, heartbeat, node }: Settings,
  members: ReadonlyArray<NodeId>,
): LogOptions => ({ id: node, members, pace: { heartbeat, electionTimeout: [electionTimeoutMin, electionTimeoutMax] } })

/**
 * The options of the node's log. With an empty disk, it has no vote until every other member has taken part. This holds
 * in a new cluster, and after a disk was lost.
 */
const optionsOf = (settings: Settings, founders: ReadonlyArray<NodeId>, isReplaced: boolean): LogOptions => {
  const { lease, leaseClockDrift } = settings
  return {
    ...basicOptionsOf(settings, founders),
    ...Option.isSome(lease) ? { lease: { duration: lease.value, maxClockDrift: leaseClockDrift } } : {},
    rejoin: isReplaced,
    founds: !isReplaced && founders.length > 1,
  }
}

/** Why a node with these settings cannot run a protocol; `undefined` if it can. */
const mismatchOf = (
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
    const problem = `${protocol.name} holds no leases: start all nodes without one`
    return new InvalidSetting({ setting: "lease", problem })
  }
}

/** The protocol of this name, if a node with these settings can run it. */
const runnable = (
  settings: Settings,
  protocols: Protocols,
  wanted: string,
): Effect.Effect<LogProtocol, InvalidSetting> => {
  const protocol = protocols.find(({ name }) => name === wanted)
  if (protocol !== undefined) return mismatchOf(settings, protocols, protocol) ?? Effect.succeed(protocol)
  const known = protocols.map(({ name }) => name).join(", ")
  const problem = `there is no protocol "${wanted}": use ${known}, or the program of the other nodes. ` +
    'A program adds others, such as Pbft.pbft, by the option "protocols"'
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
      protocols.map((protocol) => [protocol.name, mismatchOf(settings, protocols, protocol)?.message]),
    )
    const options = optionsOf(settings, first.founders, yield* isReplaced)
    const reachOwn = withinCluster(reach, identity)
    const obstacleOf = CheckedViews.obstacleOf(reachOwn)
    const { network, warning } = yield* connectViewService(settings, reach)
    const address = Location.format(self)
    const log = Reconfiguration.layer({
      ...options,
      first,
      protocols,
      address,
      spans,
      obstacleOf,
      warning,
      common: builtIn.map(({ name }) => name),
      problemWith: (name) => problems.get(name),
      // Each view of the cluster is a new group, which cannot begin without the service.
      objectionTo: ({ members, protocol }) =>
        needsViewService(protocols, protocol) ? obstacleAmong(members, reachOwn) : Effect.undefined,
    })
    return Layer.provideMerge(CheckedViews.layer, Layer.provide(log, network))
  }))

// ---------------------------------------------------------------------------------------------------------------------
// A log in which every member proposes. It has no views.

const fixedOptionsOf = (settings: Settings): LogOptions => ({
  ...basicOptionsOf(settings, settings.members.map(({ id }) => id).sort()),
  quorums: majority(settings.members.length),
})

export const checkFixed = Effect.fnUntraced(function* (settings: Settings, protocol: LogProtocol) {
  if (settings.disk === "replaced") {
    return yield* new InvalidSetting({ setting: "disk", problem: `under ${protocol.name}, ${irreplaceable}` })
  }
  for (const [setting, problem] of Fixed.problemsWith(settings, protocol)) {
    return yield* new InvalidSetting({ setting, problem })
  }
  yield* protocol.check(fixedOptionsOf(settings))
})

/**
 * The log. It sends nothing until every other member has admitted this disk, and a member admits only the first disk of
 * each node. So a node that has lost its votes cannot vote again as if it were new.
 */
export const layerFixed = (settings: Settings, protocol: LogProtocol, spans: boolean) =>
  Layer.effect(
    ReplicatedLog,
    Effect.gen(function* () {
      const [{ hasMetAll }, network] = [yield* Members, yield* Network]
      if (!hasMetAll()) yield* Effect.logInfo("this node votes once it has met every member of the new cluster")
      const log = yield* Effect.provideService(
        protocol.make({ ...fixedOptionsOf(settings), spans }),
        Network,
        { ...network, send: (envelope) => hasMetAll() ? network.send(envelope) : undefined },
      )
      return { ...log, status: Effect.map(log.status, (status) => ({ ...status, votes: hasMetAll() })) }
    }),
  )
