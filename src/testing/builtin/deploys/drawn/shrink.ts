/**
 * Shrinks a history that fails, and prints it as a program.
 *
 * @module
 */
import type { Edit, Event, History } from "./History.ts"
import { check, type Failure } from "./Run.ts"

/** The lists that lack one element, and those in which one is simpler. */
function* simplerLists<A>(all: ReadonlyArray<A>, simpler: (one: A) => Iterable<A>): Generator<ReadonlyArray<A>> {
  for (let at = all.length - 1; at >= 0; at--) yield all.toSpliced(at, 1)
  for (const [at, one] of all.entries()) for (const other of simpler(one)) yield all.with(at, other)
}

function* simplerEdits(edit: Edit): Generator<Edit> {
  if (edit._tag === "Conversion" && edit.fault !== "none") yield { ...edit, fault: "none" }
  if (edit._tag !== "AddField") return
  for (const wrappers of simplerLists(edit.field.wrappers, () => [])) {
    yield { ...edit, field: { ...edit.field, wrappers } }
  }
}

function* simplerEvents(event: Event): Generator<Event> {
  if (event._tag === "Deploy") {
    for (const edits of simplerLists(event.edits, simplerEdits)) {
      yield { ...event, edits }
    }
  }
  if (event._tag !== "Put") return
  if (event.padding > 0) yield { ...event, padding: 0 }
  for (const count of [1, 3, 300]) if (count < event.count) yield { ...event, count }
}

function* simplerHistories(history: History): Generator<History> {
  for (const events of simplerLists(history.events, simplerEvents)) yield { ...history, events }
  for (const edits of simplerLists(history.edits, simplerEdits)) yield { ...history, edits }
  if (history.isSlow) yield { ...history, isSlow: false }
  if (history.key !== "number") yield { ...history, key: "number" }
}

/** A history with a large table takes a second. */
const maxTrials = 200

/** A smaller history that fails by the same rule. After each success it goes on from the same place, until a whole pass has none. */
export const shrink = (history: History, failure: Failure): readonly [History, Failure] => {
  let least = [history, failure] as const
  for (let [trials, at, failures] = [0, 0, 0]; trials < maxTrials; trials++) {
    const all = Array.from(simplerHistories(least[0]))
    const simpler = all[at %= all.length]
    if (simpler === undefined || failures >= all.length) break
    const found = check(simpler)
    if (found?.rule === failure.rule) [least, failures] = [[simpler, found], 0]
    else [at, failures] = [at + 1, failures + 1]
  }
  return least
}

const sourceOf = (data: unknown): string => JSON.stringify(data).replace(/"(\w+)":/g, "$1: ").replace(/,(?=\S)/g, ", ")

const listOf = (all: ReadonlyArray<unknown>): string => `[\n${all.map((one) => `    ${sourceOf(one)},\n`).join("")}  ]`

/** A program that plays a history, and throws if the service differs from its twin. */
export const programOf = ({ edits, events, isSlow, key, place }: History): string =>
  `import { replayDeploys } from "@synod/synod/testing"\n\nreplayDeploys({\n` +
  `  place: ${sourceOf(place)},\n  key: "${key}",\n  isSlow: ${isSlow},\n  edits: ${listOf(edits)},\n  events: ${
    listOf(events)
  },\n})`

/**
 * Plays a history as `synod simulate --service deploys` prints it, and throws if the service differs from its plain twin. The form of a
 * history may change, so use the version of Synod that has printed it.
 */
export const replayDeploys = (history: object): void => {
  const failure = check(history as History)
  if (failure !== undefined) throw new Error(failure.message)
}

/** Shrinks a history that has failed, and says what is wrong and how to repeat it. */
export const report = (history: History, failure: Failure): string => {
  const [smallest, { message }] = shrink(history, failure)
  return `a drawn service differs from its plain twin ${message}\nThis program shows it:\n\n${programOf(smallest)}`
}
