/** Has the native compiler write the declaration files of a package, and reads them. */
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import process from "node:process"
import ts from "typescript"

/** The declaration files of a package, without those of its libraries. */
export interface Emitted {
  readonly checker: ts.TypeChecker
  /** The module of each entry, in the order of deno.json. */
  readonly entries: ReadonlyMap<string, ts.Symbol>
  readonly isLibrary: (specifier: string) => boolean
}

const read = (path: string) => JSON.parse(readFileSync(path, "utf8"))

/** The options of the build, for files that may be anywhere. */
export const compilerOptions = {
  ...read("tsconfig.build.json").compilerOptions,
  module: "preserve",
  typeRoots: [resolve("node_modules/@types")],
}

/** Emits the package whose deno.json is in `root`. */
export const emit = (root: string): Emitted => {
  const { exports, name }: { exports: Record<string, string>; name: string } = read(join(root, "deno.json"))
  const pathsIn = (directory: string) =>
    Object.fromEntries(
      Object.entries(exports).map(([entry, path]) => [name + entry.slice(1), [resolve(directory, path)]]),
    )
  const outDir = mkdtempSync(join(tmpdir(), "synod-api-"))
  try {
    const paths = pathsIn(root)
    const own = { paths, outDir, rootDir: resolve(root), emitDeclarationOnly: true, removeComments: true }
    const project = { compilerOptions: { ...compilerOptions, ...own }, files: Object.values(paths).flat() }
    writeFileSync(join(outDir, "tsconfig.json"), JSON.stringify(project))
    const compiler = ["run", "-A", "--no-config", "node_modules/typescript-7/bin/tsc"]
    execFileSync(process.execPath, [...compiler, "--singleThreaded", "--project", outDir], { stdio: "inherit" })

    const fileOf = (path: string) => resolve(outDir, path).replace(/\.ts$/, ".d.ts")
    const emitted = Object.entries(pathsIn(outDir)).map(([entry, files]) => [entry, files.map(fileOf)])
    const options = { module: ts.ModuleKind.Preserve, noLib: true, types: [], paths: Object.fromEntries(emitted) }
    const host = ts.createCompilerHost(options, true)
    const fileExists = (path: string) => path.startsWith(outDir) && host.fileExists(path)
    const program = ts.createProgram(Object.values(exports).map(fileOf), options, { ...host, fileExists })
    const checker = program.getTypeChecker()
    const moduleAt = (path: string) => checker.getSymbolAtLocation(program.getSourceFile(fileOf(path))!)!
    return {
      checker,
      entries: new Map(Object.entries(exports).map(([entry, path]) => [entry, moduleAt(path)])),
      isLibrary: (specifier) => !specifier.startsWith(".") && !(specifier in paths),
    }
  } finally {
    rmSync(outDir, { recursive: true })
  }
}
