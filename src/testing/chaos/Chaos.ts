/**
 * Runs a live cluster on this computer, injects faults while clients use it, and checks what the clients observed.
 *
 * @module
 */
import { randomBytes } from "node:crypto"
import { writeFileSync } from "node:fs"
import { Clock, Effect, Fiber, Layer, Random } from "effect"
import type { Schedule } from "../faults/mod.ts"
import { beginnings } from "../faults/Schedule.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Claims } from "../../protocols/Claims.ts"
import * as WebSocketClient from "../../replicated/client/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { draw, ofBuiltIn } from "./draw.ts"
import { recovers } from "./health.ts"
import * as KeyValueLoad from "./KeyValueLoad.ts"
import * as LiveNemesis from "./LiveNemesis.ts"
import { type Connect, type Counts, type Start, timeout } from "./Load.ts"
import * as LockLoad from "./LockLoad.ts"
import * as LiveNode from "./LiveNode.ts"
import { check, type NotLive } from "./NotLive.ts"
import * as Operator from "./operator.ts"
import { overloadedMs, waitUntil } from "./waitUntil.ts"
import { freePorts } from "./freePorts.ts"
import type { RunReporter } from "./RunReporter.ts"
import { hostname } from "./links/Proxy.ts"
import * as Links from "./links/Links.ts"

/** The cluster to start, and how to break it. */
export interface Options {
  readonly nodes: number
  /** How long faults strike. */
  readonly seconds: number
  /** The same seed draws the same faults and requests. Their effects still depend on timing. */
  readonly seed: number
  readonly service: keyof typeof loads
  /** The protocol of the log, as `synod serve` takes it. Default: that of a node that is not told another. */
  readonly protocol?: string
  /** The claims of that protocol. They limit the faults and the changes. Default: those of the built-in protocols. */
  readonly claims?: Claims
  /** The setting `viewService` of the nodes. Default: none. */
  readonly viewService?: string | undefined
  /** Changes the members and the protocol during the run. Default: they stay the same. */
  readonly changes?: Operator.Options | undefined
  /** The main module of the program that the nodes run: `synod`, or a program with the same command line. */
  readonly program: string
  /** An empty directory for disks and logs. */
  readonly directory: string
  readonly print: (line: string) => void
  /** The faults. Default: drawn from the seed. */
  readonly schedule?: Schedule.Schedule
  /** Connects clients to the nodes. Default: over WebSockets. */
  readonly connect?: Connect
}

