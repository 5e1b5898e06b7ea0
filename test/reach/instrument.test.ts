import { expect, it } from "vitest"
import { type Branch, instrument } from "./instrument.ts"

const code = `return (n) => {
  if (n < 0) violated("negative")
  if (n === 0) return "none"
  else if (n === 1) return undefined ?? "one"
  switch (n) {
    case 2:
      return "two"
  }
  return n < 9 ? "some" : "many"
}`

it.each([
  [0, "none", [1, 3]],
  [1, "one", [1, 4, 4, 4]],
  [2, "two", [1, 4, 7]],
  [9, "many", [1, 4, 9]],
])("probed code gives the same answer for %d, and reports the lines of the branches that ran", (n, answer, lines) => {
  const [branches, ran]: [Array<Branch>, Array<number>] = [[], []]
  const run = new Function("$reached", instrument("a.ts", code, branches))((id: number) => ran.push(branches[id]!.line))
  expect([run(n), ran, branches.length]).toEqual([answer, lines, 8])
})
