/** The committed list of mutants that simulated days do not find, each with the reason why that is acceptable. */
import { readdirSync, readFileSync } from "node:fs"
import { Schema } from "effect"
import type { Mutant } from "./instrument.ts"

/**
 * The test file that fails with the mutant, or why the mutant is harmless: it is equivalent, or costs only speed. A
 * mutant with a test counts as unsafe, unless its entry says that it cannot break safety.
 */
export const Excuse = Schema.Union([
  Schema.Struct({ test: Schema.String, unsafe: Schema.optionalKey(Schema.Literal(false)) }),
  Schema.Struct({ harmless: Schema.String }),
])
export type Excuse = typeof Excuse.Type

const List = Schema.Record(Schema.String, Schema.Record(Schema.String, Excuse))

const folder = new URL("survivors/", import.meta.url)

const read = (name: string): typeof List.Type =>
  Schema.decodeSync(Schema.fromJsonString(List))(readFileSync(new URL(name, folder), "utf8"))

/** The excuses, by file and by the name of the mutant. */
export const survivors: typeof List.Type = Object.fromEntries(
  readdirSync(folder).flatMap((name) => Object.entries(read(name))),
)

/** The excuse of a mutant, if it is listed. */
export const excuseOf = ({ file, name }: Mutant): Excuse | undefined => survivors[file]?.[name]

/** The entries of the list that name none of these mutants. */
export const outdated = (mutants: ReadonlyArray<Mutant>): ReadonlyArray<string> => {
  const known = new Set(mutants.map(({ file, name }) => `${file} ${name}`))
  return Object.entries(survivors).flatMap(([file, excuses]) => Object.keys(excuses).map((name) => `${file} ${name}`))
    .filter((entry) => !known.has(entry))
}
