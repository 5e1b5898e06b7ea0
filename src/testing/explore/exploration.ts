/**
 * The course of an exploration: the search, then the liveness properties, then the verdict. If the model was too large,
 * the verdict says what has grown.
 *
 * @module
 */
import type { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import { tagsOf } from "../../role/mistakes.ts"
import { toJson } from "../../trace/json.ts"
import { words } from "../../trace/words.ts"
import { Orders } from "./Canonical.ts"
import type { Counterexample, Ending } from "./Counterexample.ts"
import type { Layout } from "./Layout.ts"
import { LivenessCheck } from "./liveness.ts"
import type { Model } from "./Model.ts"
import type { Growth, Progress, Report } from "./Report.ts"
import { type Limits, Search } from "./Search.ts"
import * as Tables from "./Tables.ts"
import { behaviourOf, counterexampleOf, neverHolding } from "./Tracer.ts"

const brief = (text: string): string => text.length > 60 ? `${text.slice(0, 60)}…` : text

const variety = (part: string, all: ReadonlyArray<Schema.Json>): Growth => {
  const distinct = new Map(all.map((json) => [JSON.stringify(json), json]))
  return { part, values: distinct.size, latest: brief(words(Array.from(distinct.values()).at(-1) ?? null)) }
}

function* fields<H>({ parts }: Tables.Tables<H>): Generator<Growth> {
  for (const [{ role, self }, locals] of Map.groupBy(parts.locals, ({ actor }) => actor)) {
    for (const field of Object.keys(role.fields)) {
      const values = locals.map(({ json }): Schema.Json => Reflect.get(Object(json), field) ?? null)
      yield variety(`the field ${field} of ${Address.format(self)}`, values)
    }
  }
}

function* network<H>({ parts, sites }: Tables.Tables<H>): Generator<Growth> {
  for (const [tag, packets] of Map.groupBy(parts.packets, ({ envelope }) => envelope.message._tag)) {
    yield variety(`the message ${tag}`, packets.map(({ json }) => json))
  }
  for (const [actor, own] of Map.groupBy(sites.locals.keys(), (site) => parts.locals[sites.locals[site] ?? 0]?.actor)) {
    if (actor === undefined) continue
    const byTag = Map.groupBy(sites.packets(own.at(-1) ?? 0), (packet) => parts.packets[packet]?.envelope.message._tag)
    yield {
      part: `the messages on their way to ${Address.format(actor.self)}`,
      values: new Set(own.map((site) => sites.inboxes[site])).size,
      latest: brief(Array.from(byTag, ([tag, { length }]) => `${length} × ${tag}`).join(", ") || "none"),
    }
  }
}

/** The parts of the states with the most distinct values, largest first. */
const growth = <H>(tables: Tables.Tables<H>): ReadonlyArray<Growth> => {
  const { values } = tables.histories
  const history = { part: "the history", values: values.length, latest: brief(words(toJson(values.at(-1)))) }
  const largest = (all: Iterable<Growth>, count: number) =>
    Array.from(all).filter(({ values }) => values > 1).sort((a, b) => b.values - a.values).slice(0, count)
  // A counter that runs away fills the network with far more combinations than it has values.
  return largest([...largest(fields(tables), 2), ...largest(network(tables), 2), history], 3)
}

/** A Schema whose tags cannot be listed declares none. */
const unsentIn = <H>({ histories, layout }: Tables.Tables<H>): ReadonlyArray<string> => {
  const unsent = new Set(layout.actors.flatMap(({ role }) => tagsOf(role.sends) ?? []))
  for (const event of histories.events) {
    if (event._tag !== "Handled") continue
    for (const { message } of event.sent) unsent.delete(message._tag)
  }
  return [...unsent]
}

/** The progress, without the figures that need a clock. */
export type Counts = Omit<Progress, "elapsedMs" | "statesPerSecond">

export type Findings = Omit<Report, keyof Progress>

/** How many states to explore between two pauses. They take a few milliseconds. */
const chunk = 1024

const orderWarning = (topic: string): string =>
  `a handler or a predicate depends on the order of ${topic}, so each order counts as a state of its own`

const doubtOf = (property: string, cut: string): string => `"${property}" may hold only because ${cut} while it is due`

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
  const found = search.violations.map(({ defect, property, state }) => {
    const ending: Ending = defect === undefined ? { _tag: "False" } : { _tag: "Defect", message: defect }
    return counterexampleOf(search, property, behaviourOf(search, search.pathTo(state)), ending)
  })
  for (const property of properties.filter(({ _tag }) => _tag === "Eventually")) {
    if (search.bound !== undefined || (found.length > 0 && !keepGoing)) break
    const liveness = new LivenessCheck(search, property)
    while (!liveness.isDone) {
      search.checkMemory(liveness.bytes)
      if (search.bound !== undefined) return found
      liveness.advance(chunk)
      yield countsOf(search)
    }
    const path = liveness.violation()
    if (path !== undefined) found.push(neverHolding(search, property.name, path))
    else search.doubts.push(...liveness.cuts.map((cut) => doubtOf(property.name, cut)))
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
    ...tables.clocks.findings,
    unreached: [...unreached],
    unsent: unsentIn(tables),
    counterexamples,
  }
}
