/** An instrumented copy of the project. */
import { readFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { copyProject, filesIn, root } from "../support/copyProject.ts"
import { instrument, type Mutant } from "./instrument.ts"

const folders = ["log", "multipaxos", "raft", "viewstamped", "reconfiguration"].map((name) => `src/protocols/${name}/`)

/** The properties for the explorer judge the protocols, and are no part of them. */
const isMutated = (file: string): boolean =>
  folders.some((folder) => file.startsWith(folder)) && !file.endsWith("/invariants.ts")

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

const copy = (identity: string): string => copyProject(identity, (file, text) => instrumented.get(file) ?? text)

/** A copy for simulated days. The same sources get the same one, so a run finds the results of earlier runs there. */
export const copyForDays = (): string => {
  const tools = ["instrument", "probe", "worker"].map((name) => `test/mutation/${name}.ts`)
  return copy([...sources, ...tools].map((file) => `${file}\0${read(file)}`).join("\0"))
}

/** A copy for tests. Each working tree has one. */
export const copyForTests = (): string => copy(root)
