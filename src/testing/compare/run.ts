/**
 * Compares protocols: first in simulations, and then, for those that commit there, in real time. Shows the result as
 * text, as a page and as JSON. The last two have the format of the bench.
 *
 * @module
 */
import { Array, Clock, DateTime, Effect, type FileSystem, Schema } from "effect"
import { lazy } from "../../internal/lazy.ts"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { formatSizes, toleratesByzantine } from "../../protocols/Claims.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { hasLeader } from "./cluster.ts"
import { attempt, notesOn } from "./LeftOut.ts"
import { underLoad } from "./load/run.ts"
import { loadForms } from "./load/settings.ts"
import { type InvalidComparison, type Options, type Plan, plan, sizeOf } from "./plan.ts"
import type { Timed } from "./realTime.ts"
import { html } from "./report/html.ts"
import {
  type BenchReport,
  BenchReportJson,
  currentMachine,
  formatVersion,
  type Machine,
  type Safety,
  type Section,
} from "./report/Report.ts"
import { headText, paragraphs, suiteText } from "./report/terminal.ts"
import {
  conflictsSection,
  contentionSection,
  type Counted,
  leaderSection,
  regionsSection,
  summarySection,
} from "./sections.ts"
import { uniform } from "./Topology.ts"
import { costAt, proposersOf, survey } from "./virtual.ts"

/** Protocols side by side. */
export interface Comparison {
  readonly sections: ReadonlyArray<Section>
  /** A verdict for each protocol. The sections have plain names, to which `text` and `page` add the marks. */
  readonly safety?: ReadonlyArray<Safety>
  /** Whether the protocols ran under load. Default: false. */
  readonly isUnderLoad?: boolean
  /** Says which protocols are left out, and why. */
  readonly notes: ReadonlyArray<string>
  /** The protocols that failed to commit somewhere, or that ran nowhere. */
  readonly failed: ReadonlyArray<string>
  readonly startedAt: DateTime.Utc
  readonly elapsedMs: number
  readonly quick: boolean
  readonly machine: Machine
}

/** A comparison as a suite of the bench. */
export const suite = {
  name: "commit-latency",
  title: "Commit latency",
  description: "Round trips and time of a commit, by protocol",
}

const suiteOf = (isUnderLoad = false): typeof suite =>
  isUnderLoad ? { name: "load", title: "Under load", description: "Latency against throughput, and a crash" } : suite

const reportOf = (
  { elapsedMs, isUnderLoad, machine, notes, quick, safety = [], sections, startedAt }: Comparison,
  description: string = suiteOf(isUnderLoad).description,
): BenchReport => ({
  formatVersion,
  startedAt,
  quick,
  machine,
  suites: [{ _tag: "Completed", ...suiteOf(isUnderLoad), description, elapsedMs, report: { safety, sections, notes } }],
})

/** Leaves out the columns without any figure. The JSON keeps them, so that its rows always have one shape. */
const withoutEmptyColumns = (section: Section): Section => {
  const { columns, rows } = section.table
  const isFilled = (_: unknown, index: number) => rows.some((row) => row[index] !== null)
  return { ...section, table: { columns: columns.filter(isFilled), rows: rows.map((row) => row.filter(isFilled)) } }
}

const forReaders = (comparison: Comparison): Comparison => ({
  ...comparison,
  sections: comparison.sections.map(withoutEmptyColumns),
})

/** The tables, as Markdown that reads well in a terminal. */
export const text = (comparison: Comparison): string => {
  const report = reportOf(forReaders(comparison))
  return paragraphs(headText(report), ...report.suites.map(suiteText))
}

/** One HTML page with the tables and plots. It has no scripts, and loads nothing. It begins with what is left out. */
export const page = (comparison: Comparison): string =>
  html(
    reportOf(
      { ...forReaders(comparison), notes: [] },
      [`${suiteOf(comparison.isUnderLoad).description}.`, ...comparison.notes].join(" "),
    ),
  )

/** The tables and the points of the plots, as JSON on one line. */
export const json = (comparison: Comparison): string => Schema.encodeSync(BenchReportJson)(reportOf(comparison))

const silent = () => Effect.void

/** Every round trip takes 10 ms, so a latency shows their number. */
const count = (protocol: AnyProtocol, nodes: number) => {
  const topology = uniform(nodes, 10)
  const counts = Effect.forEach(proposersOf(protocol), (proposer) =>
    Effect.map(
      costAt({ protocol, topology, leader: 0 }, proposer.place),
      ({ ms, ...work }): Counted => ({ ...proposer, ...work, roundTrips: ms / 10 }),
    ))
  return attempt(protocol, { name: topology.name, nodes }, counts)
}

