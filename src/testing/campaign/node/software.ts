/**
 * What the nodes of a day run: the deployed node, varied by the day's mix and by planted bugs.
 *
 * @module
 */
import { Effect, Layer } from "effect"
import { memoize } from "effect/Function"
import { Timers } from "../../../internal/time/Timers.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Admission } from "../../../network/websocket/mod.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import type { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import * as Catalogs from "../../../replicated/machine/catalog.ts"
import { Replica } from "../../../replicated/mod.ts"
import type { Parts } from "../../../serve/Parts.ts"
import { builtIn, including, type Protocols } from "../../../serve/protocols.ts"
import { readyMade, type Services } from "../../../serve/services.ts"
import type { Program } from "../../cluster/Process.ts"
import type { Options } from "../../cluster/Site.ts"
import type { Tampering } from "../Tampering.ts"
import type { Mix } from "./Mix.ts"
import { Probe } from "./Probe.ts"

/** What a subject runs on its nodes. */
export interface Software {
  /** Each takes the place of a ready-made service of its name. */
  readonly services: Services
  /** Those of a node that starts now, if the nodes run different versions. */
  readonly servicesAt?: (node: NodeId) => Services
  /** Limits the time of a batch. Default: no limit. */
  readonly within?: NonNullable<Timers["within"]>
  readonly machine: typeof StateMachine
  /** The protocol with which the cluster starts. */
  readonly protocol: LogProtocol
  readonly tampering: Tampering | undefined
  readonly log: (log: ReplicatedLogService) => ReplicatedLogService
  /** The settings that name this cluster and others, and the way to those. */
  readonly neighbours?: { readonly settings: Program["settings"]; readonly reach: NonNullable<Options["elsewhere"]> }
}

/** The part of it that is the same on all days. */
export type Base = Omit<Software, "services" | "machine">

const tight = { window: 3, maxBatch: 10, maxPending: 100, maxTransfer: 10, maxParts: 3, keep: 0 }

const tightened = (protocol: LogProtocol): LogProtocol => ({
  ...protocol,
  engineOf: (options) => protocol.engineOf({ ...options, ...tight }),
})

// Codecs are compiled once for each list of protocols, so all days share these lists.
const besideBuiltIn = memoize((protocol: LogProtocol): Protocols =>
  Effect.runSync(Effect.orElseSucceed(including([protocol]), (): Protocols => [protocol]))
)
const allTightened = memoize(([first, ...rest]: Protocols): Protocols => [tightened(first), ...rest.map(tightened)])

/** The protocols that the nodes know. One that clashes with the built-in ones, as a copy with a planted bug does, runs alone. */
export const protocolsOf = ({ protocol }: Software): Protocols =>
  builtIn.includes(protocol) ? builtIn : besideBuiltIn(protocol)

/** The services that the replicas run, in place of the ready-made ones. */
const servicesOf = ({ services: own }: Software): Services => [
  ...readyMade.filter(({ name }) => !own.some((service) => service.name === name)),
  ...own,
  Probe,
]

/** Lets a node name those services to its peers. A leader holds calls back while a member seems to run others. */
export const announcing = (software: Software): (own: Admission) => Admission => {
  const catalog = Catalogs.digestOf(Catalogs.of(servicesOf(software)))
  return (own) => ({ ...own, introduce: (peer) => Effect.map(own.introduce(peer), (told) => ({ ...told, catalog })) })
}

const timersOf = ({ within }: Software): Layer.Layer<never> =>
  within === undefined ? Layer.empty : Layer.effect(Timers, Effect.map(Timers, (timers) => ({ ...timers, within })))

/** The parts of each node. */
export const partsOf = (software: Software, { pace, sessionTimeToLiveMs }: Mix): Parts => ({
  protocols: () => pace === "tight" ? allTightened(protocolsOf(software)) : protocolsOf(software),
  replica: (options) =>
    Layer.provide(
      Replica.layer({ ...options, services: servicesOf(software), limits: { sessionTimeToLiveMs } }),
      Layer.effect(ReplicatedLog, Effect.map(ReplicatedLog, software.log)),
    ).pipe(Layer.provide(timersOf(software))),
})
