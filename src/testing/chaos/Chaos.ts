/**
 * Runs a live cluster on this computer, injects faults while clients use it, and checks what the clients observed.
 *
 * @module
 */
import { randomBytes } from "node:crypto"
import { writeFileSync } from "node:fs"
import { Clock, Context, Effect, Fiber, Layer, Random, Result, type Scope, Struct } from "effect"
import { counted } from "../../internal/counted.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { withoutTwin } from "../../model/twin.ts"
import { type Claims, maxLiars, toleratesByzantine } from "../../protocols/Claims.ts"
import * as WebSocketClient from "../../replicated/client/mod.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../replicated/mod.ts"
import type { PublicKeys } from "../../replicated/wire/Signatories.ts"
import { privateNameOf, publicName } from "../../serve/settings/keyFiles.ts"
import { cities } from "../builtin/bank/config.ts"
import { isLie } from "../faults/Fault.ts"
import type { Schedule } from "../faults/mod.ts"
import { beginnings, liarsOf } from "../faults/Schedule.ts"
import { Addresses, type Cluster, clustersOf, freePorts, portsFrom, type PortTaken } from "./Addresses.ts"
import * as DeployLoad from "./DeployLoad.ts"
import { check, draw, drawAcross, type NotLive, ofBuiltIn, withLies } from "./draw.ts"
import * as Liars from "./lies/Liars.ts"
import type * as Orders from "./lies/orders.ts"
import { maxLag, maxRecoveryMs, maxViolations, perLiarMs, recoveryMs } from "./limits.ts"
import * as Links from "./Links.ts"
import * as LiveNemesis from "./LiveNemesis.ts"
import * as LiveNode from "./LiveNode.ts"
import {
  type Connect,
  type Counts,
  type Load,
  onlyCluster,
  overloadedMs,
  type RunReporter,
  type Scenario,
  timeout,
  type Urls,
  waitUntil,
} from "./Load.ts"
import * as Operator from "./operator.ts"
import { bankName, onPartitions, startBank, startKeyValue, startLocks } from "./workloads.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Checks whether a cluster is healthy, by the status of its nodes and the progress of its clients.

/** What is still wrong; empty if nothing is. */
type Check = Effect.Effect<ReadonlyArray<string>>

/** What is wrong with the cluster. Empty if all nodes answer, vote, follow the same leader and keep up. */
const problemsOf = Effect.fnUntraced(function* ({ status }: ReplicatedClientService) {
  const nodes = yield* status
  const well = nodes.flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : [])
  const decided = Math.max(0, ...well.map(({ decided }) => decided))
  const leaders = new Set(well.flatMap(({ allPropose, leader }) => allPropose ? [] : [leader]))
  const silent = nodes.filter(({ status }) => Result.isFailure(status)).map(({ address }) =>
    `${address} does not answer`
  )
  const behind = well.flatMap(({ applied, leader, node, votes }) => {
    if (leader === null) return [`${node} knows no leader`]
    if (!votes) return [`${node} has no vote`]
    return decided - applied > maxLag ? [`${node} is ${decided - applied} slots behind`] : []
  })
  return [...silent, ...behind, ...leaders.size > 1 ? ["the nodes follow different leaders"] : []]
})

/** Connects to these nodes of each cluster. Returns a check that says what is wrong with them. */
const monitor = Effect.fnUntraced(function* (clusters: ReadonlyArray<ReadonlyArray<string>>) {
  const clients = yield* Effect.forEach(clusters, (urls) => Layer.build(WebSocketClient.layer({ urls, timeout })))
  const each = Effect.forEach(clients, (client) => problemsOf(Context.get(client, ReplicatedClient)))
  return Effect.map(each, (all) => all.flat())
})

