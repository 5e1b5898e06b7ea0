/** The README's commands for a running cluster, and their answers. */
import { expect } from "vitest"
import { commandsOf } from "./page.ts"

export const commands: ReadonlyArray<string> = commandsOf("README.md").filter((line) =>
  /^(deno task synod|curl) /.test(line)
)

export const answers: ReadonlyArray<unknown> = [
  expect.stringContaining("revision 1"),
  expect.stringContaining(`"value":"green"`),
  expect.stringMatching(/^\d+$/m),
  expect.stringMatching(/^\| a .*\| yes /m),
]
