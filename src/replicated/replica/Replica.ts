/**
 * A replica of services. It applies the replicated log, and answers clients. `Parts.ts` follows a call through it.
 *
 * @module
 */
import { Context, Deferred, Effect, Layer, type Scope } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { inFlatMemory } from "../../runtime/AsyncContext.ts"
import * as ClusterVersion from "../machine/log/ClusterVersion.ts"
import type { InvalidImage } from "../machine/snapshot/Image.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import type { Failure } from "./Applier.ts"
import { ClientConnection } from "./ClientConnection.ts"
import { withManyLeaders } from "./commands/manyLeaders.ts"
import { Machine, makeCore, supervise } from "./core.ts"
import * as Gauges from "./reports/gauges.ts"
import * as Guards from "./admission/Guards.ts"
import { withOneLeader } from "./oneLeader.ts"
import { compileAll, InvalidReplica, type Options, replicaForms, settle } from "./options.ts"

/** A running replica. */
export interface RunningReplica extends ReplicaService {
  /** Fails when the replica cannot continue. Until it is started again, it answers every request with `Unavailable`. */
  readonly failure: Effect.Effect<never, Failure>
  /** Replaces the applied log with a snapshot, and returns the slot at which that ends. Fails with the reason if it cannot. */
  readonly snapshot?: Effect.Effect<number, string>
  /** The `Observer` of the service that says what the cluster owns. Its type is no part of the interface. */
  readonly partition?: object | undefined
}

/** The replica of this node. */
export class Replica extends Context.Service<Replica, RunningReplica>()("@synod/synod/replicated/Replica") {
  /**
   * A replica on the node's replicated log. It starts from the latest snapshot, and stops with its scope. A service
   * that the snapshot lacks starts with its initial state. A snapshot that is damaged, or contains a service that this
   * replica lacks, is refused.
   */
  static readonly layer = (options: Options): Layer.Layer<Replica, InvalidReplica | InvalidImage, ReplicatedLog> => {
    checkOptions("Replica.layer", options, replicaForms)
    return Layer.effect(Replica, inFlatMemory(makeReplica(options)))
  }
}

/** Starts the replica of a node. */
export const makeReplica: (
  options: Options,
) => Effect.Effect<RunningReplica, InvalidReplica | InvalidImage, ReplicatedLog | Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const { host, id, mostBytes = Infinity, others } = options
    const services = yield* Effect.fromResult(compileAll(options))
    const limits = yield* Effect.fromResult(settle(options))
    const guards = yield* Guards.make(options)
    yield* Guards.warnOfGroups(options.services)
    yield* Guards.warnOfWatches(options.services)
    const log = yield* ReplicatedLog
    if (log.acksEarly === true) {
      const problem = "its log acknowledges commands that a fail-over may lose; run the log without ackEarly"
      return yield* new InvalidReplica({ node: id, problem })
    }

    const base = { core: yield* makeCore(yield* Machine, services, options), options, limits }
    const parts = yield* log.allPropose ? withManyLeaders(base) : withOneLeader(base)
    const { applier, clock, core, rows, rules } = parts

    yield* applier.restore
    if (rows !== undefined) yield* rows.dropUnused
    parts.start()
    const failure = yield* supervise(core, parts)
    if (mostBytes < Infinity || others !== undefined) core.fork(parts.monitorPeers(failure))

    const forClients = parts.forClients(guards)
    return {
      connect: (respond, onParked, address) => new ClientConnection(forClients, respond, onParked, address),
      isOpen: guards.values().some(({ isOpen }) => isOpen),
      isForOperators: (service, procedure) =>
        core.machine.services.get(service)?.service.procedures.get(procedure)?.isForOperators === true,
      obstacle: () => rules.obstacleTo(ClusterVersion.withCallers),
      hasOlderMember: () => rules.areUnknown(ClusterVersion.withCallers),
      isDeploying: () => parts.commonServices.isDeploying,
      fitsData: () => parts.compatibility.fitsData && parts.partition?.fitsProgram !== false,
      isUnconfirmed: () => parts.obstacle !== undefined || core.machine.ownership?.isChecking === true,
      partitionMode: () => core.machine.ownership?.own?.mode,
      identity: host?.identity,
      gauges: Gauges.make(core, () => clock.read()),
      applied: Effect.sync(() => applier.end),
      dataVersion: (service, after) => core.dataVersions.await(service, after),
      failure: Deferred.await(failure),
      snapshot: applier.snapshot,
      partition: parts.partition,
    }
  },
)
