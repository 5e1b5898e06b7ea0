/**
 * Builds the package: JavaScript and declarations, in `dist`. npm runs it on Node, also when somebody installs the package from
 * its repository.
 */
import { spawnSync } from "node:child_process"
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import process from "node:process"

rmSync("dist", { recursive: true, force: true })
// The tests need the API of TypeScript 6, so the native compiler has another name here.
const compiler = createRequire(import.meta.url).resolve("typescript-7/package.json").replace(
  /package\.json$/,
  "bin/tsc",
)
// Deno would apply a file named tsconfig.json to the sources too.
const { status } = spawnSync(process.execPath, [compiler, "--project", "tsconfig.build.json"], { stdio: "inherit" })
if (status !== 0) process.exit(status ?? 1)

const rewrite = (file, pattern, replacement) =>
  writeFileSync(file, readFileSync(file, "utf8").replace(pattern, replacement))

for (const name of readdirSync("dist", { recursive: true, encoding: "utf8" })) {
  // TypeScript writes the names of the built files into JavaScript only. Deno needs them in declarations too.
  if (name.endsWith(".d.ts")) rewrite(`dist/${name}`, /((?:from|import)[ (]"\.{1,2}\/[^"]+)\.ts"/g, '$1.js"')
  // It renames lazy imports (src/internal/lazy.ts) at run time, which bundlers cannot follow.
  if (name.endsWith(".js")) {
    rewrite(`dist/${name}`, /__rewriteRelativeImportExtension\(("[^"]+)\.ts"(?:, true)?\)/g, '$1.js"')
  }
}

// TypeScript copies the manifest for the module that reads the version. The copy would make `dist` a package of its own.
rmSync("dist/package.json")
rewrite("dist/src/serve/version.js", "../../package.json", "../../../package.json")
