/** Runs a command of `synod` in an instrumented copy of the project, and lists the branches that no run has reached. */
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import process from "node:process"
import { markdownTable } from "markdown-table"
import { copyProject, filesIn, root } from "../support/copyProject.ts"
import { type Branch, instrument } from "./instrument.ts"

const isMeasured = (file: string): boolean => /^src\/(replicated|storage|protocols)\/.*\.ts$/.test(file)

const branches: Array<Branch> = []

/** Each version of the measured sources has one copy, so its runs add up. */
const identity = filesIn(root, "src").filter(isMeasured).map((file) => readFileSync(join(root, file), "utf8")).join()
const copy = copyProject(
  identity,
  (file, text) =>
    isMeasured(file)
      ? `import { $reached } from "${relative(dirname(file), "test/reach/probe.ts")}";${
        instrument(file, text, branches)
      }`
      : text,
)

const command = process.argv.slice(2)
if (command.length > 0) {
  const program = command[0]?.endsWith(".ts") ? [] : ["src/cli/main.ts"]
  const run = ["run", "-A", "--node-modules-dir=manual", ...program, ...command]
  process.exitCode = spawnSync(process.execPath, run, { cwd: copy, stdio: ["ignore", 2, 2] }).status ?? 1
}

const record = join(copy, "reached.txt")
const reached = new Set(readFileSync(record, { encoding: "utf8", flag: "a+" }).split("\n").slice(0, -1).map(Number))
if (reached.size === 0) {
  console.error("Nothing has run on these sources. Name a search, as in: deno task reach simulate --minutes 5")
  process.exit(1)
}

for (const [file, own] of Map.groupBy(branches, ({ file }) => file)) {
  const missed = own.filter(({ id }) => !reached.has(id))
  const outermost = missed.filter(({ parent }) => parent === undefined || reached.has(parent))
  if (missed.length === own.length) console.log(`${file}: the whole file`)
  else for (const { line, text } of outermost) console.log(`${file}:${line}: ${text}`)
}

const folders = Map.groupBy(branches, ({ file }) => dirname(file).split("/").slice(1, 3).join("/"))
const rows = [...folders, ["all", branches] as const].map(([folder, own]) => {
  const count = own.filter(({ id }) => reached.has(id)).length
  return [folder, `${own.length}`, `${count}`, `${Math.floor(100 * count / own.length)}%`]
})
console.log(
  `\n${markdownTable([["folder", "branches", "reached", "share"], ...rows], { align: ["l", "r", "r", "r"] })}`,
)
console.log(`\nThis counts all runs on these sources. To start again, delete ${record}`)
