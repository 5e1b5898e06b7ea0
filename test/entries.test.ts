/** The entries of the package. */
import { globSync, readFileSync } from "node:fs"
import { expect, it } from "vitest"

const read = (path: string) => JSON.parse(readFileSync(path, "utf8"))
const entries: Record<string, string> = read("deno.json").exports
const report = readFileSync("api/exports.txt", "utf8").split("\n").map((line) => line.split(" "))

/** The names that these entries export, with the namespaces that hold them. */
const namesOf = (...chosen: ReadonlyArray<string>) =>
  report.filter(([entry = ""]) => chosen.includes(entry))
    .flatMap(([, name = ""]) => name.split(".").map((_, index, parts) => parts.slice(0, index + 1).join(".")))

it("the tarball has the entries of a clone", () => {
  const built = Object.entries(entries).map(([entry, path]) => [entry, path.replace(/^\.(.*)ts$/, "./dist$1js")])
  expect(read("package.json").exports).toEqual(Object.fromEntries(built))
})

const ofManual = [
  ".",
  "./cli",
  "./serve",
  "./role",
  "./protocols",
  "./variants",
  "./testing",
  "./testing/actor",
  "./effect",
  "./client",
  "./react",
  "./atom",
  "./oidc",
]
const exported = new Set(namesOf(...ofManual))

/** These mean something else on the pages: a function of Effect, a method of a log, a field of a test, and a command. */
const homonyms = new Set(["KeyValueStore.layerSql", "compact", "run", "serve"])

/** The names that these pages set as code in their prose, with or without arguments. */
const namedIn = (patterns: ReadonlyArray<string>) =>
  globSync([...patterns]).flatMap((page) =>
    Array.from(
      readFileSync(page, "utf8").replace(/^( *)```.*?^\1```$/gms, "").matchAll(/`(\w+(?:\.\w+)*)(?:\([^`]*\))?`/g),
      ([, name = ""]) => ({ page, name }),
    )
  ).filter(({ name }) => !homonyms.has(name) && !/\.(ts|tla)$/.test(name))

it("every member of a namespace that a page names is exported", () => {
  const namespaces = new Set([...exported].flatMap((name) => /^(\w+)\./.exec(name)?.[1] ?? []))
  const named = namedIn(["*.md", "{docs,src,examples}/**/*.md"])
    .map(({ name, page }) => ({ page, name: name.split(".").slice(0, 2).join(".") }))
    .filter(({ name }) => name.includes(".") && namespaces.has(name.replace(/\..*/, "")))
  expect(named.length).toBeGreaterThan(50)
  expect(named.filter(({ name }) => !exported.has(name))).toEqual([])
})

it("every function for protocols that an author's page names is exported", () => {
  const functions = new Set(
    globSync("src/{role,protocols/log,protocols/log/ordered}/*.ts").flatMap((path) =>
      readFileSync(path, "utf8").match(/(?<=^export (function\*?|const) )[a-z]\w+/gm) ?? []
    ),
  )
  const reachable = new Set(
    namesOf("./role", "./protocols").map((it) => it.split(".").at(-1)),
  )
  const named = namedIn([
    "CONTRIBUTING.md",
    "docs/{first-protocol,protocols}.md",
    "src/{protocols/log,variants}/README.md",
  ])
    .filter(({ name }) => functions.has(name))
  expect(named.length).toBeGreaterThan(10)
  expect(named.filter(({ name }) => !reachable.has(name))).toEqual([])
})
