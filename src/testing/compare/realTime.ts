/**
 * Commit latency in real time, with one command at a time.
 *
 * @module
 */
import { Array, Effect, type FileSystem, References, Result } from "effect"
import { Keyring } from "../../model/Keys.ts"
import type { Protocol } from "../../protocols/Protocol.ts"
import * as Ed25519 from "../../runtime/Ed25519.ts"
import { at } from "./at.ts"
import { load } from "./cluster/load.ts"
import { inMemory, live } from "./cluster/machines.ts"
import { type Commit, start } from "./cluster/start.ts"
import { inTime, nearby } from "./cluster/Timing.ts"
import { attempt, explained, type LeftOut } from "./LeftOut.ts"
import { sizeOf } from "./plan.ts"
import { type Proposer, proposersOf } from "./proposers.ts"
import * as Latency from "./report/Latency.ts"

/** The machines on which the nodes run. */
export type Machines = "in memory" | "live"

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

/** The latency of a proposer. */
export interface Measured extends Proposer {
  readonly latency: Latency.LatencySummary
}

/** What to measure. */
export interface Options {
  readonly protocols: ReadonlyArray<Protocol>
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
export const realTime: (machines: Machines, options: Options) => Effect.Effect<
  { readonly measured: ReadonlyArray<Measured>; readonly leftOut: ReadonlyArray<LeftOut> },
  never,
  FileSystem.FileSystem
> = Effect.fnUntraced(
  function* (machines, { directory, nodes, protocols, quick }) {
    const { blockMs, blocks, warmUpMs } = efforts[quick ? "quick" : "full"][machines]
    const networkOf = (protocol: Protocol) => ({ name: machines, nodes: sizeOf(protocol, nodes) })
    const startGroup = Effect.fnUntraced(function* (protocol: Protocol) {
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
