/**
 * Commit latency in real time, with one command at a time.
 *
 * @module
 */
import { Array, Effect, type FileSystem, References, Result } from "effect"
import { Keyring } from "../../model/Keys.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import * as Ed25519 from "../../runtime/Ed25519.ts"
import { at } from "./at.ts"
import { type Commit, inMemory, inTime, live, load, nearby, start } from "./cluster.ts"
import { attempt, explained, type LeftOut } from "./LeftOut.ts"
import { sizeOf } from "./plan.ts"
import * as Latency from "./report/Latency.ts"
import type { Section } from "./report/Report.ts"
import { type Proposer, proposersOf } from "./virtual.ts"

/** The machines on which the nodes run. */
type Machines = "in memory" | "live"

/** The proposers take turns, one block each, so that a busy machine slows all of them equally. */
const efforts = {
  full: {
    "in memory": { warmUpMs: 300, blockMs: 50, blocks: 10 },
    live: { warmUpMs: 300, blockMs: 150, blocks: 10 },
  },
  quick: {
    "in memory": { warmUpMs: 50, blockMs: 20, blocks: 5 },
    live: { warmUpMs: 100, blockMs: 50, blocks: 5 },
  },
} as const

export interface Measured extends Proposer {
  readonly latency: Latency.LatencySummary
}

/** What to measure. */
interface Options {
  readonly protocols: ReadonlyArray<AnyProtocol>
  readonly nodes: number
  readonly quick: boolean
  /** Live nodes keep their disks under it. */
  readonly directory: string
}

/** Proposes one command after another for this long. */
const repeat = (commit: Commit, ms: number, latency: Latency.Latency) =>
  inTime(
    load({ commit, clients: 1, latency, isOver: (_, elapsedNanos) => elapsedNanos >= BigInt(ms) * 1_000_000n }),
    nearby,
    "a command was never committed",
  )

/** Measures every proposer. A protocol that fails takes no further turns. */
const realTime: (machines: Machines, options: Options) => Effect.Effect<
  { readonly measured: ReadonlyArray<Measured>; readonly leftOut: ReadonlyArray<LeftOut> },
  never,
  FileSystem.FileSystem
> = Effect.fnUntraced(
  function* (machines, { directory, nodes, protocols, quick }) {
    const { blockMs, blocks, warmUpMs } = efforts[quick ? "quick" : "full"][machines]
    const networkOf = (protocol: AnyProtocol) => ({ name: machines, nodes: sizeOf(protocol, nodes) })
    const startGroup = Effect.fnUntraced(function* (protocol: AnyProtocol) {
      const size = sizeOf(protocol, nodes)
      const hosts = yield* machines === "live" ? live(size, directory) : inMemory(size)
      const keyring = Ed25519.keyring(hosts.map(({ id }) => id))
      const commits = yield* Effect.provideServiceEffect(start(protocol, hosts), Keyring, keyring)
      return proposersOf(protocol).map((one) => ({ ...one, commit: at(commits, one.place), latency: Latency.make() }))
    }, explained)
    const started = yield* Effect.forEach(
      protocols,
      (protocol) => attempt(protocol, networkOf(protocol), startGroup(protocol)),
      { concurrency: "unbounded" },
    )
    const leftOut = Array.getFailures(started)
    const all = Array.getSuccesses(started).flat()
    const isIn = ({ protocol }: Proposer) => leftOut.every((one) => one.protocol !== protocol.name)
    for (let block = 0; block <= blocks; block++) {
      for (const proposer of all) {
        if (!isIn(proposer)) continue
        const { commit, latency, protocol } = proposer
        const turn = block === 0 ? repeat(commit, warmUpMs, Latency.make()) : repeat(commit, blockMs, latency)
        const outcome = yield* attempt(protocol, networkOf(protocol), turn)
        if (Result.isFailure(outcome)) leftOut.push(outcome.failure)
      }
    }
    const measured = all.filter(isIn).map(({ commit: _, latency, ...rest }) => ({
      ...rest,
      latency: latency.summary(),
    }))
    return { measured, leftOut }
  },
  Effect.scoped,
  // The networks log every connection.
  Effect.provideService(References.MinimumLogLevel, "Error"),
)

const rowsOf = (machines: string, measured: ReadonlyArray<Measured>): Section["table"]["rows"] => {
  const fastest = Math.min(...measured.map(({ latency }) => latency.p50Micros))
  return measured.map(({ at, latency, protocol }) => [
    machines,
    protocol.name,
    at,
    ...Latency.cells(latency),
    latency.p50Micros / fastest,
  ])
}

/** Shows latencies by the machines on which they were measured. */
const realTimeSection = (nodes: number, measured: Record<Machines, ReadonlyArray<Measured>>): Section => ({
  title: "Percentiles in real time",
  measured:
    `One process runs ${nodes} nodes, with one command at a time. Live nodes use WebSockets and real disks. In memory, network ` +
    "and disks take no time, so the figures show the cost of the code; every message still passes its Schema. The ratio " +
    "compares each median with the lowest one on the same machines.",
  table: {
    columns: [
      { title: "nodes" },
      { title: "protocol" },
      { title: "proposing at" },
      ...Latency.columns,
      { title: "ratio", digits: 2 },
    ],
    rows: Object.entries(measured).flatMap(([machines, all]) => rowsOf(machines, all)),
  },
  plots: Object.entries(measured).map(([machines, all]) => ({
    kind: "lines",
    title: `Microseconds to commit at the leader, or at any node without one: ${machines}`,
    x: { label: "percentile", scale: "category" },
    y: { label: "µs", scale: "log10" },
    series: all.filter(({ place }) => place === 0).map(({ latency, protocol }) =>
      Latency.series(protocol.name, latency)
    ),
  })),
})

/** What was measured in real time. */
export interface Timed {
  readonly live: ReadonlyArray<Measured>
  readonly sections: ReadonlyArray<Section>
  readonly leftOut: ReadonlyArray<LeftOut>
}

/** Measures in memory first, because that warms up the code for the live nodes. */
export const timed: (
  options: Options,
  onStep: (step: string) => Effect.Effect<void>,
) => Effect.Effect<Timed, never, FileSystem.FileSystem> = Effect.fnUntraced(function* (options, onStep) {
  const on = (machines: Machines) => Effect.andThen(onStep(`real time, ${machines}`), realTime(machines, options))
  const [inMemory, live] = [yield* on("in memory"), yield* on("live")]
  return {
    live: live.measured,
    sections: [realTimeSection(options.nodes, { "in memory": inMemory.measured, live: live.measured })],
    leftOut: [...inMemory.leftOut, ...live.leftOut],
  }
})
