/**
 * How each planted bug is found: a table, and of those whose name has the words given the way to them too. With
 * `--pictures DIR`, it is drawn there. The exit code is 1 if a bug escapes, or if the program fails without it too.
 */
import process from "node:process"
import { Console, Effect } from "effect"
import { markdownTable } from "markdown-table"
import { picturesIn } from "../src/testing/pictures/mod.ts"
import { counted } from "../src/internal/counted.ts"
import { type Bug, type Found, type Shortest, units } from "./catalogue/Bug.ts"
import { catalogue } from "./catalogue/catalogue.ts"

const words = picturesIn(process.argv.slice(2)).rest.join(" ")

/** What came of a hunt. */
interface Hunted {
  readonly bug: Bug
  readonly found: Found | undefined
  readonly shortest: Shortest | undefined
  /** What is wrong with the program without the bug. */
  readonly falseAlarms: ReadonlyArray<string>
}

const hunted = Effect.fnUntraced(function* (bug: Bug): Effect.fn.Return<Hunted> {
  yield* Console.error(`${bug.name} …`)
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

const program = Effect.gen(function* () {
  const wanted = catalogue.filter(({ name }) => name.includes(words))
  if (wanted.length === 0) {
    yield* Console.error(`no planted bug has "${words}" in its name; without words all are told`)
    return process.exit(1)
  }
  const all = yield* Effect.forEach(wanted, hunted)
  yield* Console.log(`${markdownTable([heads, ...all.map(row)])}\n`)
  if (words !== "") yield* Effect.forEach(all, ({ shortest }) => shortest?.show(process.argv.slice(2)) ?? Effect.void)
  const failures = all.flatMap(failuresOf)
  yield* Effect.forEach(failures, (failure) => Console.error(failure))
  if (failures.length > 0) process.exitCode = 1
})

await Effect.runPromise(program)
