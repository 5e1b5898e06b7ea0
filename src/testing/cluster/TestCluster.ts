/**
 * A cluster for tests: the nodes that you deploy, on a network and on disks in memory, in virtual time.
 *
 * @module
 */
import {
  Clock,
  Context,
  Duration,
  Effect,
  Layer,
  Option,
  Random,
  References,
  Schedule,
  Scheduler,
  type Scope,
} from "effect"
import { WebCrypto } from "effect/crypto/WebCrypto"
import type { JobTypes } from "../../actors/types.ts"
import { makeRouted, ReplicatedClient } from "../../connect/ReplicatedClient.ts"
import { type Forms, problemWithOptions } from "../../internal/options.ts"
import { Entropy } from "../../model/Entropy.ts"
import { NodeId } from "../../model/NodeId.ts"
import { buckets, evenStart } from "../../model/Partition.ts"
import { hasFixedMembers, toleratesByzantine } from "../../protocols/Claims.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import type { TransportTo } from "../../replicated/client/Discovery.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import type { Batch } from "../../replicated/machine/Batch.ts"
import { ofJson } from "../../replicated/machine/stored/differences.ts"
import { CommandMachine } from "../../replicated/machine/commands/CommandMachine.ts"
import { inCharge } from "../../replicated/machine/engines.ts"
import type { Evaluation } from "../../replicated/machine/Evaluator.ts"
import { StateMachine } from "../../replicated/machine/StateMachine.ts"
import { Machine } from "../../replicated/replica/core.ts"
import { watchHandlers } from "../../replicated/machine/service/unrun.ts"
import { Server } from "../../serve/mod.ts"
import { OwnRoutes } from "../../serve/network/routes.ts"
import { defaultName } from "../../serve/protocols.ts"
import type { Services } from "../../serve/services.ts"
import { awaitSplit, beginSplit } from "../../partitions/operator/splits.ts"
import { Events } from "../simulation/Events.ts"
import type { Cluster } from "../simulation/mod.ts"
import { forFree } from "../simulation/Processor.ts"
import { startFreeRun } from "../simulation/Run.ts"
import { jobsIn, problemWithWorkers, type TestJob, type TestWorkers, withWorkers } from "./jobs.ts"
import * as SimulatedKeys from "./keys.ts"
import { pageHost, PageHosts } from "./pageHost.ts"
import * as Site from "./Site.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Checks that the replicas agree after every batch, where all of them run the handlers. Nodes compare their digests
// only now and then, and a test may end before a follower has applied anything. So each replica is compared with one
// more machine, which applies a batch as soon as any replica has.

/** The digests of what a batch has computed, by the words for each part. One that is unknown is `null`. */
type Outcome = ReadonlyMap<string, number | null>

/** A state machine that passes on the outcome of each valid batch. */
const reportingTo = (report: (machine: StateMachine, batch: Batch, outcome: Outcome) => void): typeof StateMachine =>
  class extends StateMachine {
    override installFromSource(batch: Batch, evaluate: () => Evaluation): Evaluation {
      const evaluation = super.installFromSource(batch, evaluate)
      const exits = evaluation.answers.flatMap((answer) => answer._tag === "Answered" ? [answer.exit] : [])
      const outcome = new Map<string, number | null>()
      for (const [name, all] of Map.groupBy(evaluation.writeSet.published, ({ service }) => service)) {
        outcome.set(`the changes of ${name}`, ofJson(all.map(({ changes }) => changes), undefined))
      }
      for (const { name, state } of inCharge(this).digests()) outcome.set(`the state of ${name}`, state)
      outcome.set("their answers", ofJson(JSON.stringify(exits), undefined))
      report(this, batch, outcome)
      return evaluation
    }
  }

const causeOf = ({ entries }: Batch): string => {
  const calls = entries.flatMap((entry) => entry._tag === "Call" ? [`${entry.service}.${entry.procedure}`] : [])
  return calls.length === 0 ? "work that was due" : [...new Set(calls)].join(", ")
}

