/** The report of a small package's declarations, with planted breaks and additions. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, resolve } from "node:path"
import { afterAll, beforeAll, expect, it } from "vitest"
import { declarationsOf } from "./declarations.ts"
import { emit } from "./emit.ts"
import { additions, breaks, versionsOf } from "./planted.ts"
import { breaksOfTypes, type Declared } from "./types.ts"

const scratch = mkdtempSync(`${tmpdir()}/synod-`)

afterAll(() => rmSync(scratch, { recursive: true }))

const reportOf = (files: Record<string, string>): Declared => {
  const root = mkdtempSync(`${scratch}/package-`)
  symlinkSync(resolve("node_modules"), `${root}/node_modules`)
  for (const [path, text] of Object.entries({ "deno.json": `{"name":"p","exports":{".":"./mod.ts"}}`, ...files })) {
    mkdirSync(dirname(`${root}/${path}`), { recursive: true })
    writeFileSync(`${root}/${path}`, text)
  }
  return declarationsOf(emit(root))
}

const sources = [...Object.values(breaks).map(([source]) => source), ...Object.values(additions)]
const imports = `import { Context, Effect, Schema } from "effect"\nimport { Rpc, RpcGroup } from "effect/rpc"\n`

/** One package with a namespace for each source. */
const packageOf = (version: number) => ({
  "mod.ts": sources.map((_, index) => `export * as Case${index} from "./${index}.ts"\n`).join(""),
  ...Object.fromEntries(sources.map((source, index) => [`${index}.ts`, imports + versionsOf(source)[version]])),
})

let found: ReadonlyArray<string>

beforeAll(() => {
  found = Array.from(breaksOfTypes(reportOf(packageOf(0)), reportOf(packageOf(1))), (one) => one.join(" "))
})

/** The breaks in a source's namespace, and in its unexported types. */
const foundIn = (source: string) =>
  found.flatMap((one) => {
    const [, index, unexported, rest] = /^(?:\. )?(?:Case(\d+)\.|\$(?=([A-Za-z]+)))(.*)/s.exec(one)!
    return (unexported ? source.includes(` ${unexported} `) : sources[Number(index)] === source) ? [rest] : []
  })

it.each(Object.entries(breaks))("it is a break if %s", (_, [source, report]) => {
  expect(foundIn(source).map((one) => one?.slice(0, report.length))).toContain(report)
})

it.each(Object.entries(additions))("it is no break to add %s", (_, source) => {
  expect(foundIn(source)).toEqual([])
})

it("the report stays the same if files move, docstrings and private parts change, and members are reordered", () => {
  const before = reportOf({
    "mod.ts": `export * as Seats from "./seats.ts"`,
    "seats.ts": `import { Option } from "effect"
      interface Seat { row: number; side: "left" | "right" }
      /** Finds a seat. */
      export const find = ({ row }: Seat): Option.Option<Seat> => Option.none()
      export class Hall { #seats = []; private size = 0 }`,
  })
  const after = reportOf({
    "mod.ts": `export * as Seats from "./hall/all.ts"`,
    "hall/all.ts": `export { Hall } from "./Hall.ts"\nexport * from "./find.ts"`,
    "hall/Hall.ts": `export class Hall { #rows = [] }\nexport interface Seat { side: "right" | "left"; row: number }`,
    "hall/find.ts": `import type { Option as Maybe } from "effect/Option"
      import type * as Hall from "./Hall.ts"
      /** Looks for a seat. */
      export const find = ({ row, side }: Hall.Seat): Maybe<Hall.Seat> => null!`,
  })
  expect(before.declarations).toContain("declare const Seats$find: (_0: $Seat) => Option.Option<$Seat>")
  expect(after).toEqual(before)
})
