/** What programs load before they do anything. */
import { readFileSync } from "node:fs"
import { posix } from "node:path"
import ts from "typescript"
import { expect, it } from "vitest"
import { importedBy, parse } from "./tidiness/syntax.ts"

const isLoading = (node: ts.Node) =>
  ts.isImportDeclaration(node) ? !node.importClause?.isTypeOnly : ts.isExportDeclaration(node) && !node.isTypeOnly

const imports = new Map<string, ReadonlyArray<string>>()

/** The files and packages that a file imports for their values. */
const importsOf = (path: string): ReadonlyArray<string> => {
  const found = imports.get(path) ??
    parse({ path, text: readFileSync(path, "utf8") }).statements.filter(isLoading)
      .flatMap((node) => importedBy(node) ?? [])
      .map((specifier) => specifier.startsWith(".") ? posix.join(path, "..", specifier) : specifier)
  imports.set(path, found)
  return found
}

/** The modules that these files load, directly or through others. */
const loadedBy = (...roots: ReadonlyArray<string>) => {
  const loaded = new Set(roots)
  for (const path of loaded) {
    if (path.startsWith("src/")) importsOf(path).forEach((imported) => loaded.add(imported))
  }
  return (pattern: RegExp) => [...loaded].filter((path) => pattern.test(path)).toSorted()
}

const server = /^src\/(storage|protocols|services\/http|replicated\/(replica|server))\//

it("the root entry loads nothing from Node", () => {
  expect(loadedBy("src/mod.ts")(/^(?!src\/|effect\b)/)).toEqual([
    "crc-32",
    "js-tokens",
    "sorted-btree/extended/bulkLoad.js",
  ])
})

it("the root entry, which pages bundle, loads no server and no workflow engine", () => {
  const loaded = loadedBy("src/mod.ts")
  expect([...loaded(/^src\/(storage|services\/http|replicated\/(replica|server))\//), ...loaded(/WorkflowEngine/)])
    .toEqual([])
})

it("no entry for tests or for nodes loads ws, which needs a permission", () => {
  expect(loadedBy("src/testing/mod.ts", "src/serve/mod.ts", "src/protocols/mod.ts")(/^ws$/)).toEqual([])
})

it("the entry for tests loads no histogram, which only live comparisons need", () => {
  expect(loadedBy("src/testing/mod.ts")(/histogram/)).toEqual([])
})

it("the entry for one actor adds only a state machine to the root entry", () => {
  const ofRoot = new Set(loadedBy("src/mod.ts")(/./))
  const added = loadedBy("src/testing/actor/mod.ts")(/./).filter((path) => !ofRoot.has(path))
  expect(added.filter((path) => /^src\/(?!testing\/actor|replicated\/machine|internal|model|role)/.test(path))).toEqual(
    [],
  )
  expect(added.length).toBeLessThan(100)
})

it("synod kv loads no server and no test tool", () => {
  const loaded = loadedBy("src/cli/main.ts", "src/cli/command.ts", "src/cli/kv.ts")
  expect([...loaded(server), ...loaded(/^src\/testing\//)]).toEqual([])
})

it("synod kv loads no service but the key-value store", () => {
  const loaded = loadedBy("src/cli/main.ts", "src/cli/command.ts", "src/cli/kv.ts")
  expect(loaded(/^src\/services\/.*\/service\.ts$|LockServer|Election/)).toEqual([])
})

it("a node loads a server, but no test tool and no native package", () => {
  const loaded = loadedBy("src/mod.ts", "src/cli/main.ts", "src/cli/serve.ts", "src/serve/mod.ts")
  expect(loaded(server)).toContain("src/storage/sqlite/Directory.ts")
  expect(loaded(/^src\/testing\/|ffi-rs/)).toEqual([])
})

it("a node loads no parser of command lines", () => {
  const names = ["ServeLine", "exit", "modules", "packages"]
  const loaded = loadedBy("src/cli/main.ts", "src/cli/serve.ts")
  expect(loaded(/^src\/cli\/command\b/)).toEqual(names.map((name) => `src/cli/command/${name}.ts`))
})

it("neither a node nor synod kv loads what only tables or certificates need", () => {
  expect(loadedBy("src/cli/main.ts", "src/cli/serve.ts", "src/cli/kv.ts")(/string-width|markdown-table|asn1/)).toEqual(
    [],
  )
})

it("a node with actors, and its preflight, load the parser and the inspector only for a partition key that is a function", () => {
  const loaded = loadedBy("src/mod.ts", "src/cli/serve.ts", "src/partitions/node/parts.ts", "src/cli/preflight.ts")
  expect(loaded(/acorn|closure|inspector/)).toEqual([])
  expect(loadedBy("src/partitions/keys/fingerprint.ts")(/acorn|closure/)).toHaveLength(2)
})

it("a node loads Effect's HTTP server only for routes or requests that need it", () => {
  // Effect's format for Prometheus imports that server.
  expect(loadedBy("src/serve/mod.ts")(/^effect\/(http|observability)/)).toEqual(["effect/http/Headers"])
})

it("the program names at its start every package that a node loads lazily (src/cli/command/packages.ts)", () => {
  const packages = /^(?!src\/|node:|package\.json)/
  const later = [
    "src/cli/command/ending.ts",
    "src/cli/serve.ts",
    "src/serve/ownRouter.ts",
    "src/partitions/node/parts.ts",
    "src/partitions/keys/fingerprint.ts",
    "src/services/http/procedures.ts",
    "src/serve/observability/gauges.ts",
  ]
  expect(loadedBy("src/cli/main.ts")(packages)).toEqual(loadedBy("src/cli/main.ts", ...later)(packages))
})

it.for(["deno.json", "tsconfig.build.json"])("naming those packages loads none of them, with %s", (config) => {
  const { options } = ts.convertCompilerOptionsFromJson(JSON.parse(readFileSync(config, "utf8")).compilerOptions, ".")
  const compilerOptions = { ...options, module: ts.ModuleKind.ESNext, removeComments: true }
  const { outputText } = ts.transpileModule(readFileSync("src/cli/command/packages.ts", "utf8"), { compilerOptions })
  expect(outputText.trim()).toBe("export {};")
})

it("Effect's stores load only the claims and the situations of their simulated days", () => {
  const names = ["builtin/stores/situations", "builtin/stores/subjects", "campaign/Situations", "campaign/claims"]
  expect(loadedBy("src/effect/mod.ts")(/^src\/(testing|cli)\//)).toEqual(names.map((name) => `src/testing/${name}.ts`))
})
