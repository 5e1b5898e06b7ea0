/** Plants each slip in a copy of the project, and prints how soon `check` finds it. README.md has the flags. */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { parseArgs } from "node:util"
import { copyProject, root } from "../support/copyProject.ts"
import { denoRun, search } from "./search.ts"
import { edited, type Folder, load, namesIn, type Slip } from "./Slip.ts"

const { positionals: words, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    "held-out": { type: "boolean" },
    fit: { type: "boolean" },
    witnesses: { type: "boolean" },
    seconds: { type: "string", default: "600" },
    from: { type: "string", default: "0" },
  },
})

const options = { seconds: Number(flags.seconds), from: Number(flags.from) }
if (!Object.values(options).every(Number.isInteger)) throw new Error("--seconds and --from take whole numbers")

// Checking the fit gives nothing away, so it covers both folders.
const folders: ReadonlyArray<Folder> = flags["held-out"] ? ["held-out"] : flags.fit ? ["open", "held-out"] : ["open"]
const names = folders.flatMap(namesIn)
  .filter((name) => words.length === 0 || words.some((word) => name.includes(word)))
if (names.length === 0) throw new Error(`no slip has ${words.join(" or ")} in its name`)

const plant = ({ edits }: Slip): string => copyProject(`slips of ${root}`, (file, text) => edited(file, text, edits))

const harmsIn = (cwd: string, ...some: ReadonlyArray<string>): ReadonlyArray<string | null> =>
  execFileSync(process.execPath, [...denoRun, "test/slips/witness.ts", ...some], { cwd, encoding: "utf8" })
    .trim().split("\n").map((line) => JSON.parse(line))

/** Prints a row. Its details would give a held-out slip away. */
const printRow = (name: string, result: string, details?: string | null) =>
  console.log(`${name.padEnd(64)} ${result.padStart(16)}  ${flags["held-out"] ? "" : details?.slice(0, 200) ?? ""}`)

/** Why a slip cannot be planted in today's code, or `undefined` if it can. */
const misfitOf = async (name: string): Promise<string | undefined> => {
  try {
    const { edits } = await load(name)
    for (const { file } of edits) {
      const text = readFileSync(join(root, file), "utf8")
      if (edited(file, text, edits) === text) return `its edits leave ${file} as it is`
    }
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

/** Prints each slip that no longer fits, and returns whether all do. */
const checkFit = async (): Promise<boolean> => {
  let fitting = 0
  for (const name of names) {
    const misfit = await misfitOf(name)
    if (misfit === undefined) fitting++
    else console.log(`${name}: ${misfit}`)
  }
  console.log(`${fitting} of ${names.length} slips fit the code`)
  return fitting === names.length
}

const checkWitnesses = async () => {
  const unchanged = harmsIn(root, ...names)
  for (const [index, name] of names.entries()) {
    const [harm] = harmsIn(plant(await load(name)), name)
    const problem = unchanged[index] !== null ? "HARM WITHOUT THE SLIP" : harm === null ? "NO HARM" : undefined
    if (problem !== undefined) process.exitCode = 1
    printRow(name, problem ?? "shown", unchanged[index] ?? harm)
  }
}

const measure = async () => {
  const times: Array<number> = []
  for (const name of names) {
    const slip = await load(name)
    const found = await search(plant(slip), slip.hint, options)
    if (found !== undefined) times.push(found.seconds)
    printRow(name, found === undefined ? "missed" : `${found.kind} ${Math.ceil(found.seconds)} s`, found?.what)
  }
  const soon = times.filter((seconds) => seconds <= 60).length
  console.log(`${times.length} of ${names.length} found within ${options.seconds} s, and ${soon} within a minute`)
}

if (!await checkFit()) process.exitCode = 1
else if (!flags.fit) await (flags.witnesses ? checkWitnesses() : measure())
