/**
 * Runs a live cluster on this computer, injects faults while clients use it, and checks what the clients observed.
 *
 * @module
 */
import { writeFileSync } from "node:fs"
import { Clock, Effect, Fiber, Random } from "effect"
import type { Schedule } from "../faults/mod.ts"
import { isLie } from "../faults/Fault.ts"
import { beginnings, liarsOf } from "../faults/Schedule.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { bearsLies, type Claims, mostLiars } from "../../protocols/Claims.ts"
import * as WebSocketClient from "../../replicated/client/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { type Cluster, clustersOf } from "./Addresses.ts"
import * as BankLoad from "./bank/BankLoad.ts"
import { branches } from "./bank/books.ts"
import { drawAcross } from "./bank/draw.ts"
import { draw, ofBuiltIn } from "./draw.ts"
import type { PortTaken } from "./freePorts.ts"
import * as Deployer from "./deployer.ts"
import * as DeployLoad from "./DeployLoad.ts"
import { monitor, unanswered } from "./health.ts"
import * as KeyValueLoad from "./KeyValueLoad.ts"
import { withLies } from "./lies/draw.ts"
import type * as Orders from "./lies/orders.ts"
import { untold } from "./lies/untold.ts"
import * as LiveNemesis from "./LiveNemesis.ts"
import { type Connect, type Counts, onlyCluster, type Start } from "./Load.ts"
import * as LockLoad from "./LockLoad.ts"
import { check, type NotLive } from "./NotLive.ts"
import * as Operator from "./operator.ts"
import { overloadedMs, waitUntil } from "./waitUntil.ts"
import type { RunReporter } from "./RunReporter.ts"
import { type Options as OfNodes, startNodes } from "./startNodes.ts"

/** The clusters to start, and how to break them. */
export interface Options extends OfNodes {
  /** How many nodes a cluster has. */
  readonly nodes: number
  /** How long faults strike. */
  readonly seconds: number
  /** The same seed draws the same faults and requests. Their effects still depend on timing. */
  readonly seed: number
  readonly service: keyof typeof services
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
  readonly service: Options["service"]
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
   * The time from the end of the last fault until every correct node was healthy and every client had an answer; `null` if that
   * took too long.
   */
  readonly recoveredMs: number | null
  readonly holds: ReadonlyArray<string>
  readonly undecided: ReadonlyArray<string>
  /** The violations; empty if the run passed. */
  readonly violations: ReadonlyArray<string>
}

/** How long a cluster may take to recover once all faults have ended. */
const recoveryMs = 30_000

/** The same limit if the processor is overloaded all the time. */
const mostRecoveryMs = 300_000

/** A liar may lead when the other faults end, and by then the timeout that replaces it may have grown to this. */
const perLiarMs = 32_000

/** How long clients work without faults before all nodes are killed. */
const workMs = 1000

/** The largest number of violations to report: one mistake may show in many places. */
const mostViolations = 10

/** The number of clients. */
const clients = 6

/** The clients of each service, and the names of the clusters that they use. */
const services = {
  "key-value": { start: KeyValueLoad.start, clusters: [onlyCluster] },
  "lock-server": { start: LockLoad.start, clusters: [onlyCluster] },
  bank: { start: BankLoad.start, clusters: branches },
  deploys: { start: DeployLoad.start, clusters: [onlyCluster] },
} satisfies { readonly [service: string]: { readonly start: Start; readonly clusters: ReadonlyArray<string> } }

const limits = { withinMs: recoveryMs, mostMs: mostRecoveryMs, overloadedMs }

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
    options.service === "deploys" ? Deployer.everyMs : changes && Operator.faultsApartMs,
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

type NotStarted = NotLive | PortTaken | WebSocketClient.InvalidUrls

