import { Buffer } from "node:buffer"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { readPings, readRegions } from "../../../src/testing/compare/readRegions.ts"

const read = (file: string | Uint8Array, ...pick: ReadonlyArray<string>) =>
  readRegions(typeof file === "string" ? Buffer.from(file) : file, "rtt.csv", { pick })

const problemsOf = (...args: Parameters<typeof read>) =>
  Effect.map(Effect.flip(read(...args)), ({ problems }) => problems)

const expected = {
  regions: ["Dublin", "Ohio", "São Paulo"],
  roundTripMs: [[0, 80.5, 120], [80.5, 0, 200], [120, 200, 0]],
}

describe("a table of round trips", () => {
  it.effect.each(Object.entries({
    "both directions, as their mean": ",Dublin,Ohio,São Paulo\nDublin,0,80,120\nOhio,81,0,200\nSão Paulo,120,200,0",
    "a triangle without its empty row and column": ";Dublin;Ohio\nOhio;80,5\nSão Paulo;120;200",
    "the other triangle without them": "\tOhio\tSão Paulo\nDublin\t80.5\t120\nOhio\t\t200",
    "no corner": "Dublin,Ohio,São Paulo\nDublin,0,80.5,120\nOhio,,0,200\nSão Paulo,,,0",
    "rows in another order, case and spacing": ",Dublin,Ohio,São Paulo\nsa\u0303o paulo ,120,200\nOHIO,80.5\nDublin",
    "round trips within a region": ",Dublin,Ohio,São Paulo\nDublin,2,80.5,120\nOhio,,3.1,200\nSão Paulo,,,1",
    "units in the header, and a remark below":
      ",Ohio (ms),São Paulo (ms)\nDublin,80.500,120\nOhio,,200\n\nSource: ping",
    "a column of remarks": ",Dublin,Ohio,São Paulo,Notes\nDublin,0,80.5,120,busy\nOhio,,0,200\nSão Paulo,,,0,new",
    "invisible characters": ',\u202EDublin,Ohio\u0007\nOhio,\u200E80.5\n"São\nPaulo",120,200',
    "spaces around quotes": ',"Dublin" , "Ohio" \n"Ohio" ,"80,5" \n "São Paulo"\t,120,"200" ',
    "such spaces between tabs": '\t "Dublin" \t"Ohio" \n "Ohio"\t80.5\nSão Paulo\t120\t200',
    "other units in its cells": ",Ohio,São Paulo\nDublin,0.0805 s,120000µs\nOhio,,200 msec",
    "three decimals throughout": "\tOhio\tSão Paulo\nDublin\t80.500\t120.000\nOhio\t\t200.000",
    "zeros for the other triangle": ",Dublin,Ohio,São Paulo\nDublin,0,80.5,120\nOhio,0,0,200\nSão Paulo,0,0,0",
    "Markdown without borders": " | Ohio | São Paulo\n--|--|--\n[Dublin](#d) | 80.5 | `120`\nOhio | | 200",
    "several parts on a page":
      '# A "page\n\n| Source | Dublin |\n|---|---|\n| Dublin | |\n| Ohio | 80 |\n| São Paulo | 120 |\n\n' +
      "Every 5 seconds:\n| Source | Ohio |\n|---|---|\n| Dublin | 81 |\n| Ohio | |\n| São Paulo | 200 |\n{: caption}",
    "its header in a comment":
      '# RTT from row to column\n# Dublin Ohio "São Paulo"\nDublin 0 80.5 120 # busy\n# Ohio 0 1\nOhio 0 200',
    "spaces, and no empty row or column": "           Dublin  Ohio\nOhio       80.5\nSão Paulo  120     200",
    "pairs with remarks": "Dublin;Ohio;80,5;ping\nDublin;São Paulo;120;ping\nOhio;São Paulo;200;ping",
    "pairs with several figures":
      "day,src,dst,min,avg\n1,Dublin,Ohio,7,80.5\n1,Dublin,São Paulo,7,120\n2,Ohio,São Paulo,7,200",
    "Windows-1252": Buffer.from(";Dublin;Ohio\r\nOhio;80,5\r\nSão Paulo;120;200", "latin1"),
  }))("may have %s", ([, file]) => Effect.map(read(file), (topology) => expect(topology).toMatchObject(expected)))

  it.effect.each([
    [
      ',a,b\na,0,"1,234"',
      'row 2, column C (a to b): "1,234" may mean 1234 ms or a thousandth of that. Write 1234 or 1,2340',
    ],
    [";a;b\na;0;1.234", 'row 2, column C (a to b): "1.234" may mean 1234 ms'],
    [",a,b\n\na,0,-80", 'row 3, column C (a to b): "-80" is negative'],
    [",a,b\na,0,80 km", 'row 2, column C (a to b): "80 km" is not a number'],
    [",a,b\na,0,80000", 'row 2, column C (a to b): "80000" is over 10 seconds'],
    [",a,b\na,0,80\nb,0,0", "row 3, column B (b to a): a round trip cannot take 0 ms"],
    [",a,b\na,0,80\nb,800,0", "row 2, column C (a to b) says 80 ms, but row 3, column B (b to a) says 800 ms"],
    [",a,b\na,90,80", "row 2, column B (a to a): 90 ms is longer than the way to another region"],
    [",a,b,c\na,0,80,n/a\nb,,0,9", "row 2, column D: the round trip between a and c is missing"],
    [",a,b,A\na,0,80,1", 'row 1, column D: "A" is named twice, first in row 1, column B'],
    [",a,b\na,0,80\nb,80,0\nb,81,0", 'row 4, column A: "b" is named twice'],
    [
      ",a,b\na,0,80,5\nb,,0",
      'row 2, column D: "5" stands under no region. Remove it, or put a decimal comma in quotes',
    ],
    [",a,b\na,0,80\nb,80,0\nMean,40,40", 'row 4, column A: "Mean" has a row but no column'],
    [",a,b,Average\na,0,80,80\nb,80,0,80\nAverage,80,80", 'row 1, column D: "Average" sums up other cells'],
    [",a,b,Max RTT (ms)\na,0,80,80\nb,,0,80", 'row 1, column D: "Max RTT" sums up other cells'],
    ["from,to,rtt\na,b,80\na,c,120", "the round trip between b and c is missing"],
    ["from,to,rtt\na,b,80\na,b,90", "row 2, column C (a to b) says 80 ms, but row 3, column C (a to b) says 90 ms"],
    ["from,to,rtt\na,b,80,5", 'row 2, column D: "5" stands under no heading'],
    ["from,to,rtt\na,b,80\na,c,9\n,c,7", "row 4 lacks a region"],
    ["from,to,rtt_us\na,b,800", '"rtt_us" names another unit'],
    ["from,to,min,max\na,b,80,90", 'call one column "avg"'],
    [",a,b\na,local,80", '"local" is not a number'],
    [",b,c\na,900 µs,800\nb,,700", '"900 µs" names another unit'],
    [',a,b\na,0,"80,500 µs"', "may mean 80500 µs"],
    ["In seconds:\n\n||a|b|\n|-|-|-|\n|a|0|0.08|", 'row 1, column A: "In seconds:" names another unit'],
    ["Text\n\n||a|b|\n|-|-|-|\n|a|0|8O|", 'row 5, column C (a to b): "8O" is not a number'],
    ["  a b c\na 0 8 9\nb 0 7\nc 9 7 0", "Write - in each empty cell"],
    ["0.1/0.2/0.3/0.0:a\n7.1/7.2/7.3/0.1:b", "Give --regions the directory"],
    [",a,b\na,0,80\n,80,0", "row 3 names no region"],
    ["Round trips in µs\n,a,b\na,0,800", 'row 1, column A: "Round trips in µs" names another unit'],
    [',a,b\n"a,0,80', "line 2, column A opens a quote"],
    [",a\na,0", "from 2 to 15 of them, not 1"],
    ["0,80\n80,0", "Name the regions in words"],
    [",a,b\nb,80\nc,n/a,9", "the round trip between a and c is missing"],
    ["", "it has no table of round trips"],
    ["PK\u0003\u0004\u0000\u0000", "Save the sheet as CSV"],
  ])(
    "is refused: %j",
    ([file = "", problem = ""]) =>
      Effect.map(problemsOf(file), (problems) => expect(problems).toEqual([expect.stringContaining(problem)])),
  )
})

