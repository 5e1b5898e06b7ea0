/**
 * `deno task docs` builds the API reference with `deno doc`, and mends what that leaves out: the package's name in imports,
 * and links from the front page to the entries.
 */
import { spawnSync } from "node:child_process"
import { appendFileSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"

const directory = "reference"
const { exports, name }: { exports: Record<string, string>; name: string } = JSON.parse(
  readFileSync("deno.json", "utf8"),
)

const rewrite = (file: string, change: (text: string) => string) =>
  writeFileSync(file, change(readFileSync(file, "utf8")))

rmSync(directory, { recursive: true, force: true })
const args = ["doc", "--html", "--name=Synod", `--output=${directory}`, ...Object.values(exports)]
// It warns of each file of Node's types that it does not find, so its output is shown only if it fails.
const { status, stderr } = spawnSync(Deno.execPath(), args, { encoding: "utf8" })
if (status !== 0) throw new Error(`deno doc failed:\n${stderr}`)

const pages = globSync(`${directory}/**/*.html`)
for (const page of pages) {
  rewrite(page, (text) =>
    text.replace(
      /(?<= from &quot;)[\w./-]+(?=&quot;;\n)/g,
      (entry) => entry === "." ? name : `./${entry}` in exports ? `${name}/${entry}` : entry,
    ))
}

const links = Object.keys(exports).map((entry) =>
  `<li><a href="${entry === "." ? "all_symbols.html" : `${entry}/index.html`}">${name}${entry.slice(1)}</a></li>`
)
rewrite(`${directory}/index.html`, (text) => {
  if (!text.includes("</main>")) throw new Error("the front page has no place for the entries")
  return text.replace("</main>", `<div class="markdown"><h2>Entries</h2><ul>${links.join("")}</ul></div></main>`)
})

// Our lines are longer than its columns.
appendFileSync(`${directory}/page.css`, "\n.ddoc .markdown pre > code:first-child { white-space: pre-wrap }\n")
console.log(`Wrote ${pages.length} pages. Open ${directory}/index.html in a browser.`)
