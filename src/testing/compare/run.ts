/**
 * Compares protocols: first in simulations, and then, for those that commit there, in real time.
 *
 * @module
 */
import { Array, Clock, DateTime, Effect, type FileSystem } from "effect"
import { lazy } from "../../internal/lazy.ts"
import type { Protocol } from "../../protocols/Protocol.ts"
import { hasLeader } from "./cluster/start.ts"
import type { Comparison } from "./Comparison.ts"
import { attempt, notesOn } from "./LeftOut.ts"
import { type InvalidComparison, type Options, type Plan, plan, sizeOf } from "./plan.ts"
import { proposersOf } from "./proposers.ts"
import { uniform } from "./regions/Topology.ts"
import * as Machine from "./report/Machine.ts"
import { conflictsSection } from "./sections/conflicts.ts"
import { contentionSection } from "./sections/contention.ts"
import { leaderSection } from "./sections/leader.ts"
import { regionsSection } from "./sections/regions.ts"
import { type Counted, summarySection } from "./sections/summary.ts"
import { survey } from "./survey.ts"
import type { Timed } from "./timed.ts"
import { costAt } from "./virtual.ts"

const silent = () => Effect.void

/** Every round trip takes 10 ms, so a latency shows their number. */
const count = (protocol: Protocol, nodes: number) => {
  const topology = uniform(nodes, 10)
  const counts = Effect.forEach(proposersOf(protocol), (proposer) =>
    Effect.map(
      costAt({ protocol, topology, leader: 0 }, proposer.place),
      ({ ms, ...work }): Counted => ({ ...proposer, ...work, roundTrips: ms / 10 }),
    ))
  return attempt(protocol, { name: topology.name, nodes }, counts)
}

const surveyAll = ({ leader: given, onStep = silent, protocols, quick }: Options, { leader, topologies }: Plan) =>
  Effect.forEach(Array.cartesian(topologies, protocols), ([topology, protocol]) => {
    const { name, regions } = topology
    // The machines of a LAN are all alike.
    const place = given !== undefined && regions.includes(leader) ? regions.indexOf(leader) : undefined
    const surveyed = survey(protocol, topology, { leader: place, conflicts: quick ? 20 : 200 })
    return Effect.andThen(
      onStep(`${protocol.name}, ${name}`),
      attempt(protocol, { name, nodes: regions.length }, surveyed),
    )
  })

/** Its histograms take long to load, and most programs that import the tools for testing never compare. */
const timing = lazy<typeof import("./timed.ts")>(() => import("./timed.ts" satisfies string))

const inRealTime = ({ live, onStep = silent, protocols, quick = false }: Options, nodes: number) =>
  live === undefined
    ? Effect.succeed<Timed>({ live: [], sections: [], leftOut: [] })
    : Effect.flatMap(timing, ({ timed }) => timed({ ...live, protocols, nodes, quick }, onStep))

/** Measures the protocols. One that cannot run or never commits is named in the notes, and the others are shown. */
export const run: (options: Options) => Effect.Effect<Comparison, InvalidComparison, FileSystem.FileSystem> = Effect
  .fnUntraced(function* (options) {
    const planned = yield* plan(options)
    const { leader, nodes, worldwide } = planned
    const machine = yield* Machine.machine
    const [startedAt, beganNanos] = [yield* DateTime.now, yield* Clock.monotonicTimeNanos]

    const counts = yield* Effect.forEach(options.protocols, (protocol) => count(protocol, sizeOf(protocol, nodes)))
    const counted = Array.getSuccesses(counts).flat()
    const isCounted = (protocol: Protocol) => counted.some((one) => one.protocol === protocol)
    const timed = yield* inRealTime({ ...options, protocols: options.protocols.filter(isCounted) }, nodes)
    const attempts = yield* surveyAll(options, planned)
    const surveys = Array.getSuccesses(attempts)
    const regional = surveys.filter(({ topology }) => worldwide.includes(topology))

    const leftOut = [...Array.getFailures(counts), ...timed.leftOut, ...Array.getFailures(attempts)]
    const larger = options.protocols.filter((protocol) => sizeOf(protocol, nodes) > nodes).map((protocol) =>
      `${protocol.name} bears lies, so it runs on ${sizeOf(protocol, nodes)} nodes where the others have ${nodes}.`
    )
    const hasFailed = (protocol: Protocol) =>
      leftOut.some((one) => one.protocol === protocol.name && one.hasFailed) ||
      !(isCounted(protocol) || surveys.some((one) => one.protocol === protocol))
    return {
      sections: [
        summarySection(nodes, counted, timed.live),
        regionsSection(regional, leader),
        leaderSection(regional.filter(({ protocol }) => hasLeader(protocol)), leader),
        conflictsSection(surveys, options.leader !== undefined),
        contentionSection(surveys),
        ...timed.sections,
      ].filter(({ table }) => table.rows.length > 0),
      notes: [...larger, ...notesOn(leftOut)],
      failed: options.protocols.filter(hasFailed).map(({ name }) => name),
      startedAt,
      elapsedMs: Math.round(Number((yield* Clock.monotonicTimeNanos) - beganNanos) / 1e6),
      quick: options.quick ?? false,
      machine,
    }
  })
