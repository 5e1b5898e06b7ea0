/**
 * Gathers the status of a node from the parts of its replica.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { partAt, tablesIn } from "../../../model/storable/Storable.ts"
import { TableValue } from "../../../model/table/value.ts"
import * as Catalogs from "../../machine/service/catalog.ts"
import * as ClusterVersion from "../../machine/log/ClusterVersion.ts"
import { version as imageFormat } from "../../machine/snapshot/Image.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { type AskStatus, Status } from "../../wire/messages.ts"
import type { Digests, TableSize } from "../../wire/Status.ts"
import type { Applier } from "../Applier.ts"
import type { ViewRequests } from "../peers/cluster.ts"
import type { Compactor } from "../space/Compactor.ts"
import type { Compatibility } from "../peers/Compatibility.ts"
import type { Core } from "../core.ts"
import { type Comparison, warningOf } from "../peers/divergence.ts"
import type { Engine } from "../Engine.ts"
import type { Options } from "../options.ts"
import type { RowKeeper } from "../space/RowKeeper.ts"

/** Looks only where the initial states have tables, since a search of a large state would take long. */
const tableSizesOf = ({ services }: StateMachine): ReadonlyArray<TableSize> =>
  Array.from(services.values()).flatMap(({ service: { initial, name }, state }) =>
    Array.from(tablesIn(initial)).flatMap(([path]) => {
      const part = state.obstacle === undefined ? partAt(state.value, path) : undefined
      if (!(part instanceof TableValue)) return []
      return [{ service: name, table: ["state", ...path].join("."), rows: part.size, weight: part.rows.weight }]
    })
  )

/** The parts that have something to report. A replica whose peers may lie lacks the optional ones. */
interface Dependencies extends Pick<Core, "log" | "machine" | "budget" | "meter" | "failedRows"> {
  readonly applier: Applier
  readonly compactor: Compactor
  readonly viewRequests?: ViewRequests
  /** `undefined` if the replica has no peers to compare itself with. */
  readonly comparison?: Comparison | undefined
  readonly compatibility?: Compatibility
  readonly engine?: Engine
  readonly rows?: RowKeeper | undefined
  readonly digests?: () => Digests | undefined
  /** Why the replica has stopped serving, if it has. */
  readonly retired?: () => string | undefined
}

/** Warns if this node would change the quota by becoming the leader. */
const otherQuota = (own: number | undefined, present: number | undefined): ReadonlyArray<string> =>
  own === undefined || present === undefined || own === present
    ? []
    : [`its "quota" is ${own}, but the cluster has ${present} from its leader: give all nodes the same`]

/** Makes a function that answers a request for the status. */
export const makeStatus = (
  {
    diskBytes = Effect.succeed(0),
    diskFormat = 0,
    host,
    id: node,
    mostDiskBytes = Effect.succeed(Infinity),
    services,
    version = "",
    warnings = Effect.succeed([]),
  }: Options,
  dependencies: Dependencies,
) =>
({ catalog, id, isPeer = false, withTables = false, withTraffic = false }: AskStatus): Effect.Effect<Status> =>
  Effect.map(
    Effect.all([dependencies.log.status, diskBytes, mostDiskBytes, warnings]),
    ([{ decided, first, leader, reign, votes }, bytes, mostDiskBytes, warnings]) => {
      const { applier, budget, compactor, comparison, compatibility, digests, engine } = dependencies
      const { log, machine, meter, retired, rows, viewRequests } = dependencies
      const { keptBytes, mostBytes } = budget.own
      const divergences = comparison?.divergences
      const why = retired?.()
      const { quota } = machine.limits
      const ofQuota = Option.contains(leader, node) && !log.allPropose ? [] : otherQuota(host?.quota, quota)
      const own = Catalogs.of(services)
      const { progress, unserved, warnings: ofData = [] } = applier.hasReplayed && compatibility || {}
      return Status({
        id,
        node,
        leader: Option.getOrNull(leader),
        ...log.allPropose && { allPropose: true },
        reign,
        votes,
        first,
        applied: applier.end,
        decided,
        snapshotEnd: compactor.snapshotEnd,
        sessions: machine.sessions.size,
        timeMs: machine.nowMs,
        snapshotLength: compactor.snapshotLength,
        diskBytes: bytes,
        ...mostDiskBytes < Infinity && { mostDiskBytes },
        keptBytes,
        mostBytes: mostBytes === Infinity ? 0 : mostBytes,
        version,
        rules: ClusterVersion.latest,
        formats: { disk: diskFormat, image: imageFormat },
        warnings: [
          ...why === undefined ? divergences?.map(warningOf) ?? [] : [why],
          ...warnings,
          ...rows?.warning === undefined ? [] : [rows.warning],
          ...ofQuota,
          ...applier.hasReplayed && engine?.warnings?.() || [],
          ...ofData,
          ...dependencies.failedRows.warnings(machine),
        ],
        ...unserved && { unserved, progress },
        services: catalog === undefined || catalog === Catalogs.digestOf(own) ? Catalogs.versionsOf(own) : own,
        ...host && { cluster: host.identity() },
        ...host?.isStopping?.() === true && { isStopping: true },
        ...divergences && { divergences },
        ...isPeer && { digests: digests?.(), disk: host?.disk(), comparesCallers: true, weighsServices: true },
        ...!isPeer && machine.ownership && { partition: machine.ownership.statusOf(machine) },
        ...withTables && { quota, tables: tableSizesOf(machine) },
        ...withTraffic && { traffic: meter.read() },
        ...viewRequests?.view && { view: viewRequests.view },
      })
    },
  )
