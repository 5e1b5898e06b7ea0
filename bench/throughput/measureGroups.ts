/**
 * The throughput of replicated logs under different loads.
 *
 * @module
 */
import { Effect } from "effect"
import process from "node:process"
import { type Edge, inMemory, load, start } from "../../src/testing/compare/cluster.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import type { ReplicatedLog } from "../protocols.ts"

/** How many clients propose at the same time. The lowest number shows the latency of the code, the highest its capacity. */
export const concurrencies: ReadonlyArray<number> = [1, 16, 64, 256]

const efforts = {
  full: { warmUpMs: 300, roundMs: 400, rounds: 7 },
  quick: { warmUpMs: 50, roundMs: 100, rounds: 3 },
} as const satisfies Record<Effort, unknown>

/** A group under load. */
export interface Group {
  readonly log: ReplicatedLog
  readonly nodes: number
  readonly edge: Edge
}

/** The throughput of a group with a number of clients. */
export interface Throughput {
  readonly group: Group
  readonly clients: number
  /** Committed commands per second in each round, in ascending order. */
  readonly rates: ReadonlyArray<number>
  /** Processor time of all nodes and clients per command. A busy machine hardly changes it. */
  readonly cpuMicros: number
  readonly latency: Latency.LatencySummary
}

/** Measures in rounds. In each round, all groups take turns at every load, so that a busy machine slows all of them equally. */
export const measureGroups = Effect.fnUntraced(
  function* (groups: ReadonlyArray<Group>) {
    const { roundMs, rounds, warmUpMs } = efforts[yield* Effort]
    const leaders = yield* Effect.forEach(groups, (group) =>
      Effect.gen(function* () {
        const [commit] = yield* start(group.log.protocol, yield* inMemory(group.nodes), { edge: group.edge })
        return { group, commit: commit ?? (yield* Effect.die("a group has a leader")) }
      }), { concurrency: "unbounded" })
    const loads = concurrencies.flatMap((clients) =>
      leaders.map((leader) => ({
        ...leader,
        clients,
        rates: new Array<number>(),
        cpuMicros: 0,
        latency: Latency.make(),
      }))
    )
    const loadFor = (ms: number, { clients, commit }: typeof loads[number], latency: Latency.Latency) =>
      load({ commit, clients, latency, isOver: (_, elapsedNanos) => elapsedNanos >= BigInt(ms) * 1_000_000n })
    for (const one of loads) yield* loadFor(warmUpMs, one, Latency.make())
    for (let round = 1; round <= rounds; round++) {
      yield* progress(`round ${round} of ${rounds}`)
      for (const one of loads) {
        const before = process.cpuUsage()
        one.rates.push(yield* loadFor(roundMs, one, one.latency))
        const { system, user } = process.cpuUsage(before)
        one.cpuMicros += system + user
      }
    }
    return loads.map(({ clients, cpuMicros, group, latency, rates }): Throughput => {
      const summary = latency.summary()
      return {
        group,
        clients,
        rates: rates.sort((a, b) => a - b),
        cpuMicros: cpuMicros / summary.count,
        latency: summary,
      }
    })
  },
  Effect.scoped,
)
