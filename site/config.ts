/**
 * The settings of VitePress.
 *
 * @module
 */
import { readFileSync } from "node:fs"
import { pathsIn, sidebarOf } from "./contents.ts"
import { plotted } from "./plotted.ts"

/** As on GitHub, so that one link works in both places. */
const slugify = (title: string): string => title.toLowerCase().replace(/[^\p{L}\p{N}\s_-]/gu, "").replace(/\s/g, "-")

/** These pages are not VitePress's. The target keeps its router from loading them. */
const plots = Object.keys(plotted).map((suite) => ({ text: suite, link: `/plots/${suite}.html`, target: "_self" }))

export default {
  title: "Synod",
  description: "An actor framework for replicated services in TypeScript",
  outDir: "../dist",
  // One copy of the navigation, in place of one in each page.
  metaChunk: true,
  // `links.ts` checks them, and their headings too.
  ignoreDeadLinks: true,
  markdown: { html: false, attrs: { disable: true }, anchor: { slugify } },
  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/docs/tutorial" },
      { text: "Manual", link: "/docs/" },
      { text: "API reference", link: "/reference/index.html", target: "_self" },
      { text: "Plots", items: plots },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
    sidebar: sidebarOf(pathsIn(readFileSync(new URL("../docs/README.md", import.meta.url), "utf8"))),
    search: { provider: "local" },
  },
}
