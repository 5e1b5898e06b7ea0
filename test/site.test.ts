/** The parts of `deno task docs`, which the gate runs as a whole. */
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { pathsIn } from "../site/contents.ts"
import { deadLinks } from "../site/links.ts"
import { temporaryDirectory } from "./cli/program.ts"

it("the navigation has every page of the manual once", () => {
  const paths = pathsIn(readFileSync("docs/README.md", "utf8"))
  const listed = paths.flatMap(({ entries }) => entries.map(({ file }) => `docs/${file}`))
  expect([...listed, "docs/README.md"].toSorted()).toEqual(globSync("docs/*.md").toSorted())
})

it("a link to a missing page, heading or picture is dead, and one to another host is not checked", () => {
  const site = temporaryDirectory()
  const links = ["/", "#here", "./index.html#here", "https://example.com/gone", "gone.html", "#gone"]
  const anchors = links.map((link) => `<a href="${link}">`).join("")
  writeFileSync(`${site}/index.html`, `<h1 id="here">${anchors}<img src="/gone.png">`)
  expect(deadLinks(site, ["index.html"])).toEqual([
    "index.html: /gone.html",
    "index.html: /index.html#gone",
    "index.html: /gone.png",
  ])
})
