/**
 * `deno task docs` builds the site in `site/dist`, and checks its links. VitePress has its own `deno.json` here, so that only
 * this task installs it.
 *
 * @module
 */
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname } from "node:path/posix"
import config from "./config.ts"
import { llmsText, pathsIn } from "./contents.ts"
import { deno } from "./deno.ts"
import { deadLinks } from "./links.ts"
import { collectPages, type Pages } from "./pages.ts"
import { writeReference } from "./reference.ts"

const staging = "site/.pages"
const site = "site/dist"

const write = (file: string, text: string): void => {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}

const render = ({ files, texts }: Pages): void => {
  for (const [name, text] of texts) write(`${staging}/${name}`, text)
  for (const [name, path] of files) cpSync(path, `${staging}/${name}`)
  write(`${staging}/.vitepress/config.mts`, `export { default } from "../../config.ts"\n`)
  deno(["run", "-A", "--frozen", "vitepress", "build", ".pages"], "site")
  for (const [name, path] of files) cpSync(path, `${site}/${name}`)
  rmSync(staging, { recursive: true })
}

const writeForModels = (): void => {
  for (const page of globSync("docs/*.md")) cpSync(page, `${site}/${page}`)
  write(`${site}/llms.txt`, llmsText(config.description, pathsIn(readFileSync("docs/README.md", "utf8"))))
}

for (const directory of [staging, site]) rmSync(directory, { recursive: true, force: true })
const pages = collectPages()
render(pages)
writeForModels()
writeReference(`${site}/reference`)
deno(["run", "--config=deno.json", "-RE", "--allow-write=site", "site/plots.ts", `${site}/plots`])

const rendered = Array.from(pages.texts.keys(), (name) => name.replace(/\.md$/, ".html"))
const dead = deadLinks(site, [...rendered, ...globSync("plots/*.html", { cwd: site })])
if (dead.length > 0) throw new Error(`these links of the site lead nowhere:\n${dead.join("\n")}`)
console.log(
  `Wrote ${pages.texts.size} pages, the plots and the API reference to ${site}. Serve that directory at the root of a host.`,
)
