/**
 * The page of benchmarks as Markdown.
 *
 * @module
 */
import { Effect } from "effect"
import { notesText, paragraphs, sectionText } from "../../src/testing/compare/report/terminal.ts"
import type { Contents } from "./contents.ts"
import { excerptOf } from "./excerpt.ts"
import { noPlaceFor, type PageRefused } from "./PageRefused.ts"
import type { Recording } from "./Recording.ts"

const suiteText = Effect.fnUntraced(function* (contents: Contents, { result, run: { commit } }: Recording) {
  const excerpts = contents[result.name]
  if (excerpts === undefined) return yield* noPlaceFor(result.name)
  const sections = yield* Effect.forEach(excerpts, (excerpt) => excerptOf(result, excerpt))
  return paragraphs(
    `## ${result.title}`,
    `\`deno task bench ${result.name}\``,
    ...sections.flatMap((
      section,
    ) => [sectionText(section), commit === undefined ? "" : `Measured at commit ${commit}.`]),
    notesText(result.report.notes),
  )
})

/** The introduction, and the excerpts of each suite under its heading. */
export const markdown = (
  contents: Contents,
  introduction: string,
  recordings: ReadonlyArray<Recording>,
): Effect.Effect<string, PageRefused> =>
  Effect.map(
    Effect.forEach(recordings, (recording) => suiteText(contents, recording)),
    (suites) => `${paragraphs(introduction, ...suites)}\n`,
  )
