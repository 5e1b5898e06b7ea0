/** The file `.env`, as people and their editors save it. */
import { Buffer } from "node:buffer"
import { Result } from "effect"
import { expect, it } from "vitest"
import { parse } from "../../../src/cli/dev/dotEnv.ts"

const text = '# Keys\nKEY=one\nexport GREETING="grüß dich" # quoted\n'

it.each([
  ["UTF-8", Buffer.from(text)],
  ["a byte-order mark and CRLF", Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`)],
  ["UTF-16", Buffer.from(`\uFEFF${text}`, "utf16le")],
  ["the name of a restored cluster", Buffer.from(`${text}SYNOD_CLUSTER=synod-2`)],
])("A file with %s gives the same variables", (_, bytes) => {
  expect(parse(bytes)).toEqual(Result.succeed({ KEY: "one", GREETING: "grüß dich" }))
})

it.each([
  ["Windows-1252", Buffer.from(text, "latin1"), "line 3 is not in UTF-8"],
  ["a no-break space", Buffer.from("KEY\u00A0=secret"), '"KEY" has a no-break space'],
  ["a command of Windows", Buffer.from("set KEY=secret"), "write each line as NAME=value"],
])("A file with %s is refused, and no value is shown", (_, bytes, words) => {
  const problem = Result.merge(parse(bytes))
  expect(problem).toContain(words)
  expect(problem).not.toContain("secret")
})
