/**
 * What the verdict of `check` says about its simulated days: which have run, and what they have not judged.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import { placementOf } from "../../replicated/machine/service/Placement.ts"
import { Coverage, type Subject } from "../../testing/campaign/mod.ts"
import { atRestInWords } from "../../testing/campaign/services/Suite.ts"
import { withReason } from "../../testing/campaign/unjudged.ts"
import { isOfActors } from "../../testing/stories/world/requests.ts"
import type { Extensions } from "../Extensions.ts"
import type { Priorities } from "./priorities.ts"
import type { Line } from "./Search.ts"

function* searchedLines(all: ReadonlyArray<Coverage.Coverage>, { alike, later }: Priorities): Generator<Line> {
  const skipped: Array<string> = []
  for (const coverage of all) {
    const [{ days, searched, subject }, { length }] = [coverage, Coverage.missed(coverage)]
    const name = [subject, ...alike.get(subject) ?? []].join(", ")
    // The late states are those of the last tenth of the days.
    const growth = `${searched?.lateStates === 0 && days >= 10 ? "no longer" : "still"} reaching new states`
    const missed = length === 0 ? "" : `; ${counted(length, "situation")} not reached, which simulate lists`
    if (days > 0) yield ["searched", `${name}: ${counted(days, "simulated day")}, ${growth}${missed}`]
    else if (later.some(({ name }) => name === subject)) skipped.push(subject)
    else yield ["unfinished", `${name}: no simulated day has ended`]
  }
  if (skipped.length > 0) yield ["notJudged", `other protocols, which got no simulated day: ${skipped.join(", ")}`]
}

/** The subjects of a program share its code. So a part of that counts as judged if any of them has reached it. */
function* unjudgedLines(
  all: ReadonlyArray<Coverage.Coverage>,
  subjects: ReadonlyArray<Subject>,
  { invariants = [] }: Extensions,
): Generator<Line> {
  const isOfProgram = (name: string) => subjects.some((one) => one.name === name && one.tested !== undefined)
  const ofProgram = all.filter(({ subject }) => isOfProgram(subject))
  const isJudgedByProgram = (what: string) => ofProgram.some(({ judged }) => (judged?.[what]?.times ?? 0) > 0)
  // The search over actors judges these, except for those of `restLines`.
  const atRest = new Set(invariants.map(atRestInWords))
  for (const what of new Set(all.flatMap(Coverage.unjudged)).difference(atRest)) {
    const lacking = all.filter((one) => Coverage.unjudged(one).includes(what)).map(({ subject }) => subject)
      .filter((name) => !(isOfProgram(name) && isJudgedByProgram(what)))
    if (lacking.length === 0) continue
    const where = lacking.length < all.length ? ` (days of ${lacking.join(", ")})` : ""
    yield ["notJudged", `${withReason(what)}${where}`]
  }
}

/** No day comes to rest, and the clients in the search over actors call no plain service. */
function* restLines({ invariants = [] }: Extensions): Generator<Line> {
  for (const { name, services } of invariants.filter(({ isAtRest }) => isAtRest === true)) {
    const plain = services.find((service) => !isOfActors(service))
    if (plain === undefined) continue
    yield [
      "notJudged",
      `the invariant "${name}" after clients' calls of ${plain.name}, because only actors come to rest`,
    ]
  }
}

function* partitionLines(all: ReadonlyArray<Coverage.Coverage>, subjects: ReadonlyArray<Subject>): Generator<Line> {
  const hasActors = subjects.some(({ tested }) => tested !== undefined && placementOf(tested.service) !== undefined)
  const hasRun = ({ name }: Subject) => all.some(({ days, subject }) => subject === name && days > 0)
  if (!hasActors || subjects.filter(({ hasPartitions }) => hasPartitions).some(hasRun)) return
  yield ["notJudged", "splits, and messages between partitions under faults: run check --service partitions"]
}

/** The lines for the coverage of these subjects. */
export const linesOf = (
  all: ReadonlyArray<Coverage.Coverage>,
  priorities: Priorities,
  program: Extensions,
): ReadonlyArray<Line> => {
  const subjects = [...priorities.first, ...priorities.later]
  return [
    ...searchedLines(all, priorities),
    ...unjudgedLines(all, subjects, program),
    ...restLines(program),
    ...partitionLines(all, subjects),
  ]
}
