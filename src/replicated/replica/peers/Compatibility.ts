/**
 * Finds out how well this node's program fits the stored data, and tells the operator. A leader that cannot serve a service
 * hands over to a member that can.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import { counted } from "../../../internal/counted.ts"
import { rest } from "../../../internal/time/rest.ts"
import { indexInWords } from "../../machine/codec/Placement.ts"
import { type Faults, inspect, type Report } from "../../machine/deploy/inspect.ts"
import { Meter } from "../../machine/deploy/room.ts"
import { storedStateOf } from "../../machine/deploy/Upkeep.ts"
import type { Obstacle } from "../../machine/Obstacle.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import type { Work } from "../../machine/snapshot/Work.ts"
import type { Progress } from "../../wire/Status.ts"
import { lackOf } from "../../wire/wording.ts"
import { type Core, inSlices } from "../core.ts"
import type { Peer } from "./PeerMonitor.ts"
import type { Reads } from "../reads/Reads.ts"
import { slowMs } from "../turns/Costs.ts"
import { restMs } from "../turns/Turns.ts"
import type { CommonServices } from "./versions.ts"
import type { Leader } from "../writeSets/Leader.ts"

interface Dependencies extends Pick<Core, "log" | "machine" | "budget" | "nowMs" | "fork" | "turns" | "after"> {
  readonly leader: Leader
  readonly reads: Reads
  readonly commonServices: CommonServices
  readonly others: Effect.Effect<ReadonlyArray<Peer>>
  readonly isLeader: () => boolean
  readonly installedEnd: () => number
}

/** The latest inspection of a service. */
interface Inspected {
  readonly report: Report
  /** The service's digest, and its migrations, at that time. */
  readonly version: string
  /** If it found a fault, it is repeated from this time on, provided that the data has changed. */
  readonly againMs: number
}

/** Repeated inspections take at most about this share of a node's time. */
const share = 1 / 20

/** A node tries a pending migration of the state only this far, since that is one step. */
const [roomForTrial, trialMs] = [{ memoryBytes: 2 ** 22, diskBytes: Infinity }, 30]

/** A trial that takes this long may cost its node the lead. */
const slowTrialMs = 250

/** A member that lags by at most this many slots can take over. */
const usualLag = 64

/** The time that members get to hear of the latest decided slots. */
const catchUpMs = 200

/** How many faults of a kind a warning names. */
const maxNamed = 5

const warningOf = (service: string, { count, first }: Faults, what: string): ReadonlyArray<string> => {
  const more = first.length > maxNamed ? " and more (see synod preflight)" : ""
  return count === 0
    ? []
    : [`service "${service}" has ${counted(count, "row")} ${what}: ${first.slice(0, maxNamed).join("; ")}${more}`]
}

const faultsIn = (service: string, { tables }: Report): ReadonlyArray<string> =>
  tables.flatMap(({ collisions, refused }) => [
    ...warningOf(service, refused, "that this version keeps but cannot read"),
    ...warningOf(service, collisions, "with the unique key of another row"),
  ])

/**
 * Whether a member would serve more than a leader that cannot serve `own`. The services that all programs have count first: clients
 * need them all through a deploy, unlike those that it adds or drops. All nodes rank alike, so the lead does not come back.
 */
export const servesMore = (
  { unserved, weighsServices }: Pick<Peer, "unserved" | "weighsServices">,
  own: ReadonlyArray<string>,
  isShared: (service: string) => boolean,
): boolean => {
  if (unserved === undefined) return false
  // An older version of Synod only counts them, so it would hand the lead back.
  if (weighsServices !== true && unserved.length > own.length) return false
  const gain = Arr.countBy(own, isShared) - Arr.countBy(unserved, isShared)
  return gain === 0 ? unserved.length < own.length : gain > 0
}

