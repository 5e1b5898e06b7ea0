/**
 * The files of other programs, alone and joined, give the same rows. Or the import refuses them, names a flag, and gives the
 * same rows with that flag. `BLOCKS=100` makes the search longer.
 */
import { isDeepStrictEqual } from "node:util"
import { Array as Arr, Config, Effect, Random } from "effect"
import { expect, it } from "vitest"
import type { Reading } from "../../../src/cli/files/open.ts"
import { pick } from "../../../src/testing/campaign/chance.ts"
import { between } from "../../support/chance.ts"
import { blocks, replay } from "../../support/seeds.ts"
import { attempt } from "./fixture.ts"
import { type Program, programs } from "./programs.ts"
import { jsonOf, schemaOf, type Table, table } from "./tables.ts"

const flags = new Map<string, keyof Reading>([
  ["--columns", "columns"],
  ["--dates", "dates"],
  ["--decimal", "decimal"],
  ["--delimiter", "delimiter"],
  ["--null", "nulls"],
  ["--quoting", "quoting"],
  ["--repeated-header", "repeatedHeader"],
  ["--time-zone", "timeZone"],
  ["--verbatim", "isVerbatim"],
])

/** One file, or two that `cat` has joined. The second may have a byte-order mark, and its columns in another order. */
const fileOf = Effect.fnUntraced(function* ({ mayLackHeader, write }: Program, { columns, rows }: Table) {
  // Without a header, such a file would be one from Windows.
  const endsInCr = rows.every((row) => `${row.at(-1)}`.endsWith("\r"))
  const hasHeader = !mayLackHeader || endsInCr || (yield* between(0, 2)) > 0
  if (yield* Random.nextBoolean) return write({ columns, rows }, hasHeader)
  const [mark, isTurned] = [yield* pick(["", "\uFEFF"]), hasHeader && (yield* Random.nextBoolean)]
  const turned = <A>(all: ReadonlyArray<A>) => isTurned ? all.toReversed() : all
  const [first, second] = Arr.splitAt(rows, yield* between(1, rows.length - 1))
  return mark + write({ columns, rows: first }, hasHeader) +
    mark + write({ columns: turned(columns), rows: second.map(turned) }, hasHeader)
})

/**
 * Some files are, byte for byte, what `synod export` or an American spreadsheet writes for other rows. Those must not be
 * refused, so for them a note with the flag is enough. These are the only such cases.
 */
const mayBeGuessed = (
  flag: string,
  { columns, rows }: Table,
  { answers: { decimal, delimiter } }: Program,
): boolean => {
  const texts = rows.flatMap((row) => row.flatMap((value, at) => typeof value === "string" ? [{ value, at }] : []))
  const has = (pattern: RegExp) => texts.some(({ value }) => pattern.test(value))
  if (flag === "--null") {
    return texts.some(({ at, value }) => /^(null)?$/.test(value) && columns[at]!.missing !== "refused")
  }
  if (flag === "--verbatim") return has(/^'/)
  if (flag === "--quoting") return has(/^".*"".*"$/s)
  return flag === "--decimal" && decimal === "comma" && delimiter === ","
}

/** Answers each question of the import, and returns what went wrong, if anything. */
const judge = (program: Program, drawn: Table, file: string, size: number): string | undefined => {
  const nulls = drawn.rows.flat().includes(null) ? program.answers.nulls : ["n/a"]
  const answers = { ...program.answers, nulls, columns: drawn.columns.map(({ name }) => name), repeatedHeader: "skip" }
  const schema = schemaOf(drawn)
  let given: Partial<Reading> = {}
  while (true) {
    const { faults, notes, rows } = attempt(schema, file, given, size)
    if (faults.length === 0 && isDeepStrictEqual(rows, jsonOf(drawn))) return undefined
    const named = (faults[0] ?? notes.join()).match(/--[a-z-]+/g) ?? []
    const keys = named.filter((flag) => faults.length > 0 || mayBeGuessed(flag, drawn, program))
      .flatMap((flag) => flags.get(flag) ?? []).filter((key) => key in answers && !(key in given))
    if (keys.length === 0) {
      return `${faults[0] ?? `other rows: ${JSON.stringify([rows, notes])}`}\nwith ${JSON.stringify(given)}`
    }
    given = { ...given, ...Object.fromEntries(keys.map((key) => [key, Object(answers)[key]])) }
  }
}

const seeds = blocks(Effect.runSync(Config.withDefault(Config.Int("BLOCKS"), 1)), 15).flat()

it.each(Object.entries(programs))("reads what %s writes", (name, program) => {
  for (const seed of seeds) {
    const run = Effect.gen(function* () {
      const drawn = yield* table(program.holds)
      const file = yield* fileOf(program, drawn)
      const again = `${replay("test/cli/files/programs.system.test.ts", seed)}\n${JSON.stringify(file)}`
      expect(judge(program, drawn, file, yield* between(1, 200)), again).toBeUndefined()
    })
    Effect.runSync(Random.withSeed(run, `${name} ${seed}`))
  }
})

it.each(["PostgreSQL's COPY as csv", "an American spreadsheet"])("lets no cell change another column: %s", (name) => {
  const { answers: { timeZone }, holds, write } = programs[name]!
  const odd = { text: ["\\N", "NULL", '"'], real: ["1,5", "0.5"], time: ["25/04/2026", "04/25/2026"] }
  const run = Effect.gen(function* () {
    const { columns, rows } = yield* table(holds)
    for (const kind of ["text", "real", "time"] as const) {
      const wider = [...columns, { name: "extra", kind, missing: "null" } as const]
      const [before, after] = [null, yield* pick(odd[kind])].map((cell) => {
        const drawn = { columns: wider, rows: rows.map((row, at) => [...row, at === 0 ? cell : null]) }
        const read = attempt(schemaOf(drawn), write(drawn, true), { timeZone }, 1000)
        return read.faults.length > 0 ? undefined : read.rows.map((row) => ({ ...Object(row), extra: null }))
      })
      if (before !== undefined && after !== undefined) expect(after, write({ columns, rows }, true)).toEqual(before)
    }
  })
  for (const seed of seeds) Effect.runSync(Random.withSeed(run, seed))
})
