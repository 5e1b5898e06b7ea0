/**
 * `deno task docs` builds the API reference with `deno doc`, and mends what that leaves out: the package's name in imports,
 * links from the front page to the entries, and the members that a namespace takes from other files.
 */
import { spawnSync } from "node:child_process"
import { appendFileSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { posix } from "node:path"

const directory = "reference"
const { exports, name }: { exports: Record<string, string>; name: string } = JSON.parse(
  readFileSync("deno.json", "utf8"),
)

const rewrite = (file: string, change: (text: string) => string) =>
  writeFileSync(file, change(readFileSync(file, "utf8")))

const entryOf = (file: string) => Object.keys(exports).find((entry) => posix.normalize(exports[entry]!) === file)

/** Deno 2.9.6 omits what a namespace exports by name from another file. So each such module gets pages of its own too. */
const namespaces = Object.entries(exports).flatMap(([entry, file]) =>
  Array.from(
    readFileSync(file, "utf8").matchAll(/^export (?:type )?\* as (\w+) from "(.+)"$/gm),
    ([, namespace, path]) => ({ entry, namespace, module: posix.join(file, "..", path!) }),
  )
).filter(({ module }) =>
  /\} from "|^export \* from/m.test(readFileSync(module, "utf8").replace(/^import [^]*?"$/gm, ""))
)
const modules = new Set(namespaces.map(({ module }) => module).filter((module) => entryOf(module) === undefined))

rmSync(directory, { recursive: true, force: true })
const args = ["doc", "--html", "--name=Synod", `--output=${directory}`, ...Object.values(exports), ...modules]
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

for (const { entry, module, namespace } of namespaces) {
  const page = `${directory}/${entry}/~/${namespace}.html`
  const index = `${directory}/${entryOf(module) ?? module.replace("src/", "")}/index.html`
  if (!existsSync(index)) throw new Error(`${module} has no page`)
  const link = `<div class="markdown"><p><a href="${
    posix.relative(posix.dirname(page), index)
  }">All its members</a></p></div>`
  rewrite(page, (text) => text.replace(/<main[^>]*>/, (start) => start + link))
  const usage = `import { ${namespace} } from &quot;${name}${entry.slice(1)}&quot;;`
  for (const own of modules.has(module) ? globSync(`${posix.dirname(index)}/**/*.html`) : []) {
    rewrite(own, (text) => text.replace(/import [^\n;]* from &quot;[\w/-]+\.ts&quot;;/g, usage))
  }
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
