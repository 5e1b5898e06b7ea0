/**
 * The course of an exploration: the search, then the liveness properties, then the verdict.
 *
 * @module
 */
import type { Counterexample } from "./Counterexample.ts"
import { growth } from "./growth.ts"
import type { Layout } from "./Layout.ts"
import type { Model } from "./Model.ts"
import { Orders } from "./Orders.ts"
import { Region } from "./Region.ts"
import type { Progress, Report } from "./Report.ts"
import { type Limits, Search } from "./Search.ts"
import * as Tables from "./Tables.ts"
import { Tracer } from "./Trace.ts"

/** The progress, without the figures that need a clock. */
export type Counts = Omit<Progress, "elapsedMs" | "statesPerSecond">

/** A report without its progress. */
export type Findings = Omit<Report, keyof Progress>

/** How many states to explore between two pauses. They take a few milliseconds. */
const chunk = 1024

const orderWarning = (topic: string): string =>
  `a handler or a predicate depends on the order of ${topic}, so each order counts as a state of its own`

/** Explores a model, and pauses often. Throws `InvalidModel`. */
export function* exploration<H>(model: Model<H>, layout: Layout, limits: Limits): Generator<Counts, Counts & Findings> {
  const distinct: Array<string> = []
  for (;;) {
    const orders = new Orders(model.distinctOrders ?? distinct)
    const search = new Search(Tables.make(layout, model.history, orders), model, limits)
    while (!search.isDone) {
      search.advance(chunk)
      yield countsOf(search)
    }
    const counterexamples = orders.matter ? [] : yield* counterexamplesOf(search, model, limits)
    if (!orders.matter) return { ...countsOf(search), ...findingsOf(search, counterexamples, distinct) }
    distinct.push(...orders.read)
  }
}

/** The counterexamples of a search that is done. If it was exhaustive, this checks the liveness properties too. */
export function* counterexamplesOf<H>(
  search: Search<H>,
  { properties }: Model<H>,
  { keepGoing }: Limits,
): Generator<Counts, ReadonlyArray<Counterexample>> {
  const tracer = new Tracer(search)
  const found = search.violations.map(({ defect, property, state }) =>
    tracer.write(
      property,
      search.pathTo(state),
      defect === undefined ? { _tag: "False" } : { _tag: "Defect", message: defect },
    )
  )
  for (const property of properties.filter(({ _tag }) => _tag === "Eventually")) {
    if (search.bound !== undefined || (found.length > 0 && !keepGoing)) break
    const region = new Region(search, property)
    while (!region.isDone) {
      search.weigh(region.bytes)
      if (search.bound !== undefined) return found
      region.advance(chunk)
      yield countsOf(search)
    }
    const path = region.violation()
    if (path !== undefined) found.push(tracer.writeComplete(property.name, path))
    else {search.doubts.push(...region.cuts.map((cut) =>
        `"${property.name}" may hold only because ${cut} while it is due`
      ))}
  }
  return found
}

const countsOf = <H>({ bytes, depth, explored, states, tables, transitions }: Search<H>): Counts => (
  {
    model: tables.layout.world.name,
    states: states.count,
    transitions,
    depth,
    frontier: states.count - explored,
    bytes,
  }
)

const findingsOf = <H>(
  search: Search<H>,
  counterexamples: ReadonlyArray<Counterexample>,
  distinct: ReadonlyArray<string>,
): Findings => {
  const { asymmetry, beyond, bound, fullStates, tables, unreached } = search
  const isViolated = counterexamples.length > 0 || (bound === undefined && unreached.size > 0)
  return {
    verdict: isViolated ? "violated" : bound === undefined ? "holds" : "not exhausted",
    bound,
    growth: bound === "maxStates" || bound === "maxBytes" ? growth(tables) : [],
    beyond,
    endedEarly: search.hasReached,
    warnings: [
      ...search.doubts,
      ...distinct.map(orderWarning),
      ...asymmetry?.ofRoles === undefined ? [] : [`counts and verdict may be wrong: ${asymmetry.ofRoles}`],
    ],
    fullStates,
    symmetric: asymmetry !== undefined,
    unreached: [...unreached],
    counterexamples,
  }
}
