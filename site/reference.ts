/**
 * The API reference. `deno doc` writes it, and this mends what that leaves out: the package's name in imports, links from the
 * front page to the entries, and the members that a namespace takes from other files.
 *
 * @module
 */
import { appendFileSync, existsSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { posix } from "node:path"
import { deno } from "./deno.ts"

/** A module that an entry exports under a name. */
interface Namespace {
  readonly entry: string
  readonly namespace: string
  readonly module: string
}

const read = (file: string): string => readFileSync(file, "utf8")
const rewrite = (file: string, change: (text: string) => string): void => writeFileSync(file, change(read(file)))

const { exports, name }: { exports: Record<string, string>; name: string } = JSON.parse(read("deno.json"))

const entryOf = (module: string): string | undefined =>
  Object.entries(exports).find(([, file]) => posix.normalize(file) === module)?.[0]

/** Deno 2.9.6 omits what a namespace exports by name from another file. So each such module gets pages of its own too. */
const namespaces: ReadonlyArray<Namespace> = Object.entries(exports).flatMap(([entry, file]) =>
  Array.from(
    read(file).matchAll(/^export (?:type )?\* as (\w+) from "(.+)"$/gm),
    ([, namespace = "", path = ""]) => ({ entry, namespace, module: posix.join(file, "..", path) }),
  )
).filter(({ module }) => /\} from "|^export \* from/m.test(read(module).replace(/^import [^]*?"$/gm, "")))

const modules = new Set(namespaces.map(({ module }) => module).filter((module) => entryOf(module) === undefined))

const withPackageName = (page: string): string =>
  page.replace(
    /(?<= from &quot;)[\w./-]+(?=&quot;;\n)/g,
    (entry) => entry === "." ? name : `./${entry}` in exports ? `${name}/${entry}` : entry,
  )

const linkMembers = (directory: string, { entry, module, namespace }: Namespace): void => {
  const page = `${directory}/${entry}/~/${namespace}.html`
  const index = `${directory}/${entryOf(module) ?? module.replace("src/", "")}/index.html`
  if (!existsSync(index)) throw new Error(`${module} has no page`)
  const target = posix.relative(posix.dirname(page), index)
  const link = `<div class="markdown"><p><a href="${target}">All its members</a></p></div>`
  rewrite(page, (text) => text.replace(/<main[^>]*>/, (start) => start + link))
  const usage = `import { ${namespace} } from &quot;${name}${entry.slice(1)}&quot;;`
  for (const own of modules.has(module) ? globSync(`${posix.dirname(index)}/**/*.html`) : []) {
    rewrite(own, (text) => text.replace(/import [^\n;]* from &quot;[\w/-]+\.ts&quot;;/g, usage))
  }
}

const withEntries = (frontPage: string): string => {
  if (!frontPage.includes("</main>")) throw new Error("the front page has no place for the entries")
  const links = Object.keys(exports).map((entry) =>
    `<li><a href="${entry === "." ? "all_symbols.html" : `${entry}/index.html`}">${name}${entry.slice(1)}</a></li>`
  )
  return frontPage.replace("</main>", `<div class="markdown"><h2>Entries</h2><ul>${links.join("")}</ul></div></main>`)
}

/** Writes the reference to a new directory. */
export const writeReference = (directory: string): void => {
  deno(["doc", "--html", "--name=Synod", `--output=${directory}`, ...Object.values(exports), ...modules])
  for (const page of globSync(`${directory}/**/*.html`)) rewrite(page, withPackageName)
  for (const namespace of namespaces) linkMembers(directory, namespace)
  rewrite(`${directory}/index.html`, withEntries)
  // Our lines are longer than its columns.
  appendFileSync(`${directory}/page.css`, "\n.ddoc .markdown pre > code:first-child { white-space: pre-wrap }\n")
}
