/**
 * Prints the result of an exploration and, on request, draws its counterexamples as pages for a browser.
 *
 * @example Print a report
 * ```ts
 * import { printReport } from "@synod/synod/pictures"
 * import type { Report } from "@synod/synod/testing"
 *
 * const print = (report: Report.Report) => printReport(report, Deno.args)
 * ```
 * @module
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { Console, Effect } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { html, Trace } from "../../trace/mod.ts"
import { draw, Report } from "../explore/mod.ts"

const flag = "--pictures"

/** The directory that `--pictures DIR` names among a program's arguments, and the other arguments. */
export const picturesIn = (
  args: ReadonlyArray<string>,
): { readonly directory: string | undefined; readonly rest: ReadonlyArray<string> } => {
  const index = args.indexOf(flag)
  if (index < 0) return { directory: undefined, rest: args }
  return { directory: args[index + 1], rest: [...args.slice(0, index), ...args.slice(index + 2)] }
}

const fileNameOf = (text: string): string => text.toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-|-$/g, "")

/** The files that this run has drawn. A later run overwrites them. */
const drawn = new Set<string>()

/** A path that this run has not used yet. */
const freePath = (path: string, count = 1): string => {
  const numbered = count === 1 ? path : `${path}-${count}`
  return drawn.has(numbered) ? freePath(path, count + 1) : numbered
}

/**
 * Writes a counterexample's trace and its page. Returns a line that says where the page is, or why it was not written.
 */
const write = (directory: string, trace: Trace.Trace): string => {
  try {
    mkdirSync(directory, { recursive: true })
    const path = freePath(`${directory}/${fileNameOf(trace.title)}`)
    writeFileSync(`${path}.json`, Trace.encode(trace))
    writeFileSync(`${path}.html`, html(trace))
    drawn.add(path)
    return `Drawn in ${path}.html: open it in a browser`
  } catch (cause) {
    return `Not drawn in ${directory}: ${messageOf(cause)}`
  }
}

/**
 * Lines that offer traces as pages. With `--pictures DIR`, each trace is drawn there and its page is named. Without it,
 * one line explains how to draw them. No traces give no lines.
 */
export const offer = (
  traces: ReadonlyArray<Trace.Trace>,
  args: ReadonlyArray<string>,
): ReadonlyArray<string> => {
  const { directory } = picturesIn(args)
  if (directory !== undefined) {
    return traces.map((trace) => write(directory, trace))
  }
  if (traces.length === 0) return []
  return [`To see it drawn, run this again with ${flag} DIR (and add -W if Deno asks for permission to write)`]
}

/** Prints a report and offers its counterexamples as pages. `args` are the arguments of the program that explores. */
export const printReport = (report: Report.Report, args: ReadonlyArray<string>): Effect.Effect<void> =>
  Effect.suspend(() =>
    Console.log([Report.format(report), ...offer(report.counterexamples.map(draw), args), ""].join("\n"))
  )
