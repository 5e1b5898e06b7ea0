/**
 * A cluster of processes, the process that loads it, and the resources that all of them use.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { type Options, type Process, type ProcessFailed, type Spawner, start } from "../../src/internal/Process.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import { median } from "../../src/testing/compare/report/Report.ts"
import { type Order, Outcome, rateOf, Ready } from "./Load.ts"
import { usages } from "./Usage.ts"

/** The members of a new cluster of any system, and the ways to start its processes. */
export interface Site {
  readonly members: ReadonlyArray<NodeId>
  /** Starts a member on a new disk, or again on its existing one. */
  readonly serve: (
    member: NodeId,
    disk: "new" | "existing",
  ) => Effect.Effect<Process, ProcessFailed, Spawner | Scope.Scope>
  /** Starts a process that takes orders. */
  readonly connect: Effect.Effect<Process, ProcessFailed, Spawner | Scope.Scope>
}

/** A cluster, ready for load. */
export interface LoadedCluster {
  /** Takes orders. */
  readonly loader: Process
  /** The nodes. */
  readonly nodes: ReadonlyArray<Process>
}

/** Starts a process that takes orders, and waits until it is ready. */
export const startLoader = (options: Options): Site["connect"] =>
  Effect.tap(start(options), (loader) => loader.hear(Ready))

/** Starts all members, and then the loader. */
export const startLoaded = (
  { connect, members, serve }: Site,
): Effect.Effect<LoadedCluster, ProcessFailed, Spawner | Scope.Scope> =>
  Effect.all({ nodes: Effect.forEach(members, (member) => serve(member, "new")), loader: connect })

/** Gives an order, and waits for its outcome. */
export const order = (loader: Process, given: Order): Effect.Effect<Outcome, ProcessFailed> =>
  Effect.andThen(loader.say(given), loader.hear(Outcome))

/** The results of one load. Processor times are per call. */
export interface Round {
  readonly callsPerSecond: number
  readonly p50Micros: number
  readonly p99Micros: number
  /** The node with the most processor time, which is the leader. */
  readonly busiestMicros: number
  /** The mean of the other nodes. */
  readonly otherMicros: number
  readonly nodesMicros: number
  readonly loaderMicros: number
  /** The memory of the busiest node. */
  readonly busiestMiB: number
  /** The memory of the largest other node. */
  readonly otherMiB: number
}

const sumOf = (figures: ReadonlyArray<number>): number => figures.reduce((sum, figure) => sum + figure, 0)

/** Loads a cluster, and measures its processes. */
export const measureRound: (
  cluster: LoadedCluster,
  given: Order,
) => Effect.Effect<Round, ProcessFailed, Spawner> = Effect.fnUntraced(
  function* ({ loader, nodes }, given) {
    const look = usages([loader.pid, ...nodes.map(({ pid }) => pid)])
    const before = yield* look
    const outcome = yield* order(loader, given)
    const after = yield* look
    const { latency } = outcome
    const [ofLoader, ...ofNodes] = after.map(({ cpuSeconds, memoryMiB }, index) => ({
      micros: (cpuSeconds - (before[index]?.cpuSeconds ?? NaN)) * 1e6 / latency.count,
      memoryMiB,
    }))
    const [busiest, ...others] = ofNodes.sort((a, b) => b.micros - a.micros)
    const othersMicros = sumOf(others.map(({ micros }) => micros))
    const busiestMicros = busiest?.micros ?? NaN
    return {
      callsPerSecond: rateOf(outcome),
      p50Micros: latency.p50Micros,
      p99Micros: latency.p99Micros,
      busiestMicros,
      otherMicros: othersMicros / others.length,
      nodesMicros: busiestMicros + othersMicros,
      loaderMicros: ofLoader?.micros ?? NaN,
      busiestMiB: busiest?.memoryMiB ?? NaN,
      otherMiB: Math.max(...others.map(({ memoryMiB }) => memoryMiB)),
    }
  },
)

/** The median of each figure over the rounds. */
export const medianOf = (rounds: ReadonlyArray<Round>): Round => {
  const of = (figure: (round: Round) => number) => median(rounds.map(figure))
  return {
    callsPerSecond: of(({ callsPerSecond }) => callsPerSecond),
    p50Micros: of(({ p50Micros }) => p50Micros),
    p99Micros: of(({ p99Micros }) => p99Micros),
    busiestMicros: of(({ busiestMicros }) => busiestMicros),
    otherMicros: of(({ otherMicros }) => otherMicros),
    nodesMicros: of(({ nodesMicros }) => nodesMicros),
    loaderMicros: of(({ loaderMicros }) => loaderMicros),
    busiestMiB: of(({ busiestMiB }) => busiestMiB),
    otherMiB: of(({ otherMiB }) => otherMiB),
  }
}