it.effect("the figures of a table whose rows have no names are not taken for names", () =>
  Effect.map(problemsOf("to,a,b,c\n,0,80,70\n,80,0,12\n,70,12,0"), (problems) => {
    expect(problems).toEqual([2, 3, 4].map((row) => expect.stringContaining(`row ${row} names no region`)))
  }))

it.effect("a table needs no file name", () =>
  Effect.gen(function* () {
    expect((yield* readRegions(Buffer.from(",a,b\na,0,80"))).source).toMatch(/^Round trips from the table\./)
    expect((yield* Effect.flip(readRegions(Buffer.from("")))).message).toMatch(
      /^cannot read the regions in the table: /,
    )
  }))

it.effect("the source names the pair whose directions differ most", () =>
  Effect.map(read(",a,b,c\na,0,4,120\nb,6,0,90\nc,172,90,0"), ({ roundTripMs, source }) => {
    expect(roundTripMs[0]).toEqual([0, 5, 146])
    expect(source).toContain("their mean counts. They differ most from a to c: 120 ms, and 172 ms the other way.")
  }))

it.effect("a region of AWS is known by its code", () =>
  Effect.map(
    read("To \\ From\teu-west-1\tus-east-2\nEU (Ireland) eu-west-1\t3.1ms\t80ms\nUS East (Ohio) us-east-2\t82ms\t4ms"),
    (topology) =>
      expect(topology).toMatchObject({ regions: ["eu-west-1", "us-east-2"], roundTripMs: [[0, 81], [81, 0]] }),
  ))

