/**
 * The machines of a day: what runs on each, how to start and stop it, and the checks on what it does.
 *
 * @module
 */
import { Context, Deferred, Effect, FiberSet, Layer, Metric, Predicate, Schema, type Scope } from "effect"
import { memoize } from "effect/Function"
import { Rpc, RpcGroup } from "effect/rpc"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import * as View from "../../../model/View.ts"
import type { NetworkService } from "../../../network/Network.ts"
import type { Admission } from "../../../network/websocket/mod.ts"
import { hasFixedMembers } from "../../../protocols/Claims.ts"
import { Served, VoteRegained } from "../../../protocols/log/events.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { between, Entered } from "../../../protocols/reconfiguration/state.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { atClientPort } from "../../../replicated/client/Discovery.ts"
import * as Catalogs from "../../../replicated/machine/service/catalog.ts"
import type { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { Replica, ReplicatedService } from "../../../replicated/mod.ts"
import { Machine } from "../../../replicated/replica/core.ts"
import { warningOf } from "../../../replicated/replica/peers/divergence.ts"
import { pauseMs } from "../../../replicated/replica/peers/PeerMonitor.ts"
import { is } from "../../../role/Message.ts"
import { HeapShare } from "../../../serve/limits.ts"
import { ServeParts } from "../../../serve/node.ts"
import { scrape } from "../../../serve/observability/gauges.ts"
import { builtIn, including, type Protocols } from "../../../serve/protocols.ts"
import { readyMade, type Services } from "../../../serve/services.ts"
import type { Contents } from "../../../storage/Storage.ts"
import * as Site from "../../cluster/Site.ts"
import { isPlanted, plantedFailure } from "../../simulation/FaultyRows.ts"
import { calm } from "../chance.ts"
import { LogChecker } from "../log/Checker.ts"
import { lease } from "../log/config.ts"
import { Traffic } from "../log/Traffic.ts"
import type { RunCosts } from "../RunCosts.ts"
import type { Route } from "../services/Workload.ts"
import type { Stage, Tampering } from "../Subject.ts"
import { isEmpty, plantedDefect, watchedCluster, type Watcher } from "../watchedCluster.ts"
import { type DeploymentConfig, foundersOf, machinesOf, strangersOf } from "./config.ts"
import { ViewChecker } from "./ViewChecker.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Watches deployed nodes: their views, and in view 1 also the rules of their protocol.

const ofViews = new Set<unknown>(between.map(({ tag }) => tag))

/** An event as it would be without views; `undefined` for a message of the views themselves. */
const withoutViews = (event: TraceEvent): TraceEvent | undefined => {
  if (event._tag !== "Sent" && event._tag !== "Received") return event
  const { message } = event
  if (Predicate.hasProperty(message, "_tag") && ofViews.has(message._tag)) return undefined
  if (!Predicate.hasProperty(message, "inView") || !Predicate.hasProperty(message, "message")) return event
  return message.inView === 1 ? { ...event, message: message.message } : undefined
}

/** Passes the events of nodes on to the checkers of views and of logs. */
class NodeChecker implements Watcher {
  /** The nodes that run on an old copy of their disks. Their events contradict their past, and reach nobody. */
  readonly excused = new Set<NodeId>()
  /** How often a node has got its vote back on a new disk. */
  regained = 0
  /** Called whenever a node sends parts of its snapshot. */
  onTransfer: (() => void) | undefined
  readonly #stage: Stage
  readonly #first: View.View
  /** The nodes that have had a vote, and those of them that have lost their disks since. */
  readonly #voters = new Set<NodeId>()
  readonly #lost = new Set<NodeId>()
  readonly #views: ViewChecker | undefined
  readonly #log: Watcher
  readonly #others: ReadonlyArray<Watcher>

  /** All replicas of a node share the role of the first of its `protocols`. */
  constructor(
    stage: Stage,
    first: View.View,
    protocol: LogProtocol,
    host: LogProtocol,
    others: ReadonlyArray<Watcher>,
  ) {
    const [role] = host.latest.split(".")
    this.#stage = stage
    this.#first = first
    this.#views = hasFixedMembers(protocol) ? undefined : new ViewChecker(stage, first)
    this.#log = new LogChecker(stage, { ...protocol, latest: protocol.latest.replace(/^[^.]+/, `${role}`) })
    this.#others = this.#views === undefined ? others : [this.#views, ...others]
  }

  /** The latest view that any node has entered. */
  get latest(): View.View {
    return this.#views?.latest ?? this.#first
  }

  observe(traced: TraceEvent): void {
    const node = traced._tag === "Sent" ? traced.from.node : traced._tag === "Emitted" ? traced.self.node : undefined
    if (node !== undefined && this.excused.has(node)) return
    if (traced._tag !== "Emitted") return this.#pass(traced)
    const { event, self } = traced
    if (is(Served, event) && event.received !== null) this.onTransfer?.()
    if (is(VoteRegained, event)) this.#regained(self.node)
    // Each node takes the addresses of view 1 from its own settings.
    else if (is(Entered, event) && event.view.number === 1) {
      this.#pass({ ...traced, event: Entered({ view: this.#first }) })
    } else this.#pass(traced)
  }

  loaded(node: NodeId, found: Contents, isFirst: boolean): void {
    if (this.excused.has(node)) return
    if (isFirst && isEmpty(found) && this.#voters.has(node)) this.#lost.add(node)
    for (const watcher of this.#others) watcher.loaded(node, found, isFirst)
    if (this.latest.number === 1) this.#log.loaded(node, found, isFirst)
  }

  #pass(event: TraceEvent): void {
    for (const watcher of this.#others) watcher.observe(event)
    const bare = this.latest.number === 1 ? withoutViews(event) : undefined
    if (bare !== undefined) this.#log.observe(bare)
  }

  /** Every node starts without a vote, so only a second one counts. */
  #regained(node: NodeId): void {
    this.#voters.add(node)
    if (!this.#lost.delete(node)) return
    this.regained++
    this.#stage.situations.reached("a vote lost with a disk and regained")
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// What the nodes run: the deployed node, varied by the settings of the day and by planted bugs.

/** A service that only the operator calls, to probe the cluster and to load it. It leaves the subject's state alone. */
export const Probe = ReplicatedService.make("OperatorProbe", {
  rpcs: RpcGroup.make(
    Rpc.make("Write"),
    Rpc.make("Store", { payload: { text: Schema.String } }),
    Rpc.make("Read").annotate(ReplicatedService.ReadOnly, true),
  ),
  state: Schema.Struct({ writes: Schema.Natural, text: Schema.String }),
  initial: { writes: 0, text: "" },
  handlers: {
    *Write(state) {
      return [{ ...state, writes: state.writes + 1 }, undefined]
    },
    *Store(state, { text }) {
      return [{ ...state, text }, undefined]
    },
    *Read(state) {
      return [state, undefined]
    },
  },
})

/** What a subject runs on its nodes. */
export interface Software {
  /** Each takes the place of a ready-made service of its name. */
  readonly services: Services
  /** The services of a node that starts now, if the nodes run different versions. */
  readonly servicesAt?: (node: NodeId) => Services
  /** The time that handlers take. Default: none. */
  readonly costs?: RunCosts
  readonly machine: typeof StateMachine
  /** The protocol with which the cluster starts. */
  readonly protocol: LogProtocol
  readonly tampering: Tampering | undefined
  readonly log: (log: ReplicatedLogService) => ReplicatedLogService
  /** The settings that name this cluster and others, and the way to those. */
  readonly neighbours?: {
    readonly settings: Site.Program["settings"]
    readonly reach: NonNullable<Site.Options["elsewhere"]>
  }
}

/** The part of it that is the same on all days. */
export type Base = Omit<Software, "services" | "machine">

const tight = { window: 3, maxBatch: 10, maxPending: 100, maxTransfer: 10, maxParts: 3, keep: 0 }

const tightened = (protocol: LogProtocol): LogProtocol => ({
  ...protocol,
  engineOf: (options) => protocol.engineOf({ ...options, ...tight }),
  make: (options) => protocol.make({ ...options, pace: { ...options.pace, ...tight } }),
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
const announcing = (software: Software): (own: Admission) => Admission => {
  const catalog = Catalogs.digestOf(Catalogs.of(servicesOf(software)))
  return (own) => ({ ...own, introduce: (peer) => Effect.map(own.introduce(peer), (told) => ({ ...told, catalog })) })
}

const partsOf = (software: Software, { keptChanges, pace, sessionTimeToLiveMs }: DeploymentConfig): ServeParts => ({
  protocols: () => pace === "tight" ? allTightened(protocolsOf(software)) : protocolsOf(software),
  replica: (options) =>
    Layer.provide(
      Replica.layer({
        ...options,
        services: servicesOf(software),
        limits: { sessionTimeToLiveMs, ...keptChanges !== undefined && { historyCalls: keptChanges } },
      }),
      Layer.effect(ReplicatedLog, Effect.map(ReplicatedLog, software.log)),
    ),
})

// ---------------------------------------------------------------------------------------------------------------------
// The machines.

/** Turns the usual program of a machine into the one that it runs. */
export type Installation = (usual: Site.Program) => Site.Program

/** Leaves the program as it is. */
export const usualProgram: Installation = (same) => same

/** What is known of the machines, before they start. */
class Inventory {
  readonly installed: Map<NodeId, Installation>
  readonly traffic = new Traffic()
  readonly checker: NodeChecker
  readonly #config: DeploymentConfig
  readonly #software: Software

  constructor(config: DeploymentConfig, software: Software, stage: Stage, initial: Installation) {
    const { protocol } = software
    const founders = foundersOf(config)
    const first = View.first(founders.map((node) => ({ node, address: Site.addressOf(node) })), protocol.name)
    this.installed = new Map(founders.map((node) => [node, initial]))
    this.checker = new NodeChecker(stage, first, protocol, protocolsOf(software)[0], [this.traffic])
    this.#config = config
    this.#software = software
  }

  /** Founders keep their first settings, however stale. Once the cluster has changed, a new disk needs `join`. */
  programOf(node: NodeId, isReplaced: boolean): Site.Program | undefined {
    const { founders, members, number } = this.checker.latest
    const { lease: leased } = lease(this.#config)
    const { compactAfterLength, heapLength, pace } = this.#config
    const joins = !founders.includes(node) || (isReplaced && number > 1)
    const settings = {
      ...joins ? { join: View.namesOf(members).map(Site.clientPortOf).join() } : { members: Site.membersOf(founders) },
      ...leased && { lease: `${this.#config.leaseMs} millis`, leaseClockDrift: leased.maxClockDrift },
      protocol: this.#software.protocol.name,
      snapshotBytes: compactAfterLength,
      ...this.#software.neighbours?.settings,
    }
    const software = { ...this.#software, services: this.#software.servicesAt?.(node) ?? this.#software.services }
    const references = Context.make(ServeParts, partsOf(software, this.#config)).pipe(
      Context.add(Machine, this.#software.machine),
      // The tables of a day are tiny. On days with many snapshots, they still move into the store.
      Context.add(HeapShare, heapLength === undefined ? 0.05 : heapLength / compactAfterLength),
    )
    const { protocol } = software
    const fixed = hasFixedMembers(protocol) && { protocols: [pace === "tight" ? tightened(protocol) : protocol] }
    const timing = { timeLimits: true, runCost: software.costs?.on(servicesOf(software)) }
    const admission = announcing(software)
    return this.installed.get(node)?.({ ...fixed, ...timing, node, settings, references, admission })
  }
}

type HandshakeListener = NonNullable<Site.Options["onHandshake"]>

/** No fault and no accident may make replicas differ. Returns once a node says that they do. */
const watchAlarms = Effect.fnUntraced(function* ({ statusOf }: Site.Site, machine: NodeId, stage: Stage) {
  while (true) {
    const [divergence] = (yield* Effect.delay(statusOf(machine), pauseMs))?.divergences ?? []
    if (divergence !== undefined) return stage.violated(`${machine} raised an alarm: ${warningOf(divergence)}`)
  }
})

/** Reads the metrics of a node, as Prometheus does. A running node must answer, unless its store was made to fail. */
const scrapeAt = ({ on }: Site.Site, machine: NodeId, { violated }: Stage): Effect.Effect<never> =>
  on(machine)(Effect.provideService(Replica.use(scrape), Metric.MetricRegistry, new Map())).pipe(
    Effect.map((text) =>
      text.match(/^synod_.* (NaN|undefined)$/gm)?.forEach((line) => violated(`${machine} shows ${line}`))
    ),
    Effect.catchDefect((defect) =>
      Effect.sync(() => isPlanted(defect) || violated(`${machine} has no metrics: ${defect}`))
    ),
    Effect.catchTag("NodeDown", () => Effect.void),
    Effect.delay("3 seconds"),
    Effect.forever,
  )

const monitor = Effect.fnUntraced(function* (site: Site.Site, config: DeploymentConfig, stage: Stage) {
  for (const machine of machinesOf(config)) {
    yield* Effect.forkScoped(watchAlarms(site, machine, stage))
    if (config.isScraped) yield* Effect.forkScoped(scrapeAt(site, machine, stage))
  }
})

/** Running machines. */
export interface Deployment {
  readonly site: Site.Site
  readonly checker: NodeChecker
  readonly traffic: Traffic
  /** The members of the latest view. */
  readonly members: () => ReadonlyArray<NodeId>
  /** How a client reaches the present members, and follows them. */
  readonly route: () => Route
  /** Restarts a machine with a program, even one that a fault has crashed. */
  readonly start: (machine: NodeId, installation?: Installation) => Effect.Effect<void>
  /** Restarts a machine with the program that it has, unless it is down. */
  readonly restartIfUp: (machine: NodeId) => Effect.Effect<void>
  /** Kills the node of a machine, and leaves the machine idle. */
  readonly stop: (machine: NodeId) => Effect.Effect<void>
  /** Stops a node, and gives its machine an empty disk. */
  readonly wipe: (machine: NodeId) => Effect.Effect<void>
  /** Calls a listener after each handshake, until the scope closes. */
  readonly onHandshake: (listener: HandshakeListener) => Effect.Effect<void, never, Scope.Scope>
  /** Until the scope closes, a node may stop with these words. Returns an effect that waits until it has. */
  readonly expectStop: (machine: NodeId, words: string) => Effect.Effect<Effect.Effect<void>, never, Scope.Scope>
}

/** Starts the founders. A node that stops is a violation, unless a fault or an accident explains it. */
export const deploy = Effect.fnUntraced(function* (
  config: DeploymentConfig,
  software: Software,
  stage: Stage,
  initial: Installation,
): Effect.fn.Return<Deployment, never, Scope.Scope> {
  const inventory = new Inventory(config, software, stage, initial)
  const { installed, traffic, checker } = inventory
  const expected = new Map<NodeId, { readonly words: string; readonly stopped: Deferred.Deferred<void> }>()
  const strangers = strangersOf(config)
  const listeners = new Set<HandshakeListener>()
  const fork = yield* FiberSet.makeRuntime<never, void>()
  const onFailure = (machine: NodeId, { error: { message }, hasDiskFailed }: Site.Failure) =>
    Effect.sync(() => {
      const expectation = expected.get(machine)
      if (expectation !== undefined && message.includes(expectation.words)) {
        Deferred.doneUnsafe(expectation.stopped, Effect.void)
      } else if (message.includes(plantedDefect) || message.includes(plantedFailure)) fork(restart(machine))
      // The nemesis restarts a node whose disk has failed.
      else if (!hasDiskFailed && !strangers.includes(machine)) stage.violated(`${machine} stopped: ${message}`)
    })
  const { network = (same: NetworkService) => same } = software.tampering ?? {}
  const tampering = { ...software.tampering, network: (own: NetworkService) => network(traffic.counted(own)) }
  const site: Site.Site = yield* Site.make({
    nodes: [...machinesOf(config), ...strangers],
    links: calm,
    syncTime: config.syncMs,
    programOf: (machine, isReplaced) => inventory.programOf(machine, isReplaced),
    onFailure,
    elsewhere: (address) => software.neighbours?.reach(address),
    onHandshake: (...handshake) => listeners.forEach((listener) => listener(...handshake)),
  }, (options) => watchedCluster({ ...options, defects: config.defects }, checker, tampering))

  // A fault may crash a machine again while it starts.
  const restart = (machine: NodeId) => Effect.ignore(site.restart(machine))
  const reboot = (machine: NodeId, before: Effect.Effect<void>) =>
    Effect.uninterruptible(Effect.map(before, () => void fork(restart(machine))))
  const uninstall = (machine: NodeId) => Effect.sync(() => void installed.delete(machine))
  yield* monitor(site, config, stage)
  const members = () => View.namesOf(checker.latest.members)
  return {
    site: { ...site, nodes: machinesOf(config), restart },
    checker,
    traffic,
    members,
    route: () => ({
      transports: members().map((node) => site.reach(Site.clientPortOf(node))),
      transportTo: atClientPort(site.reach),
    }),
    start: (machine, installation = usualProgram) =>
      reboot(machine, Effect.sync(() => void installed.set(machine, installation))),
    restartIfUp: (machine) =>
      Effect.flatMap(site.up, (up) => up.includes(machine) ? reboot(machine, Effect.void) : Effect.void),
    stop: (machine) => reboot(machine, Effect.andThen(uninstall(machine), site.crash(machine))),
    wipe: (machine) => reboot(machine, Effect.andThen(uninstall(machine), site.loseDisk(machine))),
    onHandshake: (listener) =>
      Effect.asVoid(
        Effect.acquireRelease(
          Effect.sync(() => listeners.add(listener)),
          () => Effect.sync(() => listeners.delete(listener)),
        ),
      ),
    expectStop: Effect.fnUntraced(function* (machine, words) {
      const stopped = yield* Deferred.make<void>()
      expected.set(machine, { words, stopped })
      yield* Effect.addFinalizer(() => Effect.sync(() => expected.delete(machine)))
      return Deferred.await(stopped)
    }),
  }
})