/** Returns a check that names the clients that have received no answer since this call. */
const unanswered = (progress: () => ReadonlyArray<number>): Check => {
  const before = progress()
  return Effect.sync(() =>
    progress().flatMap((answers, client) =>
      answers === before[client] ? [`client ${client} has received no answer`] : []
    )
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// Starts the nodes of a run, and the proxies between them.

/** What the nodes run, and where. */
interface NodeOptions {
  /** The protocol of the log, as `synod serve` takes it. Default: that of a node that is not told another. */
  readonly protocol?: string
  /** The setting `viewService` of the nodes. Default: none. */
  readonly viewService?: string | undefined
  /** The keys of the nodes, and the directory with their files. Default: the nodes share a secret. */
  readonly keys?: { readonly directory: string; readonly publicKeys: PublicKeys } | undefined
  /** The first of the ports for nodes and proxies. Default: any that are free. */
  readonly port?: number | undefined
  /** The main module of the program that the nodes run: `synod`, or a program with the same command line. */
  readonly program: string
  /** A directory for disks and logs. */
  readonly directory: string
}

interface Nodes extends LiveNemesis.Target {
  readonly addresses: Addresses
  /** Where clients reach the cluster of this name. */
  readonly urlsOf: (cluster: string) => Urls
}

/** Small, so that nodes take and send snapshots during the run. */
const snapshotBytes = 256 * 1024

/** No check judges a liar. Its own lies may well make it exit. */
const withoutViolations = (reporter: RunReporter): RunReporter => ({ ...reporter, violated: reporter.happened })

/** Starts everything. It ends when the scope closes. */
export const startNodes: (
  options: NodeOptions & Pick<LiveNode.Options, "command" | "line">,
  clusters: ReadonlyArray<Cluster>,
  liars: ReadonlyArray<NodeId>,
  reporter: RunReporter,
) => Effect.Effect<Nodes, PortTaken, Scope.Scope> = Effect.fnUntraced(function* (options, clusters, lying, reporter) {
  const { directory, keys, port, program, protocol, viewService } = options
  const { count } = new Addresses(clusters, lying, 0)
  const firstPort = yield* port === undefined ? freePorts(count) : portsFrom(port, count)
  const addresses = new Addresses(clusters, lying, firstPort)
  const links = yield* Links.make(addresses)
  const secret = randomBytes(32).toString("base64")
  const envOf = (copy: NodeId) => ({
    ...addresses.settingsOf(copy),
    SYNOD_SNAPSHOT_BYTES: `${snapshotBytes}`,
    ...keys === undefined ? { SYNOD_SECRET: secret } : {
      SYNOD_PUBLIC_KEYS: `${keys.directory}/${publicName}`,
      SYNOD_PRIVATE_KEY: `${keys.directory}/${privateNameOf(withoutTwin(copy))}`,
    },
    ...protocol === undefined ? {} : { SYNOD_PROTOCOL: protocol },
    ...viewService === undefined ? {} : { SYNOD_VIEW_SERVICE: viewService },
  })
  const liars = yield* Liars.make({ liars: lying, links, program, directory, envOf })
  const nodes = new Map<NodeId, LiveNode.LiveNode>()
  for (const node of addresses.nodes) {
    const started = yield* LiveNode.make({
      node,
      program,
      directory: `${directory}/${node}`,
      log: `${directory}/${node}.log`,
      env: envOf(node),
      ...options.command && { command: options.command },
      ...options.line && { line: options.line },
      ...lying.includes(node) ? { ...liars.processOf(node), reporter: withoutViolations(reporter) } : { reporter },
    })
    nodes.set(node, started)
  }
  const urlsOf = (cluster: string): Urls => {
    const own = clusters.flatMap(({ name, nodes }) => name === cluster ? nodes : [])
    const urls = (some: ReadonlyArray<NodeId>) => some.map((node) => addresses.urlOf(node))
    const correct = own.filter((node) => !lying.includes(node))
    return { all: urls(own), correct: urls(correct), alone: keys === undefined ? urls(own) : [] }
  }
  return { nodes, links, liars, reporter, addresses, urlsOf }
})

// ---------------------------------------------------------------------------------------------------------------------
// The run.

/** The clusters to start, and how to break them. */
export interface Options extends NodeOptions {
  /** How many nodes a cluster has. */
  readonly nodes: number
  /** Into how many partitions a single cluster splits during the run. Default: 1. */
  readonly partitions?: number
  /** How long faults strike. */
  readonly seconds: number
  /** Decides which faults and requests are drawn. Their effects still depend on timing. */
  readonly seed: number
  readonly service: keyof typeof services | Scenario
  /** The claims of the protocol. They limit the faults and the changes. Default: those of the built-in protocols. */
  readonly claims?: Claims
  /** How many nodes lie in a drawn schedule, whatever the protocol tolerates. Default: none. */
  readonly liars?: number
  /** Changes the members and the protocol of a single cluster during the run. Default: they stay the same. */
  readonly changes?: Operator.Options | undefined
  readonly print: (line: string) => void
  /** The faults. Default: drawn from the seed. */
  readonly schedule?: Schedule.Schedule
  /** Connects clients to the nodes. Default: over WebSockets. */
  readonly connect?: Connect
}

/** The liars of a run, and the lies that they did tell. */
export interface Lying {
  readonly liars: ReadonlyArray<NodeId>
  /** How many liars the protocol claims to tolerate. */
  readonly tolerated: number
  readonly lies: Orders.Counts
}

/** The result of a run. Times are in milliseconds. */
export interface Report {
  readonly seed: number
  readonly clusters: number
  /** How many nodes a cluster has. */
  readonly nodes: number
  readonly service: string
  readonly seconds: number
  /** How often each fault struck. */
  readonly faults: { readonly [tag: string]: number }
  /** How often each kind of change was completed. Absent if none was asked for. */
  readonly changes?: { readonly [tag: string]: number }
  /** How often each kind of deploy began. Absent unless the service is `deploys`. */
  readonly deploys?: { readonly [kind: string]: number }
  /** Absent if no node was a liar. */
  readonly lying?: Lying
  /** How often a node became the leader, by an election or in any other way. */
  readonly elections: number
  readonly operations: Counts
  /**
   * The time from the end of the last fault until every correct node was healthy and every client had an answer; `null`
   * if that took too long.
   */
  readonly recoveredMs: number | null
  readonly holds: ReadonlyArray<string>
  readonly undecided: ReadonlyArray<string>
  /** The violations; empty if the run passed. */
  readonly violations: ReadonlyArray<string>
}

/** How long clients work without faults before all nodes are killed. */
const workMs = 1000

const clients = 6

/** The ready-made scenarios. */
const services = {
  "key-value": { start: startKeyValue, clusters: [onlyCluster] },
  "lock-server": { start: startLocks, clusters: [onlyCluster] },
  bank: { start: startBank, clusters: cities, command: ["chaos-service", bankName] },
  deploys: { start: DeployLoad.start, clusters: [onlyCluster], command: DeployLoad.commandOf(0) },
} satisfies { readonly [service: string]: Omit<Scenario, "name"> }

/** Their names. */
export const serviceNames: ReadonlyArray<keyof typeof services> = Struct.keys(services)

const limits = { withinMs: recoveryMs, maxMs: maxRecoveryMs, overloadedMs }

/** Prints each event with the time since now, and collects violations. */
const reporterOf = (print: Options["print"], nowMs: () => number) => {
  const beganMs = nowMs()
  const violations: Array<string> = []
  let elections = 0
  const happened = (line: string) => print(`${((nowMs() - beganMs) / 1000).toFixed(1).padStart(6)} s  ${line}`)
  const reporter: RunReporter = {
    happened,
    violated: (violation) => {
      violations.push(violation)
      happened(`WRONG: ${violation}`)
    },
    elected: (node, ballot) => {
      elections++
      happened(`${node} leads, ${ballot}`)
    },
  }
  return { reporter, violations, elections: () => elections }
}

const drawFor = Effect.fnUntraced(function* (options: Options, clusters: ReadonlyArray<Cluster>) {
  const { changes, claims = ofBuiltIn, liars = 0, seconds } = options
  const [nodes, durationMs] = [clusters.flatMap(({ nodes }) => nodes), seconds * 1000]
  // A lost disk would be a liar's, and would only keep it from lying.
  const claimed = liars > 0 ? { ...claims, disksThatMayBeLost: () => 0 } : claims
  const schedule = yield* clusters.length > 1 ? drawAcross(clusters, durationMs, claimed) : draw(
    nodes,
    durationMs,
    options.service === "deploys" ? DeployLoad.everyMs : changes && Operator.faultsApartMs,
    claimed,
  )
  return yield* withLies(schedule, { nodes, liars, durationMs, bears: claims.bears })
})

/** A client of all nodes checks their signatures, if they have keys. One of fewer nodes asks only what each one holds. */
const byWebSocket = ({ keys, nodes }: Options): Connect => (urls, timeout) =>
  WebSocketClient.layer({ urls, timeout, ...keys !== undefined && urls.length === nodes && { keys: keys.publicKeys } })

const countFaults = ({ strikes }: Schedule.Schedule): Report["faults"] => {
  const counts: Record<string, number> = {}
  for (const strike of strikes) {
    counts[strike.fault._tag] = (counts[strike.fault._tag] ?? 0) + beginnings(strike).length
  }
  return counts
}

/** Waits until a check passes. Reports a violation and returns false if that takes too long. */
const passes = ({ reporter }: Nodes, check: Check, otherwise: string, withinMs = recoveryMs): Effect.Effect<boolean> =>
  Effect.map(waitUntil(check, { ...limits, withinMs }), (left) => {
    if (left.length > 0) reporter.violated(`${otherwise}: ${left.join("; ")}`)
    return left.length === 0
  })

/** Waits until all nodes are healthy. Returns the check on the health of the correct ones. */
const awaitStart = Effect.fnUntraced(function* (live: Nodes, clusters: ReadonlyArray<Cluster>) {
  const healthOf = (which: "all" | "correct") => monitor(clusters.map(({ name }) => live.urlsOf(name)[which]))
  const otherwise = `the cluster did not start within ${recoveryMs} ms`
  yield* Effect.scoped(Effect.flatMap(healthOf("all"), (health) => passes(live, health, otherwise)))
  return yield* healthOf("correct")
})

/** Everything that is at work while faults strike. */
interface Running {
  readonly live: Nodes
  readonly health: Check
  readonly load: Load
  readonly nemesis: LiveNemesis.LiveNemesis
  readonly operator: Operator.Operator | undefined
  readonly deployer: DeployLoad.Deployer | undefined
}

/** Ends all faults but the lies. Every client must then get an answer. */
const outlastLies = Effect.fnUntraced(function* ({ live, load, nemesis }: Running, liars: number) {
  yield* nemesis.heal((fault) => !isLie(fault))
  live.reporter.happened("only the lies go on")
  const withinMs = recoveryMs + liars * perLiarMs
  yield* passes(live, unanswered(load.progress), `no progress for ${withinMs} ms, while only lies went on`, withinMs)
})

/** Ends all faults, deploys and changes. Returns how long the cluster took to recover, or `null` if it did not. */
const recover = Effect.fnUntraced(function* ({ deployer, health, live, load, nemesis, operator }: Running) {
  const clock = yield* Clock.Clock
  if (deployer !== undefined) yield* deployer.finish
  yield* nemesis.heal(() => true)
  live.reporter.happened("all faults have ended")
  const healedMs = monotonicMs(clock)
  if (operator !== undefined) {
    yield* operator.stop
    yield* passes(live, operator.addAll, "not every node became a member again")
  }
  const lacking = Effect.zipWith(health, unanswered(load.progress), (some, others) => [...some, ...others])
  const withinMs = recoveryMs + (deployer === undefined ? 0 : DeployLoad.holdMs)
  if (!(yield* passes(live, lacking, `not recovered ${withinMs} ms after the last fault`, withinMs))) return null
  const recoveredMs = Math.round(monotonicMs(clock) - healedMs)
  live.reporter.happened(`recovered in ${recoveredMs} ms`)
  return recoveredMs
})

/** Kills all nodes while clients are still working, so even the latest acknowledged writes must be on the disks. */
const restartAll = Effect.fnUntraced(function* ({ health, live, load }: Running) {
  yield* Effect.sleep(workMs)
  live.reporter.happened("killing and restarting all nodes")
  const stopping = yield* Effect.forkChild(load.stop, { startImmediately: true })
  const ends = yield* Effect.forEach(live.nodes.values(), ({ down }) => down, { concurrency: "unbounded" })
  yield* Effect.all(ends, { discard: true })
  yield* passes(live, health, `not recovered ${recoveryMs} ms after the restart of all nodes`)
  yield* Fiber.join(stopping)
})

/** Checks what the clients observed, and writes it to a file. */
const judge = Effect.fnUntraced(function* ({ live: { reporter }, load }: Running, file: string) {
  const verdict = yield* load.judge
  for (const violation of verdict.violations.slice(0, maxViolations)) reporter.violated(violation)
  const more = verdict.violations.length - maxViolations
  if (more > 0) reporter.violated(`and ${more} more`)
  writeFileSync(file, JSON.stringify(load.seen()))
  return verdict
})

type NotStarted = NotLive | PortTaken | WebSocketClient.InvalidUrls

/** Runs a schedule against new clusters and checks the result. Everything that it starts has ended when it returns. */
export const run: (options: Options) => Effect.Effect<Report, NotStarted> = Effect.fnUntraced(function* (options) {
  const { claims = ofBuiltIn, connect = byWebSocket(options), directory, nodes, seconds, seed, service } = options
  const { partitions = 1 } = options
  const given: Scenario = typeof service === "string" ? { ...services[service], name: service } : service
  const scenario = partitions > 1 ? onPartitions(given, partitions, 500 * seconds) : given
  const clusters = clustersOf(scenario.clusters, nodes, partitions > 1)
  const clock = yield* Clock.Clock
  const { elections, reporter, violations } = reporterOf(options.print, () => monotonicMs(clock))
  const schedule = options.schedule ?? (yield* drawFor(options, clusters))
  writeFileSync(`${directory}/schedule.json`, JSON.stringify(schedule, undefined, 2))
  yield* check(schedule)
  const liars = liarsOf(schedule)
  const tolerated = toleratesByzantine(claims) ? maxLiars(nodes) : 0

  const live = yield* startNodes({ ...options, ...scenario }, clusters, liars, reporter)
  const nemesis = yield* LiveNemesis.make(live)
  const health = yield* awaitStart(live, clusters)
  reporter.happened(`${live.nodes.size} nodes are running; starting the clients and the faults`)
  const { urlsOf } = live
  const load = yield* scenario.start({ clients, connect, urlsOf, limits, violated: reporter.violated })
  const endMs = monotonicMs(clock) + seconds * 1000
  const operator = options.changes && (yield* Operator.start({ ...live, claims }, options.changes))
  const deployer = service === "deploys" ? yield* DeployLoad.startDeployer(live) : undefined
  const running = { live, health, load, nemesis, operator, deployer }

  yield* nemesis.run(schedule)
  yield* Effect.sleep(Math.max(0, endMs - monotonicMs(clock)))
  if (liars.length > 0 && liars.length <= tolerated) yield* outlastLies(running, liars.length)
  const recoveredMs = yield* recover(running)
  yield* restartAll(running)
  const verdict = yield* judge(running, `${directory}/seen.json`)

  const lies = live.liars.counts()
  const faults = countFaults(schedule)
  return {
    seed,
    clusters: clusters.length,
    nodes,
    service: scenario.name,
    seconds,
    faults,
    ...operator && { changes: operator.changes },
    ...deployer && { deploys: deployer.deploys },
    ...liars.length > 0 && { lying: { liars, tolerated, lies } },
    elections: elections(),
    operations: load.counts(),
    recoveredMs,
    holds: verdict.holds,
    undecided: [...verdict.undecided, ...liars.length > 0 ? Liars.undecidedBy(lies, faults) : []],
    violations,
  }
}, (effect, { seed }) => Random.withSeed(Effect.scoped(effect), seed))

// ---------------------------------------------------------------------------------------------------------------------
// The report in words.

/** The total of some counts, and then each of them. */
const tally = (noun: string, byTag: Report["faults"]): string => {
  const counts = Object.entries(byTag).sort(([a], [b]) => a < b ? -1 : 1)
  const total = counts.reduce((sum, [, count]) => sum + count, 0)
  return `${counted(total, noun)}: ${counts.map(([tag, count]) => `${tag} ${count}`).join(", ")}`
}

const ofLying = ({ liars, lies, tolerated }: Lying): ReadonlyArray<string> => [
  `${counted(liars.length, "liar")}, whom no check judges: ${liars.join(", ")}` +
  (liars.length > tolerated ? `. This is beyond the protocol's claim: it tolerates ${tolerated || "none"}` : ""),
  `lies told: ${counted(lies.changed, "changed message")}, ${counted(lies.resent, "replay")}, ` +
  `${counted(lies.ofTwins, "message")} from twins, ${counted(lies.answers, "wrong answer")} to clients, ` +
  `${counted(lies.reads, "unconfirmed read")}`,
]

/** Formats a report in a few lines. */
export const format = (report: Report): string => {
  const { changes, clusters, elections, faults, holds, lying, nodes, operations, recoveredMs } = report
  const { seconds, seed, service, undecided, violations } = report
  const { answered, refused, unknown } = operations
  const leaders = elections === 0 ? "" : `a node became the leader ${counted(elections, "time")}; `
  return [
    `seed ${seed}: ${clusters > 1 ? `${clusters} clusters of ` : ""}${nodes} nodes, ${service}, ${seconds} s`,
    tally("fault", faults),
    ...changes === undefined ? [] : [tally("change", changes)],
    ...Object.entries({ ...report.deploys }).map(([kind, count]) => `${kind}: ${counted(count, "time")}`),
    ...lying === undefined ? [] : ofLying(lying),
    `${leaders}${counted(answered, "operation")} answered, ${refused} refused, ${unknown} unknown`,
    recoveredMs === null ? "did not recover in time" : `recovered ${recoveredMs} ms after the last fault`,
    ...holds.map((line) => `holds: ${line}`),
    ...undecided.map((line) => `undecided: ${line}`),
    ...violations.map((line) => `WRONG: ${line}`),
  ].join("\n")
}