const surveyAll = (
  { leader: given, onStep = silent, protocols, quick }: Options<AnyProtocol>,
  { leader, topologies }: Plan,
) =>
  Effect.forEach(Array.cartesian(topologies, protocols), ([topology, protocol]) => {
    const { name, regions } = topology
    // The machines of a LAN are all alike.
    const place = given !== undefined && regions.includes(leader) ? regions.indexOf(leader) : undefined
    const surveyed = survey(protocol, topology, { leader: place, conflicts: quick ? 20 : 200 })
    return Effect.andThen(
      onStep(`${protocol.name}, ${name}`),
      attempt(protocol, { name, nodes: regions.length }, surveyed),
    )
  })

/** Its histograms take long to load, and most programs that import the tools for testing never compare. */
const timing = lazy<typeof import("./realTime.ts")>(() => import("./realTime.ts" satisfies string))

const inRealTime = ({ live, onStep = silent, protocols, quick = false }: Options<AnyProtocol>, nodes: number) =>
  live === undefined
    ? Effect.succeed<Timed>({ live: [], sections: [], leftOut: [] })
    : Effect.flatMap(timing, ({ timed }) => timed({ ...live, protocols, nodes, quick }, onStep))

/** It loads every ready-made protocol. */
const judging = lazy<typeof import("./safety.ts")>(() => import("./safety.ts" satisfies string))

const forms: Forms<Options<AnyProtocol>> = {
  protocols: "array",
  regions: "object",
  leader: "string",
  load: loadForms,
  nodes: "number",
  live: "object",
  quick: "boolean",
  onStep: "function",
}

const reasonForSize = (protocol: AnyProtocol): string =>
  toleratesByzantine(protocol) ? "tolerates Byzantine faults" : `works with ${formatSizes(protocol.sizes)}`

const singleCommits = Effect.fnUntraced(function* (options: Options<AnyProtocol>, planned: Plan) {
  const { leader, nodes, worldwide } = planned
  const counts = yield* Effect.forEach(options.protocols, (protocol) => count(protocol, sizeOf(protocol, nodes)))
  const counted = Array.getSuccesses(counts).flat()
  const isCounted = (protocol: AnyProtocol) => counted.some((one) => one.protocol === protocol)
  const timed = yield* inRealTime({ ...options, protocols: options.protocols.filter(isCounted) }, nodes)
  const attempts = yield* surveyAll(options, planned)
  const surveys = Array.getSuccesses(attempts)
  const regional = surveys.filter(({ topology }) => worldwide.includes(topology))

  const leftOut = [...Array.getFailures(counts), ...timed.leftOut, ...Array.getFailures(attempts)]
  const resized = options.protocols.filter((protocol) => sizeOf(protocol, nodes) !== nodes).map((protocol) =>
    `${protocol.name} ${reasonForSize(protocol)}, ` +
    `so it runs on ${sizeOf(protocol, nodes)} nodes where the others have ${nodes}.`
  )
  const hasFailed = (protocol: AnyProtocol) =>
    leftOut.some((one) => one.protocol === protocol.name && one.hasFailed) ||
    !(isCounted(protocol) || surveys.some((one) => one.protocol === protocol))
  return {
    sections: [
      summarySection(nodes, counted, timed.live),
      regionsSection(regional, leader),
      leaderSection(regional.filter(({ protocol }) => hasLeader(protocol)), leader),
      conflictsSection(surveys, options.leader !== undefined),
      contentionSection(surveys),
      ...timed.sections,
    ].filter(({ table }) => table.rows.length > 0),
    notes: [...resized, ...notesOn(leftOut)],
    failed: options.protocols.filter(hasFailed).map(({ name }) => name),
  }
})

/** Measures the protocols. One that cannot run or never commits is named in the notes, and the others are shown. */
export const run: (
  options: Options<AnyProtocol>,
) => Effect.Effect<Comparison, InvalidComparison, FileSystem.FileSystem> = Effect
  .fnUntraced(function* (options) {
    checkOptions("Compare.run", options, forms)
    const planned = yield* plan(options)
    const machine = yield* currentMachine
    const [startedAt, beganNanos] = [yield* DateTime.now, yield* Clock.monotonicTimeNanos]
    return {
      ...yield* options.load === undefined ? singleCommits(options, planned) : underLoad(options, planned),
      safety: options.protocols.map((yield* judging).safetyOf),
      startedAt,
      elapsedMs: Math.round(Number((yield* Clock.monotonicTimeNanos) - beganNanos) / 1e6),
      quick: options.quick ?? false,
      machine,
    }
  })
