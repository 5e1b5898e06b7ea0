/** The pages of the project: their links lead somewhere, and their code is code that runs. */
import { expect, it } from "@effect/vitest"
import { existsSync, globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path/posix"
import { blocksOf, commandsOf, headingsOf } from "./manual/page.ts"
import { runners } from "./manual/runners.ts"

const read = (path: string): string => readFileSync(path, "utf8")

/** Every match in a file. */
const found = (path: string, pattern: RegExp) => Array.from(read(path).matchAll(pattern), ([text]) => ({ path, text }))

/** Text without its blocks of code. */
const prose = (page: string): string => page.replace(/^( *)```.*?^\1```$/gms, "")

/** Whether the file exists, and has a heading with that fragment. */
const exists = (path: string, fragment?: string): boolean =>
  existsSync(path) && (fragment === undefined || headingsOf(read(path)).some((it) => it.fragment === fragment))

const pages = globSync(["*.md", "{docs,src,bench,examples,test}/**/*.md"])

/** The links of every page to files of the project, each with the file that it leads to. */
const links = pages.flatMap((page) =>
  Array.from(prose(read(page)).matchAll(/\]\((?![a-z]+:)([^)#]*)(?:#([^)]+))?\)/g), ([, file = "", fragment]) => ({
    link: `${page}: ${file}${fragment === undefined ? "" : `#${fragment}`}`,
    target: file === "" ? page : join(page, "..", file),
    fragment,
  }))
)

it("every link leads to a file, and to a heading in it", () => {
  expect(links.length).toBeGreaterThan(100)
  const dead = links.filter(({ fragment, target }) => !exists(target, fragment))
  expect(dead.map(({ link }) => link)).toEqual([])
})

it("every page and heading that a message or a comment names exists", () => {
  const named = globSync(["deno.json", "{src,examples,bench}/**/*.ts"])
    .flatMap((path) => found(path, /\bdocs\/[\w-]+\.md(#[\w-]+)?/g))
  expect(named.length).toBeGreaterThan(20)
  const dead = named.filter(({ text }) => {
    const [page = "", fragment] = text.split("#")
    return !exists(page, fragment)
  })
  expect(dead).toEqual([])
})

const manual = globSync(["*.md", "docs/*.md"])

it.each([["README.md", "{*,docs/README}.md"], ["docs/README.md", "docs/*.md"]])("%s leads to all of %s", (from, to) => {
  const targets = links.filter(({ link }) => link.startsWith(`${from}: `)).map(({ target }) => target)
  expect(globSync(to).filter((page) => page !== from && !targets.includes(page))).toEqual([])
})

it("the README has at most 8,000 bytes", () => {
  expect(readFileSync("README.md").length).toBeLessThanOrEqual(8000)
})

it("the README's figures are those of the page of benchmarks", () => {
  const [, section = ""] = /^## Figures and limits$(.*?)^- /ms.exec(read("README.md")) ?? []
  const figures = section.match(/\d[\d.,]*\d/g) ?? []
  expect(figures.length).toBeGreaterThan(8)
  expect(figures.filter((figure) => !read("docs/benchmarks.md").includes(figure))).toEqual([])
})

it("the page of the bench names every suite", () => {
  const suites = globSync("bench/suites/*.ts").map((path) => basename(path, ".ts"))
  expect(suites.filter((suite) => !read("bench/README.md").includes(`| \`${suite}\` `))).toEqual([])
})

/** Every example runs in a test of its own; the rest runs wherever Synod does. */
const running = globSync(["examples/**/*.{ts,tsx}", "src/**/*.ts"]).map(read)

it("the code on every page is part of a file that runs", () => {
  const blocks = pages.flatMap((page) =>
    [...blocksOf(page, "ts"), ...blocksOf(page, "tsx")].map((code) => ({ page, code: code.trim() }))
  )
  expect(blocks.length).toBeGreaterThan(5)
  expect(blocks.filter(({ code }) => !running.some((file) => file.includes(code)))).toEqual([])
})

const entries = [
  "",
  "/client",
  "/react",
  "/atom",
  "/oidc",
  "/cli",
  "/serve",
  "/role",
  "/protocols",
  "/variants",
  "/testing",
  "/testing/actor",
  "/effect",
].map(
  (it) => `@synod/synod${it}`,
)

it("pages, examples and docstrings name only the listed entries, and no example imports from src", () => {
  const [examples, { exports }] = [globSync("examples/**/*.ts"), JSON.parse(read("deno.json"))]
  const imported = [...pages, ...examples].flatMap((path) => found(path, /(?<=(from|import\(?) ?")[^"]*\bsrc\/[^"]*/g))
  // The keys of services begin with the package's name too, so in src only imports count.
  const named = [
    ...[...pages, ...examples].flatMap((path) => found(path, /@synod\/synod[\w/-]*/g)),
    ...globSync("src/**/*.ts").flatMap((path) => found(path, /(?<=from ")@synod\/synod[\w/-]*/g))
      // The example of an older entry imports that entry.
      .filter(({ path, text }) => exports[text.replace("@synod/synod", ".")] !== `./${path}`),
  ]
  expect([...imported, ...named.filter(({ text }) => !entries.includes(text))]).toEqual([])
  expect(found("docs/installing.md", /(?<=^\| `)@synod[^`]+/gm).map(({ text }) => text)).toEqual(entries)
})

it("commit hashes stand in the table of formats and under recorded figures, and nowhere else", () => {
  const inTable = found("docs/upgrading.md", /(?<=^\|.*\| )[0-9a-f]{7}(?= \|$)/gm)
  expect(inTable.length).toBeGreaterThan(1)
  // Short or whole, with a letter and a digit. A hash of digits alone is known only from the table.
  const hashes = ["(?!ed25519)(?=\\d*[a-f])(?=[a-f]*\\d)([0-9a-f]{7}|[0-9a-f]{40})", ...inTable.map(({ text }) => text)]
  const hash = new RegExp(`(?<!^Measured at commit )\\b(${hashes.join("|")})\\b`, "gm")
  const files = [...pages.filter((page) => !page.startsWith("test/")), ...globSync("{src,examples}/**/*.ts")]
  expect(files.flatMap((path) => found(path, hash))).toEqual(inTable)
})

const commands = manual.flatMap(commandsOf)

it("every command line in README and docs is run by a test, or needs more than this machine", () => {
  expect(commands.filter((command) => !runners.some(([line]) => line.test(command)))).toEqual([])
  expect(runners.filter(([line]) => !commands.some((command) => line.test(command)))).toEqual([])
  const tests = runners.map(([, runner]) => runner).filter((runner) => /^test\S+$/.test(runner))
  expect(tests.filter((path) => !existsSync(path))).toEqual([])
})

it("README and docs name tasks that exist, and the Deno that runs them", () => {
  const { tasks } = JSON.parse(read("deno.json"))
  const text = manual.map(read).join("\n")
  const named = Array.from(text.matchAll(/deno(?:@[\d.]+)? task ([a-z]+)/g), ([, task = ""]) => task)
  expect(new Set(named).difference(new Set(Object.keys(tasks)))).toEqual(new Set())
  const versions = Array.from(text.matchAll(/deno@([\d.]+\d)/g), ([, version]) => version)
  expect(new Set(versions)).toEqual(new Set([Deno.version.deno]))
})

it("an image for Kubernetes gets synod by the command that installs it on a machine", () => {
  const [install = ""] = commandsOf("docs/operating.md")
  expect(install).toMatch(/^deno run .* install\.js /)
  expect(blocksOf("docs/operating.md", "dockerfile").join("\n")).toContain(`RUN ${install}\n`)
})