/** Inspects the data of each service in the background, and keeps the findings for the status. */
export class Compatibility {
  private readonly inspected = new Map<ServiceInstance, Inspected>()
  /** The services to inspect in any case. */
  private readonly wanted = new Set<ServiceInstance>()
  /** The services whose pending migrations have stalled this node. */
  private readonly slow = new Set<ServiceInstance>()
  private logged: ReadonlyArray<string> = []
  /** The migrations that were not complete at the last check, by their names in the log. */
  private readonly migrations = new Map<string, "pending" | "begun">()
  private isInspecting = false
  private isHandingOver = false
  /**
   * The installed end when this leader first wanted to hand over. A successor must have come that far, because each
   * election makes a member that lags start to catch up anew.
   */
  private handOverWantedAt: number | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.inspectAgain()
  }

  /** The services with data that this node cannot serve, and those that it cannot place; `undefined` while the log holds commands. */
  get unserved(): ReadonlyArray<string> | undefined {
    const { isStored, records, services } = this.with.machine
    if (!isStored) return undefined
    const used = Array.from(records.values()).filter(({ data }) => data.stored !== undefined)
    const unreadable = used.filter(({ name }) => !services.has(name) || services.get(name)?.state.obstacle)
    const unplaced = Array.from(services.values(), ({ service }) => service)
      .filter((service) => this.with.machine.ownership?.whyUnplaced(service) !== undefined)
    return Arr.dedupe([...unreadable, ...unplaced].map(({ name }) => name))
  }

  /** A migration that waits for other members does not count, nor does a service that the program has dropped. */
  get fitsData(): boolean {
    return !this.used.some(({ state }) => state.obstacle?.isLasting)
  }

  get warnings(): ReadonlyArray<string> {
    const { unserved, with: { machine } } = this
    if (unserved === undefined) return []
    const lacking = unserved.filter((name) => !machine.services.has(name))
    return [
      ...lacking.map((name) => `this version lacks the service "${name}", whose data it keeps`),
      ...this.incompatibilities,
      ...machine.ownership?.warningsOf(machine) ?? [],
      ...this.pauses,
    ]
  }

  private get pauses(): ReadonlyArray<string> {
    const { full } = this.with.budget
    return full === undefined
      ? []
      : this.progress.map(({ service, table, work }) =>
        `${work} of ${table} in service "${service}" takes no further room while node "${full.node}" has no ` +
        `${lackOf(full).what}. Make room, or take the change back (docs/changing-a-service.md#room)`
      )
  }

  private get incompatibilities(): ReadonlyArray<string> {
    return this.used.flatMap((instance) => {
      const { name } = instance.service
      const { obstacle, pending: [next] } = storedStateOf(instance)
      const report = this.inspected.get(instance)?.report
      const faults = report === undefined
        ? []
        : [...faultsIn(name, report), ...report.unnamed.map((text) => `in service "${name}", ${text}`)]
      if (obstacle === undefined) return faults
      if (next === undefined) return [obstacle.why]
      if (report?.obstacle !== undefined) return [report.obstacle]
      const met = this.metByLeader(name)
      if (met !== undefined) return [met.why]
      const lacking = this.with.commonServices.lacking(name, next.name)
      const needsSynod = this.with.commonServices.movesTables(name) ? ". Those also need Synod 0.2.0 or later" : ""
      return lacking.length === 0 ? faults : [`${obstacle.why}; not yet: ${lacking.join(", ")}${needsSynod}`, ...faults]
    })
  }

  /**
   * The installed state only shows that a migration has yet to begin. This gives the reason if it cannot. Only the leader's attempt
   * is final: a follower's trial may be of older data, or have met its time limit.
   */
  explain(obstacle: Obstacle): Obstacle {
    const instance = this.used.find((one) => storedStateOf(one).pending.length > 0 && one.state.obstacle === obstacle)
    if (instance === undefined) return obstacle
    const why = this.inspected.get(instance)?.report.obstacle ?? obstacle.why
    return this.metByLeader(instance.service.name) ?? { ...obstacle, why }
  }

  /** The lasting obstacle that this node has met in a service while it leads. */
  private metByLeader(service: string): Obstacle | undefined {
    const met = this.with.leader.evaluator?.services.get(service)?.state.obstacle
    return met?.isLasting === true ? met : undefined
  }

  get progress(): ReadonlyArray<Progress> {
    const { evaluator } = this.with.leader
    return this.used.flatMap((instance) => {
      const { name: service } = instance.service
      return storedStateOf(instance).tables.flatMap(({ codec, rows, rows: { header, outdated, size } }) => {
        const of = (work: string, done: number) => ({ service, table: codec.name, work, done, rows: size })
        const swept = evaluator?.upkeep.progressOf(service, codec)
        return [
          ...outdated === 0 ? [] : [of(`the migration "${header.migrations.at(-1)}"`, size - outdated)],
          ...swept === undefined
            ? []
            : codec.incompleteIn(rows).map((name) => of(indexInWords(name), Math.min(swept, size))),
        ]
      })
    })
  }

  /** Has all rows inspected once more, because a leader with another program may have written some. */
  inspectAgain(): void {
    for (const service of this.with.machine.services.values()) this.wanted.add(service)
  }

  /** Call it now and then, once the log is replayed. It also keeps a follower's values near its data, ready for a takeover. */
  check(): void {
    const { fork, isLeader, reads } = this.with
    const { warnings } = this
    for (const warning of warnings) if (!this.logged.includes(warning)) fork(Effect.logWarning(warning))
    this.logged = warnings
    for (const service of this.used) this.logMigrations(service)
    const next = this.isInspecting ? undefined : this.used.find((service) => this.isDue(service))
    if (next !== undefined) {
      this.isInspecting = true
      // A node that has just started may lack the latest rows.
      reads.whenCurrent({ onCurrent: () => fork(this.inspect(next)), onRefused: () => this.isInspecting = false })
    }
    if (!isLeader()) this.handOverWantedAt = undefined
    if (!isLeader() || this.isHandingOver || this.unserved?.[0] === undefined) return
    this.isHandingOver = true
    // The end of its log must be decided first. A member that lacks it could not win the election.
    reads.whenCurrent({ onCurrent: () => fork(this.handOver()), onRefused: () => this.isHandingOver = false })
  }

  /** Logs the start and the end of each migration. A short one has both between two checks. */
  private logMigrations(instance: ServiceInstance): void {
    const { migrations, obstacle, pending, tables } = storedStateOf(instance)
    const titleOf = (name: string) => `the migration "${name}" of service "${instance.service.name}"`
    for (const { name } of pending) this.migrations.set(titleOf(name), "pending")
    if (obstacle !== undefined) return
    for (const name of migrations) {
      const title = titleOf(name)
      const stage = this.migrations.get(title)
      // A later migration of the same table does not reopen this one.
      const isOpen = tables.some(({ rows: { header, outdated } }) =>
        outdated > 0 && (stage === undefined ? header.migrations.at(-1) === name : header.migrations.includes(name))
      )
      if (stage === undefined && !isOpen) continue
      if (stage !== "begun") this.with.fork(Effect.logInfo(`${title} has begun`))
      if (isOpen) this.migrations.set(title, "begun")
      else {
        this.migrations.delete(title)
        this.with.fork(Effect.logInfo(`${title} is complete`))
      }
    }
  }

  private get used(): ReadonlyArray<ServiceInstance> {
    const { machine } = this.with
    return [...machine.services.values()].filter(({ service }) =>
      machine.recordOf(service.name).data.stored !== undefined
    )
  }

  private versionOf(instance: ServiceInstance): string {
    const record = this.with.machine.recordOf(instance.service.name)
    const built = storedStateOf(instance).tables.map(({ codec, rows }) => codec.incompleteIn(rows).length)
    return `${record.digest().state} ${record.data.migrations.length} ${built}`
  }

  private isDue(service: ServiceInstance): boolean {
    // Each change of leader asks for an inspection, and another slow trial would cause the next change.
    if (this.slow.has(service) && storedStateOf(service).pending.length > 0) return false
    const last = this.inspected.get(service)
    return this.wanted.has(service) ||
      (last !== undefined && last.againMs <= this.with.nowMs() && last.version !== this.versionOf(service))
  }

  private inspect(service: ServiceInstance): Effect.Effect<void> {
    const { leader, nowMs } = this.with
    const { name } = service.service
    const version = this.versionOf(service)
    const beganMs = nowMs()
    const pause = this.withinShare(this.with.machine.tables === undefined ? rest : this.pauseOfStore())
    const meter = new Meter(roomForTrial, this.with.machine.surroundings.beginSlice(trialMs))
    this.wanted.delete(service)
    return Effect.map(Effect.orDie(inSlices(this.timed(service, meter), pause)), (report) => {
      const isClean = report.obstacle === undefined && faultsIn(name, report).length === 0 &&
        !report.tables.some(({ isPartial }) => isPartial)
      this.inspected.set(service, {
        report,
        version,
        againMs: isClean ? Infinity : nowMs() + (nowMs() - beganMs) / share,
      })
      this.isInspecting = false
      for (const { rebuilt, table } of report.tables) {
        if (rebuilt.size > 0 && this.with.isLeader()) leader.rebuild({ service: name, table, indexes: rebuilt })
      }
      this.check()
    })
  }

  /** An inspection begins with a trial of the pending migrations. This notes if that is slow. */
  private *timed(service: ServiceInstance, meter: Meter): Work<Report> {
    const { machine, turns } = this.with
    const work = inspect(storedStateOf(service), false, meter, machine.ownership?.own)
    const beganMs = turns.nowMs()
    const first = work.next()
    if (turns.nowMs() - beganMs >= slowTrialMs) this.slow.add(service)
    if (first.done === true) return first.value
    yield first.value
    return yield* work
  }

  /** A slow row counts as upkeep, which pauses until waiting calls are through. A short rest would fit only one step of each. */
  private withinShare(pause: Effect.Effect<void>): Effect.Effect<void> {
    const { after, turns } = this.with
    const awaitShare = Effect.callback<void>((resume) => {
      // The leader's own upkeep goes first, since calls may be waiting for a migration to begin.
      const ask = (): void => void (turns.mayRun("upkeep", () => after(restMs, ask)) && resume(Effect.void))
      ask()
    })
    let sliceBeganMs = turns.nowMs()
    const noteBegin = Effect.sync(() => void (sliceBeganMs = turns.nowMs()))
    return Effect.suspend(() => {
      const ms = turns.nowMs() - sliceBeganMs
      if (ms < slowMs) return Effect.andThen(pause, noteBegin)
      turns.used("upkeep", ms)
      return Effect.all([pause, awaitShare, noteBegin], { discard: true })
    })
  }

  /** Reading a store takes minutes, so it leaves most of the time to calls. A follower only warns, so under writes it can wait. */
  private pauseOfStore(): Effect.Effect<void> {
    const { installedEnd, isLeader } = this.with
    let lastEnd = installedEnd()
    return Effect.suspend(() => {
      const isBusy = installedEnd() > lastEnd && !isLeader()
      lastEnd = installedEnd()
      return Effect.sleep(isBusy ? "100 millis" : "20 millis")
    })
  }

  /** It asks the others anew, since the last leader has often just stopped. */
  private handOver(): Effect.Effect<void> {
    const { installedEnd, isLeader, log: { handOver, resign }, machine, others } = this.with
    const minApplied = Math.max(this.handOverWantedAt ??= installedEnd(), installedEnd() - usualLag)
    return Effect.flatMap(Effect.delay(others, catchUpMs), (peers) => {
      const { unserved: own = [] } = this
      const isShared = (service: string) =>
        machine.services.has(service) &&
        peers.every(({ services = [] }) => services.some(({ name }) => name === service))
      const better = peers
        .filter(({ applied = 0, isStopping, votes }) => votes === true && isStopping !== true && applied >= minApplied)
        .find((peer) => servesMore(peer, own, isShared))
      if (better === undefined || !isLeader()) return Effect.void
      const why = `this node cannot serve ${
        own.map((name) => `"${name}"`).join(", ")
      }, so it asks ${better.node} to lead`
      return Effect.andThen(Effect.logInfo(why), handOver?.(better.node) ?? resign)
    }).pipe(Effect.ensuring(Effect.sync(() => this.isHandingOver = false)))
  }
}