/** Runs a schedule against new clusters and checks the result. Everything that it starts has ended when it returns. */
export const run: (options: Options) => Effect.Effect<Report, NotStarted> = Effect.fnUntraced(
  function* (options) {
    const { claims = ofBuiltIn, connect = byWebSocket(options), directory, nodes, print, seconds, seed, service } =
      options
    const clusters = clustersOf(services[service].clusters, nodes)
    const clock = yield* Clock.Clock
    const nowMs = () => monotonicMs(clock)
    const { elections, reporter, violations } = reporterOf(print, nowMs)
    const schedule = options.schedule ?? (yield* drawFor(options, clusters))
    writeFileSync(`${directory}/schedule.json`, JSON.stringify(schedule, undefined, 2))

    yield* check(schedule)
    const liars = liarsOf(schedule)
    const depot = service === "deploys" ? { command: Deployer.commandOf(0) } : undefined
    const live = yield* startNodes({ ...options, ...depot }, clusters, liars, reporter)
    const nemesis = yield* LiveNemesis.make(live)
    const { urlsOf } = live
    const healthOf = (which: "all" | "correct") => monitor(clusters.map(({ name }) => urlsOf(name)[which]))
    /** Waits until nothing is lacking. Reports a violation and returns false if that takes too long. */
    const until = (lacking: Effect.Effect<ReadonlyArray<string>>, otherwise: string, withinMs = recoveryMs) =>
      Effect.map(waitUntil(lacking, { ...limits, withinMs }), (left) => {
        if (left.length > 0) reporter.violated(`${otherwise}: ${left.join("; ")}`)
        return left.length === 0
      })

    const started = Effect.flatMap(
      healthOf("all"),
      (all) => until(all, `the cluster did not start within ${recoveryMs} ms`),
    )
    yield* Effect.scoped(started)
    const health = yield* healthOf("correct")
    reporter.happened(`${live.nodes.size} nodes are running; starting ${clients} clients and the faults`)
    const load = yield* services[service].start({ clients, connect, urlsOf, limits, violated: reporter.violated })
    const endMs = nowMs() + seconds * 1000
    const operator = options.changes &&
      (yield* Operator.start({ ...live, claims }, options.changes))
    const deployer = depot && (yield* Deployer.start(live))
    yield* nemesis.run(schedule)
    yield* Effect.sleep(Math.max(0, endMs - nowMs()))

    const tolerated = bearsLies(claims) ? mostLiars(nodes) : 0
    if (liars.length > 0 && liars.length <= tolerated) {
      yield* nemesis.heal((fault) => !isLie(fault))
      reporter.happened("only the lies go on")
      const withinMs = recoveryMs + liars.length * perLiarMs
      yield* until(unanswered(load.progress), `no progress for ${withinMs} ms, while only lies went on`, withinMs)
    }
    if (deployer !== undefined) yield* deployer.finish
    yield* nemesis.heal(() => true)
    reporter.happened("all faults have ended")
    const healedMs = nowMs()
    if (operator !== undefined) {
      yield* operator.stop
      yield* until(operator.addAll, "not every node became a member again")
    }
    const lacking = Effect.zipWith(health, unanswered(load.progress), (some, others) => [...some, ...others])
    const withinMs = recoveryMs + (deployer === undefined ? 0 : Deployer.holdMs)
    const hasRecovered = yield* until(lacking, `not recovered ${withinMs} ms after the last fault`, withinMs)
    const recoveredMs = hasRecovered ? Math.round(nowMs() - healedMs) : null
    if (hasRecovered) reporter.happened(`recovered in ${recoveredMs} ms`)

    yield* Effect.sleep(workMs)
    // Clients are still working, so even the latest acknowledged writes must be on the disks.
    reporter.happened("killing and restarting all nodes")
    const stopping = yield* Effect.forkChild(load.stop, { startImmediately: true })
    const ends = yield* Effect.forEach(live.nodes.values(), ({ down }) => down, { concurrency: "unbounded" })
    yield* Effect.forEach(ends, (end) => end, { discard: true })
    yield* until(health, `not recovered ${recoveryMs} ms after the restart of all nodes`)
    yield* Fiber.join(stopping)
    const verdict = yield* load.judge
    for (const violation of verdict.violations.slice(0, mostViolations)) reporter.violated(violation)
    const more = verdict.violations.length - mostViolations
    if (more > 0) reporter.violated(`and ${more} more`)
    writeFileSync(`${directory}/seen.json`, JSON.stringify(load.seen()))
    const lies = live.liars.counts()
    const faults = countFaults(schedule)
    return {
      seed,
      clusters: clusters.length,
      nodes,
      service,
      seconds,
      faults,
      ...operator && { changes: operator.changes },
      ...deployer && { deploys: deployer.deploys },
      ...liars.length > 0 && { lying: { liars, tolerated, lies } },
      elections: elections(),
      operations: load.counts(),
      recoveredMs,
      holds: verdict.holds,
      undecided: [...verdict.undecided, ...liars.length > 0 ? untold(lies, faults) : []],
      violations,
    }
  },
  (effect, { seed }) => Random.withSeed(Effect.scoped(effect), seed),
)