/** The comparison of the replicas of one cluster. */
class Agreement {
  /** The first difference. */
  difference: Error | undefined
  readonly machine: typeof StateMachine = reportingTo((replica, batch, own) => this.#compare(replica, batch, own))
  readonly #outcomes: Array<Outcome> = []
  readonly #Reference = reportingTo((_machine, _batch, outcome) => this.#outcomes.push(outcome))
  #reference: CommandMachine | undefined

  #compare({ batches, services }: StateMachine, batch: Batch, own: Outcome): void {
    if (this.difference !== undefined) return
    const reference = this.#reference ??= CommandMachine.start(
      new this.#Reference(Array.from(services.values(), (one) => one.service), () => {}, () => {}),
    )
    if (batches > reference.installed.batches) forFree(() => reference.apply(batch))
    const expected = this.#outcomes[batches - 1]
    if (expected === undefined) throw new Error(`a replica has applied batch ${batches} before the earlier ones`)
    const part = [...own.keys(), ...expected.keys()].find((part) =>
      own.get(part) !== expected.get(part) && own.get(part) !== null && expected.get(part) !== null
    )
    if (part === undefined) return
    this.difference = new Error(
      `the replicas of the test cluster differ in ${part}, after ${causeOf(batch)}. A handler may depend only on its ` +
        "state, its payload, Clock and Random: look for Date.now, Math.random, or a variable outside the state",
    )
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Lets the clusters of one test reach each other. Each has its own site, whose nodes are known to the others as
// `NODE.CLUSTER`.

/** An open connection between two clusters. */
interface Connection {
  readonly ends: ReadonlyArray<string>
  readonly cut: () => void
}

const cutOff = "the test has cut it off"

const setForward = ({ hardware, nodes }: Site.Site, ms: number): void => {
  if (ms > 0) nodes.forEach((node) => hardware(node).clock.jump(ms))
}

class ClusterLinks {
  private readonly names: ReadonlyArray<string>
  private readonly sites = new Map<string, Site.Site>()
  private readonly isolated = new Set<string>()
  private readonly connections = new Set<Connection>()
  private skippedMs = 0

  constructor(names: ReadonlyArray<string>) {
    this.names = names
  }

  /** The settings by which a cluster has its name, and knows the others. */
  settingsOf(cluster: string): Server.Settings {
    const entryOf = (name: string) =>
      `${name}=${["a", "b", "c"].map((node) => Site.clientPortOf(`${node}.${name}`)).join()}`
    const others = this.names.includes(cluster) ? this.names.filter((name) => name !== cluster) : this.names.slice(1)
    return others.length === 0 ? { cluster } : { cluster, clusters: others.map(entryOf).join(";") }
  }

  add(cluster: string, site: Site.Site): void {
    this.sites.set(cluster, site)
    setForward(site, this.skippedMs)
  }

  /** Sets the date forward in all clusters, also in those that start later. */
  skip(ms: number): void {
    this.skippedMs += ms
    for (const site of this.sites.values()) setForward(site, ms)
  }

  /** Breaks the connections between a cluster and the others, and refuses new ones. */
  isolate(cluster: string): void {
    this.isolated.add(cluster)
    for (const connection of [...this.connections]) if (connection.ends.includes(cluster)) connection.cut()
  }

  heal(cluster: string): void {
    this.isolated.delete(cluster)
  }

  /** The transport from a cluster, or from the test, to a node of another one, once that has started. */
  reach(from: string | undefined, address: string): Transport | undefined {
    const [, node = "", to = firstName] = /^(\w+)(?:\.(.+))?:\d+$/.exec(address) ?? []
    const transport = this.sites.get(to)?.reach(Site.clientPortOf(this.hostOf(to, node)))
    return transport && { address, connect: this.between(from === undefined ? [] : [from, to], transport) }
  }

