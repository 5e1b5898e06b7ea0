/**
 * The result of an exploration.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import type { Counterexample } from "./Counterexample.ts"
import type { Clocks } from "./Model.ts"
import * as Transcript from "./Transcript.ts"

/** The progress of an exploration. */
export interface Progress {
  /** The model's name. */
  readonly model: string
  /** The distinct states found; with symmetry, only representatives. A guided search counts every visit. */
  readonly states: number
  /** The transitions found, including those to known states. Steps that change nothing do not count. */
  readonly transitions: number
  /** The number of transitions from a start to the states that are being explored. */
  readonly depth: number
  /** The states that were found but not yet explored. In a guided search, those from which it branches off. */
  readonly frontier: number
  /** Milliseconds since the start. */
  readonly elapsedMs: number
  /** Distinct states found per second so far; 0 in the first millisecond. */
  readonly statesPerSecond: number
  /** The estimated size of the tables, in bytes. */
  readonly bytes: number
  /** While a guided search runs: as in `Guided`. */
  readonly abstractStates?: number
  /** While a guided search shrinks a run: the property that it breaks. */
  readonly violated?: string
}

/** A part of the states that has many values. */
export interface Growth {
  /** A field of a role, a type of message, an inbox or the history, in words. */
  readonly part: string
  /** The number of its distinct values. */
  readonly values: number
  /** The value that was found last, in a few words. */
  readonly latest: string
}

/** What a guided search has reached. */
export interface Guided {
  /** The seed that repeats it. */
  readonly seed: number
  /** How many runs it has drawn. Most branch off from an earlier one. */
  readonly runs: number
  /** How many ways it has seen in which the roles stand to each other, such as who has the higher ballot. */
  readonly abstractStates: number
  /** The value of `states` when it found the last of those. If that is near the end, a longer search finds more. */
  readonly lastNewAt: number
  /** The `sometimes` properties that held in some state. */
  readonly reached: ReadonlyArray<string>
}

/** The times that roles have read, and the model's bounds on them. */
export interface Times extends Required<Clocks> {
  /** In rising order. Each step has tried only a few of them. */
  readonly triedMs: ReadonlyArray<number>
}

/** The result of an exploration. */
export interface Report extends Progress {
  /**
   * - `"holds"`: every behaviour was explored and every property holds.
   * - `"violated"`: a counterexample was found, or a `sometimes` property holds in no reachable state.
   * - `"not exhausted"`: a bound was reached before either, or the search was guided, so nothing is proved.
   */
  readonly verdict: "holds" | "violated" | "not exhausted"
  /** The bound that was reached, if any. */
  readonly bound: "maxStates" | "maxDepth" | "maxBytes" | undefined
  /** What has grown most, if `maxStates` or `maxBytes` was reached. */
  readonly growth: ReadonlyArray<Growth>
  /** The transitions that lead beyond the model's constraint. They are not among `transitions`. */
  readonly beyond: number
  /** Whether the search ended when every property had held, because the model says `untilReached`. */
  readonly endedEarly: boolean
  /** What else the model's author should know about this result. */
  readonly warnings: ReadonlyArray<string>
  /** With symmetry, the number of states that the representatives stand for; otherwise the same as `states`. */
  readonly fullStates: number
  /** Whether `states` counts only representatives. */
  readonly symmetric: boolean
  /**
   * The `sometimes` properties that held in no explored state. A counterexample may have stopped the exploration before
   * they could.
   */
  readonly unreached: ReadonlyArray<string>
  /** A counterexample for each broken property. That of an invariant is a shortest one, or if guided a shrunk one. */
  readonly counterexamples: ReadonlyArray<Counterexample>
  /** The messages that a role lists in `sends`, but that no explored step has sent. Not set if the search was guided. */
  readonly unsent?: ReadonlyArray<string>
  /** Set if the search was guided. */
  readonly guided?: Guided
  /** Set if a role has asked for the time. The verdict then covers only the times that were tried. */
  readonly clocks?: Times
}

