/** What counts as another build of a program, for a disk that has refused one. */
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { expect, it } from "vitest"
import { digestOf } from "../../src/serve/build.ts"
import { temporaryDirectory } from "../cli/program.ts"

const program = {
  "app/main.ts":
    `import "../lib/protocol.ts"\nimport { quorum } from "quorums"\n// import "./gone.ts"\nimport("./late.ts")`,
  "app/late.ts": `import "./main.ts"`,
  "app/data/journal": "",
  "lib/protocol.ts": "export const votes = 1",
  "node_modules/quorums/index.js": "exports.quorum = 1",
}

/** Installs the program in a new directory, and takes its digest in a process that started at this time. */
const digestWith = (changes: Record<string, string> = {}, startedMs = Infinity) => {
  const directory = temporaryDirectory()
  for (const [path, text] of Object.entries({ ...program, ...changes })) {
    mkdirSync(dirname(`${directory}/${path}`), { recursive: true })
    writeFileSync(`${directory}/${path}`, text)
  }
  return digestOf([`${directory}/app/main.ts`], startedMs)
}

it("the same code is the same build, in another directory and beside other data", () => {
  expect(digestWith({ "app/data/journal": "more" })).toBe(digestWith())
})

it.each(["app/main.ts", "app/late.ts", "lib/protocol.ts", "node_modules/quorums/index.js"] as const)(
  "a correction in %s makes another build",
  (path) => expect(digestWith({ [path]: `${program[path]} // corrected` })).not.toBe(digestWith()),
)

it("a correction that is installed while the faulty build still runs is not taken for that build", () => {
  const corrected = { "lib/protocol.ts": "export const votes = 2" }
  expect(digestWith(corrected, 0)).not.toBe(digestWith(corrected))
})
