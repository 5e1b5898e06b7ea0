/**
 * Days on which the nodes get other versions of a service, while faults strike.
 *
 * @module
 */
import { Deferred, Effect, Fiber, Random } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { checkOptions } from "../../../internal/options.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Rows } from "../../../model/table/Rows.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { CommandTooLong } from "../../../protocols/ReplicatedLog.ts"
import { type Link, type Part, toPart } from "../../../replicated/machine/log/Chain.ts"
import type { LeaderEvaluator, Policy } from "../../../replicated/machine/LeaderEvaluator.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { isFields, isRows } from "../../../replicated/machine/stored/Stored.ts"
import { between, bySize, oneOf } from "../../campaign/chance.ts"
import { ignoringUndeclared, logFaultSituations, serviceClaims } from "../../campaign/claims.ts"
import {
  type DeploymentConfig,
  drawAccident,
  drawDeploymentConfig,
  foundersOf,
  machinesOf,
} from "../../campaign/node/config.ts"
import type { Deployment, Software } from "../../campaign/node/Deployment.ts"
import * as Node from "../../campaign/node/trial.ts"
import { defectInWords } from "../../campaign/services/audit/Journal.ts"
import { loadOn, setupOf, UnderlyingProtocol } from "../../campaign/services/subject.ts"
import { Clients } from "../../campaign/services/Workload.ts"
import type { SetupWith, Stage, Subject, Trial } from "../../campaign/Subject.ts"
import { isPlanted } from "../../simulation/FaultyRows.ts"
import { drawDayOfRows } from "../workloads/rows.ts"
import { drawDayOfSeats } from "../workloads/seats.ts"
import { withSmallDays } from "../workloads/shape.ts"
import { depot } from "./Depot.ts"
import { DepotClients, depotSituations, type TableSize } from "./DepotClients.ts"
import { withDrawnServices } from "./drawnServices.ts"
import { generationOf, perGeneration } from "./orders.ts"
import { Rollouts, rolloutSituations } from "./Rollouts.ts"

/** Which version of the depot each machine runs, and how far the data has been migrated. */
class Fleet {
  /** The most migrations that any node has installed. */
  generation = 0
  /** The versions that machines have got, in order. Each begins with version 0. */
  readonly #given: Array<readonly [node: NodeId, version: number]> = []

  versionOf(node: NodeId): number {
    return this.#given.findLast(([own]) => own === node)?.[1] ?? 0
  }

  /** Whether a machine has ever had a version with so many migrations. */
  hasHad(node: NodeId, generation: number): boolean {
    return this.#given.some(([own, version]) => own === node && generationOf(version) >= generation)
  }

  /** Takes effect when the machine next starts. */
  give(node: NodeId, version: number): void {
    this.#given.push([node, version])
  }

  /** Also restarts the machine, unless it is down. */
  install({ restartIfUp }: Deployment, node: NodeId, version: number): Effect.Effect<void> {
    return Effect.andThen(Effect.sync(() => this.give(node, version)), restartIfUp(node))
  }