  /** Partitions pass their addresses around, so those must mean the same everywhere. */
  hostOf(cluster: string, node: string): string {
    return this.names.includes(cluster) ? node : `${node}.${cluster}`
  }

  private between(ends: Connection["ends"], transport: Transport): Transport["connect"] {
    return (listener) => {
      if (ends.some((end) => this.isolated.has(end))) {
        listener.lost(cutOff)
        return () => {}
      }
      const lost: typeof listener.lost = (problem) => {
        if (this.connections.delete(connection)) listener.lost(problem)
      }
      const cut = () => {
        close()
        lost(cutOff)
      }
      const connection: Connection = { ends, cut }
      this.connections.add(connection)
      const close = transport.connect({ ...listener, lost })
      return () => {
        this.connections.delete(connection)
        close()
      }
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The cluster as a test sees it.

/** What the nodes of a test cluster run. */
export interface TestClusterOptions
  extends Pick<Server.Options, "protocols" | "services" | "singletons" | "routes" | "openRoutes"> {
  /** The name of the protocol by which they agree. Default: "multi-paxos". */
  readonly protocol?: string
  /** Decides how fibers interleave, and what `Random` draws. Default: 1. Inside `Simulation.run`, that seed decides. */
  readonly seed?: number | string
  /** Whether time limits apply to the time that handlers take with `busyFor`, as on a real node. Default: false. */
  readonly timeLimits?: boolean
  /** Who runs jobs: their own workers, nobody, or stand-ins from `Job.standIn`. A job without one waits. Default: "real". */
  readonly workers?: TestWorkers
  /** How many partitions share the actors. `other("partition-1")` and so on give their nodes. Default: 1. */
  readonly partitions?: number
  /**
   * Further clusters by their names, for transactions over several. All clusters list each other in their settings. The
   * first one is named "synod". Default: none. Each has the `workers` of the first, unless it names its own.
   */
  readonly others?: { readonly [name: string]: Omit<TestClusterOptions, "others" | "seed"> }
}

/** The name of a node of a test cluster. There is a node "d" only if the protocol is Byzantine. */
export type TestNode = "a" | "b" | "c" | "d"

/** What a test can do to the nodes. */
export interface TestClusterService {
  readonly nodes: ReadonlyArray<TestNode>
  /** The node that a majority follows, or the first with a quorum if all propose. Dies if there is none for a minute. */
  readonly leader: Effect.Effect<TestNode>
  /** Kills a node. It loses everything that it has not synced. */
  readonly crash: (node: TestNode) => Effect.Effect<void>
  /** Starts a node from its disk, after killing it if it runs. */
  readonly restart: (node: TestNode) => Effect.Effect<void, Server.ServerFailed | Cluster.NodeDown>
  /**
   * Restarts nodes all at once, with these services in place of their present ones. They keep them in later restarts.
   * Default: all nodes of this cluster. Each further partition has a `deploy` of its own, in `other("partition-1")` and so on.
   */
  readonly deploy: (
    services: Services,
    nodes?: ReadonlyArray<TestNode>,
  ) => Effect.Effect<void, Server.ServerFailed | Cluster.NodeDown>
  /**
   * Cuts each group off from all other nodes, in place of an earlier partition. The nodes in no group stay together. The
   * client still reaches every node.
   */
  readonly partition: (...groups: ReadonlyArray<ReadonlyArray<TestNode>>) => Effect.Effect<void>
  /** Cuts this cluster off from the other clusters. The client still reaches it. */
  readonly isolate: Effect.Effect<void>
  /** Ends the partition and the isolation. */
  readonly heal: Effect.Effect<void>
  /** Asks one of your own routes at a node, as a caller with the nodes' token. Any other path gives 404. */
  readonly fetch: (node: TestNode, path: string, init?: RequestInit) => Effect.Effect<Response, Cluster.NodeDown>
  /** See `TestCluster.split`. */
  readonly split?: Effect.Effect<void, Error>
  /** See `TestCluster.skip`. */
  readonly skip?: (duration: Duration.Input) => Effect.Effect<void>
  /** See `TestCluster.jobs`. */
  readonly jobs?: <Payload, Success, Failure>(
    job: JobTypes<string, Payload, Success, Failure>,
  ) => Effect.Effect<ReadonlyArray<TestJob<Payload, Success, Failure>>>
  /** The nodes and the client of another cluster, as in `Effect.provide(Bank.client, cluster.other("tokyo"))`. */
  readonly other: (name: string) => Context.Context<TestCluster | ReplicatedClient>
}

type OneCluster = Omit<TestClusterOptions, "others" | "partitions" | "seed">

type Names = ReadonlyArray<TestNode>

/** The default of the setting `cluster`. */
const firstName = "synod"

/** In a test, a node that is crashed or restarted is no news. */
const quiet = Context.make(References.MinimumLogLevel, "Warn")

const refused = (problem: string) => new Server.ServerFailed({ cause: new Error(problem) })

const takenByWorkers =
  'the real workers of the test cluster take its jobs; give TestCluster.layer the option workers: "none"'

/** The groups of a partition, and the other nodes as one more. */
const sidesOf = (names: Names, groups: ReadonlyArray<Names>): ReadonlyArray<Names> => {
  const named = groups.flat()
  const sides = [...groups, names.filter((name) => !named.includes(name))].filter((side) => side.length > 0)
  if (groups.every(Array.isArray) && sides.length > 1 && sides.flat().length === names.length) return sides
  const all = `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`
  throw new Error(
    `${JSON.stringify(groups)} does not divide the nodes ${all}; name each at most once, as in partition(["a"])`,
  )
}

/** Nodes that are cut off from their leader still name it for a moment, so it must confirm a read. */
const leaderOf = (names: Names, site: Site.Site): Effect.Effect<TestNode> => {
  const leads = Effect.fnUntraced(function* (name: TestNode) {
    const node = NodeId.make(name)
    if ((yield* site.statusOf(node))?.leader !== node) return false
    const confirmed = ReplicatedLog.use(({ readIndex }) => Effect.timeout(readIndex, "1 second"))
    return (yield* Effect.isSuccess(site.on(node)(confirmed))) && (yield* site.statusOf(node))?.leader === node
  })
  return Effect.findFirst(names, leads).pipe(
    Effect.flatMap(Effect.fromOption),
    Effect.retry(Schedule.spaced("100 millis")),
    Effect.timeout("1 minute"),
    Effect.catch(() => Effect.die(new Error("the test cluster has no leader; restart a node, or heal the partition"))),
  )
}

const answer = Effect.fnUntraced(function* (request: Request) {
  const route = (yield* OwnRoutes)(request.method, new URL(request.url))
  return route === undefined ? new Response(null, { status: 404 }) : yield* Effect.promise(() => route.handler(request))
})

/** A leader notices within a second that its clock was set forward. */
const noticeMs = 1100

const skip = Effect.fnUntraced(function* (links: ClusterLinks, duration: Duration.Input) {
  const ms = Option.match(Duration.fromInput(duration), { onNone: () => NaN, onSome: Duration.toMillis })
  if (!Number.isFinite(ms) || ms < 0) throw new TypeError('TestCluster.skip takes a finite duration, such as "30 days"')
  links.skip(ms)
  yield* Effect.sleep(noticeMs)
})

/** What a cluster needs of the others. */
interface Deployment extends Pick<TestClusterService, "other"> {
  readonly split: (cluster: string, program: OneCluster, at?: number) => Effect.Effect<void, Error>
}

/** A new cluster needs all its founders once. Afterwards a test may crash any of them. */
const awaitFounding = Effect.fnUntraced(function* ({ nodes, started, until }: Site.Site) {
  yield* Effect.forEach(nodes, started).pipe(Effect.catchTag("NodeDown", Effect.die))
  yield* Effect.timeoutOption(until(() => nodes, Site.isFounded), "1 minute")
})

/** The client of a test, and the hosts for those of its pages. */
const clientsOf = Effect.fnUntraced(
  function* (site: Site.Site, hosts: ReadonlyArray<string>, links: ClusterLinks, isByzantine: boolean) {
    const transports = hosts.map(site.reach)
    const transportTo: TransportTo = ({ address }) => links.reach(undefined, address.replace(/:\d+/, ""))
    const client = yield* isByzantine
      ? SimulatedKeys.client(site.nodes, site.reach)
      : makeRouted(transports, {}, transportTo)
    const host = Effect.setContext(pageHost({ transports, transportTo }), yield* Effect.context<never>())
    return Context.add(Context.make(PageHosts, host), ReplicatedClient, client)
  },
)

/** Sets an entry, and makes it the last one of its map. */
const setLast = <K, V>(map: Map<K, V>, key: K, value: V): void => {
  map.delete(key)
  map.set(key, value)
}

const startCluster = Effect.fnUntraced(function* (
  cluster: string,
  given: OneCluster,
  links: ClusterLinks,
  { other, split }: Deployment,
  partition = 0,
) {
  const { protocol = defaultName, services = [], workers = "real", ...options } = given
  const claims = options.protocols?.find(({ name }) => name === protocol) ?? {}
  const isByzantine = toleratesByzantine(claims)
  const names: Names = isByzantine ? ["a", "b", "c", "d"] : ["a", "b", "c"]
  const nodes = names.map((name) => NodeId.make(name))
  let failure: Server.ServerFailed | undefined
  const deployed = new Map<NodeId, Services>()
  const latest = () => [...deployed.values()].at(-1) ?? services
  const agreement = new Agreement()
  // Its reference machine runs the first version of the services.
  const referencesNow = () =>
    hasFixedMembers(claims) && deployed.size === 0 ? Context.add(quiet, Machine, agreement.machine) : quiet
  yield* Effect.addFinalizer(() => {
    const problem = agreement.difference ?? failure
    return problem === undefined ? Effect.void : Effect.die(problem)
  })
  const hostOf = (node: NodeId) => links.hostOf(cluster, node)
  const settings = { members: Site.membersOf(nodes, hostOf), protocol, partition, ...links.settingsOf(cluster) }
  const site = yield* Site.make({
    nodes,
    hostOf,
    programOf: (node) => ({
      ...options,
      services: withWorkers(deployed.get(node) ?? services, workers),
      node,
      settings,
      references: referencesNow(),
    }),
    elsewhere: (address) => links.reach(cluster, address),
    onFailure: (_, { error, hadStarted }) => Effect.sync(() => void (hadStarted && (failure ??= error))),
  })
  links.add(cluster, site)
  yield* awaitFounding(site)
  // A node that restarts must see what it saw at its first start, and nothing that the test provides.
  const context = yield* Effect.context<never>()
  const restart = (node: NodeId) => Effect.setContext(Effect.andThen(site.restart(node), site.started(node)), context)
  const clients = yield* clientsOf(site, nodes.map(hostOf), links, isByzantine)
  return clients.pipe(Context.add(TestCluster, {
    nodes: names,
    leader: leaderOf(names, site),
    crash: (node) => site.crash(NodeId.make(node)),
    restart: (node) => restart(NodeId.make(node)),
    deploy: Effect.fnUntraced(function* (services: Services, chosen: Names = names) {
      const targets = new Set(chosen.map((name) => NodeId.make(name)))
      yield* Effect.forEach(targets, site.crash)
      for (const node of targets) setLast(deployed, node, services)
      yield* Effect.forEach(targets, restart, { concurrency: "unbounded" })
    }),
    partition: (...groups) =>
      Effect.suspend(() => site.partition(sidesOf(names, groups).map((side) => side.map((name) => NodeId.make(name))))),
    isolate: Effect.sync(() => links.isolate(cluster)),
    heal: Effect.map(site.heal, () => links.heal(cluster)),
    fetch: (node, path, init) =>
      site.on(NodeId.make(node))(Effect.suspend(() => answer(new Request(new URL(path, `http://${node}`), init)))),
    split: Effect.suspend(() => split(cluster, { ...given, services: latest() })),
    skip: (duration) => skip(links, duration),
    jobs: (job) =>
      workers === "real"
        ? Effect.die(new Error(takenByWorkers))
        : Effect.suspend(() => Effect.provideContext(jobsIn(latest(), job), clients)),
    other,
  }))
})

const startAll = Effect.fnUntraced(
  function* (first: OneCluster, others: ReadonlyArray<readonly [string, OneCluster]>, partitions: number) {
    const names = [firstName, ...others.map(([name]) => name)]
    const links = new ClusterLinks(names)
    const started = new Map<string, Context.Context<TestCluster | ReplicatedClient>>()
    const other = (name: string) => {
      const cluster = started.get(name)
      if (cluster !== undefined) return cluster
      throw new Error(
        `the test has no cluster "${name}", only ${[...started.keys()].join(", ")}; add it to the option "others"`,
      )
    }
    const context = yield* Effect.context<Scope.Scope>()
    let count = 1
    const split: Deployment["split"] = Effect.fnUntraced(function* (cluster: string, program: OneCluster, at?: number) {
      if (names.indexOf(cluster) > 0) {
        return yield* refused("only the first cluster of a test and its partitions can split")
      }
      const [name, number] = [`partition-${count}`, count++]
      started.set(name, yield* startCluster(name, program, links, { other, split }, number))
      const source = Context.get(other(cluster), ReplicatedClient)
      const target = yield* beginSplit(source, Context.get(other(name), ReplicatedClient), at)
      yield* Effect.retry(awaitSplit(source, target), {
        while: (error) => error._tag === "Unavailable" && !error.isClosed,
      })
    }, (effect) => Effect.setContext(effect, context))
    for (const [name, options] of [[firstName, first] as const, ...others]) {
      started.set(name, yield* startCluster(name, options, links, { other, split }))
    }
    while (count < partitions) {
      const last = split(count === 1 ? firstName : `partition-${count - 1}`, first, evenStart(count, partitions))
      yield* Effect.mapError(last, ({ message }) => refused(message))
    }
    return other(firstName)
  },
)

const ofEach: Forms<OneCluster> = {
  protocol: "string",
  timeLimits: "boolean",
  workers: "any",
  services: "array",
  protocols: "array",
  singletons: "any",
  routes: "any",
  openRoutes: "any",
}

const problemWithOther = ([name, options]: readonly [string, OneCluster]): string | undefined => {
  if (name === firstName) return `the first cluster is named "${firstName}"; give the others different names`
  if (!/^[\w-]+$/.test(name)) return `"${name}" is no name for a test cluster; use letters, digits and hyphens`
  return problemWithOptions(`the test cluster "${name}"`, options, ofEach, "all")
}

const problemWithAllWorkers = (clusters: ReadonlyArray<OneCluster>): string | undefined => {
  const all = clusters.flatMap(({ services = [] }) => services)
  return clusters.map(({ workers = "real" }) => problemWithWorkers(workers, all)).find((problem) =>
    problem !== undefined
  )
}

/** Real workers are the default, so a test that avoids them in one cluster would still run them in the others. */
const inheriting = ({ workers = "real" }: OneCluster, other: OneCluster): OneCluster =>
  workers === "real" ? other : { ...other, workers: other.workers ?? workers }

const make = Effect.fnUntraced(function* (given: TestClusterOptions) {
  const { others = {}, partitions = 1, seed, ...first } = given
  const problem = problemWithOptions(
    "TestCluster.layer",
    given,
    { ...ofEach, seed: "any", others: "object", partitions: "number" },
    "all",
  ) ??
    Object.entries(others).map(problemWithOther).find((problem) => problem !== undefined) ??
    problemWithAllWorkers([first, ...Object.values(others)])
  if (problem !== undefined) return yield* refused(problem)
  if (!Number.isInteger(partitions) || partitions < 1 || partitions > buckets) {
    return yield* refused(`"partitions" is ${partitions}; use a whole number from 1 to ${buckets}`)
  }
  yield* watchHandlers
  const all = startAll(first, Object.entries(others).map(([name, one]) => [name, inheriting(first, one)]), partitions)
  if ((yield* Events) !== undefined) {
    return yield* seed === undefined ? all : refused(`inside Simulation.run, pass "seed" to the simulation`)
  }
  const world = startFreeRun(seed ?? 1)
  const cluster = yield* Effect.provideContext(all, world)
  return Context.merge(
    cluster,
    Context.pick(Clock.Clock, Scheduler.Scheduler, Random.Random, Entropy, WebCrypto)(world),
  )
})

/** Three nodes in this process, or four if their protocol is Byzantine. */
export class TestCluster
  extends Context.Service<TestCluster, TestClusterService>()("@synod/synod/testing/TestCluster") {
  /** Starts the nodes of the next partition, gives it half of this one's buckets, and waits until that is done. */
  static readonly split: Effect.Effect<void, Error, TestCluster> = Effect.suspend(() =>
    TestCluster.use(({ split }) => split ?? refused("only a cluster of TestCluster.layer can split"))
  )

  /**
   * The jobs of one name that have not ended, in all partitions, the oldest first. The test ends each when it likes. This needs
   * the option `workers`.
   */
  static readonly jobs = <Payload, Success, Failure>(
    job: JobTypes<string, Payload, Success, Failure>,
  ): Effect.Effect<ReadonlyArray<TestJob<Payload, Success, Failure>>, never, TestCluster> =>
    TestCluster.use(({ jobs }) =>
      jobs?.(job) ?? Effect.die(new Error("only a cluster of TestCluster.layer lists jobs"))
    )

  /**
   * Sets the date of all nodes forward at once, as if they had been down for that long. Then it waits a second, in which the
   * timers fire that have become due. The test's own clock does not jump.
   */
  static readonly skip = (duration: Duration.Input): Effect.Effect<void, never, TestCluster> =>
    TestCluster.use(({ skip }) =>
      skip?.(duration) ?? Effect.die(new Error("only a cluster of TestCluster.layer can skip"))
    )

  /**
   * Starts the nodes, and provides a client that follows their restarts. If a node fails by itself, or the replicas have
   * differed, the layer dies with that error when its scope closes.
   *
   * The nodes and the test share a virtual clock, which moves on whenever all their fibers wait. So `Effect.sleep` and
   * `TestClock.adjust` do the same. The clock stands still during `TestClock.withLive`.
   *
   * @example
   * ```ts
   * import { KeyValue } from "@synod/synod"
   * import { TestCluster } from "@synod/synod/testing"
   * import { Effect } from "effect"
   *
   * const test = Effect.gen(function* () {
   *   const [store, cluster] = [yield* KeyValue.client, yield* TestCluster]
   *   yield* cluster.partition([yield* cluster.leader])
   *   yield* store.Put({ key: "colour", value: "green" })
   * })
   * await Effect.runPromise(Effect.provide(test, TestCluster.layer()))
   * ```
   */
  static readonly layer = (
    options: TestClusterOptions = {},
  ): Layer.Layer<TestCluster | ReplicatedClient, Server.ServerFailed> => Layer.effectContext(make(options))
}
