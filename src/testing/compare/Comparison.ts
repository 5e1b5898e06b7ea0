/**
 * The result of a comparison, as text, as a page and as JSON. The last two have the format of the bench.
 *
 * @module
 */
import { type DateTime, Schema } from "effect"
import { html } from "./report/html.ts"
import { type BenchReport, BenchReportJson, formatVersion, type Machine, type Section } from "./report/Report.ts"
import { headText, paragraphs, suiteText } from "./report/terminal.ts"

/** Protocols side by side. */
export interface Comparison {
  readonly sections: ReadonlyArray<Section>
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

const reportOf = (
  { elapsedMs, machine, notes, quick, sections, startedAt }: Comparison,
  description: string = suite.description,
): BenchReport => ({
  formatVersion,
  startedAt,
  quick,
  machine,
  suites: [{ _tag: "Completed", ...suite, description, elapsedMs, report: { sections, notes } }],
})

/** The tables, as Markdown that reads well in a terminal. */
export const text = (comparison: Comparison): string => {
  const report = reportOf(comparison)
  return paragraphs(headText(report), ...report.suites.map(suiteText))
}

/** One HTML page with the tables and plots. It has no scripts, and loads nothing. It begins with what is left out. */
export const page = (comparison: Comparison): string =>
  html(reportOf({ ...comparison, notes: [] }, [`${suite.description}.`, ...comparison.notes].join(" ")))

/** The tables and the points of the plots, as JSON on one line. */
export const json = (comparison: Comparison): string => Schema.encodeSync(BenchReportJson)(reportOf(comparison))
