/** Bugs in the roles of a protocol, for the explorer to find. */
import { Effect } from "effect"
import { Explore, type Model, Transcript } from "../../src/testing/explore/mod.ts"
import { printReport } from "../../src/testing/pictures/mod.ts"
import { counted } from "../../src/internal/counted.ts"
import type { Bug, Found } from "./Bug.ts"

/** A bug in one of a protocol's worlds. */
export interface Mistake<World> {
  readonly source: string
  /** How many states the explorer may visit. */
  readonly states: number
  /** The world in which the bug shows. */
  readonly world: World
  /** The parts of that world that are wrong. */
  readonly wrong: Partial<World>
}

/** Plants bugs in the worlds of a protocol. Each bug must break one of these properties, or an invariant that the protocol asserts. */
export const exploring =
  <World, H>(model: (name: string, world: World) => Model.Model<H>, properties: RegExp) =>
  (name: string, { source, states, world, wrong }: Mistake<World>): Bug => ({
    name,
    source,
    foundBy: "explorer",
    budget: states,
    hunt: Effect.gen(function* (): Effect.fn.Return<Found | undefined, unknown> {
      const report = yield* Explore.check(model(name, { ...world, ...wrong }), { maxStates: states })
      // A protocol may notice the bug before a property does. A handler that just throws is a different finding.
      const counterexample = report.counterexamples.find(({ ending, property }) =>
        ending._tag === "Defect" ? ending.message.includes("it violates an invariant") : properties.test(property)
      )
      if (counterexample === undefined) return undefined
      const control = Explore.check(model(name, world), { maxStates: report.states })
      return {
        after: report.states,
        said: Transcript.format(counterexample),
        control: Effect.map(Effect.orDie(control), (report) => report.counterexamples.map(Transcript.format)),
        shortest: Effect.succeed({
          length: counted(counterexample.transitions.length, "step"),
          show: (args) => printReport(report, args),
        }),
      }
    }).pipe(Effect.orDie),
  })
