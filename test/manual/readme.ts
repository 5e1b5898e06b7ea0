/** The README's commands for a running cluster, and their answers. */
import { expect } from "vitest"
import { commandsOf } from "./page.ts"

export const commands: ReadonlyArray<string> = commandsOf("README.md").filter((line) =>
  /^(deno task synod|curl) /.test(line)
)

export const answers: ReadonlyArray<unknown> = [
  "2",
  expect.stringContaining("revision 1"),
  expect.stringMatching(/^\| a .*\| yes /m),
]