/** The result of a run. Times are in milliseconds. */
export interface Report {
  readonly seed: number
  readonly nodes: number
  readonly service: Options["service"]
  readonly seconds: number
  /** How often each fault struck. */
  readonly faults: { readonly [tag: string]: number }
  /** How often each kind of change was completed. Absent if none was asked for. */
  readonly changes?: { readonly [tag: string]: number }
  readonly elections: number
  readonly operations: Counts
  /**
   * The time from the end of the last fault until every node was healthy and every client had an answer; `null` if that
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

/** How long clients work without faults before all nodes are killed. */
const workMs = 1000

/** The largest number of violations to report: one mistake may show in many places. */
const mostViolations = 10

/** The number of clients. */
const clients = 6

/** Small, so that nodes take and send snapshots during the run. */
const snapshotBytes = 256 * 1024

const loads = { "key-value": KeyValueLoad.start, "lock-server": LockLoad.start } satisfies {
  readonly [service: string]: Start
}

const namesOf = (nodes: number): ReadonlyArray<NodeId> =>
  Array.from({ length: nodes }, (_, index) => NodeId.make(String.fromCharCode("a".charCodeAt(0) + index)))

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

/** Starts the nodes, and the proxies between them. */
const startCluster = Effect.fnUntraced(function* (options: Options, reporter: RunReporter) {
  const { directory, nodes, program, protocol, viewService } = options
  const names = namesOf(nodes)
  const first = yield* freePorts(2 * nodes)
  const peerPorts = new Map(names.map((name, index) => [name, first + index]))
  const clientPort = (name: NodeId) => first + nodes + names.indexOf(name)
  const links = yield* Links.make(peerPorts)
  const secret = randomBytes(32).toString("base64")
  // Each node gets its own address, and the addresses of proxies instead of its peers.
  const membersFor = (self: NodeId) =>
    names.map((name) => {
      const peerPort = name === self ? peerPorts.get(name) : links.port(self, name)
      return `${name}=${hostname}:${peerPort}:${clientPort(name)}`
    }).join(",")
  const live = new Map<NodeId, LiveNode.LiveNode>()
  for (const node of names) {
    const started = yield* LiveNode.make({
      node,
      program,
      reporter,
      directory: `${directory}/${node}`,
      log: `${directory}/${node}.log`,
      env: {
        SYNOD_NODE: node,
        SYNOD_MEMBERS: membersFor(node),
        SYNOD_SECRET: secret,
        SYNOD_SNAPSHOT_BYTES: `${snapshotBytes}`,
        ...protocol === undefined ? {} : { SYNOD_PROTOCOL: protocol },
        ...viewService === undefined ? {} : { SYNOD_VIEW_SERVICE: viewService },
      },
    })
    live.set(node, started)
  }
  const contacts = names.map((node) => ({ node, address: `${hostname}:${peerPorts.get(node)}:${clientPort(node)}` }))
  return { nodes: live, contacts, links, reporter, urls: names.map((name) => `ws://${hostname}:${clientPort(name)}`) }
})

const countFaults = ({ strikes }: Schedule.Schedule): Report["faults"] => {
  const counts: Record<string, number> = {}
  for (const strike of strikes) {
    counts[strike.fault._tag] = (counts[strike.fault._tag] ?? 0) + beginnings(strike).length
  }
  return counts
}

/** Runs a schedule against a new cluster and checks the result. Everything that it starts has ended when it returns. */
export const run: (options: Options) => Effect.Effect<Report, NotLive | WebSocketClient.InvalidUrls> = Effect
  .fnUntraced(
    function* (options) {
      const { claims = ofBuiltIn, connect = byWebSocket, directory, print, seconds, seed, service } = options
      const nodes = namesOf(options.nodes)
      const clock = yield* Clock.Clock
      const nowMs = () => monotonicMs(clock)
      const { elections, reporter, violations } = reporterOf(print, nowMs)
      const schedule = options.schedule ??
        (yield* draw(nodes, seconds * 1000, options.changes && Operator.faultsApartMs, claims))
      writeFileSync(`${directory}/schedule.json`, JSON.stringify(schedule, undefined, 2))

      yield* check(schedule)
      const cluster = yield* startCluster(options, reporter)
      const nemesis = yield* LiveNemesis.make(cluster)
      const monitor = yield* Layer.build(byWebSocket(cluster.urls, timeout))
      const limits = { withinMs: recoveryMs, mostMs: mostRecoveryMs, overloadedMs }
      const untilRecovered = (progress: () => ReadonlyArray<number>) =>
        Effect.provideContext(recovers(progress, limits), monitor)
      const idle = () => []

      const absent = yield* untilRecovered(idle)
      if (absent.length > 0) {
        reporter.violated(`the cluster did not start within ${recoveryMs} ms: ${absent.join("; ")}`)
      }
      reporter.happened(`${nodes.length} nodes are running; starting ${clients} clients and the faults`)
      const load = yield* loads[service]({ clients, connect, urls: cluster.urls, violated: reporter.violated })
      const endMs = nowMs() + seconds * 1000
      const changes: Record<string, number> = {}
      const count = (tag: string) => void (changes[tag] = (changes[tag] ?? 0) + 1)
      const operator = options.changes &&
        (yield* Effect.forkChild(
          Effect.provideContext(Operator.operate({ ...cluster, claims }, options.changes, count), monitor),
        ))
      yield* nemesis.run(schedule)
      yield* Effect.sleep(Math.max(0, endMs - nowMs()))

      yield* nemesis.heal
      reporter.happened("all faults have ended")
      const healedMs = nowMs()
      if (operator !== undefined) {
        yield* Fiber.interrupt(operator)
        const obstacles = yield* Effect.provideContext(waitUntil(Operator.addAll(cluster), limits), monitor)
        for (const obstacle of obstacles) reporter.violated(`not every node became a member again: ${obstacle}`)
      }
      const lacking = yield* untilRecovered(load.progress)
      const recoveredMs = lacking.length === 0 ? Math.round(nowMs() - healedMs) : null
      if (recoveredMs === null) {
        reporter.violated(`not recovered ${recoveryMs} ms after the last fault: ${lacking.join("; ")}`)
      } else reporter.happened(`recovered in ${recoveredMs} ms`)

      yield* Effect.sleep(workMs)
      // Clients are still working, so even the latest acknowledged writes must be on the disks.
      reporter.happened("killing and restarting all nodes")
      const stopping = yield* Effect.forkChild(load.stop, { startImmediately: true })
      const ends = yield* Effect.forEach(cluster.nodes.values(), ({ down }) => down, { concurrency: "unbounded" })
      yield* Effect.forEach(ends, (end) => end, { discard: true })
      const lost = yield* untilRecovered(idle)
      if (lost.length > 0) {
        reporter.violated(`not recovered ${recoveryMs} ms after the restart of all nodes: ${lost.join("; ")}`)
      }
      yield* Fiber.join(stopping)
      const verdict = yield* load.judge
      for (const violation of verdict.violations.slice(0, mostViolations)) reporter.violated(violation)
      const more = verdict.violations.length - mostViolations
      if (more > 0) reporter.violated(`and ${more} more`)
      writeFileSync(`${directory}/seen.json`, JSON.stringify(load.seen()))
      return {
        seed,
        nodes: nodes.length,
        service,
        seconds,
        faults: countFaults(schedule),
        ...options.changes && { changes },
        elections: elections(),
        operations: load.counts(),
        recoveredMs,
        holds: verdict.holds,
        undecided: verdict.undecided,
        violations,
      }
    },
    (effect, { seed }) => Random.withSeed(Effect.scoped(effect), seed),
  )

const byWebSocket: Connect = (urls, timeout) => WebSocketClient.layer({ urls, timeout })
