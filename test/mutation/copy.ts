/** An instrumented copy of the project, in the directory for temporary files. The working tree is only read. */
import { createHash } from "node:crypto"
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join, relative } from "node:path"
import { fileURLToPath } from "node:url"
import { instrument, type Mutant } from "./instrument.ts"

const root = fileURLToPath(new URL("../..", import.meta.url))

const folders = ["log", "multipaxos", "raft", "viewstamped", "reconfiguration"].map((name) => `src/protocols/${name}/`)

/** The properties for the explorer judge the protocols, and are no part of them. */
const isMutated = (file: string): boolean =>
  folders.some((folder) => file.startsWith(folder)) && !file.endsWith("/invariants.ts")

const sourcesIn = (folder: string): ReadonlyArray<string> =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts")).map((file) => `${folder}/${file}`).sort()

const read = (file: string): string => readFileSync(join(root, file), "utf8")

/** A copy, and the mutants in it. */
export interface Copy {
  readonly directory: string
  readonly mutants: ReadonlyArray<Mutant>
}

/** Brings the tests in a copy up to date. */
export const copyTests = ({ directory }: Copy): void =>
  cpSync(join(root, "test"), join(directory, "test"), {
    recursive: true,
    filter: (file) => basename(file) !== "mutation",
  })

/** Makes the copy. The same sources get the same directory, so a run finds the results of earlier ones there. */
export const makeCopy = (): Copy => {
  const sources = sourcesIn("src")
  const hash = createHash("sha256")
  const tools = ["instrument", "probe", "worker"].map((name) => `test/mutation/${name}.ts`)
  for (const file of [...sources, ...tools]) hash.update(`${file}\0${read(file)}`)
  const directory = join(tmpdir(), `synod-mutants-${hash.digest("hex").slice(0, 12)}`)
  const mutants: Array<Mutant> = []
  const instrumented = new Map<string, string>()
  for (const file of sources.filter(isMutated)) {
    const one = instrument(file, read(file), mutants.length, relative(dirname(file), "test/mutation/probe.ts"))
    instrumented.set(join(root, file), one.text)
    mutants.push(...one.mutants)
  }
  // The link comes last, and marks a complete copy. Another run may be reading that one.
  const modules = join(directory, "node_modules")
  if (existsSync(modules)) return { directory, mutants }
  mkdirSync(directory, { recursive: true })
  for (const path of ["src", "test", "examples", "deno.json", "deno.lock", "package.json", "vitest.config.ts"]) {
    cpSync(join(root, path), join(directory, path), { recursive: true, filter: (file) => !instrumented.has(file) })
  }
  for (const [file, text] of instrumented) writeFileSync(join(directory, relative(root, file)), text)
  symlinkSync(join(root, "node_modules"), modules)
  return { directory, mutants }
}
