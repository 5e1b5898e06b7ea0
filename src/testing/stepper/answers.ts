/**
 * Answers the page's two questions: what is at this position, and which violation can be reached from it.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import { CachedPredicate } from "../explore/CachedPredicate.ts"
import type { Counterexample } from "../explore/Counterexample.ts"
import { drawBehaviour } from "../explore/draw.ts"
import type { Layout } from "../explore/Layout.ts"
import type { Model } from "../explore/Model.ts"
import type { Property } from "../explore/Property.ts"
import { noDefect } from "../explore/Search.ts"
import { type Searched, searchFrom, Walker } from "../explore/Walker.ts"
import type { PageState, Position, Verdict } from "./api.ts"
import { maxSearchBytes, maxSteps } from "./limits.ts"
import { menuOf } from "./menu.ts"
import { type Taken, Walk } from "./Walk.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Judges a model's properties along a walk.

/** Names a step of a walk. */
const stepInWords = (step: number): string => step === 0 ? "the start" : `step ${step}`

/** For each step up to `at`, whether a predicate of a property holds after it. */
const along = <H>({ taken, walker }: Walk<H>, at: number, name: string, predicate: Property<H>["holds"]) => {
  const cached = new CachedPredicate(walker.tables, `property "${name}"`, predicate)
  return taken.slice(0, at + 1).map(({ row }) => cached.holds(row))
}

/** The step since which a liveness property has been due without holding, if there is one. */
const dueSince = <H>(walk: Walk<H>, at: number, { holds, name, whenever }: Property<H>): number | undefined => {
  const lastHeld = along(walk, at, name, holds).lastIndexOf(true)
  const due = whenever === undefined ? [true] : along(walk, at, name, whenever)
  const since = due.indexOf(true, lastHeld + 1)
  return since < 0 ? undefined : since
}

const isEnd = ({ next }: Taken): boolean => next.every(({ isOptional }) => isOptional)

/** Says so if the steps since `since` have left a state and come back to it. Whether that is fair, only a search knows. */
const loopInWords = <H>(walk: Walk<H>, since: number, at: number): string => {
  const isSame = walk.taken.slice(0, at).map(({ row }) => String(row) === String(walk.at(at).row))
  const first = isSame.indexOf(true, since)
  return first >= 0 && isSame.includes(false, first) ? `; steps ${first + 1} to ${at} are a loop` : ""
}

const verdictOf = <H>(walk: Walk<H>, at: number, property: Property<H>): Omit<Verdict, "property"> => {
  const held = along(walk, at, property.name, property.holds)
  switch (property._tag) {
    case "Always":
      return held.includes(false)
        ? { kind: "always", standing: "violated", text: `violated at ${stepInWords(held.indexOf(false))}` }
        : { kind: "always", standing: "holds", text: "holds so far" }
    case "Sometimes":
      return held.includes(true)
        ? { kind: "sometimes", standing: "holds", text: `reached at ${stepInWords(held.indexOf(true))}` }
        : { kind: "sometimes", standing: "open", text: "not reached yet" }
    case "Eventually": {
      const since = dueSince(walk, at, property)
      if (since === undefined) {
        const text = property.whenever === undefined ? `reached at ${stepInWords(held.indexOf(true))}` : "not due now"
        return { kind: "eventually", standing: "holds", text }
      }
      const due = `due since ${stepInWords(since)}`
      return isEnd(walk.at(at))
        ? { kind: "eventually", standing: "violated", text: `${due}, and nothing more has to happen` }
        : { kind: "eventually", standing: "open", text: `${due}${loopInWords(walk, since, at)}` }
    }
  }
}

/** How each property stands after the step `at`. A handler that would fail in the next step is a violation too. */
const verdictsOf = <H>(walk: Walk<H>, at: number): ReadonlyArray<Verdict> => [
  ...walk.walker.model.properties.map((property) => ({ property: property.name, ...verdictOf(walk, at, property) })),
  ...walk.at(at).defects.map((text): Verdict => ({ property: noDefect, kind: "always", standing: "violated", text })),
]

/**
 * What must still hold from the step `at` on, given the steps before it. A search sees no past: it must not wait for
 * something that has happened, nor forget what is due. Properties that are already violated are left out, and so
 * are goals that are reached.
 */
const remainingAt = <H>(walk: Walk<H>, at: number): ReadonlyArray<Property<H>> =>
  walk.walker.model.properties.flatMap((property) => {
    const { standing } = verdictOf(walk, at, property)
    if (property._tag === "Sometimes") return standing === "holds" ? [] : [property]
    if (standing === "violated") return []
    if (property._tag === "Always") return [property]
    const { whenever, ...due } = property
    return [...dueSince(walk, at, property) === undefined ? [] : [due], ...whenever === undefined ? [] : [property]]
  })

// ---------------------------------------------------------------------------------------------------------------------
// The two questions.

/** A model that has been validated. */
export interface ServedModel {
  readonly model: Model
  readonly layout: Layout
  /** What the model allows, in a few sentences. */
  readonly world: string
  /** A search stops after this many states. */
  readonly maxStates: number
}

