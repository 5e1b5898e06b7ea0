/** The figures of a run of `mutate`, and the survivors that the list does not explain. */
import { markdownTable } from "markdown-table"
import { counted } from "../../src/internal/counted.ts"
import type { Outcome } from "./Hunt.ts"
import type { Mutant } from "./instrument.ts"
import { type Excuse, isHarmless, isSafe } from "./survivors.ts"

/** A mutant, what came of it, and its entry in the list of survivors. */
export interface Result extends Outcome {
  readonly mutant: Mutant
  readonly excuse: Excuse | undefined
}

const survives = ({ fate }: Result): boolean => fate === "survived" || fate === "unreached"

/** The list decides. A mutant without an entry counts as unsafe, unless the day that found it saw no violation of safety. */
const isUnsafe = ({ detail, excuse, fate }: Result): boolean =>
  excuse === undefined ? fate !== "found" || detail.includes("(safety)") : !isSafe(excuse)

/** Whether the mutant survives without an entry in the list. */
export const isUnexplained = (result: Result): boolean => survives(result) && result.excuse === undefined

const columns: { readonly [head: string]: (result: Result) => boolean } = {
  "mutants": () => true,
  "found": ({ fate }) => fate === "found",
  "hung or crashed": ({ fate }) => fate === "hung" || fate === "crashed",
  "harmless": (result) => survives(result) && isHarmless(result.excuse),
  "left to a test": (result) => survives(result) && result.excuse !== undefined && !isHarmless(result.excuse),
  "unexplained": isUnexplained,
}

/** Where a mutant is, and what it changes. */
export const formatMutant = ({ file, line, name }: Mutant): string => `${file}:${line} ${name}`

/** One line about a result. */
export const formatResult = ({ days, detail, fate, mutant }: Result): string =>
  `${fate} (${counted(days, "day")}) ${formatMutant(mutant)}${detail === "" ? "" : `\t${detail}`}`

/** A table by file, the share that was found, and what the list lacks or gets wrong. */
export const report = (results: ReadonlyArray<Result>): string => {
  const row = (name: string, some: ReadonlyArray<Result>) => [
    name,
    ...Object.values(columns).map((counts) => String(some.filter(counts).length)),
  ]
  const rows = Array.from(Map.groupBy(results, ({ mutant }) => mutant.file), ([file, some]) => row(file, some))
  const found = results.filter(({ fate }) => fate === "found")
  const share = (counts: (result: Result) => boolean) =>
    `${found.filter(counts).length} of the ${[...found, ...results.filter(survives)].filter(counts).length}`
  const cpuMinutes = results.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / 60_000
  const section = (title: string, some: ReadonlyArray<Result>) =>
    some.length === 0 ? [] : [`${title}:\n${some.map(formatResult).join("\n")}`]
  return [
    ...section("Survivors without an entry in survivors/", results.filter(isUnexplained)),
    ...section("Found, but listed as harmless", found.filter(({ excuse }) => isHarmless(excuse))),
    markdownTable([["file", ...Object.keys(columns)], ...rows, row("all", results)]),
    `Simulated days found ${share(isUnsafe)} unsafe mutants, and ${
      share(({ excuse }) => !isHarmless(excuse))
    } that are not known to ` +
    `be harmless. The days took ${cpuMinutes.toFixed(1)} minutes of CPU time.`,
  ].join("\n\n")
}
