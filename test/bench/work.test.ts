import { describe, expect, it } from "@effect/vitest"
import { Result } from "effect"
import { ownerOf, perCall } from "../../bench/work/Counts.ts"
import { summarize } from "../../bench/work/functionCalls.ts"
import { complaintOf } from "../../bench/work/record.ts"
import { ofResources } from "../../bench/work/sections.ts"
import { ProcessFailed } from "../../src/internal/Process.ts"

describe("the comparison with the record", () => {
  const record = { put: { "a.ts": 600, "b.ts": 300, "c.ts": 100 }, range: { "a.ts": 50 } }

  it.each([
    ["the same counts", record.put],
    ["a rise of less than 3 %", { ...record.put, "a.ts": 629 }],
    ["any fall", { "a.ts": 1 }],
    ["work that moves to another file", { "d.ts": 1000 }],
  ])("passes %s", (_, put) => {
    expect(complaintOf(record, { ...record, put })).toBeUndefined()
  })

  it("fails a rise of 3 %, and names the case, the files that grew most, and the cure", () => {
    const put = { "a.ts": 610, "b.ts": 295, "c.ts": 100, "new.ts": 25 }
    expect(complaintOf(record, { put, range: { "a.ts": 1 } })?.split("\n")).toEqual([
      '"put" makes 1030 function calls, 3.0 % more than the recorded 1000. These files grew most:',
      "  +25.0 new.ts",
      "  +10.0 a.ts",
      expect.stringContaining("`REWRITE_COUNTS=1 deno task test:system test/bench/work`"),
    ])
  })

  it("fails a case that only one side has", () => {
    expect(complaintOf(record, { put: record.put, get: record.range })?.split("\n").slice(0, -1)).toEqual([
      '"get" is not recorded.',
      '"range" is recorded, but was not counted.',
    ])
  })
})

describe("the counts of a case", () => {
  it("name files alike in every clone and version, and know their owners", () => {
    const inClone = (path: string) => new URL(`../../${path}`, import.meta.url).href
    const counts = perCall({
      [inClone("src/mod.ts")]: 10,
      [inClone("node_modules/.deno/effect@4.1.0/node_modules/effect/dist/Effect.js")]: 15,
      [inClone("node_modules/.deno/effect@4.2.0/node_modules/effect/dist/Effect.js")]: 5,
      [inClone("node_modules/.deno/ws@8.0.0/node_modules/ws/index.js")]: 30,
      "ext:core/01_core.js": 40,
    }, 10)
    expect(Object.entries(counts).map(([file, count]) => [file, ownerOf(file), count])).toEqual([
      ["src/mod.ts", "Synod", 1],
      ["npm:effect/dist/Effect.js", "Effect", 2],
      ["npm:ws/index.js", "libraries", 3],
      ["runtime:core/01_core.js", "runtime", 4],
    ])
  })

  it("are the usual ones of each file, although many rounds have more and a few have fewer", () => {
    const rounds = [900, 100, 5, 300, 100, 195, 400, 400].map((count) => ({
      "a.ts": count,
      "b.ts": count > 100 ? 8 : 40,
    }))
    expect(summarize(rounds)).toEqual({ usual: { "a.ts": 100, "b.ts": 8 }, mean: 320 })
  })

  it("say why they have no system calls", () => {
    const systemCalls = Result.fail(new ProcessFailed({ command: "strace", problem: "not found" }))
    expect(ofResources({ put: { bytes: 7, systemCalls } })).toMatchObject({
      table: { rows: [["put", 7, null]] },
      notes: [expect.stringMatching(/^System calls were not counted.*strace: not found$/)],
    })
  })
})