it.effect("files of pings give their averages, and an error names its file", () =>
  Effect.gen(function* () {
    const a = ["a.dat", Buffer.from("1.000/7.250/9.000/0.100:b\n")] as const
    const withB = (text: string) => readPings([a, ["b.dat", Buffer.from(text)]], "pings", {})
    expect(yield* withB("1.000/7.750/9.000/0.100:a")).toMatchObject({
      regions: ["a", "b"],
      roundTripMs: [[0, 7.5], [7.5, 0]],
    })
    expect((yield* Effect.flip(withB("\n:a"))).message).toContain("b.dat, line 2: write min/avg/max/mdev:region")
  }))

describe("picking regions", () => {
  const many = `,a,"b, c",d\na,0,1,2\n"b, c",1,0,3\n${
    Array.from({ length: 14 }, (_, row) => `r${row},0,?,`).join("\n")
  }`

  it.effect("keeps their order, and ignores the faults of the others", () =>
    Effect.map(
      read(many, "D, a", "b, c"),
      (topology) =>
        expect(topology).toMatchObject({ regions: ["d", "a", "b, c"], roundTripMs: [[0, 2, 3], [2, 0, 1], [3, 1, 0]] }),
    ))

  it.effect.each<[ReadonlyArray<string>, string]>([
    [[], 'not 17. Choose some with --pick A,B,C, among "a", "b, c", "d", "r0"'],
    [["a,e"], 'it has no region "e". Pick among "a", '],
    [["a,d,A"], 'pick "a" only once'],
    [["a"], "from 2 to 15 of them, not 1"],
    [["d,r1"], "between d and r1 is missing"],
  ])(
    "refuses %j",
    ([pick, problem]) =>
      Effect.map(problemsOf(many, ...pick), (problems) => expect(problems).toEqual([expect.stringContaining(problem)])),
  )
})

const pick = <A>(...choices: ReadonlyArray<A>) => Effect.orDie(Random.choice(choices))

const names = [
  "us-east-1",
  "São Paulo",
  "東京",
  "Washington, DC",
  'the "edge"',
  "a;b",
  "<b>&",
  "7",
  "x1",
  "=A1",
  "`id`",
]

/** A random topology, and the cells of one way to write it. */
const drawTable = Effect.gen(function* () {
  const regions = (yield* Random.shuffle(names)).slice(0, yield* Random.nextIntBetween(2, 7))
  const drawn = yield* Effect.replicateEffect(Random.nextIntBetween(1, 40_000), 49)
  const msOf = (from: number, to: number) =>
    from === to ? 0 : Number(drawn[7 * Math.min(from, to) + Math.max(from, to)]) / 100
  const roundTripMs = regions.map((_, from) => regions.map((_, to) => msOf(from, to)))
  const [side, mark, unit] = [yield* pick(-1, 0, 1), yield* pick(".", ","), yield* pick("", "ms", " ms", "\u00A0ms")]
  const [blank, diagonal] = [yield* pick("", "-", "n/a"), yield* pick("", "0", "–")]
  const cellOf = (from: number, to: number) =>
    from === to ? diagonal : Math.sign(from - to) === side ? blank : `${msOf(from, to)}`.replace(".", mark) + unit
  const header = [yield* pick("", "from / to"), ...regions]
  const rows = regions.map((region, from) => [region, ...regions.map((_, to) => cellOf(from, to))])
  return { regions, roundTripMs, header, rows }
})