const count = (n: number): string => n.toLocaleString("en-US")

const seconds = (ms: number): string => ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`

const verdict = (
  { beyond, bound, clocks, counterexamples, endedEarly, guided, unreached, verdict }: Report,
): string => {
  if (guided !== undefined && verdict !== "violated") return "a guided search found no violation, which proves nothing"
  if (verdict === "not exhausted") return `not exhausted: ${bound} was reached, so nothing is proved`
  if (verdict === "holds" && endedEarly) return "every goal is reached, and the search ends there"
  const limits = [...beyond > 0 ? ["within the constraint"] : [], ...clocks ? ["at the times that were tried"] : []]
  if (verdict === "holds") return `every property holds ${limits.join(", ") || "in every behaviour"}`
  if (counterexamples.length > 0) return "violated"
  return `violated: no reachable state satisfies ${unreached.map((name) => `"${name}"`).join(" or ")}`
}

const guidedFigures = (
  { depth, elapsedMs, states, unreached }: Report,
  { abstractStates, lastNewAt, reached, runs, seed }: Guided,
): ReadonlyArray<string> => [
  `  seed ${seed}: ${count(states)} states visited in ${count(runs)} runs, depth ${depth}, ${seconds(elapsedMs)}`,
  `  ${count(abstractStates)} abstract states, the last new one after ${count(lastNewAt)} visits`,
  ...reached.map((goal) => `  reached: ${goal}`),
  ...unreached.map((goal) => `  not reached: ${goal}`),
]

const exhaustiveFigures = (report: Report): ReadonlyArray<string> => {
  const { bytes, depth, elapsedMs, fullStates, states, statesPerSecond, symmetric } = report
  const inFull = symmetric ? ` up to symmetry, ${count(fullStates)} in full` : ""
  return [
    `  ${count(states)} distinct states${inFull}, ${count(report.transitions)} transitions, depth ${depth}`,
    `  ${seconds(elapsedMs)}, ${count(statesPerSecond)} states per second, ${
      Math.round(bytes / Math.max(1, states))
    } bytes per state`,
    ...report.growth.map(({ latest, part, values }) => `  ${count(values)} values of ${part}, such as ${latest}`),
    ...(report.bound === "maxBytes" ? ["  Bound what grows with a `constraint`, or raise `maxBytes`."] : []),
  ]
}

/** The most times to print. */
const maxTimes = 8

const timesInWords = ({ leaps, maxSkewMs, triedMs }: Times): ReadonlyArray<string> => {
  const skew = maxSkewMs === Infinity ? "any skew" : `a skew of up to ${maxSkewMs} ms`
  const shown = triedMs.length > maxTimes ? [...triedMs.slice(0, maxTimes - 1), "…", ...triedMs.slice(-1)] : triedMs
  return [
    `  clocks with ${skew}, and ${leaps === Infinity ? "any number of leaps" : counted(leaps, "leap")} forward per run`,
    `  ${counted(triedMs.length, "time")} tried: ${shown.join(", ")}`,
  ]
}

/** Formats the result in a few lines, followed by the transcripts of the counterexamples. */
export const format = (report: Report): string =>
  [
    `${report.model}: ${verdict(report)}`,
    ...report.guided === undefined ? exhaustiveFigures(report) : guidedFigures(report, report.guided),
    ...report.clocks === undefined ? [] : timesInWords(report.clocks),
    ...report.warnings.map((warning) => `  warning: ${warning}`),
    ...report.counterexamples.map((counterexample) => `\n${Transcript.format(counterexample)}`),
  ].join("\n")

/** Formats the progress as one line. */
export const formatProgress = ({ bytes, depth, frontier, model, states, statesPerSecond }: Progress): string =>
  `${model}: ${count(states)} states, depth ${depth}, ${count(frontier)} to explore, ` +
  `${count(statesPerSecond)} states per second, ${Math.ceil(bytes / 2 ** 20)} MiB`