  /** Keeps these machines at a version that fits the data. A newer one would wait for members that may stay away. */
  keepFit(deployment: Deployment, nodes: ReadonlyArray<NodeId>): Effect.Effect<never> {
    const mend = (node: NodeId) =>
      generationOf(this.versionOf(node)) === this.generation
        ? Effect.void
        : this.install(deployment, node, this.generation * perGeneration + this.versionOf(node) % perGeneration)
    return Effect.forever(Effect.andThen(Effect.forEach(nodes, mend), Effect.sleep("1 second")))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Counts the situations that only a state machine can see, and reports the defects of services.

/** The situations that machines should meet. */
export const machineSituations = [
  "a write set that did not count",
  "a write set in several parts",
  "a write set that broke off between its parts",
  "a hold for a slow batch",
  "a migration",
  "a migration in several slices",
  "a migration that was resumed",
  "an index that was rebuilt in several slices",
  "a leader that was too old for the data",
  "a leader with a migration that had not begun",
] as const

const rowsOf = ({ records }: StateMachine): Rows | undefined => {
  const stored = records.get(depot(0).name)?.data.stored
  const rows = stored !== undefined && isFields(stored) ? stored.items : undefined
  return rows !== undefined && isRows(rows, "Table") ? rows : undefined
}

const generationIn = ({ records }: StateMachine): number => records.get(depot(0).name)?.data.migrations.length ?? 0

/** Wraps a machine so that it tells `onMigrated` how many migrations the data has had, and whether it is the first data. */
const counting = (
  Base: typeof StateMachine,
  { situations, violated }: Stage,
  onMigrated: (generation: number, isFirst: boolean) => void,
): typeof StateMachine => {
  const counted = new Set<string>()
  /** Every node meets each write set, and again after a restart. */
  const reached = (situation: typeof machineSituations[number], id: string) => {
    if (!counted.has(situation + id)) situations.reached(situation)
    counted.add(situation + id)
  }
  return class extends Base {
    constructor(...[services, , ...rest]: ConstructorParameters<typeof Base>) {
      super(services, (where, defect) => isPlanted(defect) || violated(defectInWords(where, defect), "defect"), ...rest)
    }

    override link(part: Part): Link {
      const [{ partial }, link] = [this.chain, super.link(part)]
      if (link._tag === "Skipped") reached("a write set that did not count", part.id)
      else if (partial && partial.id !== part.id) reached("a write set that broke off between its parts", partial.id)
      else if (link._tag === "Complete" && part.count > 1) reached("a write set in several parts", part.id)
      return link
    }

    override fork(policy: Policy): LeaderEvaluator {
      const [{ last }, rows] = [this.chain, rowsOf(this)]
      const ahead = Number(this.services.get(depot(0).name)?.service.migrations.names.length) - generationIn(this)
      if (ahead < 0) reached("a leader that was too old for the data", last)
      else if (ahead > 0) reached("a leader with a migration that had not begun", last)
      else if (rows !== undefined && rows.outdated > 0) reached("a migration that was resumed", last)
      return super.fork(policy)
    }

    override install(...[writeSet, own]: Parameters<StateMachine["install"]>): void {
      const [{ last }, before, generation] = [this.chain, rowsOf(this), generationIn(this)]
      super.install(writeSet, own)
      if (writeSet.holdMs !== undefined) reached("a hold for a slow batch", last)
      if (generationIn(this) > generation) onMigrated(generationIn(this), before === undefined)
      const after = rowsOf(this)
      if (before === undefined || after === undefined) return
      if (generationIn(this) > generation) reached("a migration", last)
      if (after.size <= knobs.backfillRows) return
      if (before.outdated > 0 && after.outdated === 0) reached("a migration in several slices", last)
      if (!("shelf" in before.header.built) && "shelf" in after.header.built) {
        reached("an index that was rebuilt in several slices", last)
      }
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The day.

/** Where a test can plant a bug. */
export interface Bug {
  readonly machine?: typeof StateMachine
}

/** The settings of a day. */
export interface RolloutConfig extends DeploymentConfig {
  readonly stock: TableSize
  readonly deployEveryMs: number
  /** The longest command that the log takes; `null` for the protocol's own limit. */
  readonly maxLength: number | null
  /** The share of operations that are transactions, besides the usual ones. */
  readonly transactions?: number
}

/** A table that gets new indexes at once, one of three slices, and one that does not fit into a command. */
const [small, large, heavy] = [{ count: 12, padding: 0 }, { count: 1100, padding: 0 }, { count: 600, padding: 900 }]

const drawConfig: (protocol: LogProtocol) => Effect.Effect<RolloutConfig> = Effect.fnUntraced(function* (protocol) {
  const usual = yield* drawDeploymentConfig(protocol)
  const stock = yield* bySize(
    oneOf(small, small, small, small, small, large, large, heavy),
    oneOf(small, small, small, small, small, large),
  )
  return {
    ...usual,
    stock,
    // Migrations then lack room.
    accident: usual.accident && (yield* drawAccident(protocol, usual.nodes, yield* oneOf([], ["full node"] as const))),
    clients: Math.max(usual.clients, 3),
    thinkMs: Math.min(usual.thinkMs, 300),
    rhythm: { ...usual.rhythm, quietMs: Math.min(usual.rhythm.quietMs, 2000) },
    mishaps: yield* oneOf(0, 0.03, 0.1, 0.25),
    deployEveryMs: yield* bySize(oneOf(3000, 6000, 12_000), oneOf(700, 1500, 3000)),
    maxLength: stock === small ? yield* oneOf(null, null, 500) : null,
    transactions: yield* bySize(oneOf(0, 0, 0.2), oneOf(0, 0.2, 0.6)),
  }
})

const limitedTo = (maxLength: number | null): Software["log"] => (log) => ({
  ...log,
  propose: (command) =>
    maxLength !== null && toPart(command) !== undefined && JsonLength.of(command) > maxLength
      ? Effect.fail(new CommandTooLong({ length: JsonLength.of(command), maxLength }))
      : log.propose(command),
})

/** Each client begins a few operations shortly after one another, so that several batches are under way. */
const loadOf = (clients: DepotClients, config: RolloutConfig, stage: Stage, deployment: Deployment): Node.Load => {
  const { transactions = 0 } = config
  const act = transactions === 0
    ? clients.act
    : Effect.flatMap(Random.next, (drawn) => drawn < transactions ? clients.transact : clients.act)
  const one = Effect.flatMap(between(0, 20), (ms) => Effect.delay(Effect.ignore(act), ms))
  const burst = Effect.flatMap(oneOf(1, 2, 4), (count) => Effect.replicateEffect(one, count, { concurrency: count }))
  const of = (act: typeof clients.look) =>
    loadOn(deployment, { act: () => act, look: () => clients.look, recording: (same) => same }, config, stage)
  const follow = new Clients(deployment.route, stage).as(clients.follow)
  return { ...of(clients.probe), callers: [...of(burst).callers, follow] }
}

const keepsMembers = ({ accident, changeEveryMs }: RolloutConfig): boolean =>
  accident === null && changeEveryMs === null

/** Notes a migration. Unless the members change, each of them must have had it. */
const noting =
  (fleet: Fleet, config: RolloutConfig, { violated }: Stage) => (generation: number, isFirst: boolean): void => {
    fleet.generation = Math.max(fleet.generation, generation)
    const lacking = foundersOf(config).find((node) => !fleet.hasHad(node, generation))
    if (isFirst || lacking === undefined || !keepsMembers(config)) return
    violated(`migration ${generation} has begun, although ${lacking} has never had it`)
  }

/** Whether a single member that fits the data is enough, because all are healed and the others hand over to it. */
const isOneEnough = (
  config: RolloutConfig,
  { failOver, handOver }: LogProtocol,
): boolean => config.canLose === 0 && keepsMembers(config) && config.minority === "recovers too" && failOver && handOver

const judgesOf = (clients: DepotClients): Pick<Trial, "judged" | "verdict"> => ({
  verdict: Effect.sync(() => clients.verdict()),
  judged: () => ({
    "a call or a transaction, against the watches and a model": clients.seen.errands.length,
    "a read or a refusal, against that model": clients.seen.reads.length,
  }),
})

const start = Effect.fnUntraced(function* (config: RolloutConfig, protocol: LogProtocol, bug: Bug, stage: Stage) {
  const { situations: { reached }, violated } = stage
  const [fleet, rollouts, clients] = [
    new Fleet(),
    new Rollouts(),
    new DepotClients(config.stock, { reached, violated }),
  ]
  const nodes = machinesOf(config)
  const calm = yield* Deferred.make<void>()
  const software: Software = {
    protocol,
    services: [depot(0)],
    tampering: undefined,
    log: limitedTo(config.maxLength),
    servicesAt: (node) => [depot(fleet.versionOf(node))],
    machine: counting(bug.machine ?? StateMachine, stage, noting(fleet, config, stage)),
  }
  const { deployment, ...trial } = yield* Node.start(
    config,
    software,
    stage,
    (at) => loadOf(clients, config, stage, at),
  )
  const install = fleet.install.bind(fleet, deployment)
  const deploying = yield* rollouts.run({ nodes, everyMs: config.deployEveryMs, install, reached }).pipe(
    Effect.raceFirst(Deferred.await(calm)),
    Effect.andThen(fleet.keepFit(deployment, isOneEnough(config, protocol) ? nodes.slice(0, 1) : nodes)),
    Effect.forkScoped,
  )
  // The restart of all nodes is the last deploy.
  const finish = Effect.map(Fiber.interrupt(deploying), () => nodes.forEach((node) => fleet.give(node, rollouts.final)))
  const faultsEnded = () => void Deferred.doneUnsafe(calm, Effect.void)
  return { ...trial, ...judgesOf(clients), deployment, clients, faultsEnded, rest: Effect.andThen(trial.rest, finish) }
})

/** The machines of a day, and their clients. */
export interface DeployParts {
  readonly deployment: Deployment
  readonly clients: DepotClients
}

/** The day with these settings. */
export const setupOfDeploys = (config: RolloutConfig, protocol: LogProtocol, bug: Bug): SetupWith<DeployParts> =>
  setupOf(config, (stage) => start(config, protocol, bug, ignoringUndeclared(stage)))

/**
 * Deploys of one service's versions as a subject. `bug` can plant a bug.
 *
 * Deploys go forwards and back, node by node or all at once, and some stop halfway. The versions differ in their
 * handlers, an optional field, their indexes, and their migrations of rows and state. On some days the table takes
 * several slices to migrate, or a write set travels in several parts. On most days the log also mishandles batches, and
 * leaders resign with batches under way.
 *
 * Clients make calls, transactions and reads, and keep watches open. The checks use only their requests and the
 * answers. A day fails unless:
 *
 * - each acknowledged call has taken effect once, with the result that its client got, and no failed call has taken
 *   effect;
 * - all watches see the same changes, also after the last restart;
 * - every answer, refusal and index look-up matches a model that has no indexes and no migrations. So each migration
 *   has run exactly once, and older versions have kept the field that they do not know;
 * - the service answers again once the faults have ended. On some days only one member gets a version that fits the
 *   data, and the others must hand over to it.
 */
export const deploys = (bug: Bug = {}): Subject => {
  checkOptions("deploys", bug, { machine: "object" }, "misspellings")
  const subject: Subject = {
    name: "deploys",
    takesProtocol: true,
    needsWriteSets: true,
    ...serviceClaims([...rolloutSituations, ...machineSituations, ...logFaultSituations, ...depotSituations]),
    draw: Effect.gen(function* () {
      const protocol = yield* UnderlyingProtocol
      return setupOfDeploys(yield* drawConfig(protocol), protocol, bug)
    }),
  }
  const days = withSmallDays(subject, subject.draw, subject.draw, subject.draw, drawDayOfRows("call"), drawDayOfSeats)
  // A planted bug is for the cluster to find.
  return bug.machine === undefined ? withDrawnServices(days) : days
}
