/** How soon the search over actors finds each planted bug, or with `--correct` whether it passes the programs: see the README. */
import process from "node:process"
import { parseArgs } from "node:util"
import { Console, Effect } from "effect"
import { markdownTable } from "markdown-table"
import { applications, bugs } from "./applications.ts"
import { hunt, type Hunted } from "./hunt.ts"

const { positionals, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    correct: { type: "boolean", default: false },
    seconds: { type: "string", default: "60" },
    seed: { type: "string", default: "0" },
  },
})

const words = positionals.join(" ")
const ms = 1000 * Number(flags.seconds)
const seed = Number(flags.seed)

const cases = (flags.correct ? applications.map((application) => ({ application, name: undefined })) : bugs)
  .map(({ application, name }) => ({
    title: `${application.name}: ${name ?? "no bug"}`,
    program: () => application.program(name),
  }))
  .filter(({ title }) => title.includes(words))

const rowOf = (title: string, { finding, ms, steps }: Hunted): Array<string> => [
  title,
  finding?.problem.split("\n", 1)[0] ?? (flags.correct ? "none" : "NOT FOUND"),
  `${(ms / 1000).toFixed(1)} s`,
  steps.toLocaleString("en"),
]

/** Prints the table, and returns whether all has gone as it should. */
const huntAll = Effect.gen(function* () {
  const rows = [["program", "finding", "processor time", "steps"]]
  let wrong = 0
  for (const { program, title } of cases) {
    const hunted = yield* hunt(program(), seed, { ms })
    const { finding } = hunted
    rows.push(rowOf(title, hunted))
    yield* Console.error(rowOf(title, hunted).join(", "))
    if ((finding !== undefined) === flags.correct) wrong++
    if (finding !== undefined && (flags.correct || words !== "")) yield* Console.log(`${finding.story().join("\n")}\n`)
  }
  yield* Console.log(markdownTable(rows, { align: ["l", "l", "r", "r"] }))
  return wrong === 0
})

const problemWithFlags = (): string | undefined => {
  if (!(ms > 0)) return "--seconds takes a number above 0"
  if (!Number.isSafeInteger(seed)) return "--seed takes a whole number"
  return cases.length === 0 ? `no program has "${words}" in its name; leave the words out to run all` : undefined
}

const problem = problemWithFlags()
if (problem !== undefined) console.error(problem)
if (problem !== undefined || !(await Effect.runPromise(huntAll))) process.exitCode = 1
