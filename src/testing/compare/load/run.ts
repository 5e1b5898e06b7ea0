/**
 * A comparison under load: checks its options, and runs both experiments with each protocol.
 *
 * @module
 */
import { Array, Effect, Order } from "effect"
import type { AnyProtocol } from "../../../protocols/Protocol.ts"
import { at } from "../at.ts"
import { attempt, notesOn } from "../LeftOut.ts"
import { maxCommandBytes, maxCommands } from "../limits.ts"
import { type InvalidComparison, type Options, placeOf, type Plan, refuse } from "../plan.ts"
import { formatNumber } from "../report/Report.ts"
import { between, fiveRegions, type Topology } from "../Topology.ts"
import { placingLeader } from "../virtual.ts"
import { crash, isSaturated, measuredMs, type Steady, steady, timesOf, utilization } from "./experiments.ts"
import { type Loaded, sectionsOf, type Setup } from "./sections.ts"
import { problemsWith, type Settings, settle } from "./settings.ts"

/** Without given rates, the first and the highest. */
const [firstRate, topRate] = [50, 1200]

const topologyOf = ({ nodes, regions }: Options<AnyProtocol>): Effect.Effect<Topology, InvalidComparison> => {
  const count = (regions ?? fiveRegions).regions.length
  if (nodes === undefined || nodes === count) return Effect.succeed(regions ?? fiveRegions)
  return regions === undefined && nodes < count ? Effect.succeed(between(nodes)) : refuse(
    `under load one node runs in each region, and there are ${count}: for ${nodes} nodes, give a table of ${nodes} regions`,
  )
}

/** The runs that would not fit into memory. */
function* tooLarge({ rates, settings, times }: Setup): Generator<string> {
  const most = Math.min(maxCommands, Math.floor(maxCommandBytes / settings.commandBytes))
  for (const [index, rate] of rates.entries()) {
    const ms = Math.max(times.warmUpMs + measuredMs(times, settings, rate), index === 0 ? times.endMs : 0)
    const commands = Math.ceil(rate * (ms + times.deadlineMs) / 1e3)
    if (commands <= most) continue
    const count = formatNumber(commands)
    yield `a run at ${formatNumber(rate)} per second takes ${count} commands, and the limit at their ` +
      `size is ${formatNumber(most)}: give lower rates or a shorter duration. Higher costs saturate a node sooner`
  }
}

const setUp = Effect.fnUntraced(function* (options: Options<AnyProtocol>, { leader }: Plan) {
  const { live, load = {}, quick } = options
  if (live !== undefined) return yield* refuse("load is always simulated: leave out either live or load")
  const { rates = [firstRate, topRate] } = load
  const [settings, topology] = [settle(load, quick), yield* topologyOf(options)]
  for (const problem of problemsWith(settings, rates)) return yield* refuse(problem)
  const setup: Setup = {
    settings,
    topology,
    times: timesOf(topology, settings),
    rates: Array.sort(new Set(rates), Order.Number),
    leader: yield* placeOf(topology, leader, "the leader"),
    crashed: yield* placeOf(topology, load.crash ?? leader, "the crash"),
  }
  for (const problem of tooLarge(setup)) return yield* refuse(problem)
  return setup
})

/** Aims at the knee of the curve, where the busiest node is nearly full, and then a little beyond it. */
const nextRate = (run: Steady, { batch, quick }: Settings): number => {
  // A node that batches is always busy long before it is saturated.
  const factor = batch > 1 ? 2 : Math.max(1.2, Math.min(quick ? 8 : 2.5, 0.95 / utilization(run)))
  return Math.min(topRate, 10 * Math.round(run.rate * factor / 10))
}

/** Raises the rate until the protocol is saturated. */
const climb = Effect.fnUntraced(
  function* (settings: Settings, runAt: (rate: number) => Effect.Effect<Steady, unknown>) {
    let last = yield* runAt(firstRate)
    const runs = [last]
    while (last.rate < topRate && !isSaturated(last)) {
      last = yield* runAt(nextRate(last, settings))
      runs.push(last)
    }
    return runs
  },
)

const measure = Effect.fnUntraced(
  function* (protocol: AnyProtocol, setup: Setup, { load, onStep = () => Effect.void }: Options<AnyProtocol>) {
    const { crashed, leader, rates, settings, topology } = setup
    const deployment = { protocol, topology, leader }
    const runAt = (rate: number) =>
      Effect.andThen(onStep(`${protocol.name}, ${formatNumber(rate)} per second`), steady(deployment, settings, rate))
    const runs = yield* load?.rates === undefined ? climb(settings, runAt) : Effect.forEach(rates, runAt)
    yield* onStep(`${protocol.name}, a crash`)
    return { protocol, runs, aroundCrash: yield* crash(deployment, settings, at(rates, 0), crashed) } satisfies Loaded
  },
)

/** The sections and notes of a comparison under load, and the protocols that could not run or executed nothing. */
export const underLoad = Effect.fnUntraced(function* (options: Options<AnyProtocol>, planned: Plan) {
  const setup = yield* setUp(options, planned)
  const network = { name: setup.topology.name, nodes: setup.topology.regions.length }
  const attempts = yield* Effect.forEach(
    options.protocols,
    (protocol) => attempt(protocol, network, placingLeader(protocol, (placed) => measure(placed, setup, options))),
  )
  const [loaded, leftOut] = [Array.getSuccesses(attempts), Array.getFailures(attempts)]
  const stuck = loaded.filter(({ runs }) => runs.every(({ throughput }) => throughput === 0))
    .map(({ protocol }) => protocol.name)
  return {
    isUnderLoad: true,
    sections: loaded.length === 0 ? [] : sectionsOf(setup, loaded),
    notes: [...notesOn(leftOut), ...stuck.map((name) => `${name} executed no command at any rate.`)],
    failed: [...leftOut.map(({ protocol }) => protocol), ...stuck],
  }
})
