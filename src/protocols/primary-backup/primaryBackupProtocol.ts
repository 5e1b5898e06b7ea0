/**
 * Primary/backup as a value, which nodes and tools take like any other log.
 *
 * @module
 */
import { Effect, Layer } from "effect"
import { InvalidConfiguration } from "../../model/Configuration.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Role } from "../../role/Role.ts"
import { isDiskLost } from "../../storage/Storage.ts"
import type { Options } from "../log/layer.ts"
import * as LogProtocol from "../log/LogProtocol.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { ReplicatedLog } from "../ReplicatedLog.ts"
import { makeMember, withElectionTimeout } from "./Member.ts"
import { makeSubscriber, replicaOf, type ReplicaState, rules, serverOf, serverOptionsOf } from "./Replica.ts"
import type { View } from "./View.ts"

const refuseRejoin = ({ members, rejoin }: Options, isLost = false): Effect.Effect<void, InvalidConfiguration> =>
  rejoin !== true && !isLost ? Effect.void : new InvalidConfiguration({
    members,
    problem:
      "this primary/backup cannot take back a member that has lost its disk; use PrimaryBackup.layerPaxos, or a whole node",
  })

const protocolOf = (
  name: string,
  makeReplica: (options: ReplicaOptions) => Role<ReplicaState>,
): LogProtocol.LogProtocol => {
  const protocol = LogProtocol.make({
    name,
    latest: "PrimaryBackupReplica.groupViewNumber/",
    makeReplica,
    rulesOf: () => rules,
    flexibleQuorums: false,
    // A group whose view has just changed may have to wait for one particular server.
    nodesThatMayFail: () => 0,
    firstLeader: 0,
    reads: "custom",
  })
  const make = (options: Options) =>
    Effect.andThen(Effect.flatMap(isDiskLost, (isLost) => refuseRejoin(options, isLost)), protocol.make(options))
  return {
    ...protocol,
    check: (options) => Effect.andThen(refuseRejoin(options), protocol.check(options)),
    make,
    layer: (options) => Layer.effect(ReplicatedLog, make(options)),
  }
}

/** The first view has all members, so no write is acknowledged with a single copy. */
const firstView = ([first, ...others]: ReadonlyArray<NodeId>): View => ({
  number: 1,
  primary: first === undefined ? null : serverOf(first),
  backups: others.map(serverOf),
})

/** A protocol that can leave its views to a view service. */
export interface WithViewService {
  /** The protocol that a deployed node runs in its place, if the setting `viewService` is given. */
  readonly withViewService: LogProtocol.LogProtocol
}

/** Primary/backup whose members decide the views. The first member is the first primary, and all others are backups. */
export const primaryBackup: LogProtocol.LogProtocol & WithViewService = {
  ...protocolOf(
    "primary-backup",
    (options) => replicaOf(withElectionTimeout(makeMember(serverOptionsOf(options), firstView)), options, "members"),
  ),
  withViewService: protocolOf(
    "primary-backup-view-service",
    (options) => replicaOf(makeSubscriber(serverOptionsOf(options)), options, "view service"),
  ),
}
