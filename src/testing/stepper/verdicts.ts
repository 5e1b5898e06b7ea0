/**
 * Judges a model's properties along a walk.
 *
 * @module
 */
import { Judge } from "../explore/Judge.ts"
import type { Property } from "../explore/Property.ts"
import { noDefect } from "../explore/Search.ts"
import type { Verdict } from "./api.ts"
import type { Taken, Walk } from "./Walk.ts"

/** Names a step of a walk. */
export const stepInWords = (step: number): string => step === 0 ? "the start" : `step ${step}`

/** For each step up to `at`, whether a predicate of a property holds after it. */
const along = <H>({ taken, walker }: Walk<H>, at: number, name: string, predicate: Property<H>["holds"]) => {
  const judge = new Judge(walker.tables, `property "${name}"`, predicate)
  return taken.slice(0, at + 1).map(({ row }) => judge.holds(row))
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
export const verdictsOf = <H>(walk: Walk<H>, at: number): ReadonlyArray<Verdict> => [
  ...walk.walker.model.properties.map((property) => ({ property: property.name, ...verdictOf(walk, at, property) })),
  ...walk.at(at).defects.map((text): Verdict => ({ property: noDefect, kind: "always", standing: "violated", text })),
]

/**
 * What must still hold from the step `at` on, given the steps before it. A search sees no past: it must not wait for
 * something that has happened, nor forget what is due. Properties that are already violated are left out, and so
 * are goals that are reached.
 */
export const remainingAt = <H>(walk: Walk<H>, at: number): ReadonlyArray<Property<H>> =>
  walk.walker.model.properties.flatMap((property) => {
    const { standing } = verdictOf(walk, at, property)
    if (property._tag === "Sometimes") return standing === "holds" ? [] : [property]
    if (standing === "violated") return []
    if (property._tag === "Always") return [property]
    const { whenever, ...due } = property
    return [...dueSince(walk, at, property) === undefined ? [] : [due], ...whenever === undefined ? [] : [property]]
  })
