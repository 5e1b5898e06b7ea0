/** An instrumented copy of the project, in the directory for temporary files. The working tree is only read. */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, relative } from "node:path"
import { fileURLToPath } from "node:url"
import { instrument, type Mutant } from "./instrument.ts"

const root = fileURLToPath(new URL("../..", import.meta.url))

const folders = ["log", "multipaxos", "raft", "viewstamped", "reconfiguration"].map((name) => `src/protocols/${name}/`)

/** The properties for the explorer judge the protocols, and are no part of them. */
const isMutated = (file: string): boolean =>
  folders.some((folder) => file.startsWith(folder)) && !file.endsWith("/invariants.ts")

/** The files in some folders of a project. */
const filesIn = (project: string, ...folders: ReadonlyArray<string>): ReadonlyArray<string> =>
  folders.map((folder) => join(project, folder)).filter(existsSync)
    .flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile()).map(({ name, parentPath }) => relative(project, join(parentPath, name))).sort()

const sources = filesIn(root, "src").filter((file) => file.endsWith(".ts"))

const read = (file: string): string => readFileSync(join(root, file), "utf8")

const instrumented = new Map<string, string>()
const all: Array<Mutant> = []
for (const file of sources.filter(isMutated)) {
  const { mutants, text } = instrument(file, read(file), all.length, relative(dirname(file), "test/mutation/probe.ts"))
  instrumented.set(file, text)
  all.push(...mutants)
}

/** All mutants of the working tree. */
export const mutants: ReadonlyArray<Mutant> = all

/** The directory for everything that `mutate` keeps. */
export const home: string = join(tmpdir(), "synod-mutants")

/** Brings the copy with this identity up to date, and returns its directory. Deno compiles only what has changed. */
const copy = (identity: string): string => {
  const directory = join(home, createHash("sha256").update(identity).digest("hex").slice(0, 12))
  const copied = ["src", "test", "examples"]
  const files = [...filesIn(root, ...copied), "deno.json", "deno.lock", "package.json", "vitest.config.ts"]
  for (const gone of new Set(filesIn(directory, ...copied)).difference(new Set(files))) rmSync(join(directory, gone))
  for (const file of files) {
    const [path, text] = [join(directory, file), instrumented.get(file)]
    const content = text === undefined ? readFileSync(join(root, file)) : Buffer.from(text)
    // Another run may be reading the file.
    if (existsSync(path) && content.equals(readFileSync(path))) continue
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }
  const modules = join(directory, "node_modules")
  if (!existsSync(modules)) symlinkSync(join(root, "node_modules"), modules)
  return directory
}

/** A copy for simulated days. The same sources get the same one, so a run finds the results of earlier runs there. */
export const copyForDays = (): string => {
  const tools = ["instrument", "probe", "worker"].map((name) => `test/mutation/${name}.ts`)
  return copy([...sources, ...tools].map((file) => `${file}\0${read(file)}`).join("\0"))
}

/** A copy for tests. Each working tree has one. */
export const copyForTests = (): string => copy(root)