/** Saves cells as some spreadsheet would. Returns the bytes, and how far the table has moved. */
const save = Effect.fnUntraced(function* (table: ReadonlyArray<ReadonlyArray<string>>) {
  const title = yield* pick<Array<Array<string>>>([], [["Round trips; ms, median"], []], [["Measured", "2026"]])
  const margin = yield* pick<Array<string>>([], [""])
  const [delimiter, end, quotesAll] = [
    yield* pick(",", ";", "\t"),
    yield* pick("\n", "\r\n", "\r"),
    yield* pick(true, false),
  ]
  const quoted = (cell: string) =>
    quotesAll || cell.includes(delimiter) || cell.includes('"') ? `"${cell.replaceAll('"', '""')}"` : cell
  const text = [...title, ...table].map((row) => [...margin, ...row].map(quoted).join(delimiter) + end).join("")
  const utf16 = () => Buffer.from(`\uFEFF${text}`, "utf16le")
  const bytes = yield* pick(Buffer.from(text), Buffer.from(`\uFEFF${text}`), utf16(), utf16().swap16())
  return { bytes, down: title.length, right: margin.length }
})

type Cells = ReadonlyArray<ReadonlyArray<string>>

const asMarkdown = Effect.fnUntraced(function* (table: Cells) {
  const [emphasis, rule] = [yield* pick("", "**", "_"), yield* pick("---", ":-:", "--:")]
  const written = (cell: string) => cell && emphasis + cell.replace(/[`<|]/g, "\\$&") + emphasis
  const rows = table.flatMap((row, at) => [row.map(written), ...at === 0 ? [row.map(() => rule)] : []])
  return (yield* pick("", "# Pings, 2026\n\n")) + rows.map((row) => `| ${row.join(" | ")} |\n`).join("")
})

const asColumns = Effect.fnUntraced(function* (table: Cells) {
  const pad = yield* pick((cell: string) => cell.padEnd(17), (cell: string) => cell.padStart(17))
  return (yield* pick("", "# Round trips\n")) + table.map((row) => `${row.map(pad).join("")}\n`).join("")
})

const asCsv = (table: Cells) => Effect.map(save(table), ({ bytes }) => bytes)

const forSeeds = <E>(property: (seed: string) => Effect.Effect<void, E>) =>
  Effect.forEach(
    Array.from({ length: 200 }, (_, seed) => `seed ${seed}`),
    (seed) => property(seed).pipe(Random.withSeed(seed), Effect.mapError((cause) => new Error(seed, { cause }))),
  )

describe("any table, however it is saved", () => {
  describe.each<[string, (table: Cells) => Effect.Effect<string | Uint8Array>]>([
    ["CSV", asCsv],
    ["Markdown", asMarkdown],
    ["columns", asColumns],
  ])("as %s", (_, write) => {
    it.effect("gives its regions and round trips", () =>
      forSeeds(Effect.fnUntraced(function* (seed) {
        const { header, regions, roundTripMs, rows } = yield* drawTable
        expect(yield* read(yield* write([header, ...rows])), seed).toMatchObject({ regions, roundTripMs })
      })))

    it.effect("gives the same from its pairs, in any order", () =>
      forSeeds(Effect.fnUntraced(function* (seed) {
        const { regions, roundTripMs, rows } = yield* drawTable
        const pairs = rows.flatMap(([from = "", ...cells]) => regions.map((to, at) => [from, to, cells[at] ?? ""]))
        const file = yield* write([["from", "to", "RTT (ms)"], ...yield* Random.shuffle(pairs)])
        expect(yield* read(file, ...regions), seed).toMatchObject({ regions, roundTripMs })
      })))
  })

  it.effect("is refused for one bad cell, with its row and column", () =>
    forSeeds(Effect.fnUntraced(function* (seed) {
      const { header, regions, rows } = yield* drawTable
      const from = yield* Random.nextIntBetween(0, regions.length - 1)
      const to = (from + 1) % regions.length
      const bad = yield* pick("-3", "8O", "1,2,3", "0", "12 34", "#REF!", "80-90")
      const { bytes, down, right } = yield* save([
        header,
        ...rows.map((row, at) => at === from ? row.with(to + 1, bad) : row),
      ])
      const place = `row ${down + from + 2}, column ${"BCDEFGHIJ"[right + to]}`
      expect(yield* problemsOf(bytes), seed).toEqual([expect.stringContaining(place)])
    })))

  it.effect("is refused for a missing pair, with both its regions", () =>
    forSeeds(Effect.fnUntraced(function* (seed) {
      const { header, regions: [one, other], rows } = yield* drawTable
      const { bytes } = yield* save([header, ...rows.map((row, at) => at < 2 ? row.with(2 - at, "") : row)])
      expect(yield* problemsOf(bytes), seed).toEqual([
        expect.stringContaining(`between ${one} and ${other} is missing`),
      ])
    })))
})
