/**
 * The speed of simulations, as a section of the core suite.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { progress } from "../harness/Progress.ts"
import { measureSimulation, type SimulationSpeed } from "./simulation.ts"

const nanosPerSecond = 1e9

const rowOf = (speed: SimulationSpeed): Section["table"]["rows"][number] => {
  const messagesPerSecond = nanosPerSecond / speed.medianNanosPerMessage
  return [
    speed.name,
    messagesPerSecond,
    messagesPerSecond / speed.messagesPerSimulatedSecond,
    speed.medianNanosPerMessage,
    speed.stepsPerMessage,
  ]
}

/** Measures the simulation. */
export const simulationSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("simulation")
  return {
    title: "Simulation",
    measured:
      "Real time to simulate a cluster of five nodes on one core, with delays of 1 ms. The table shows medians over the runs. " +
      "A step is a task or a timed event.",
    table: {
      columns: [
        { title: "five nodes" },
        { title: "messages per second", digits: 0 },
        { title: "simulated seconds per second", digits: 0 },
        { title: "per message", unit: "ns", digits: 0 },
        { title: "steps per message", digits: 2 },
      ],
      rows: (yield* measureSimulation).map(rowOf),
    },
  }
})