/** The parts of a `PageState` that depend on the position. */
export type PositionState = Omit<PageState, "models" | "world">

/** Work that pauses often, so that the server stays responsive. It throws `InvalidModel`. */
export type Work = Generator<unknown, PositionState>

type Notice = NonNullable<PageState["notice"]>

/** Takes the steps of a position for as long as the model allows them. Returns the problem with them, if any. */
function* replay(walk: Walk<unknown>, { at, steps }: Position): Generator<unknown, string | undefined> {
  for (const key of steps) {
    if (!walk.take(key)) break
    yield
  }
  const count = walk.taken.length
  if (count === 0) walk.take(walk.starts[0].key)
  if (count < steps.length) {
    return `This link does not fit the model: ${stepInWords(count)} is not possible. The model has changed, or the ` +
      `link is damaged. ${
        count < 2 ? "The page shows the start." : `The page shows the steps up to step ${count - 1}.`
      }`
  }
  if (at < walk.taken.length) return undefined
  return `This link is cut short: it points to step ${at}, but ends at ${stepInWords(walk.taken.length - 1)}.`
}

const pageStateOf = (walk: Walk<unknown>, at: number, notice: Notice | undefined): PositionState => {
  const { model } = walk.walker
  const behaviour = { ...model, model: model.name, start: walk.at(0), transitions: walk.taken.slice(1) }
  return {
    position: { model: model.name, steps: walk.taken.map(({ key }) => key), at },
    ...notice && { notice },
    trace: drawBehaviour(behaviour),
    verdicts: verdictsOf(walk, at),
    menu: menuOf(walk, at),
  }
}

export function* look({ layout, model }: ServedModel, position: Position): Work {
  const walk = new Walk(new Walker(model, layout))
  const text = yield* replay(walk, position)
  return pageStateOf(
    walk,
    Math.min(position.at, walk.taken.length - 1),
    text === undefined ? text : { isAlarm: true, text },
  )
}

const foundInWords = ({ ending, property, transitions: { length } }: Counterexample, at: number): string => {
  const added = length === 0 ? "" : ` The search added ${counted(length, "step")}: go back through them with ←.`
  switch (ending._tag) {
    case "False":
      return `"${property}" is violated at step ${at + length}.${added}`
    case "Defect":
      return `A handler fails after ${stepInWords(at + length)}.${added}`
    case "Ends":
      return `"${property}" is violated: nothing more has to happen after ${stepInWords(at + length)}.${added}`
    case "Loops":
      return `"${property}" is violated: steps ${at + ending.from + 2} to ${at + length} can repeat for ever.${added}`
  }
}

/** What an exhausted search has shown to be out of reach. */
const outOfReach = ({ isCut, unreached }: Searched, what: string): string => {
  const reached = `be reached from here${isCut ? " within the model's constraint" : ""}`
  if (unreached.length === 0) return `No ${what} can ${reached}.`
  const goals = `The goal${unreached.length > 1 ? "s" : ""} "${unreached.join('", "')}"`
  return `${goals} cannot ${reached}. The search found nothing else wrong.`
}

const nothingInWords = (searched: Searched, what: string): string => {
  const { doubts, isExhausted, states } = searched
  return isExhausted
    ? `${outOfReach(searched, what)} ` +
      `The search saw ${counted(states, "state")}.${doubts.map((doubt) => ` Warning: ${doubt}.`).join("")}`
    : `The search found no ${what}, but reached its limit after ${counted(states, "state")}. This proves nothing. ` +
      "Take some more steps, and search again."
}

/** Searches from a position. The steps to a violation replace those after it. */
export function* search({ layout, maxStates, model }: ServedModel, position: Position): Work {
  const { at } = position
  const walk = new Walk(new Walker(model, layout))
  const text = yield* replay(walk, position)
  if (text !== undefined) return pageStateOf(walk, Math.min(at, walk.taken.length - 1), { isAlarm: true, text })
  const limits = { maxStates, maxBytes: maxSearchBytes, maxDepth: Infinity, keepGoing: false }
  const searched = yield* searchFrom(walk.walker, walk.at(at).row, remainingAt(walk, at), limits)
  const { counterexample } = searched
  if (counterexample === undefined) {
    const isViolated = verdictsOf(walk, at).some(({ standing }) => standing === "violated")
    return pageStateOf(walk, at, {
      // Later steps may rightly have put a goal out of reach.
      isAlarm: at === 0 && searched.isExhausted && searched.unreached.length > 0,
      text: nothingInWords(searched, isViolated ? "other violation" : "violation"),
    })
  }
  if (at + counterexample.transitions.length >= maxSteps) {
    const text = `"${counterexample.property}" can be violated, but only in more than the ${maxSteps} steps of a link.`
    return pageStateOf(walk, at, { isAlarm: true, text })
  }
  walk.taken.length = at + 1
  for (const transition of counterexample.transitions) yield walk.follow(transition)
  return pageStateOf(walk, walk.taken.length - 1, { isAlarm: true, text: foundInWords(counterexample, at) })
}
