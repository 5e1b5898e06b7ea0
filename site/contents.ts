/**
 * The site's navigation and its `llms.txt`. Both come from the lists of `docs/README.md`.
 *
 * @module
 */

/** A page of the manual, and what it covers. */
export interface Entry {
  readonly title: string
  readonly file: string
  readonly topics: string
}

/** The pages for one kind of reader. */
export interface Path {
  readonly title: string
  readonly entries: ReadonlyArray<Entry>
}

const item = /^(?:-|\d+\.) \[(.+?)\]\(([\w-]+\.md)\)(.*)$/gm

/** The sections of the contents that list pages. */
export const pathsIn = (contents: string): ReadonlyArray<Path> =>
  contents.split(/^## /m).map((section) => ({
    title: section.slice(0, section.indexOf("\n")),
    entries: Array.from(section.matchAll(item), ([, title = "", file = "", topics = ""]) => ({ title, file, topics })),
  })).filter(({ entries }) => entries.length > 0)

/** In the form that VitePress takes. */
export const sidebarOf = (paths: ReadonlyArray<Path>): ReadonlyArray<object> =>
  paths.map(({ entries, title }) => ({
    text: title,
    collapsed: false,
    items: entries.map(({ file, title }) => ({ text: title, link: `/docs/${file}` })),
  }))

/** See https://llmstxt.org. Its links lead to the pages as Markdown. */
export const llmsText = (summary: string, paths: ReadonlyArray<Path>): string => {
  const lineOf = ({ file, title, topics }: Entry): string => `- [${title}](docs/${file})${topics}\n`
  const sections = paths.map(({ entries, title }) => `## ${title}\n\n${entries.map(lineOf).join("")}`)
  return ["# Synod\n", `> ${summary}\n`, ...sections].join("\n")
}
