/**
 * The page of benchmarks as Markdown.
 *
 * @module
 */
import { Effect, Equal } from "effect"
import { formatMachine, type Machine } from "../../src/testing/compare/report/Report.ts"
import { notesText, paragraphs, sectionText } from "../../src/testing/compare/report/terminal.ts"
import type { Contents } from "./contents.ts"
import { excerptOf } from "./excerpt.ts"
import { noPlaceFor, type PageRefused } from "./PageRefused.ts"
import type { Recording } from "./Recording.ts"

const suiteText = Effect.fnUntraced(function* (contents: Contents, usual: Machine, { result, run }: Recording) {
  const { commit, machine } = run
  const excerpts = contents[result.name]
  if (excerpts === undefined) return yield* noPlaceFor(result.name)
  const sections = yield* Effect.forEach(excerpts, (excerpt) => excerptOf(result, excerpt))
  return paragraphs(
    `## ${result.title}`,
    `\`deno task bench ${result.name}\``,
    Equal.equals(machine, usual) ? "" : `Measured on another machine or runtime: ${formatMachine(machine)}.`,
    ...sections.flatMap((
      section,
    ) => [sectionText(section), commit === undefined ? "" : `Measured at commit ${commit}.`]),
    notesText(result.report.notes),
  )
})

/** The introduction, and the excerpts of each suite under its heading. A suite names its machine unless that is the usual one. */
export const markdown = (
  contents: Contents,
  introduction: string,
  usual: Machine,
  recordings: ReadonlyArray<Recording>,
): Effect.Effect<string, PageRefused> =>
  Effect.map(
    Effect.forEach(recordings, (recording) => suiteText(contents, usual, recording)),
    (suites) => `${paragraphs(introduction, ...suites)}\n`,
  )
