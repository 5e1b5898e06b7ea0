/**
 * How each planted bug is found: a table, and of those whose name has the words given the way to them too. With
 * `--pictures DIR`, it is drawn there. The exit code is 1 if a bug escapes, or if the program fails without it too.
 *
 * With `--witnesses N`, it hunts nothing, and runs each scripted witness with N seeds.
 */
import process from "node:process"
import { parseArgs } from "node:util"
import { Console, Effect } from "effect"
import { markdownTable } from "markdown-table"
import { picturesIn } from "../src/testing/pictures/mod.ts"
import { counted } from "../src/internal/counted.ts"
import { type Bug, type Found, type Shortest, units } from "./catalogue/Bug.ts"
import { catalogue } from "./catalogue/catalogue.ts"

const { positionals, values: flags } = parseArgs({
  args: [...picturesIn(process.argv.slice(2)).rest],
  allowPositionals: true,
  options: { witnesses: { type: "string" } },
})

const words = positionals.join(" ")

/** What came of a hunt. */
interface Hunted {
  readonly bug: Bug
  readonly found: Found | undefined
  readonly shortest: Shortest | undefined
  /** What is wrong with the program without the bug. */
  readonly falseAlarms: ReadonlyArray<string>
}

const hunted = Effect.fnUntraced(function* (bug: Bug): Effect.fn.Return<Hunted> {
  const found = yield* bug.hunt
  if (found === undefined) return { bug, found, shortest: undefined, falseAlarms: [] }
  return { bug, found, shortest: yield* found.shortest, falseAlarms: yield* found.control }
})

const failuresOf = ({ bug: { budget, foundBy, name }, falseAlarms, found }: Hunted): ReadonlyArray<string> =>
  found === undefined
    ? [`"${name}" was not found within ${counted(budget, units[foundBy])}`]
    : falseAlarms.map((alarm) => `the program fails without "${name}" too: ${alarm}`)

const heads = ["bug", "source", "found by", "in", "shortest trace", "budget"]

const row = ({ bug: { budget, foundBy, name, source }, found, shortest }: Hunted): Array<string> => [
  name,
  source,
  foundBy,
  found === undefined ? "NOT FOUND" : counted(found.after, units[foundBy]),
  shortest?.length ?? "",
  counted(budget, units[foundBy]),
]

/** Prints the table of the hunts, and returns their failures. */
const huntAll = Effect.fnUntraced(function* (bugs: ReadonlyArray<Bug>) {
  const progress = (one: Hunted) => Console.error(failuresOf(one)[0] ?? `found: ${one.bug.name}`)
  const all = yield* Effect.forEach(bugs, (bug) => Effect.tap(hunted(bug), progress))
  yield* Console.log(`${markdownTable([heads, ...all.map(row)])}\n`)
  if (words !== "") yield* Effect.forEach(all, ({ shortest }) => shortest?.show(process.argv.slice(2)) ?? Effect.void)
  return all.flatMap(failuresOf)
})

/** Prints with how many seeds each witness holds, and returns their failures. */
const testifyAll = Effect.fnUntraced(function* (bugs: ReadonlyArray<Bug>, seeds: number) {
  if (!Number.isInteger(seeds) || seeds < 1) return ["--witnesses takes a number of seeds, 1 or more"]
  const failures: Array<string> = []
  for (const { name, witness } of bugs) {
    if (witness === undefined) continue
    const all = yield* Effect.forEach(Array(seeds).keys(), (seed) => witness(seed))
    failures.push(...all.flatMap((wrong, seed) => wrong.map((what) => `"${name}", seed ${seed}: ${what}`)))
    yield* Console.log(`${all.filter((wrong) => wrong.length === 0).length} of ${seeds}: ${name}`)
  }
  return failures
})

const program = Effect.gen(function* () {
  const wanted = catalogue.filter(({ name }) => name.includes(words))
  const failures = wanted.length === 0
    ? [`no planted bug has "${words}" in its name; without words all are told`]
    : yield* flags.witnesses === undefined ? huntAll(wanted) : testifyAll(wanted, Number(flags.witnesses))
  yield* Effect.forEach(failures, (failure) => Console.error(failure))
  if (failures.length > 0) process.exitCode = 1
})

await Effect.runPromise(program)
