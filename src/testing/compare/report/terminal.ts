/**
 * A report as text. Its tables are aligned Markdown, which reads well in a terminal and can be pasted into a page.
 *
 * @module
 */
import { DateTime } from "effect"
import { markdownTable } from "markdown-table"
import stringWidth from "string-width"
import { marked, warningsOf } from "./marks.ts"
import * as Report from "./Report.ts"
import type { BenchReport, Section, SuiteResult, Table } from "./Report.ts"

/** A table with its figures aligned right. */
export const tableText = (table: Table): string =>
  markdownTable(
    [table.columns.map(Report.formatColumn), ...Report.formatRows(table)]
      .map((row) => row.map((text) => text.replaceAll("|", "\\|"))),
    { align: Report.isNumeric(table).map((numeric) => numeric ? "r" : "l"), stringLength: stringWidth },
  )

/** Joins the parts that are not empty, with blank lines between them. */
export const paragraphs = (...parts: ReadonlyArray<string>): string => parts.filter((part) => part !== "").join("\n\n")

const lineWidth = 110

/** Breaks lines between words. A word that is longer than a line stays whole. */
const wrap = (text: string, indent = ""): string =>
  text.split(" ").reduce<ReadonlyArray<string>>((lines, word) => {
    const line = lines.at(-1)
    return line === undefined || line.length + 1 + word.length > lineWidth
      ? [...lines, line === undefined ? word : indent + word]
      : [...lines.slice(0, -1), `${line} ${word}`]
  }, []).join("\n")

export const notesText = (notes: ReadonlyArray<string> = []): string =>
  notes.map((note) => wrap(`- ${note}`, "  ")).join("\n")

/** A table under its heading and its explanation, and above its notes. */
export const sectionText = (section: Section): string =>
  paragraphs(`### ${section.title}`, wrap(section.measured), tableText(section.table), notesText(section.notes))

/** The results of a suite, or the reason for its failure. */
export const suiteText = (result: SuiteResult): string => {
  const head = paragraphs(
    `## ${result.title} (${result.name}, ${Report.formatElapsed(result.elapsedMs)})`,
    wrap(result.description),
  )
  if (result._tag === "Failed") return paragraphs(head, `Failed: ${result.cause}`)
  const { notes = [], safety = [], sections } = result.report
  const tables = sections.map((section) => sectionText(marked(section, safety)))
  return paragraphs(head, ...tables, notesText([...notes, ...warningsOf(safety)]))
}

/** The time and the machine of the run. */
export const headText = (report: BenchReport): string =>
  paragraphs(
    `# Synod bench, ${DateTime.formatIso(report.startedAt)}${report.quick ? " (quick)" : ""}`,
    Report.formatMachine(report.machine),
  )
