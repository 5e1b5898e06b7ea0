/** The committed list of mutants that simulated days do not find, each with the reason why that is acceptable. */
import { readdirSync, readFileSync } from "node:fs"
import { Schema } from "effect"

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

/** The excuses as they are now, by the keys of their mutants. */
export const readExcuses = (): ReadonlyMap<string, Excuse> =>
  new Map(
    readdirSync(folder).flatMap((name) => Object.entries(read(name))).flatMap(([file, excuses]) =>
      Object.entries(excuses).map(([name, excuse]) => [`${file} ${name}`, excuse] as const)
    ),
  )

/** Whether the list calls a mutant harmless. */
export const isHarmless = (excuse: Excuse | undefined): boolean => excuse !== undefined && "harmless" in excuse

/** Whether the list says that a mutant cannot break safety. */
export const isSafe = (excuse: Excuse | undefined): boolean =>
  excuse !== undefined && ("harmless" in excuse || "unsafe" in excuse)
